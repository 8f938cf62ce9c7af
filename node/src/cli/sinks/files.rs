//! Writes each batch into a file of its own.

#![expect(clippy::disallowed_methods, reason = "the user's own files, not a node's")]

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use async_trait::async_trait;
use fipple_pbx::records::csv;
use fipple_pbx::records::export::{COLUMNS, csv_line};

use super::ledger::{Batch, Receiver};
use crate::Error;

pub(super) struct Files {
    folder: PathBuf,
    is_csv: bool,
}

impl Files {
    pub(super) fn new(folder: &Path, is_csv: bool) -> Result<Self, Error> {
        fs::create_dir_all(folder).map_err(Error::file("create", &folder.display()))?;
        Ok(Self { folder: folder.to_owned(), is_csv })
    }

    /// The file is complete when it gets its name, and stays after a power failure.
    fn save(&self, name: &str, text: &str) -> io::Result<()> {
        let part = self.folder.join(format!(".{name}.part"));
        let mut file = File::create(&part)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(part, self.folder.join(name))?;
        if cfg!(unix) { File::open(&self.folder)?.sync_all() } else { Ok(()) }
    }
}

#[async_trait]
impl Receiver for Files {
    /// Nobody wants 40,000 files a day.
    const INTERVAL: Duration = Duration::from_secs(60);

    async fn take(&mut self, Batch { name, records }: &Batch) -> Result<(), Error> {
        let (ending, text): (_, String) = match self.is_csv {
            true => (
                "csv",
                [csv::heading(&COLUMNS)].into_iter().chain(records.iter().map(csv_line)).collect(),
            ),
            false => ("jsonl", records.iter().map(|record| format!("{record}\n")).collect()),
        };
        let saved = self.save(&format!("records-{name}.{ending}"), &text);
        saved.map_err(Error::file("write into", &self.folder.display()))
    }
}
