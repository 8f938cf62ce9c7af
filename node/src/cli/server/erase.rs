//! `fipple erase`

use std::time::Duration;

use clap::{Args, Subcommand};
use fipple_rest::account::{Erasure, ErasurePreview, ErasureProgress, KeptSetting};
use fipple_rest::read;
use fipple_store::journal::time_text;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::Error;
use crate::cli::client::Client;
use crate::cli::lookup::find_account;
use crate::cli::output::{agrees, print, print_json};
use crate::cli::records::is_id;
use crate::cli::table::Table;

const PATH: &str = "/v2/erasures";

pub(super) const HELP: &str = "\
An erasure cannot be undone. Nodes that are down carry it out when they are back.

Examples:
  fipple erase caller +12025550143 --account Office --dry-run
  fipple erase caller +12025550143 --all-accounts
  fipple erase account Office
  fipple erase status";

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Erase a number's voicemail, recordings, faxes and texts, and anonymize its CDRs
    Caller {
        /// The phone number, in any spelling
        number: String,
        /// In this account, by its name or ID
        #[arg(long, required_unless_present = "all_accounts")]
        account: Option<String>,
        /// In every account
        #[arg(long, conflicts_with = "account")]
        all_accounts: bool,
        #[command(flatten)]
        options: Options,
    },
    /// Delete an account with all of its data
    Account {
        /// Its name, or the ID even of a deleted one
        account: String,
        #[command(flatten)]
        options: Options,
    },
    /// Show which nodes and switches are done. Fails unless all are
    Status {
        /// Only this erasure
        id: Option<String>,
    },
}

#[derive(Args)]
pub(crate) struct Options {
    /// Only show what would be erased
    #[arg(long, conflicts_with = "yes")]
    dry_run: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// How long to wait for all nodes
    #[arg(long, value_name = "SECONDS", default_value_t = 45)]
    wait: u32,
}

pub(super) async fn run(client: &Client, command: Command, json: bool) -> Result<(), Error> {
    let (number, account, options) = match command {
        Command::Status { id } => return status(client, id.as_deref(), 0, json).await,
        Command::Caller { number, account, options, .. } => (Some(number), account, options),
        Command::Account { account, options } => (None, Some(account), options),
    };
    let account = match account {
        Some(name) if !is_id(&name) => Some(find_account(client, &name).await?.id),
        id => id,
    };
    let mut wanted =
        json!({ "account_id": account, "number": number, "whole_account": number.is_none() });
    let preview = client.post(PATH, wanted.clone()).await?;
    if options.dry_run {
        return if json { print_json(&preview) } else { print(&describe(read(&preview)?)) };
    } else if json {
        eprintln!("{}", describe(read(&preview)?));
    } else {
        print(&describe(read(&preview)?))?;
    }
    if !options.yes && !agrees("Erase this on all nodes? It cannot be undone.", "erase")? {
        return print("Nothing was erased.");
    }
    wanted["confirm"] = true.into();
    let order: ErasurePreview = read(&client.post(PATH, wanted).await?)?;
    status(client, Some(&order.id.unwrap_or_default()), options.wait, json).await
}

fn describe(preview: ErasurePreview) -> String {
    let ErasurePreview { mut counts, documents, is_partial, settings, out_of_reach, .. } = preview;
    counts.extend((documents > 0).then(|| ("other documents".to_owned(), documents)));
    let mut lines = vec![format!("To be erased{}:", if is_partial { ", at least" } else { "" })];
    lines.extend(counts.iter().map(|(kind, count)| format!("  {kind}: {count}")));
    lines.extend(counts.is_empty().then(|| "  nothing was found".to_owned()));
    lines.push("Not erased:".to_owned());
    lines.extend(settings.iter().map(|KeptSetting { account_id, id, kind }| {
        format!("  The number in {kind} {id} of account {account_id}.")
    }));
    lines.extend(out_of_reach.iter().map(|what| format!("  {what}")));
    lines.join("\n")
}

async fn status(client: &Client, id: Option<&str>, mut wait: u32, json: bool) -> Result<(), Error> {
    let (found, is_done) = loop {
        let all = client.get(PATH).await?;
        let (erasures, sent): (Vec<Erasure>, Vec<Value>) = (read(&all)?, read(&all)?);
        let mut found: Vec<_> = erasures.into_iter().zip(sent).collect();
        found.retain(|(erasure, _)| id.is_none_or(|id| erasure.id == id));
        let is_done = found.iter().all(|(erasure, _)| erasure.is_done);
        if is_done || wait == 0 {
            break (found, is_done);
        }
        wait -= 1;
        sleep(Duration::from_secs(1)).await;
    };
    match id {
        Some(id) if found.is_empty() => return Err(Error::Usage(format!("no erasure {id:?}"))),
        _ if json => print_json(&found.into_iter().map(|(_, sent)| sent).collect())?,
        _ if found.is_empty() => print("Nothing has been erased.")?,
        _ => found.into_iter().try_for_each(|(erasure, _)| show(erasure, id.is_some()))?,
    }
    let message = "the erasure is not done everywhere, and continues: see `fipple erase status`";
    let unfinished =
        Error::Answer { status: 409, code: "unfinished".into(), message: message.into() };
    if is_done { Ok(()) } else { Err(unfinished) }
}

fn show(erasure: Erasure, is_detailed: bool) -> Result<(), Error> {
    let Erasure { id, at_ms, account_id, subject, is_done, machines } = erasure;
    let what = match (subject.as_str(), account_id.as_str()) {
        ("account", _) => format!("account {account_id}"),
        (_, "") => "a caller in all accounts".to_owned(),
        _ => format!("a caller in account {account_id}"),
    };
    let state = if is_done { "done" } else { "not done" };
    print(&format!("{id}  {}  {what}: {state}", time_text(at_ms)))?;
    let mut table = Table::new(["NAME", "KIND", "STATE"]);
    for ErasureProgress { name, kind, reason } in machines {
        table.row([name, kind, reason.unwrap_or_else(|| "done".to_owned())]);
    }
    if is_detailed || !is_done { print(&table.render()) } else { Ok(()) }
}
