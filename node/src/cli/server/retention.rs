//! `fipple retention`

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use fipple_rest::account::RetentionPeriod;
use fipple_rest::read;
use fipple_store::retention::Category;
use fipple_store::retention::periods::FOREVER;
use serde_json::json;

use crate::Error;
use crate::cli::client::Client;
use crate::cli::lookup::find_account;
use crate::cli::output::{agrees, print, print_json};
use crate::cli::table::{Table, counted};

pub(super) const HELP: &str = "\
The kinds are cdrs, ledger, texts, changes, probes, recordings, voicemail and faxes. An account
inherits from its parent, then from the cluster.

Examples:
  fipple retention
  fipple retention set ledger=3650 texts=30
  fipple retention set --account Office recordings=forever voicemail=inherit";

#[derive(Args)]
pub(crate) struct Options {
    /// An account's name or ID, instead of the whole cluster
    #[arg(long, global = true)]
    account: Option<String>,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand)]
enum Command {
    /// Change periods
    Set {
        /// A number of days, `forever` or `inherit`
        #[arg(value_name = "KIND=DAYS", required = true, value_parser = period)]
        periods: Vec<(Category, Option<u16>)>,
        /// Do not ask before shortening a period
        #[arg(long)]
        yes: bool,
    },
}

fn period(text: &str) -> Result<(Category, Option<u16>), String> {
    let (name, days) = text.split_once('=').ok_or("write it like texts=30")?;
    let kind = Category::ALL.into_iter().find(|kind| kind.name() == name);
    let kind =
        kind.ok_or(format!("the kinds are {}", Category::ALL.map(Category::name).join(", ")))?;
    match (days, days.trim_end_matches('d').parse()) {
        ("inherit", _) => Ok((kind, None)),
        ("forever", _) => Ok((kind, Some(FOREVER))),
        (_, Ok(days @ 1..)) => Ok((kind, Some(days))),
        _ => Err("give 1 to 36500 days, `forever` or `inherit`".to_owned()),
    }
}

pub(super) async fn run(client: &Client, options: Options, json: bool) -> Result<(), Error> {
    let path = match options.account {
        Some(account) => {
            let account = find_account(client, &account).await?;
            format!("{}/retention", account.path())
        }
        None => "/v2/retention".to_owned(),
    };
    let mut answer = client.get(&path).await?;
    if let Some(Command::Set { periods, yes }) = options.command {
        let periods =
            BTreeMap::from_iter(periods.into_iter().map(|(kind, days)| (kind.name(), days)));
        let current: Vec<RetentionPeriod> = read(&answer)?;
        let may_shorten = current.iter().any(|now| match periods.get(now.kind.as_str()) {
            None | Some(Some(FOREVER)) => false,
            Some(days) => now.days == FOREVER || *days < Some(now.days),
        });
        let question = "Data older than the new period is deleted for good. Continue?";
        if may_shorten && !yes && !agrees(question, "shorten the period")? {
            return print("Nothing was changed.");
        }
        answer = client.patch(&path, json!(periods)).await?;
    }
    if json {
        return print_json(&answer);
    }
    let mut table = Table::new(["KIND", "KEPT", "SET BY"]);
    for RetentionPeriod { kind, days, source } in read::<Vec<_>>(&answer)? {
        let is_forever = days == FOREVER && source != "record_days";
        let kept = if is_forever { "forever".to_owned() } else { counted(days.into(), "day") };
        table.row([kind, kept, source]);
    }
    print(&table.render())
}
