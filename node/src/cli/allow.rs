//! `fipple account allow`: the private addresses that an account's programs may have.

use std::net::SocketAddr;

use clap::Args;
use serde_json::json;

use super::client::{Client, segment};
use super::listings::list;
use super::output::{print, print_json};
use super::phones::{find_account, text};
use crate::Error;

pub(super) const HELP: &str = "\
Streams and webhooks reach public addresses anyway. Without an address, it lists those that are
allowed.

Examples:
  fipple account allow Office 127.0.0.1:9300
  fipple account allow Office 127.0.0.1:9300 --undo";

#[derive(Args)]
pub(super) struct Allow {
    /// The account's name or ID
    account: String,
    /// IP addresses with their ports
    #[arg(value_name = "IP:PORT")]
    addresses: Vec<SocketAddr>,
    /// Take them off the list
    #[arg(long, requires = "addresses")]
    undo: bool,
}

pub(super) async fn run(client: &Client, wanted: Allow, json: bool) -> Result<(), Error> {
    let Allow { account, addresses, undo } = wanted;
    let account = find_account(client, &account).await?;
    let path = format!("/v2/accounts/{}/allowed_addresses", segment(text(&account, "id")));
    let read = |allowed: &serde_json::Value| -> Vec<String> {
        list(&allowed["addresses"]).filter_map(|one| Some(one.as_str()?.to_owned())).collect()
    };
    let mut allowed = client.get(&path).await?;
    if !addresses.is_empty() {
        let (mut all, named) = (read(&allowed), addresses.iter().map(SocketAddr::to_string));
        all.retain(|one| !named.clone().any(|address| address == *one));
        all.extend(named.filter(|_| !undo));
        allowed = client.post(&path, json!({ "addresses": all })).await?;
    }
    if json {
        return print_json(&allowed);
    }
    print(&match (text(&account, "name"), read(&allowed).join(", ")) {
        (name, all) if all.is_empty() => format!("{name} reaches public addresses only."),
        (name, all) => format!("{name} reaches public addresses, and {all}."),
    })
}
