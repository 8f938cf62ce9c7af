//! What a backup consists of.

use std::net::IpAddr;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_pbx::media::{SOUND_MAX_BYTES, SoundId};
use fipple_store::documents::{SOUND_INDEX, SavedDocument};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// The format of what follows the documents. Earlier releases stop reading there, so they can
/// still restore the documents of a new backup.
pub(super) const EXTENSION_FORMAT: u32 = 1;

/// The first line.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Head {
    pub(super) fipple_backup: u32,
    /// [`EXTENSION_FORMAT`], or 0 if there are only documents.
    #[serde(default)]
    pub(super) extended: u32,
    #[serde(default)]
    pub taken_at_ms: u64,
    /// The node that took it.
    #[serde(default)]
    pub node: String,
    /// Whether that node keeps only some databases.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub partial: bool,
}

impl Head {
    /// Why the backup was never meant to have everything.
    pub(crate) fn limitations(&self) -> impl Iterator<Item = &'static str> {
        let partial = "this backup has only the databases that this node keeps. For all of them, \
                       back up a full member without the setting `keep`";
        let plain = "this backup has only documents, as from an edge, a router build or an \
                     earlier release: no audio, faxes, CDRs, texts or ledger entries for calls, \
                     and its balances can be an hour older";
        self.partial.then_some(partial).into_iter().chain((self.extended == 0).then_some(plain))
    }
}

/// One line. All documents come first, and all audio last.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Item {
    Machine(Box<Machine>),
    /// A CDR, as the log has it.
    Record(Box<RawValue>),
    /// Any other entry of the log.
    Entry(Box<RawValue>),
    Audio(Audio),
    /// Something that is missing, and makes the backup incomplete.
    Omission(String),
    /// Something that is missing, but that a complete backup need not have.
    Note(String),
    #[serde(untagged)]
    Document(SavedDocument),
}

/// A prompt, voicemail message, recording or fax.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Audio {
    pub database: String,
    pub(crate) document: String,
    /// Its SHA-256.
    pub hash: String,
    pub(crate) bytes: u64,
}

impl Audio {
    /// Room for its content. A buffer that grows takes up to twice the memory.
    pub fn buffer(&self) -> Vec<u8> {
        Vec::with_capacity(self.bytes.min(SOUND_MAX_BYTES as u64) as usize)
    }

    pub(super) fn of(saved: &SavedDocument) -> Option<Self> {
        #[derive(Deserialize)]
        struct Field {
            hash: String,
            #[serde(default)]
            bytes: u64,
        }
        let Field { hash, bytes } = Field::deserialize(saved.fields.get(SOUND_INDEX)?).ok()?;
        let (database, document) = (saved.database.clone(), saved.document.clone());
        SoundId::new(&database, &hash).map(|_| Self { database, document, hash, bytes })
    }
}

pub fn hash_of(content: &[u8]) -> String {
    to_hex(digest(&SHA256, content).as_ref())
}

/// A member's own settings.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Machine {
    pub name: String,
    pub zone: String,
    pub record_days: Option<u16>,
    /// The name of its managed switch.
    pub switch: Option<String>,
    pub switch_settings: Map<String, Value>,
    /// Where that switch took SIP.
    pub address: Option<IpAddr>,
    /// The address that it shared with another machine.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pair: Option<IpAddr>,
    /// Its configuration files by name. They can have passwords, so they are sealed.
    pub files: Value,
}

/// A running cluster, or a backup of one.
#[async_trait]
pub trait Source: Send {
    fn head(&self) -> &Head;

    /// The next item. After [`Error::Damaged`], it continues with what can be read.
    async fn next(&mut self) -> Result<Option<Item>, Error>;

    /// The content of an audio file; none if it is missing. A backup file can give only that of
    /// the last item.
    async fn audio(&mut self, audio: &Audio) -> Result<Option<Vec<u8>>, Error>;

    /// The cluster's keys for secrets. A backup file has none.
    async fn keys(&mut self) -> Result<Vec<String>, Error>;
}
