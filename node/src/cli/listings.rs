//! `fipple members`, `switches` and `calls`.

use std::collections::BTreeMap;

use fipple_rest::operator::{Channel, Member, Switch};
use fipple_rest::{Envelope, read, read_data};
use serde_json::{Value, json};

use super::client::Client;
use super::output::{print, print_json};
use super::table::{Table, cell, moment, or_dash, span};
use crate::Error;

/// `fipple members`
pub(super) async fn members(client: &Client, json: bool) -> Result<(), Error> {
    let members = client.get("/v2/cluster/members").await?;
    if json {
        return print_json(&members);
    }
    let mut table = Table::new([
        "NAME",
        "STATE",
        "ROLE",
        "ZONE",
        "VERSION",
        "PROTOCOL",
        "ADDRESS",
        "ROUND TRIP",
        "CLOCK",
        "CERTIFICATE ENDS",
        "CALLS",
        "EVENTS/S",
        "ATTACHED TO",
        "ID",
    ]);
    let members: Vec<Member> = read(&members)?;
    let names = names_of(&members);
    let paths = super::paths::render(&members, &names);
    for member in members {
        let via = format!("via {}", node_list(&names, &member.via));
        let address = match (member.address, member.via.is_empty()) {
            (address, true) => cell(&address.unwrap_or_default()),
            (Some(address), false) => format!("{} {via}", cell(&address)),
            (None, false) => via,
        };
        let attached = member.switches.iter().filter(|switch| switch.is_attached());
        let attached: Vec<_> = attached.map(|switch| switch.name.as_str()).collect();
        let disk = member.disk.map(|fault| format!(", disk {fault}"));
        let here = if member.local { " (this)" } else { "" };
        let expires_at_ms = member.certificate_expires_at_ms;
        table.row([
            format!("{}{here}", cell(&member.name)),
            member.state + &disk.unwrap_or_default(),
            member.role,
            cell(&member.zone),
            cell(&member.version),
            or_dash(member.wire_version),
            address,
            or_dash(member.round_trip_ms.map(|ms| format!("{ms:.1} ms"))),
            or_dash(member.clock_skew_ms.map(clock)),
            or_dash(expires_at_ms.map(|at_ms| moment(at_ms, client.now_ms()))),
            or_dash(member.calls),
            or_dash(member.events_per_second),
            cell(&attached.join(",")),
            member.id,
        ]);
    }
    print(&(table.render() + &paths))
}

/// How far a clock is off. Less than a second is mostly the time that the message took.
pub(super) fn clock(skew_ms: i64) -> String {
    match (skew_ms.unsigned_abs(), skew_ms > 0) {
        (0..1_000, _) => "ok".into(),
        (off_ms, true) => format!("{} ahead", span(off_ms)),
        (off_ms, false) => format!("{} behind", span(off_ms)),
    }
}

/// `fipple switches`
pub(super) async fn switches(client: &Client, json: bool) -> Result<(), Error> {
    let switches = client.get("/v2/cluster/switches").await?;
    if json {
        return print_json(&switches);
    }
    let names = node_names(client).await?;
    let mut table =
        Table::new(["NAME", "STATE", "FENCE", "ADDRESS", "ZONE", "ATTACHED TO", "REACHABLE FROM"]);
    for switch in read::<Vec<Switch>>(&switches)? {
        let mut state = switch.state;
        if !switch.profiles_down.is_empty() {
            state += &format!(", SIP down ({})", switch.profiles_down.join(", "));
        }
        if switch.is_drained {
            state += ", drained";
        }
        if switch.is_foreign {
            state += ", other zone";
        }
        let address = match &switch.home {
            None => cell(&switch.address),
            Some(home) => format!("managed on {}", node_name(&names, home)),
        };
        table.row([
            switch.name,
            state,
            or_dash(switch.fence),
            address,
            cell(&switch.zone),
            node_name(&names, &switch.attached_to.unwrap_or_default()),
            cell(&node_list(&names, &switch.reachable_from)),
        ]);
    }
    print(&table.render())
}

/// `fipple calls`
pub(super) async fn calls(client: &Client, json: bool) -> Result<(), Error> {
    let envelope = client.get_envelope("/v2/channels").await?;
    if json {
        return print_listing("channels", &envelope);
    }
    let names = node_names(client).await?;
    let mut table = Table::new([
        "UUID", "SWITCH", "OWNER", "STATE", "FROM", "TO", "FLOW", "DONE", "EPOCH", "RUNNING",
    ]);
    for channel in read_data::<Vec<Channel<'_>>>(&envelope)? {
        // While a channel is parked, its applications run inside `park`.
        let running = match channel.application {
            Some(application) if application != "park" => application.to_owned(),
            _ if channel.parked => "parked".to_owned(),
            _ => "-".to_owned(),
        };
        table.row([
            cell(channel.uuid),
            cell(channel.switch),
            node_name(&names, &channel.owner.unwrap_or_default()),
            cell(channel.state),
            cell(channel.caller_id_number),
            cell(channel.destination_number),
            cell(channel.flow.unwrap_or_default()),
            channel.done.to_string(),
            channel.epoch.to_string(),
            running,
        ]);
    }
    print(&table.render())?;
    let Envelope { unanswered, truncated, .. } = read(&envelope)?;
    for node in unanswered {
        let name = node.name.unwrap_or_default();
        eprintln!(
            "warning: node {name} ({}) did not answer, so the channels on its switches are missing",
            node.id
        );
    }
    if truncated {
        eprintln!("warning: the list is incomplete, because there are too many channels");
    }
    Ok(())
}

pub(super) async fn node_names(client: &Client) -> Result<BTreeMap<String, String>, Error> {
    Ok(names_of(&read::<Vec<Member>>(&client.get("/v2/cluster/members").await?)?))
}

fn names_of(members: &[Member]) -> BTreeMap<String, String> {
    members.iter().map(|member| (member.id.clone(), cell(&member.name))).collect()
}

/// The node's name, or its ID if its name is not known.
pub(super) fn node_name(names: &BTreeMap<String, String>, id: &str) -> String {
    cell(names.get(id).map_or(id, String::as_str))
}

pub(super) fn node_list(names: &BTreeMap<String, String>, ids: &[String]) -> String {
    ids.iter().map(|id| node_name(names, id)).collect::<Vec<_>>().join(",")
}

pub(super) async fn all_switches(client: &Client) -> Result<Vec<Switch>, Error> {
    Ok(read(&client.get("/v2/cluster/switches").await?)?)
}

/// Prints a list under this name, with what may be missing from it.
pub(super) fn print_listing(name: &str, envelope: &Value) -> Result<(), Error> {
    print_json(&json!({
        name: envelope["data"],
        "unanswered": envelope["unanswered"],
        "truncated": envelope["truncated"],
    }))
}
