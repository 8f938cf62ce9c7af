//! Takes the sound files that people upload.

use fipple_base::fair_share::{Share, Who};
use fipple_base::hex::to_hex;
use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_cluster::net::{StoreJob, StoreThread};
use fipple_model::{Account, Audio};
use fipple_store::documents::{SOUND_INDEX, database_of};
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use tokio::sync::oneshot;

use super::Sounds;

/// The kinds of documents that have recordings.
const KINDS: [&str; 5] = ["message", "media", "recording", "fax", crate::speech::SPOKEN];

const BYTES_IN_MB: u64 = 1_000_000;

/// Why a file was not stored.
#[derive(Debug)]
pub enum Refused {
    /// The node cannot read it.
    Unreadable(Message),
    /// The account would keep more than this many megabytes.
    Full(u64),
    /// The documents or the disk cannot be used at the moment.
    Failed(Error),
}

impl Refused {
    /// The reason, for where no client gets it as a response.
    pub fn message(&self) -> Message {
        match self {
            Self::Unreadable(why) => message!("the node cannot use the sound file: {0}", why),
            Self::Full(limit) => message!("the account has used its {0} MB for audio", limit),
            Self::Failed(error) => error.message(),
        }
    }
}

impl From<Error> for Refused {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

impl Sounds {
    /// Converts a file on a thread of its own. Accounts take turns.
    pub async fn converted(&self, account: &str, file: Vec<u8>) -> Result<Vec<u8>, Refused> {
        let turn = self.inner.converting.turn(Who::Account(account.to_owned())).await;
        self.convert_on(StoreThread::compute, file, Some(turn)).await
    }

    /// Converts a few seconds of speech, for which a caller waits.
    pub async fn converted_at_once(&self, file: Vec<u8>) -> Result<Vec<u8>, Refused> {
        self.convert_on(StoreThread::speak, file, None).await
    }

    async fn convert_on(
        &self,
        queue: fn(&(dyn StoreThread + 'static), StoreJob) -> Result<(), StoreJob>,
        file: Vec<u8>,
        turn: Option<Share>,
    ) -> Result<Vec<u8>, Refused> {
        let (done, converted) = oneshot::channel();
        let job = Box::new(move || {
            // The client may have gone.
            let _ = done.send(convert(file));
            drop(turn);
        });
        queue(&*self.inner.host.store_thread, job).map_err(|_| Error::StoreBusy)?;
        // The decoder may panic at a file that is made for it.
        let converted = converted.await.unwrap_or_else(|_| Err("it is damaged".into()));
        converted.map_err(Refused::Unreadable)
    }

    /// Converts a file and stores it. Returns the field `sound` of its document.
    pub async fn upload(&self, account: &str, file: Vec<u8>) -> Result<Value, Refused> {
        self.keep_within_limit(account, &self.converted(account, file).await?).await
    }

    /// Stores a file as it is, if the account has room for it.
    pub async fn keep_within_limit(&self, account: &str, file: &[u8]) -> Result<Value, Refused> {
        let database = database_of(account);
        let documents = &self.inner.documents;
        let fields = documents.get(&database, account).await?.map(|entry| entry.fields());
        let limit = Account::new(account, &fields.unwrap_or_default()).media_quota_mb();
        let used = self.used_bytes(&database).await?.saturating_add(file.len() as u64);
        if used > limit.saturating_mul(BYTES_IN_MB) {
            return Err(Refused::Full(limit));
        }
        let sound = self.keep(&database, file).await?;
        Ok(json!({ "hash": sound.hash, "bytes": file.len() }))
    }

    /// Stores a file from an export, if a document of the account refers to it. Returns whether
    /// one does. The quota does not apply: only the operator imports.
    pub async fn import(&self, account: &str, file: &[u8]) -> Result<bool, Error> {
        let (database, hash) = (database_of(account), to_hex(digest(&SHA256, file).as_ref()));
        if self.inner.documents.find(&database, SOUND_INDEX, &hash, None, 1).await?.is_empty() {
            return Ok(false);
        }
        self.keep(&database, file).await.map(|_| true)
    }

    /// How much the recordings of an account take.
    async fn used_bytes(&self, database: &str) -> Result<u64, Error> {
        let mut used = 0;
        for kind in KINDS {
            self.for_each(database, kind, |_, fields| {
                used += Audio(fields).bytes();
            })
            .await?;
        }
        Ok(used)
    }
}

#[cfg(feature = "server")]
use super::converting::convert;

/// Takes what needs no conversion.
#[cfg(not(feature = "server"))]
fn convert(file: Vec<u8>) -> Result<Vec<u8>, Message> {
    if super::wav::is_plain(&file) {
        Ok(file)
    } else {
        Err("this node only takes WAV files with one channel of 16-bit samples".into())
    }
}
