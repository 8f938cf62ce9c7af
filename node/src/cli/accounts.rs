//! `fipple export`: an account as a file.

use std::path::PathBuf;

use clap::Args;
use fipple_pbx::accounts::export_format::MissingAudio;
use fipple_rest::operator::Member;
use fipple_rest::read;
use serde_json::json;

use super::account_file::AccountFile;
use super::client::{Client, segment};
use super::files::Saving;
use super::lookup::find_account;
use super::output::{print, print_json};
use super::table::{cell, counted};
use super::terminal::progress::with_progress;
use crate::Error;

pub(super) const EXPORT_HELP: &str = "\
The file contains the account's documents, audio, faxes and balance, as lines of JSON. The command
names what it leaves out.

Without --secrets the file has \"(secret)\" in place of passwords, PINs and keys. If you import it
into the same cluster, the secrets there stay as they are.

Examples:
  fipple export Office office.jsonl
  fipple export Office office.jsonl --secrets         to move it to another cluster
  fipple export Office office.jsonl --config-only     to keep it in git";

#[derive(Args)]
pub(super) struct Export {
    /// The account's name or ID
    account: String,
    /// The file to write, which only you can read; - for standard output
    file: PathBuf,
    /// Include passwords, PINs and keys in plain text
    #[arg(long)]
    secrets: bool,
    /// Leave out audio and faxes
    #[arg(long)]
    no_audio: bool,
    /// Leave out messages, recordings, credit and runtime state. You can edit such a file
    #[arg(long)]
    config_only: bool,
}

pub(super) async fn export(client: &Client, export: Export, json: bool) -> Result<(), Error> {
    let Export { account, file, secrets, no_audio, config_only } = export;
    // The export's own error says best why an account is not listed.
    let account = find_account(client, &account).await.map_or(account, |found| found.id);
    let (saving, mut out) = Saving::begin(file.clone())?;
    let query = format!("secrets={secrets}&audio={}&config_only={config_only}", !no_audio);
    let path = format!("/v2/accounts/{}/export?{query}", segment(&account));
    with_progress(client, client.download(&path, &mut out)).await?;
    out.sync_all().map_err(Error::file("write", &saving.part().display()))?;
    let saved = AccountFile::read(saving.part())?;
    if config_only && !saved.config_only {
        return Err(older_node());
    }
    let is_output = saving.is_output();
    saving.finish()?;
    let unanswered = members_down(client).await?;
    if json && !is_output {
        print_json(&json!({
            "documents": saved.count,
            "audio_files": saved.audio_files,
            "missing_audio": saved.missing_audio,
            "left_out": saved.left_out,
            "unanswered": unanswered,
            "file": file,
        }))?;
    } else if !is_output {
        let documents = counted(saved.count, "document");
        let audio = counted(saved.audio_files, "audio file");
        print(&format!("saved {documents} and {audio} to {}", file.display()))?;
    }
    name_left_out(&saved);
    if !unanswered.is_empty() {
        eprintln!(
            "warning: the file may be incomplete. It lacks any changes and messages that only \
             these nodes have, which do not answer: {}",
            cell(&unanswered.join(", "))
        );
    }
    match named(&saved.missing_audio) {
        Some(missing) if !no_audio => Err(Error::io(format!("export {missing}"))(
            std::io::Error::other("no node that answered has it. The file has everything else"),
        )),
        _ => Ok(()),
    }
}

/// They may be cut off rather than dead, and still be taking changes.
async fn members_down(client: &Client) -> Result<Vec<String>, Error> {
    let members: Vec<Member> = read(&client.get("/v2/cluster/members").await?)?;
    Ok(members.into_iter().filter(Member::is_down).map(|member| member.name).collect())
}

/// It would ignore a flag that this binary has.
pub(super) fn older_node() -> Error {
    let why = "the running node is older than this command, and cannot do this: restart it first";
    Error::Usage(why.to_owned())
}

pub(super) fn named(MissingAudio { count, ids }: &MissingAudio) -> Option<String> {
    let more = if *count > ids.len() as u64 { ", ..." } else { "" };
    let (documents, ids) = (counted(*count, "document"), ids.join(", "));
    (*count > 0).then(|| format!("the audio of {documents} ({ids}{more})"))
}

pub(super) fn name_left_out(file: &AccountFile) {
    match &file.left_out[..] {
        [] => eprintln!("not in the file: anything but documents, such as audio, faxes and CDRs"),
        kinds => eprintln!("not in the file: {}", kinds.join("; ")),
    }
}
