//! Remembers what a sink has had that cannot be asked.
//!
//! A batch is stored here before it is handed over. If that fails, or the program dies, the same
//! batch is handed over again, under the same name.

use std::path::Path;
use std::time::Duration;

use async_trait::async_trait;
use fipple_rest::read;
use fipple_store::journal::{FeedPosition, time_text};
use redb::{Database, ReadableDatabase, TableDefinition};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{INTERVAL, Sink, failure};
use crate::Error;

/// The records that the sink has had, by when they ended and by their UUIDs.
const SEEN: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("seen");

/// The position, and the batch that may not have arrived.
const STATE: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("state");
const POSITION: &[u8] = b"position";
const PENDING: &[u8] = b"pending";

/// For how long before the position records are remembered, at 50 bytes each. A second copy comes
/// within seconds, unless its site is cut off.
const REMEMBERED_MS: u64 = 30 * 86_400_000;

const CACHE_BYTES: usize = 16 * 1024 * 1024;

/// Records that are handed over together.
#[derive(Serialize, Deserialize)]
pub(super) struct Batch {
    /// When the first one was stored, and a hash of all.
    pub(super) name: String,
    pub(super) records: Vec<Value>,
}

/// What takes batches.
#[async_trait]
pub(super) trait Receiver: Send {
    const INTERVAL: Duration = INTERVAL;

    async fn take(&mut self, batch: &Batch) -> Result<(), Error>;
}

pub(super) struct Ledger<R> {
    database: Database,
    receiver: R,
}

fn failed(error: impl Into<redb::Error>) -> Error {
    failure("use the file with the position", error.into())
}

impl<R: Receiver> Ledger<R> {
    pub(super) fn open(file: &Path, receiver: R) -> Result<Self, Error> {
        match Database::builder().set_cache_size(CACHE_BYTES).create(file) {
            Ok(database) => Ok(Self { database, receiver }),
            Err(redb::DatabaseError::DatabaseAlreadyOpen) => {
                Err(Error::Usage("another `fipple records follow` writes there".to_owned()))
            }
            Err(error) => Err(failure(format!("open {}", file.display()), error)),
        }
    }

    fn state(&self, name: &[u8]) -> Result<Option<Vec<u8>>, redb::Error> {
        match self.database.begin_read()?.open_table(STATE) {
            Err(redb::TableError::TableDoesNotExist(_)) => Ok(None),
            table => Ok(table?.get(name)?.map(|value| value.value().to_vec())),
        }
    }

    /// Stores the position, and a batch of the records that are new. Returns how many those are.
    fn note(&self, records: &[Value], position: &str) -> Result<u64, redb::Error> {
        let transaction = self.database.begin_write()?;
        let (mut new, mut hash) = (Vec::new(), md5::Context::new());
        {
            let mut seen = transaction.open_table(SEEN)?;
            for record in records {
                let Stamp { ended_at_ms, uuid, .. } = read(record).unwrap_or_default();
                let key = [&ended_at_ms.to_be_bytes(), uuid.as_bytes()].concat();
                if seen.insert(&key[..], &[][..])?.is_none() {
                    hash.consume(key);
                    new.push(record.clone());
                }
            }
            let complete_ms = position.parse().map_or(0, |at: FeedPosition| at.complete_ms());
            let first_kept = complete_ms.saturating_sub(REMEMBERED_MS).to_be_bytes();
            seen.retain_in(..&first_kept[..], |_, _| false)?;
        }
        let count = new.len() as u64;
        let mut state = transaction.open_table(STATE)?;
        state.insert(POSITION, position.as_bytes())?;
        if let Some(first) = new.first() {
            let time = time_text(read::<Stamp>(first).unwrap_or_default().stored_at_ms);
            let name = format!(
                "{}-{:.16}",
                time.replace(['-', ':'], ""),
                format!("{:x}", hash.finalize())
            );
            // Texts and JSON values always serialize.
            let batch = serde_json::to_vec(&Batch { name, records: new }).unwrap_or_default();
            state.insert(PENDING, &batch[..])?;
        }
        drop(state);
        transaction.commit()?;
        Ok(count)
    }

    /// Hands over the batch that waits, if there is one.
    async fn hand_over(&mut self) -> Result<(), Error> {
        let Some(batch) = self.state(PENDING).map_err(failed)? else { return Ok(()) };
        let batch = serde_json::from_slice(&batch);
        let batch = batch.map_err(|error| failed(redb::Error::Corrupted(error.to_string())))?;
        self.receiver.take(&batch).await?;
        let transaction = self.database.begin_write().map_err(failed)?;
        transaction.open_table(STATE).map_err(failed)?.remove(PENDING).map_err(failed)?;
        transaction.commit().map_err(failed)
    }
}

#[async_trait]
impl<R: Receiver> Sink for Ledger<R> {
    async fn position(&mut self) -> Result<Option<String>, Error> {
        let position = self.state(POSITION).map_err(failed)?;
        Ok(position.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    async fn write(&mut self, records: &[Value], position: &str) -> Result<u64, Error> {
        self.hand_over().await?;
        let count = self.note(records, position).map_err(failed)?;
        self.hand_over().await?;
        Ok(count)
    }

    fn interval(&self) -> Duration {
        R::INTERVAL
    }
}

/// What identifies a CDR. The sink gets its other fields unread.
#[derive(Default, Deserialize)]
struct Stamp {
    ended_at_ms: u64,
    uuid: String,
    stored_at_ms: u64,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Keeps what it is offered, and may then fail, as a server does whose answer gets lost.
    #[derive(Default)]
    struct Offers {
        batches: Vec<(String, Vec<Value>)>,
        fails: bool,
    }

    #[async_trait]
    impl Receiver for Offers {
        async fn take(&mut self, batch: &Batch) -> Result<(), Error> {
            let uuids = batch.records.iter().map(|record| record["uuid"].clone());
            self.batches.push((batch.name.clone(), uuids.collect()));
            if self.fails { Err(failure("send", "down")) } else { Ok(()) }
        }
    }

    fn records(uuids: &str) -> Vec<Value> {
        let record = |uuid| json!({ "uuid": uuid, "ended_at_ms": 1_798_000_000_000_u64 });
        uuids.chars().map(record).collect()
    }

    #[tokio::test]
    async fn a_batch_that_failed_comes_again_under_its_name_and_no_record_in_another() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("ledger");
        let mut first = Ledger::open(&file, Offers { fails: true, ..Offers::default() }).unwrap();
        assert_eq!(first.position().await.unwrap(), None);
        assert!(first.write(&records("aba"), "1").await.is_err());
        assert!(Ledger::open(&file, Offers::default()).is_err());
        let failed = first.receiver.batches.remove(0);
        assert_eq!(failed.1, ["a", "b"]);
        drop(first);

        let mut second = Ledger::open(&file, Offers::default()).unwrap();
        assert_eq!(second.position().await.unwrap().unwrap(), "1");
        assert_eq!(second.write(&records("bc"), "2").await.unwrap(), 1);
        assert_eq!(second.write(&records("ac"), "3").await.unwrap(), 0);
        let [again, next] = &second.receiver.batches[..] else { panic!() };
        assert_eq!((again, &next.1), (&failed, &vec![json!("c")]));
        assert_ne!(again.0, next.0);
    }
}
