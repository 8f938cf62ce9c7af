//! Reads backups and exports.

use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use fipple::cli::saved::{open_backup, read_export};
use fipple_model::Fields;
use fipple_services::backup::{Item, Machine, Source, check};
use fipple_store::documents::{SavedDocument, database_of};
use serde::Deserialize;

use super::unusable;
use crate::error::Error;

/// How much of a file is read to tell a backup from an export, in bytes.
const HEAD_MAX_BYTES: u64 = 64 * 1024;

/// What the user's files contain.
#[derive(Default)]
pub(super) struct Saved {
    pub(super) documents: Vec<SavedDocument>,
    /// Full members first. Exports have none, and neither does a backup of documents alone.
    pub(super) machines: Vec<Machine>,
    /// When the backup was taken, in Unix milliseconds; `None` for exports.
    pub(super) taken_at_ms: Option<u64>,
}

impl Saved {
    /// Reads one backup, or any number of exports.
    pub(super) fn read(files: &[PathBuf], recovery_key: Option<&Path>) -> Result<Self, Error> {
        let mut saved = Self::default();
        for path in files {
            let name = path.display();
            if name.to_string().contains("://") {
                return Err(unusable(format!(
                    "a rehearsal uses no network, so it cannot read {name}. Copy the bucket into a \
                     folder, or run `fipple backup FILE`"
                )));
            }
            if recovery_key.is_none() && !is_backup(path)? {
                saved.add_export(path)?;
            } else if files.len() == 1 {
                saved.add_backup(path, recovery_key)?;
            } else {
                return Err(unusable(format!(
                    "{name} is read as a backup, which has all accounts: name no other file"
                )));
            }
        }
        Ok(saved)
    }

    fn add_backup(&mut self, path: &Path, recovery_key: Option<&Path>) -> Result<(), Error> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let runtime =
            runtime.map_err(|source| Error::Runtime { machine: "the reader".into(), source })?;
        let read = async {
            let mut reader = open_backup(path, recovery_key).await?;
            self.taken_at_ms = Some(reader.head().taken_at_ms);
            let keep = |item| match item {
                Item::Document(saved) => self.documents.push(saved),
                Item::Machine(machine) => self.machines.push(*machine),
                _ => {}
            };
            check(&mut reader, false, keep).await
        };
        let summary =
            runtime.block_on(Box::pin(read)).map_err(|error| unusable(error.to_string()))?;
        match summary.damage.first() {
            Some(damage) => Err(unusable(format!("{} is damaged: {damage}", path.display()))),
            None => Ok(()),
        }
    }

    fn add_export(&mut self, path: &Path) -> Result<(), Error> {
        #[derive(Deserialize)]
        struct Line {
            id: String,
            fields: Fields,
        }
        let (account, lines) = read_export(path).map_err(|error| unusable(error.to_string()))?;
        let database = database_of(&account);
        if self.documents.iter().any(|saved| saved.database == database) {
            return Err(unusable(format!("{} has an account a second time", path.display())));
        }
        for line in lines {
            let Line { id, fields } = serde_json::from_str(&line).map_err(|_| {
                unusable(format!(
                    "{} is not from `fipple export`. Import it into a cluster, and export it there",
                    path.display()
                ))
            })?;
            self.documents.push(SavedDocument { database: database.clone(), document: id, fields });
        }
        Ok(())
    }
}

#[expect(clippy::disallowed_methods, reason = "the user's file is on the real disk")]
fn is_backup(path: &Path) -> Result<bool, Error> {
    if path.is_dir() {
        return Ok(true);
    }
    let unreadable = |source| Error::File { path: path.to_owned(), source };
    let file = std::fs::File::open(path).map_err(unreadable)?;
    if !path.is_file() {
        return Err(unusable(format!("{} is a pipe: save it as a file", path.display())));
    }
    let mut first = Vec::new();
    BufReader::new(file.take(HEAD_MAX_BYTES)).read_until(b'\n', &mut first).map_err(unreadable)?;
    let head: Fields = serde_json::from_slice(&first).unwrap_or_default();
    Ok(head.contains_key("fipple_backup"))
}
