//! `fipple import`

mod pruning;
mod report;
mod sending;

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use fipple_model::Document;
use fipple_rest::account::ImportedAudio;
use fipple_rest::read;
use report::Report;
use sending::Sender;
use serde_json::Value;

use super::account_file::AccountFile;
use super::accounts::{name_left_out, named};
use super::client::{Client, segment};
use super::table::counted;
use crate::Error;

pub(super) const HELP: &str = "\
Reads files from `fipple export`, and Kazoo accounts as CouchDB returns them. Existing documents
with the same ID are replaced. All others stay, unless you add --prune. The passwords and the API
key of a Kazoo account keep working.

Examples:
  fipple import office.jsonl
  fipple import office.jsonl --prune --dry-run        show what would make the account match it
  curl 'http://couchdb:5984/account%2F4d%2Fbb%2F1c.../_all_docs?include_docs=true' > kazoo.json
  fipple import kazoo.json";

#[derive(Args)]
pub(super) struct Import {
    /// The file to read
    file: PathBuf,
    /// Show the differences, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Delete the configuration that the file lacks. Messages, recordings and the mailboxes that
    /// hold any are kept. If a document is refused, nothing changes
    #[arg(long)]
    prune: bool,
}

pub(super) async fn run(client: &Client, import: Import, json: bool) -> Result<(), Error> {
    let Import { file, dry_run, prune } = import;
    let mut file = AccountFile::read(&file)?;
    let path = format!("/v2/accounts/{}/import", segment(&file.id));
    let mut sender = Sender::new(client, &path, &file);
    let mirrors_file = prune || file.config_only;
    if dry_run || mirrors_file {
        sender.check_node().await?;
    }
    if prune {
        sender.delete = pruning::surplus(client, &mut file).await?;
    }
    let new_report = |is_dry_run| Report::new(json, is_dry_run, is_dry_run || mirrors_file);
    let mut unchanged = Vec::new();
    if mirrors_file && sender.is_part {
        // A number can move between documents only if they are in one request.
        let keep_unchanged = |outcome: &Value| {
            unchanged.extend(report::is(outcome, "same").then(|| outcome.clone()));
            Ok(())
        };
        sender.rehearse(&mut file, keep_unchanged).await?;
        let ids = unchanged.iter().map(|outcome| Document::of(outcome).id().to_owned());
        sender.skipped = BTreeSet::from_iter(ids);
    }
    if prune && !dry_run {
        let mut refusals = new_report(true);
        let add_refusal = |outcome: &Value| match report::is(outcome, "refused") {
            true => refusals.add(outcome),
            false => Ok(()),
        };
        sender.rehearse(&mut file, add_refusal).await?;
        if refusals.count("refused") > 0 {
            return refusals.abandon(&file.id);
        }
    }
    let mut report = new_report(dry_run);
    unchanged.iter().try_for_each(|outcome| report.add(outcome))?;
    sender.send(&mut file, dry_run, |outcome| report.add(outcome)).await?;
    let audio_files = if dry_run { 0 } else { send_audio(client, &path, &mut file).await? };
    if let Some(missing) = named(&file.missing_audio) {
        eprintln!("warning: the file lacks {missing}. Any that this cluster has is unchanged");
    }
    if !file.config_only {
        name_left_out(&file);
    }
    report.finish(&file.id, audio_files)
}

/// Returns how many files were stored.
async fn send_audio(client: &Client, path: &str, file: &mut AccountFile) -> Result<u64, Error> {
    let mut stored = 0;
    for audio in file.audio()? {
        let answer = client.upload(&format!("{path}/raw"), audio?.into()).await?;
        stored += u64::from(read::<ImportedAudio>(&answer)?.is_stored);
    }
    if stored < file.audio_files {
        let skipped = counted(file.audio_files - stored, "audio file");
        eprintln!("warning: skipped {skipped} of documents that were not imported");
    }
    Ok(stored)
}
