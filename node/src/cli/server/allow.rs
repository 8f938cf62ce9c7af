//! `fipple account allow`: the private addresses that an account's programs may have.

use std::net::SocketAddr;

use clap::Args;
use fipple_rest::account::AllowedAddresses;
use fipple_rest::read;
use serde_json::{Value, json};

use crate::Error;
use crate::cli::client::Client;
use crate::cli::lookup::find_account;
use crate::cli::output::{print, print_json};

pub(crate) const HELP: &str = "\
Streams and webhooks reach public addresses anyway. Without an address, it lists those that are
allowed.

Examples:
  fipple account allow Office 127.0.0.1:9300
  fipple account allow Office 127.0.0.1:9300 --undo";

#[derive(Args)]
pub(crate) struct Allow {
    /// The account's name or ID
    account: String,
    /// IP addresses with their ports
    #[arg(value_name = "IP:PORT")]
    addresses: Vec<SocketAddr>,
    /// Take them off the list
    #[arg(long, requires = "addresses")]
    undo: bool,
}

/// Adds addresses to those of the account at this path, or removes them. Returns the new list.
pub(super) async fn change(
    client: &Client,
    account: &str,
    addresses: &[SocketAddr],
    undo: bool,
) -> Result<Value, Error> {
    let path = format!("{account}/allowed_addresses");
    let allowed = client.get(&path).await?;
    if addresses.is_empty() {
        return Ok(allowed);
    }
    let AllowedAddresses { addresses: mut all } = read(&allowed)?;
    for address in addresses.iter().map(SocketAddr::to_string) {
        if undo {
            all.retain(|one| *one != address);
        } else if !all.contains(&address) {
            all.push(address);
        }
    }
    client.post(&path, json!({ "addresses": all })).await
}

pub(crate) async fn run(client: &Client, wanted: Allow, json: bool) -> Result<(), Error> {
    let Allow { account, addresses, undo } = wanted;
    let account = find_account(client, &account).await?;
    let allowed = change(client, &account.path(), &addresses, undo).await?;
    if json {
        return print_json(&allowed);
    }
    print(&match (&account.name, read::<AllowedAddresses>(&allowed)?.addresses.join(", ")) {
        (name, all) if all.is_empty() => format!("{name} reaches public addresses only."),
        (name, all) => format!("{name} reaches public addresses, and {all}."),
    })
}
