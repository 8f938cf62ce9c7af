//! `fipple records follow --to`: reads the feed of a node, and writes it to a sink.

use std::path::Path;
use std::time::Duration;

use clap::{Args, Subcommand};
use fipple_cluster::net::Host;
use fipple_rest::{Envelope, entries, read};
use fipple_store::journal::read_time;
use serde_json::json;
use tokio::time::sleep;

use crate::Error;
use crate::cli::client::{Client, segment};
use crate::cli::lookup::find_account;
use crate::cli::output::{print, print_json};
use crate::cli::records::is_id;
use crate::cli::sinks::{self, Settings, Sink, failure};
use crate::cli::table::{counted, or_dash};

/// The pause after a failure. Nothing is lost meanwhile: the nodes keep the records.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

const EXAMPLES: &str = "\
Examples:
  FIPPLE_RECORDS_TO=postgres://fipple:SECRET@db.example/billing fipple records follow
  fipple records follow --to /var/spool/calls --csv --every 3600
  fipple records follow --to https://billing.example/calls --since 2026-12-01

Each record is written once. After a restart or an outage, the command continues where it was.";

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Write all records to PostgreSQL, to files or to a web server, and then the new ones
    #[command(after_help = EXAMPLES)]
    Follow(Options),
}

#[derive(Args)]
pub(crate) struct Options {
    /// A postgres:// URL, a folder, or an http(s):// URL. Every user of this machine can see
    /// arguments, so prefer the variable for one with a password
    #[arg(long, env = "FIPPLE_RECORDS_TO", hide_env_values = true, value_name = "SINK")]
    to: String,
    /// Only the records of this account, by its name or ID
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// Where a new sink begins, in UTC [default: with the oldest record]
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Stop when the sink has all records, or at the first failure
    #[arg(long)]
    once: bool,
    /// How often to look for new records [default: 2, for files 60]
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(1..))]
    every: Option<u32>,
    /// The table in PostgreSQL, which is created if it is missing [default: fipple_records]
    #[arg(long, value_name = "NAME")]
    table: Option<String>,
    /// Write files as CSV instead of lines of JSON
    #[arg(long)]
    csv: bool,
    /// The key that signs the requests to a web server
    #[arg(long, env = "FIPPLE_RECORDS_SECRET", hide_env_values = true, value_name = "KEY")]
    secret: Option<String>,
}

struct Follower<'a> {
    client: &'a Client,
    sink: Box<dyn Sink>,
    /// The path of the feed, without the position.
    path: String,
    since_ms: u64,
    written: u64,
}

pub(crate) async fn run(
    client: &Client,
    data_dir: &Path,
    Command::Follow(wanted): Command,
    json: bool,
) -> Result<(), Error> {
    let Options { to, account, since, once, every, table, csv, secret } = wanted;
    let since_ms = since.map_or(Some(0), |since| read_time(&since, client.now_ms()));
    let since_ms = since_ms.ok_or(Error::Usage("--since: try 2026-12-20 or 12h".to_owned()))?;
    let account = match account {
        Some(name) if !is_id(&name) => Some(find_account(client, &name).await?.id),
        id => id,
    };
    let only = account.as_ref().map(|id| format!("account={id}&")).unwrap_or_default();
    let host = Host::system(data_dir)
        .map_err(Error::file("open the data directory", &data_dir.display()))?;
    let sink = sinks::open(host, data_dir, &to, Settings { account, table, is_csv: csv, secret })?;
    let interval = every.map_or(sink.interval(), |seconds| Duration::from_secs(seconds.into()));
    let path = format!("/v2/records/feed?{only}");
    let mut follower = Follower { client, sink, path, since_ms, written: 0 };
    if once {
        follower.catch_up().await?;
        let written = follower.written;
        return match json {
            true => print_json(&json!({ "written": written })),
            false => print(&format!("wrote {}", counted(written, "record"))),
        };
    }
    let mut last_problem = Some(String::new());
    loop {
        let problem = follower.catch_up().await.err().map(|error| error.to_string());
        if problem.is_some() || last_problem.is_some() {
            crate::cli::notices::report_export(client, &to, problem.as_deref()).await;
        }
        if problem != last_problem {
            match &problem {
                Some(problem) => eprintln!("warning: {problem}. The records wait on the nodes"),
                None => eprintln!("up to date, after {}", counted(follower.written, "record")),
            }
        }
        sleep(if problem.is_some() { RETRY_PAUSE } else { interval }).await;
        last_problem = problem;
    }
}

impl Follower<'_> {
    /// Writes records until the nodes have no more.
    async fn catch_up(&mut self) -> Result<(), Error> {
        let mut position = self.sink.position().await?.unwrap_or_else(|| self.since_ms.to_string());
        loop {
            let path = format!("{}after={}", self.path, segment(&position));
            let page = self.client.get_envelope(&path).await?;
            let Envelope { next, truncated, unanswered, .. } = read(&page)?;
            position =
                next.ok_or_else(|| failure("read the feed".to_owned(), "it has no position"))?;
            let records = entries(&page);
            self.written += self.sink.write(records, &position).await?;
            if records.is_empty() && !truncated {
                return match unanswered.first() {
                    Some(node) => Err(failure(
                        format!("read the records of node {}", or_dash(node.name.as_deref())),
                        "it does not answer",
                    )),
                    None => Ok(()),
                };
            }
        }
    }
}
