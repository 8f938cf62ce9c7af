//! `fipple switch add` and `fipple switch remove`

use std::net::SocketAddr;

use clap::Args;
use fipple_rest::operator::{AddedSwitch, RemovedSwitch, Switch};
use fipple_rest::read;
use hyper::Method;
use serde_json::json;

use super::client::{Client, segment};
use super::existing::{Existing, IfMissing};
use super::listings::all_switches;
use super::output::{print, print_json};
use super::table::cell;
use crate::Error;
use crate::config::ignore_empty_variables;

pub(super) const ADD_HELP: &str = "\
Example:
  FIPPLE_SWITCH_PASSWORD=secret fipple switch add fs2 10.0.0.9

The node tries the login first, and no node has to restart. To change the password, repeat the
command. `fipple switch install --name NAME --node URL` prepares the switch for phones.";

const ALL: &str = "/v2/cluster/switches";

#[derive(Args)]
#[command(r#defer = ignore_empty_variables)]
pub(super) struct Add {
    /// The switch's name
    name: String,
    /// Its Event Socket, as all full members reach it. The default port is 8021
    #[arg(value_name = "HOST[:PORT]")]
    address: String,
    /// The Event Socket password. Every user of this machine can see flags, so prefer the variable
    /// [default: ClueCon]
    #[arg(long, env = "FIPPLE_SWITCH_PASSWORD", hide_env_values = true)]
    password: Option<String>,
    /// The switch's zone [default: this node's]
    #[arg(long)]
    zone: Option<String>,
    /// Where other switches send it calls [default: where its profile `external` listens]
    #[arg(long, value_name = "IP:PORT")]
    sip: Option<SocketAddr>,
    /// Where phones register [default: where its profile `internal` listens]
    #[arg(long, value_name = "IP:PORT")]
    sip_internal: Option<SocketAddr>,
    #[command(flatten)]
    if_missing: IfMissing,
}

pub(super) async fn add(client: &Client, wanted: Add, json: bool) -> Result<(), Error> {
    let Add { name, address, password, zone, sip, sip_internal, if_missing } = wanted;
    let is_same = |switch: &Switch| switch.name == name && switch.origin == "added";
    if if_missing.if_missing && all_switches(client).await?.iter().any(is_same) {
        let what = format!("the switch {name}");
        return if_missing.found(&Existing { what, id: &name, advice: String::new() }, json);
    }
    let new = json!({
        "name": name, "address": address, "password": password, "zone": zone,
        "sip": sip, "sip_internal": sip_internal,
    });
    let added = client.post(ALL, new).await?;
    if json {
        return print_json(&added);
    }
    let added: AddedSwitch = read(&added)?;
    for warning in added.warnings {
        eprintln!("warning: {warning}");
    }
    print(&format!(
        "Added switch {name} to zone {}. With the same password, `fipple switch check {name}` \
         shows what it still needs.",
        cell(&added.zone)
    ))
}

pub(super) async fn remove(client: &Client, name: &str, json: bool) -> Result<(), Error> {
    let removed = client.send_for_data(Method::DELETE, &format!("{ALL}/{}", segment(name))).await?;
    if json {
        return print_json(&removed);
    }
    print(&match read::<RemovedSwitch>(&removed)?.was_managed {
        true => format!(
            "Removed switch {name} from this machine. FreeSWITCH stops here, and the node \
             restarts. `fipple up` would add a switch again."
        ),
        false => format!(
            "Removed switch {name}. Its trunks stay registered until you stop FreeSWITCH, or run \
             `fipple switch install --remove` on its machine and restart it."
        ),
    })
}
