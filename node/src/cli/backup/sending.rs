//! Sends a backup to a node, in requests of the largest size that it accepts.

use axum::body::Bytes;
use fipple_rest::operator::{RestoredDocument, RestoredLog, WantedAudio};
use fipple_rest::read;
use fipple_services::backup::policy::goes_first;
use fipple_services::backup::{Audio, Item, Reader, Source, Summary, Tally, retrying};
use fipple_services::runtime::http::body::API_BODY_MAX_BYTES;
use fipple_store::documents::{CLUSTER_DATABASE, SavedDocument, database_of};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::outcome::Outcome;
use super::place::Found;
use crate::Error;
use crate::cli::client::{Client, segment};
use crate::cli::terminal::progress::with_progress;

/// Bytes of a backup in one request: with its envelope fewer than `API_BODY_MAX_BYTES`.
pub const RESTORED_BYTES: usize = API_BODY_MAX_BYTES / 2;

/// Documents of a backup in one request. They are written to the disk together.
pub const RESTORED_DOCUMENTS: usize = 500;

/// What is to be restored, and where.
pub(super) struct Order<'a> {
    pub(super) client: &'a Client,
    pub(super) backup: &'a Found,
    /// `/v2/restore` with the backup's origin.
    pub(super) path: &'a str,
    pub(super) keys: &'a [String],
    pub(super) database: Option<&'a str>,
    /// Documents of the cluster's database that are restored in another way.
    pub(super) held_back: &'a [String],
    pub(super) only_documents: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Batch {
    Documents,
    Records,
    Entries,
}

struct Sender<'a> {
    order: &'a Order<'a>,
    is_trial: bool,
    outcome: Outcome,
    batch: Batch,
    lines: Vec<String>,
    bytes: usize,
}

impl Order<'_> {
    /// A trial covers only the documents. Damage is skipped, and added to the summary.
    pub(super) async fn send(
        &self,
        is_trial: bool,
        summary: &mut Summary,
    ) -> Result<Outcome, Error> {
        with_progress(self.client, Box::pin(self.send_items(is_trial, summary))).await
    }

    async fn send_items(&self, is_trial: bool, summary: &mut Summary) -> Result<Outcome, Error> {
        let (outcome, batch, lines) = (Outcome::default(), Batch::Documents, Vec::new());
        let mut sender = Sender { order: self, is_trial, outcome, batch, lines, bytes: 0 };
        for is_first in [true, false] {
            let mut reader = self.backup.read().await?;
            loop {
                let Some(next) = summary.unless_damaged(reader.next().await)? else { continue };
                match next {
                    Some(Item::Document(saved)) => {
                        if goes_first(&saved) == is_first && self.wants_document(&saved) {
                            sender.add(Batch::Documents, json!(saved).to_string()).await?;
                        }
                    }
                    None => break,
                    _ if is_first || is_trial || self.only_documents => break,
                    Some(Item::Record(line)) => sender.add_line(Batch::Records, &line).await?,
                    Some(Item::Entry(line)) => sender.add_line(Batch::Entries, &line).await?,
                    Some(Item::Audio(audio)) if self.wants(&audio.database) => {
                        summary.unless_damaged(sender.audio(&audio, &mut reader).await)?;
                    }
                    Some(_) => {}
                }
            }
            sender.flush().await?;
        }
        Ok(sender.outcome)
    }

    fn wants(&self, database: &str) -> bool {
        self.database.is_none_or(|only| only == database)
    }

    fn wants_document(&self, SavedDocument { database, document, .. }: &SavedDocument) -> bool {
        self.wants(database) && !(database == CLUSTER_DATABASE && self.held_back.contains(document))
    }

    async fn post(&self, path: &str, body: impl Into<Bytes>) -> Result<Value, Error> {
        let body = body.into();
        retrying(|| self.client.upload(path, body.clone())).await
    }
}

impl Sender<'_> {
    async fn add(&mut self, batch: Batch, line: String) -> Result<(), Error> {
        let is_full =
            self.bytes + line.len() > RESTORED_BYTES || self.lines.len() == RESTORED_DOCUMENTS;
        if is_full || batch != self.batch {
            self.flush().await?;
        }
        (self.batch, self.bytes) = (batch, self.bytes + line.len());
        self.lines.push(line);
        Ok(())
    }

    async fn add_line(&mut self, batch: Batch, line: &RawValue) -> Result<(), Error> {
        #[derive(Deserialize)]
        struct Owner {
            account: String,
        }
        let is_wanted = self.order.database.is_none_or(|only| {
            serde_json::from_str(line.get()).is_ok_and(|it: Owner| database_of(&it.account) == only)
        });
        if is_wanted { self.add(batch, line.get().to_owned()).await } else { Ok(()) }
    }

    async fn flush(&mut self) -> Result<(), Error> {
        let (order, list) = (self.order, std::mem::take(&mut self.lines).join(","));
        self.bytes = 0;
        let (field, added) = match self.batch {
            _ if list.is_empty() => return Ok(()),
            Batch::Records => ("records", &mut self.outcome.records),
            Batch::Entries => ("entries", &mut self.outcome.entries),
            Batch::Documents => {
                let (keys, trial) = (json!(order.keys), self.is_trial);
                let body =
                    format!(r#"{{"data":{{"documents":[{list}],"keys":{keys},"trial":{trial}}}}}"#);
                let answers: Vec<RestoredDocument> = read(&order.post(order.path, body).await?)?;
                answers.into_iter().for_each(|answer| self.outcome.count(answer));
                return Ok(());
            }
        };
        let body = format!(r#"{{"data":{{"{field}":[{list}]}}}}"#);
        let RestoredLog { new, expired } = read(&order.post("/v2/restore/log", body).await?)?;
        *added += new as u64;
        self.outcome.expired += expired as u64;
        Ok(())
    }

    async fn audio(&mut self, audio: &Audio, reader: &mut Reader) -> Result<(), Error> {
        self.flush().await?;
        let path =
            format!("/v2/restore/audio/{}/{}", segment(&audio.database), segment(&audio.hash));
        let WantedAudio { wanted } = read(&retrying(|| self.order.client.get(&path)).await?)?;
        if wanted && let Some(content) = reader.audio(audio).await? {
            self.order.post(&path, content).await?;
            self.outcome.audio_files += 1;
        }
        Ok(())
    }
}
