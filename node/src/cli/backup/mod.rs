//! `fipple backup` and `fipple restore`.

#[cfg(feature = "server")]
pub(super) mod empty_machine;
mod outcome;
pub(super) mod place;
pub(super) mod restore;
mod save;
#[cfg(feature = "server")]
pub(super) mod schedule;
mod sending;
#[cfg(feature = "server")]
mod settings;
#[cfg(all(unix, feature = "server"))]
pub(super) mod successor;

use std::io;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use fipple_services::backup::{Source, Summary, check};
use fipple_store::journal::time_text;
use place::Place;
pub(super) use restore::Restore;
pub use sending::{RESTORED_BYTES, RESTORED_DOCUMENTS};
use serde_json::{Value, json};

use super::client::Client;
use super::output::{print, print_json};
use crate::Error;

pub(super) const BACKUP_HELP: &str = "\
Saves the whole cluster's documents, audio, faxes, CDRs, ledger, balances and switch settings while
calls continue. The command fails if a full member is down or audio is missing.

A file has JSON lines, in which only passwords, keys and PINs (except a conference's) are encrypted.
To restore those in another cluster, you need the file that --keys writes. A folder or bucket holds
incremental snapshots, all encrypted with the recovery key. Keep either key file apart from the
backup.

A bucket is s3://BUCKET/PREFIX?endpoint=URL&region=REGION, with its access key in AWS_ACCESS_KEY_ID
and AWS_SECRET_ACCESS_KEY.

Examples:
  fipple backup schedule /var/backups/fipple --recovery-key /safe/recovery.key
  fipple backup /backup/fipple.jsonl --keys /safe/fipple.keys
  fipple backup /backup/fipple/ --recovery-key /safe/recovery.key
  fipple backup verify /backup/fipple/ --recovery-key /safe/recovery.key";

pub(super) const RESTORE_HELP: &str = "\
On an empty machine, it creates a cluster from the backup. Then run `fipple up`.

In a running cluster, it adds what is missing and sets changed documents back. Balances, credentials
and erasures stay as they are, and nothing is sent again. It first shows what it would do, and asks.
If it is interrupted, run it again.

Examples:
  fipple restore /backup/fipple.jsonl                                   in the same cluster
  fipple restore /backup/fipple.jsonl --keys /safe/fipple.keys --yes    anywhere else
  fipple restore /backup/fipple/  --recovery-key /safe/recovery.key     the latest snapshot";

#[derive(Args)]
#[command(subcommand_negates_reqs = true)]
pub(super) struct Backup {
    #[command(subcommand)]
    action: Option<Action>,
    /// The file to write, which only you can read; - for standard output. With --recovery-key, a
    /// folder or s3://BUCKET/PREFIX
    #[arg(required = true)]
    file: Option<PathBuf>,
    /// Also write the keys for the backup's secrets to this file
    #[arg(long, value_name = "FILE")]
    keys: Option<PathBuf>,
    /// Add an encrypted snapshot to a folder or bucket. The first one creates this key file
    #[arg(long, value_name = "FILE", conflicts_with = "keys")]
    recovery_key: Option<PathBuf>,
}

#[derive(Subcommand)]
enum Action {
    #[cfg(feature = "server")]
    #[command(flatten)]
    Scheduled(schedule::Command),
    /// Read a whole backup, and check that it is intact and complete. This needs no node
    Verify(Place),
    /// List the snapshots in a folder or bucket
    #[cfg(feature = "server")]
    List {
        /// The folder, or s3://BUCKET/PREFIX
        target: PathBuf,
        /// The file with its recovery key
        #[arg(long, value_name = "FILE")]
        recovery_key: PathBuf,
    },
}

/// `fipple backup`
pub(super) async fn run(data_dir: &Path, backup: Backup, json: bool) -> Result<(), Error> {
    let Backup { action, file, keys, recovery_key } = backup;
    if action.is_some() && [&file, &keys, &recovery_key].iter().any(|it| it.is_some()) {
        return Err(Error::Usage("put the subcommand right after `fipple backup`".into()));
    }
    let (client, file) = (|| Client::open(data_dir), file.unwrap_or_default());
    match action {
        #[cfg(feature = "server")]
        Some(Action::Scheduled(command)) => schedule::run(&client()?, command, json).await,
        Some(Action::Verify(place)) => verify(&place, json).await,
        #[cfg(feature = "server")]
        Some(Action::List { target, recovery_key }) => list(&target, &recovery_key, json).await,
        None => {
            place::check_kind(&file, recovery_key.is_some())?;
            #[cfg(feature = "server")]
            if let Some(key_file) = recovery_key {
                return save::to_repository(client()?, &file, &key_file, json).await;
            }
            save::to_file(client()?, file, keys.as_deref(), json).await
        }
    }
}

async fn verify(place: &Place, json: bool) -> Result<(), Error> {
    let mut reader = place.find().await?.read().await?;
    let summary = check(&mut reader, true, drop).await?;
    let taken_at_ms = reader.head().taken_at_ms;
    if json {
        print_json(&summary_json(&summary, [("taken_at_ms", json!(taken_at_ms))]))?;
    } else {
        let state = if summary.damage.is_empty() { "intact" } else { "damaged" };
        print(&format!("the backup of {} is {state}: {summary}", time_text(taken_at_ms)))?;
    }
    name_gaps(&summary);
    if summary.is_complete() { Ok(()) } else { Err(incomplete("rely on this backup")) }
}

#[cfg(feature = "server")]
async fn list(target: &Path, key_file: &Path, json: bool) -> Result<(), Error> {
    let repository = place::repository(target, key_file).await?;
    let (ids, snapshots) = (repository.ids().await?, repository.snapshots().await?);
    for id in ids.iter().filter(|id| snapshots.iter().all(|intact| intact.id != **id)) {
        eprintln!("warning: snapshot {id} is damaged");
    }
    if json {
        return print_json(&json!(snapshots));
    }
    let mut table = super::table::Table::new(["SNAPSHOT", "STATE", "ADDED", "CONTENTS"]);
    for fipple_services::backup::Snapshot { id, added_bytes, summary, .. } in snapshots {
        let state = if summary.is_complete() { "complete" } else { "incomplete" };
        let added = format!("{:.1} MB", added_bytes as f64 / 1e6);
        table.row([id, state.into(), added, summary.to_string()]);
    }
    print(&table.render())
}

fn summary_json<const N: usize>(summary: &Summary, more: [(&str, Value); N]) -> Value {
    let mut all = json!(summary);
    all["complete"] = summary.is_complete().into();
    more.into_iter().for_each(|(name, value)| all[name] = value);
    all
}

fn name_gaps(summary: &Summary) {
    summary.notes.iter().for_each(|text| eprintln!("note: {text}"));
    summary.omissions.iter().for_each(|text| eprintln!("warning: {text}"));
    summary.damage.iter().for_each(|text| eprintln!("damaged: {text}"));
    if summary.unlisted > 0 {
        eprintln!("and {} more", summary.unlisted);
    }
}

fn incomplete(action: &str) -> Error {
    Error::io(action)(io::Error::other("it is incomplete, as described above"))
}
