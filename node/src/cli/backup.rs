//! `fipple backup` and `fipple restore`.

use std::io::{self, BufRead};
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::{Value, json};

use super::belonging::write_secret;
use super::client::Client;
use super::files::{Saving, open, read as read_file};
use super::listings::list;
use super::output::{agrees, print, print_json};
use super::table::counted;
use crate::Error;
use crate::api::body::API_BODY_MAX_BYTES;
use crate::documents::BACKUP_FORMAT;

/// Bytes of a backup in one request: with its envelope fewer than `API_BODY_MAX_BYTES`.
pub const RESTORED_BYTES: usize = API_BODY_MAX_BYTES / 2;

/// Documents of a backup in one request. They are written to the disk together.
pub const RESTORED_DOCUMENTS: usize = 500;

pub(super) const BACKUP_HELP: &str = "\
The backup contains every document as it was at one moment, as one line of JSON each. The node
keeps running meanwhile.

Passwords, PINs and keys in the backup are encrypted. You can restore them in this cluster, or
anywhere with the file that --keys writes. Keep that file apart from the backup.

Example:
  fipple backup /backup/fipple.jsonl --keys /safe/fipple.keys";

pub(super) const RESTORE_HELP: &str = "\
Creates missing documents, sets changed ones back, and leaves all others alone. Before it changes
anything, it shows what it would do, and asks.

Examples:
  fipple restore /backup/fipple.jsonl                                   in the same cluster
  fipple restore /backup/fipple.jsonl --keys /safe/fipple.keys --yes    in a new cluster";

#[derive(Args)]
pub(super) struct Backup {
    /// The file to write, which only you can read; - for standard output
    file: PathBuf,
    /// Also write the keys for the backup's secrets to this file
    #[arg(long, value_name = "FILE")]
    keys: Option<PathBuf>,
}

#[derive(Args)]
pub(super) struct Restore {
    /// The backup
    file: PathBuf,
    /// The keys for its secrets, if it is from another cluster
    #[arg(long, value_name = "FILE")]
    keys: Option<PathBuf>,
    /// Restore only this database
    #[arg(long)]
    database: Option<String>,
    /// Do not ask
    #[arg(long)]
    yes: bool,
}

pub(super) async fn back_up(client: &Client, backup: Backup, json: bool) -> Result<(), Error> {
    let Backup { file, keys } = backup;
    let (saving, mut out) = Saving::begin(file.clone())?;
    client.download("/v2/backup", &mut out).await?;
    out.sync_all().map_err(Error::io(format!("write {}", saving.part().display())))?;
    let lines = Lines::open(saving.part(), None)?;
    if lines.is_partial {
        eprintln!(
            "warning: this backup has only the databases that this node keeps. For all of them, \
             back up a full member without the setting `keep`."
        );
    }
    let (is_partial, documents) = (lines.is_partial, lines.count()?);
    let is_output = saving.is_output();
    saving.finish()?;
    if let Some(keys) = &keys {
        write_secret(keys, client.get("/v2/backup/keys").await?.to_string().as_bytes())?;
    }
    if is_output {
        return Ok(());
    }
    if json {
        return print_json(&json!({ "documents": documents, "file": file, "partial": is_partial }));
    }
    print(&format!("saved {} to {}", counted(documents, "document"), file.display()))?;
    if keys.is_none()
        && client.get("/v2/backup/keys").await?.as_array().is_some_and(|keys| !keys.is_empty())
    {
        print(
            "its passwords, PINs and keys can be restored only in this cluster. To restore them \
             elsewhere, save their keys too: --keys FILE",
        )?;
    }
    Ok(())
}

pub(super) async fn restore(client: &Client, restore: Restore, json: bool) -> Result<(), Error> {
    let Restore { file, keys, database, yes } = restore;
    let keys: Value = match &keys {
        Some(path) => serde_json::from_str(&read_file(path)?).map_err(|error| Error::Damaged {
            file: path.display().to_string(),
            detail: error.to_string(),
        })?,
        None => json!([]),
    };
    // Nothing is restored from a damaged backup.
    Lines::open(&file, None)?.count()?;
    let foreseen = send(client, Lines::open(&file, database.as_deref())?, &keys, true).await?;
    if !json {
        print(&foreseen.summary("would be"))?;
    }
    if foreseen.new + foreseen.changed == 0 || !(yes || agrees("Restore them?", "restore")?) {
        return if json { print_json(&foreseen.to_json()) } else { print("nothing changed") };
    }
    let done = send(client, Lines::open(&file, database.as_deref())?, &keys, false).await?;
    if json {
        print_json(&done.to_json())?
    } else {
        print(&done.summary("were"))?
    }
    if done.refused.is_empty() {
        Ok(())
    } else {
        let rejected = counted(done.refused.len() as u64, "document");
        Err(Error::Usage(format!("{rejected} rejected")))
    }
}

/// What happened to the documents of a backup, or would happen.
#[derive(Default)]
struct Outcome {
    new: usize,
    changed: usize,
    same: usize,
    skipped: usize,
    /// Some of the changed ones.
    examples: Vec<String>,
    refused: Vec<String>,
}

impl Outcome {
    fn count(&mut self, entry: &Value) {
        let name = || {
            format!(
                "{} {}",
                entry["database"].as_str().unwrap_or("?"),
                entry["document"].as_str().unwrap_or("?")
            )
        };
        match entry["outcome"].as_str() {
            Some("new") => self.new += 1,
            Some("changed") => {
                self.changed += 1;
                if self.examples.len() < 10 {
                    self.examples.push(name());
                }
            }
            Some("same") => self.same += 1,
            Some("skipped") => self.skipped += 1,
            _ => self.refused.push(format!(
                "{}: {}",
                name(),
                entry["error"].as_str().unwrap_or("no reason given")
            )),
        }
    }

    fn summary(&self, verb: &str) -> String {
        let Self { new, changed, same, skipped, .. } = self;
        let mut text = format!(
            "documents: {new} {verb} created, {changed} {verb} set back, {same} have not changed"
        );
        if *skipped > 0 {
            text += &format!(", {skipped} about nodes are skipped");
        }
        self.examples.iter().for_each(|name| text += &format!("\n  set back: {name}"));
        self.refused.iter().for_each(|refused| text += &format!("\n  rejected: {refused}"));
        text
    }

    fn to_json(&self) -> Value {
        let Self { new, changed, same, skipped, refused, .. } = self;
        json!({
            "new": new,
            "changed": changed,
            "same": same,
            "skipped": skipped,
            "refused": refused,
        })
    }
}

/// Sends a backup to the node in requests of the largest size that it accepts.
async fn send(client: &Client, lines: Lines, keys: &Value, trial: bool) -> Result<Outcome, Error> {
    let (mut outcome, mut documents, mut size_bytes) = (Outcome::default(), Vec::new(), 0);
    let mut lines = lines.peekable();
    while let Some(line) = lines.next() {
        let (document, bytes) = line?;
        documents.push(document);
        size_bytes += bytes;
        let next = lines.peek().and_then(|next| next.as_ref().ok()).map_or(0, |(_, bytes)| *bytes);
        let is_full = size_bytes + next > RESTORED_BYTES || documents.len() == RESTORED_DOCUMENTS;
        if is_full || lines.peek().is_none() {
            let part = json!({
                "documents": std::mem::take(&mut documents),
                "keys": keys,
                "trial": trial,
            });
            list(&client.post("/v2/restore", part).await?).for_each(|entry| outcome.count(entry));
            size_bytes = 0;
        }
    }
    Ok(outcome)
}

/// The documents in a backup, each with its length in bytes. The last line of the file says how
/// many there are. If it is missing or wrong, the last item is an error.
struct Lines {
    lines: io::Lines<Box<dyn BufRead>>,
    name: String,
    database: Option<String>,
    /// Whether its node did not keep all databases.
    is_partial: bool,
    seen: u64,
    ended: bool,
}

impl Lines {
    fn open(path: &Path, database: Option<&str>) -> Result<Self, Error> {
        let name = path.display().to_string();
        let mut lines = open(path).map_err(Error::io(format!("read {name}")))?.lines();
        let head: Value = match lines.next() {
            Some(Ok(line)) => serde_json::from_str(&line).unwrap_or_default(),
            _ => Value::Null,
        };
        let (database, is_partial) = (database.map(str::to_owned), head["partial"] == true);
        let lines = Self { lines, name, database, is_partial, seen: 0, ended: false };
        match head["fipple_backup"].as_u64() {
            Some(format) if format <= u64::from(BACKUP_FORMAT) => Ok(lines),
            Some(_) => {
                Err(lines.damaged("it is from a newer version of fipple: upgrade this node first"))
            }
            None => Err(lines.damaged("it is not a backup from `fipple backup`")),
        }
    }

    fn damaged(&self, detail: &str) -> Error {
        Error::Damaged { file: self.name.clone(), detail: detail.to_owned() }
    }

    /// Reads it to the end.
    fn count(mut self) -> Result<u64, Error> {
        self.by_ref().try_for_each(|line| line.map(drop))?;
        Ok(self.seen)
    }

    fn read(&mut self) -> Result<Option<(Value, usize)>, Error> {
        loop {
            let line = match self.lines.next() {
                Some(line) => line.map_err(Error::io(format!("read {}", self.name)))?,
                None => return Err(self.damaged("it is incomplete: the end is missing")),
            };
            let document: Value = serde_json::from_str(&line)
                .map_err(|error| self.damaged(&format!("line {}: {error}", self.seen + 2)))?;
            if let Some(count) = document["documents"].as_u64() {
                let is_whole = count == self.seen;
                return if is_whole {
                    Ok(None)
                } else {
                    Err(self.damaged("it is incomplete: some documents are missing"))
                };
            }
            self.seen += 1;
            if self
                .database
                .as_ref()
                .is_none_or(|database| document["database"] == database.as_str())
            {
                return Ok(Some((document, line.len())));
            }
        }
    }
}

impl Iterator for Lines {
    type Item = Result<(Value, usize), Error>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.ended {
            return None;
        }
        let line = self.read().transpose();
        self.ended = !matches!(line, Some(Ok(_)));
        line
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(name: &str, text: &str) -> Result<Vec<Value>, Error> {
        let path =
            std::env::temp_dir().join(format!("fipple-backup-{name}-{}", std::process::id()));
        write_secret(&path, text.as_bytes()).unwrap();
        let lines =
            Lines::open(&path, None).and_then(|lines| lines.map(|line| Ok(line?.0)).collect());
        std::fs::remove_file(path).unwrap();
        lines
    }

    #[test]
    fn an_incomplete_backup_is_refused() {
        let (head, line) =
            ("{\"fipple_backup\":1}\n", "{\"database\":\"a\",\"document\":\"d\",\"fields\":{}}\n");
        assert_eq!(
            read("whole", &format!("{head}{line}{line}{{\"documents\":2}}\n")).unwrap().len(),
            2
        );
        for (name, text, said) in [
            ("cut", format!("{head}{line}"), "it is incomplete: the end is missing"),
            ("torn", format!("{head}{line}{{\"data"), "line 3"),
            ("short", format!("{head}{line}{{\"documents\":2}}\n"), "documents are missing"),
            ("other", line.to_owned(), "not a backup"),
            ("newer", "{\"fipple_backup\":2}\n".to_owned(), "newer"),
            ("empty", String::new(), "not a backup"),
        ] {
            let error = read(name, &text).unwrap_err().to_string();
            assert!(error.contains(said), "{name}: {error}");
        }
    }
}
