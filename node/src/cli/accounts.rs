//! `fipple export` and `fipple import`: an account as a file.

use std::collections::BTreeMap;
use std::mem::take;
use std::path::PathBuf;

use clap::Args;
use fipple_pbx::accounts::export_format::MissingAudio;
use fipple_rest::account::{ImportedAudio, ImportedDocument};
use fipple_rest::read;
use serde_json::{Value, json};

use super::account_file::AccountFile;
use super::client::{Client, segment};
use super::files::Saving;
use super::output::{print, print_json};
use super::table::{cell, counted};
use crate::Error;
use crate::cli::backup::{RESTORED_BYTES, RESTORED_DOCUMENTS};

/// After how many documents an import says how far it is: every few seconds.
const PROGRESS_DOCUMENTS: u64 = 20_000;

pub(super) const EXPORT_HELP: &str = "\
The file contains the account's documents, audio, faxes and balance, as lines of JSON. The command
names what it leaves out.

Without --secrets the file has \"(secret)\" in place of passwords, PINs and keys. If you import it
into the same cluster, the secrets there stay as they are.

Examples:
  fipple export 4dbb1c2f... office.jsonl
  fipple export 4dbb1c2f... office.jsonl --secrets         to move it to another cluster";

pub(super) const IMPORT_HELP: &str = "\
Reads files from `fipple export`, and Kazoo accounts as CouchDB returns them. Existing documents
with the same ID are replaced, and all others stay. The passwords and the API key of a Kazoo
account keep working.

Examples:
  fipple import office.jsonl
  curl 'http://couchdb:5984/account%2F4d%2Fbb%2F1c.../_all_docs?include_docs=true' > kazoo.json
  fipple import kazoo.json";

#[derive(Args)]
pub(super) struct Export {
    /// The account's ID, as listed by REST under /v2/accounts
    account: String,
    /// The file to write, which only you can read; - for standard output
    file: PathBuf,
    /// Include passwords, PINs and keys in plain text
    #[arg(long)]
    secrets: bool,
    /// Leave out audio and faxes
    #[arg(long)]
    no_audio: bool,
}

#[derive(Args)]
pub(super) struct Import {
    /// The file to read
    file: PathBuf,
}

pub(super) async fn export(client: &Client, export: Export, json: bool) -> Result<(), Error> {
    let Export { account, file, secrets, no_audio } = export;
    let (saving, mut out) = Saving::begin(file.clone())?;
    let query = format!("secrets={secrets}&audio={}", !no_audio);
    client
        .download(&format!("/v2/accounts/{}/export?{query}", segment(&account)), &mut out)
        .await?;
    out.sync_all().map_err(Error::file("write", &saving.part().display()))?;
    let saved = AccountFile::read(saving.part())?;
    let is_output = saving.is_output();
    saving.finish()?;
    if json && !is_output {
        print_json(&json!({
            "documents": saved.count,
            "audio_files": saved.audio_files,
            "missing_audio": saved.missing_audio,
            "left_out": saved.left_out,
            "file": file,
        }))?;
    } else if !is_output {
        let documents = counted(saved.count, "document");
        let audio = counted(saved.audio_files, "audio file");
        print(&format!("saved {documents} and {audio} to {}", file.display()))?;
    }
    name_left_out(&saved);
    match named(&saved.missing_audio) {
        Some(missing) if !no_audio => Err(Error::io(format!("export {missing}"))(
            std::io::Error::other("no running node has it. The file has everything else"),
        )),
        _ => Ok(()),
    }
}

pub(super) async fn import(client: &Client, import: Import, json: bool) -> Result<(), Error> {
    let mut file = AccountFile::read(&import.file)?;
    let (id, total) = (file.id.clone(), file.count);
    let path = format!("/v2/accounts/{}/import", segment(&id));
    let mut report = Report { json, counts: BTreeMap::new(), held: None };
    let (mut part, mut size_bytes, mut sent) = (Vec::new(), 0, 0);
    let mut documents = file.documents()?.peekable();
    while let Some(line) = documents.next() {
        let line = line?;
        size_bytes += line.len();
        part.push(serde_json::from_str::<Value>(&line).unwrap_or_default());
        let next = documents.peek().and_then(|next| next.as_ref().ok()).map_or(0, String::len);
        if next == 0 || size_bytes + next > RESTORED_BYTES || part.len() == RESTORED_DOCUMENTS {
            let before = sent;
            (sent, size_bytes) = (sent + part.len() as u64, 0);
            let data = json!({ "documents": take(&mut part), "is_part": before > 0 || next > 0 });
            let answer = client.post(&path, data).await?;
            read::<Vec<Value>>(&answer)?.iter().try_for_each(|outcome| report.add(outcome))?;
            if before / PROGRESS_DOCUMENTS != sent / PROGRESS_DOCUMENTS {
                eprintln!("{sent} of {total} documents");
            }
        }
    }
    let mut audio_files = 0;
    for audio in file.audio()? {
        let answer = client.upload(&format!("{path}/raw"), audio?.into()).await?;
        audio_files += u64::from(read::<ImportedAudio>(&answer)?.is_stored);
    }
    if audio_files < file.audio_files {
        let skipped = counted(file.audio_files - audio_files, "audio file");
        eprintln!("warning: skipped {skipped} of documents that were not imported");
    }
    if let Some(missing) = named(&file.missing_audio) {
        eprintln!("warning: the file lacks {missing}. Any that this cluster has is unchanged");
    }
    name_left_out(&file);
    report.finish(&id, audio_files)
}

fn named(MissingAudio { count, ids }: &MissingAudio) -> Option<String> {
    let more = if *count > ids.len() as u64 { ", ..." } else { "" };
    let (documents, ids) = (counted(*count, "document"), ids.join(", "));
    (*count > 0).then(|| format!("the audio of {documents} ({ids}{more})"))
}

fn name_left_out(file: &AccountFile) {
    match &file.left_out[..] {
        [] => eprintln!("not in the file: anything but documents, such as audio, faxes and CDRs"),
        kinds => eprintln!("not in the file: {}", kinds.join("; ")),
    }
}

/// Prints what has become of the documents while they are imported.
struct Report {
    json: bool,
    /// How many documents have had each outcome.
    counts: BTreeMap<String, u64>,
    /// The last line of JSON, which needs a comma if another one follows.
    held: Option<String>,
}

impl Report {
    const START: &str = "{\n  \"documents\": [";

    fn add(&mut self, sent: &Value) -> Result<(), Error> {
        let ImportedDocument { id, outcome, note } = read(sent)?;
        *self.counts.entry(outcome).or_default() += 1;
        if self.json {
            let before = self.held.replace(format!("    {sent}"));
            print(&before.map_or(Self::START.to_owned(), |line| line + ","))
        } else if let Some(note) = note {
            print(&format!("{}: {note}", cell(&id)))
        } else {
            Ok(())
        }
    }

    fn finish(self, id: &str, audio_files: u64) -> Result<(), Error> {
        let count = |outcome: &str| self.counts.get(outcome).copied().unwrap_or_default();
        if self.json {
            let last = self.held.as_deref().unwrap_or(Self::START);
            print(&format!("{last}\n  ],\n  \"audio_files\": {audio_files},"))?;
            print(&format!("  \"account_id\": {}\n}}", json!(id)))?;
        } else {
            let [new, changed, same, skipped] = ["new", "changed", "same", "skipped"].map(count);
            let also_skipped =
                if skipped > 0 { format!(", skipped: {skipped}") } else { String::new() };
            print(&format!(
                "account {id}: documents created: {new}, replaced: {changed}, unchanged: \
                 {same}{also_skipped}"
            ))?;
            if audio_files > 0 {
                print(&format!("audio files and faxes stored: {audio_files}"))?;
            }
        }
        match count("refused") {
            0 => Ok(()),
            refused => Err(Error::Usage(format!("{} rejected", counted(refused, "document")))),
        }
    }
}
