//! Sends a file's documents to the node, in as many requests as they need.

use std::collections::BTreeSet;
use std::mem::take;

use fipple_model::Document;
use fipple_rest::{Envelope, entries, read};
use serde_json::{Value, json};

use crate::Error;
use crate::cli::account_file::AccountFile;
use crate::cli::accounts::older_node;
use crate::cli::backup::{RESTORED_BYTES, RESTORED_DOCUMENTS};
use crate::cli::client::{Client, print_warnings};

/// After how many documents an import says how far it is: every few seconds.
const PROGRESS_DOCUMENTS: u64 = 20_000;

/// How many IDs to delete fit into a request beside its documents, at up to 67 bytes each.
const DELETIONS_MAX: usize = 5_000;

pub(super) struct Sender<'a> {
    client: &'a Client,
    path: &'a str,
    config_only: bool,
    /// Whether the file is too large for one request.
    pub(super) is_part: bool,
    /// The IDs of the documents to delete.
    pub(super) delete: Vec<String>,
    /// The IDs of the documents that need not be sent.
    pub(super) skipped: BTreeSet<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Write,
    DryRun,
    /// A dry run that the user does not see.
    Rehearsal,
}

impl<'a> Sender<'a> {
    pub(super) fn new(client: &'a Client, path: &'a str, file: &AccountFile) -> Self {
        Self {
            client,
            path,
            config_only: file.config_only,
            is_part: file.count > RESTORED_DOCUMENTS as u64 || file.size_bytes > RESTORED_BYTES,
            delete: Vec::new(),
            skipped: BTreeSet::new(),
        }
    }

    /// Fails for a node without dry runs. It would also ignore `config_only` and `delete`.
    pub(super) async fn check_node(&self) -> Result<(), Error> {
        match self.post(&[], &[], Mode::Rehearsal).await {
            Ok(answer) if read::<Envelope>(&answer)?.dry_run => Ok(()),
            Ok(_) | Err(Error::Answer { status: 400, .. }) => Err(older_node()),
            Err(error) => Err(error),
        }
    }

    /// Passes on each document's outcome, and prints the node's warnings.
    pub(super) async fn send(
        &self,
        file: &mut AccountFile,
        is_dry_run: bool,
        each: impl FnMut(&Value) -> Result<(), Error>,
    ) -> Result<(), Error> {
        self.send_all(file, if is_dry_run { Mode::DryRun } else { Mode::Write }, each).await
    }

    /// Passes on the outcome that each document would have.
    pub(super) async fn rehearse(
        &self,
        file: &mut AccountFile,
        each: impl FnMut(&Value) -> Result<(), Error>,
    ) -> Result<(), Error> {
        self.send_all(file, Mode::Rehearsal, each).await
    }

    async fn send_all(
        &self,
        file: &mut AccountFile,
        mode: Mode,
        mut each: impl FnMut(&Value) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut deletions = self.delete.chunks(DELETIONS_MAX);
        let first_deletions = deletions.next().unwrap_or_default();
        let mut is_first = true;
        let mut send_part = async |part: Vec<Value>| {
            // In a dry run, later parts have to know what the first one would have deleted.
            let delete = if is_first || mode != Mode::Write { first_deletions } else { &[] };
            let answer = self.post(&part, delete, mode).await?;
            let is_repeat = |outcome: &&Value| {
                !is_first && delete.iter().any(|id| id == Document::of(outcome).id())
            };
            entries(&answer)
                .iter()
                .filter(|outcome| !is_repeat(outcome))
                .try_for_each(&mut each)?;
            is_first = false;
            Ok::<_, Error>(())
        };
        let mut part = Vec::new();
        let mut size_bytes = 0;
        for (line, number) in file.documents()?.zip(1_u64..) {
            let line = line?;
            if mode != Mode::Rehearsal && number.is_multiple_of(PROGRESS_DOCUMENTS) {
                eprintln!("{number} of {} documents", file.count);
            }
            let document: Value = serde_json::from_str(&line).unwrap_or_default();
            if self.skipped.contains(Document::of(&document).id()) {
                continue;
            }
            let is_full =
                part.len() == RESTORED_DOCUMENTS || size_bytes + line.len() > RESTORED_BYTES;
            if is_full && !part.is_empty() {
                send_part(take(&mut part)).await?;
                size_bytes = 0;
            }
            size_bytes += line.len();
            part.push(document);
        }
        if !part.is_empty() || !first_deletions.is_empty() {
            send_part(part).await?;
        }
        for delete in deletions {
            entries(&self.post(&[], delete, mode).await?).iter().try_for_each(&mut each)?;
        }
        Ok(())
    }

    /// Returns the whole answer.
    async fn post(
        &self,
        documents: &[Value],
        delete: &[String],
        mode: Mode,
    ) -> Result<Value, Error> {
        let data = json!({
            "documents": documents,
            "is_part": self.is_part,
            "config_only": self.config_only,
            "delete": delete,
        });
        let query = if mode == Mode::Write { "" } else { "?dry_run=true" };
        let answer = self.client.post_quietly(&format!("{}{query}", self.path), data).await?;
        if mode != Mode::Rehearsal {
            print_warnings(&answer);
        }
        Ok(answer)
    }
}
