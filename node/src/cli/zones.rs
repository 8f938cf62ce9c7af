//! `fipple zones`: the accounts that each branch serves.

use clap::{Args, Subcommand};
use fipple_rest::operator::{Token, Zone, ZoneAccounts};
use fipple_rest::read;
use serde_json::json;

use super::client::{Client, segment};
use super::output::{print, print_json};
use super::table::{Table, cell, or_dash};
use crate::Error;

#[derive(Subcommand)]
pub(super) enum Zones {
    /// Let the edges of a zone keep and serve more accounts
    Add(Selection),
    /// Take accounts away from the edges of a zone
    Remove {
        #[command(flatten)]
        selection: Selection,
        /// Even if they have phones there, which then lose all service
        #[arg(long)]
        force: bool,
    },
}

#[derive(Args)]
pub(super) struct Selection {
    /// The zone's name
    zone: String,
    /// The accounts' names or IDs
    #[arg(required = true)]
    accounts: Vec<String>,
}

pub(super) async fn run(client: &Client, command: Option<Zones>, json: bool) -> Result<(), Error> {
    let (zone, change) = match command {
        None => return show(client, json).await,
        Some(Zones::Add(Selection { zone, accounts })) => (zone, json!({ "add": accounts })),
        Some(Zones::Remove { selection: Selection { zone, accounts }, force }) => {
            (zone, json!({ "remove": accounts, "force": force }))
        }
    };
    let changed = client.post(&format!("/v2/cluster/zones/{}", segment(&zone)), change).await?;
    if json {
        return print_json(&changed);
    }
    let served = names(&read::<Zone>(&changed)?.accounts);
    print(&format!("zone {zone} serves {}", served.as_deref().unwrap_or("no account")))
}

async fn show(client: &Client, json: bool) -> Result<(), Error> {
    let zones = client.get("/v2/cluster/zones").await?;
    if json {
        return print_json(&zones);
    }
    let mut table = Table::new(["ZONE", "EDGES", "ACCOUNTS"]);
    for zone in read::<Vec<Zone>>(&zones)? {
        table.row([zone.name, cell(&zone.edges.join(", ")), or_dash(names(&zone.accounts))]);
    }
    print(&table.render())
}

/// Says what a new token's edges will serve, on stderr: scripts read the token from stdout.
pub(super) fn explain(token: &Token) {
    let Some(accounts) = &token.accounts else { return };
    match (names(accounts), &token.zone) {
        (Some(names), _) => eprintln!("The branch will keep and serve: {names}"),
        (None, Some(zone)) => eprintln!(
            "warning: zone {zone} has no accounts, so no phone can register there. To add one:  \
             fipple zones add {zone} ACCOUNT"
        ),
        (None, None) => eprintln!(
            "warning: the edge will have no accounts, so no phone can register there. For a \
             branch office, add:  --zone NAME --account ACCOUNT"
        ),
    }
}

fn names(ZoneAccounts(accounts): &ZoneAccounts) -> Option<String> {
    let names: Vec<_> = accounts.iter().map(|account| cell(&account.name)).collect();
    (!names.is_empty()).then(|| names.join(", "))
}
