//! `fipple account wait`: returns when earlier changes are in force.

use clap::{Args, value_parser};
use fipple_rest::account::{Propagation, PropagationTarget, PropagationWait};
use fipple_rest::read;
use serde_json::json;

use crate::Error;
use crate::cli::client::Client;
use crate::cli::lookup::find_account;
use crate::cli::output::{print, print_json};
use crate::cli::table::Table;

pub(crate) const HELP: &str = "\
It covers all changes so far, whichever node took them. If a switch or a running node has not
confirmed them in time, the exit status is 6.

Examples:
  fipple phone add Office 101 && fipple account wait Office
  fipple account wait Office --timeout 5";

#[derive(Args)]
pub(crate) struct Wait {
    /// The account's name or ID
    account: String,
    /// How long to wait at most
    #[arg(
        long,
        value_name = "SECONDS",
        default_value_t = PropagationWait::TIMEOUT_DEFAULT_SECONDS,
        value_parser = value_parser!(u32).range(1..=PropagationWait::TIMEOUT_MAX_SECONDS.into())
    )]
    timeout: u32,
}

pub(crate) async fn run(client: &Client, wait: Wait, json: bool) -> Result<(), Error> {
    let account = find_account(client, &wait.account).await?;
    let path = format!("{}/wait", account.path());
    let answer = client.post(&path, json!(PropagationWait { timeout: Some(wait.timeout) })).await?;
    let Propagation { confirmed, switches, nodes } = read(&answer)?;
    if json {
        print_json(&answer)?;
    } else {
        let mut table = Table::new(["KIND", "NAME", "STATE"]);
        for (kind, targets) in [("switch", switches), ("node", nodes)] {
            for target in targets {
                let state = describe(&target);
                table.row([kind.to_owned(), target.name, state]);
            }
        }
        print(&table.render())?;
    }
    if confirmed {
        return Ok(());
    }
    let message = format!(
        "the changes of {} are stored, but not confirmed after {} s: see `fipple status`",
        account.name, wait.timeout
    );
    Err(Error::Answer { status: 504, code: "timed_out".to_owned(), message })
}

fn describe(target: &PropagationTarget) -> String {
    match target.state.as_str() {
        "pending" => format!("pending: {}", target.pending.join(", ")),
        "no_answer" => "the node does not answer, or runs an older release".to_owned(),
        state => state.to_owned(),
    }
}
