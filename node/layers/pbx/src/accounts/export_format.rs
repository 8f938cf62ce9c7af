//! The lines of an account's export.
//!
//! A [`Header`] comes first, and a [`Trailer`] last. Between them is a line for each document,
//! preceded by the [`AudioChunk`]s of its audio or fax.
//!
//! People edit and merge an export of the configuration alone, so it has an [`End`] that counts
//! nothing. Releases up to 0.3.1 refuse such a file as incomplete.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// How many documents a [`MissingAudio`] names: a few lines of a terminal.
const NAMED_MAX: usize = 20;

/// The version of this format.
pub const EXPORT_FORMAT: u32 = 1;

#[derive(Default, Serialize, Deserialize)]
pub struct Header {
    /// The format's version.
    pub fipple_export: u32,
    pub account_id: String,
    /// Only for people who read the file, so a malformed one must not stop an import.
    pub name: Value,
    /// Whether it has nothing but configuration.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub config_only: bool,
}

/// The last line of an export of the configuration.
#[derive(Serialize, Deserialize)]
pub struct End {
    pub end: bool,
    /// The kinds of data that the export does not carry.
    #[serde(default)]
    pub left_out: Vec<String>,
}

/// A part of an audio file or a fax.
#[derive(Serialize, Deserialize)]
pub struct AudioChunk {
    /// The SHA-256 of the whole file.
    pub audio: String,
    pub base64: String,
    pub is_last: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Trailer {
    pub documents: u64,
    pub audio_files: u64,
    pub missing_audio: MissingAudio,
    /// The kinds of data that the export does not carry.
    pub left_out: Vec<String>,
}

/// The documents whose audio or fax is not in a file.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct MissingAudio {
    pub count: u64,
    /// The first of their IDs.
    pub ids: Vec<String>,
}

impl MissingAudio {
    pub fn add(&mut self, id: &Value) {
        self.count += 1;
        self.ids.extend(id.as_str().filter(|_| self.ids.len() < NAMED_MAX).map(str::to_owned));
    }
}

/// Where an exported document's audio is.
#[derive(Default, Deserialize)]
pub struct AudioReference {
    sound: Option<Sound>,
    /// The switch from which no node has collected it yet.
    uncollected: Option<String>,
    /// A recording that has stayed on its switch has both of these.
    path: Option<String>,
    timestamp: Option<Value>,
}

#[derive(Deserialize)]
struct Sound {
    hash: String,
}

impl AudioReference {
    /// None if the document has no audio.
    pub fn of(document: &Value) -> Option<Self> {
        let reference = Self::deserialize(&document["fields"]).ok();
        reference.filter(|it| {
            it.sound.is_some()
                || it.uncollected.is_some()
                || it.path.is_some() && it.timestamp.is_some()
        })
    }

    pub fn hash(&self) -> Option<&str> {
        self.sound.as_ref().map(|sound| sound.hash.as_str())
    }
}
