//! The lines of an account's export.
//!
//! A [`Header`] comes first, and a [`Trailer`] last. Between them is a line for each document,
//! preceded by the [`AudioChunk`]s of its audio or fax.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// How many documents a [`MissingAudio`] names: a few lines of a terminal.
const NAMED_MAX: usize = 20;

/// The version of this format.
pub(crate) const EXPORT_FORMAT: u32 = 1;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Header {
    /// The format's version.
    pub(crate) fipple_export: u32,
    pub(crate) account_id: String,
    /// Only for people who read the file, so a malformed one must not stop an import.
    pub(crate) name: Value,
}

/// A part of an audio file or a fax.
#[derive(Serialize, Deserialize)]
pub(crate) struct AudioChunk {
    /// The SHA-256 of the whole file.
    pub(crate) audio: String,
    pub(crate) base64: String,
    pub(crate) is_last: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Trailer {
    pub(crate) documents: u64,
    pub(crate) audio_files: u64,
    pub(crate) missing_audio: MissingAudio,
    /// The kinds of data that the export does not carry.
    pub(crate) left_out: Vec<String>,
}

/// The documents whose audio or fax is not in a file.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct MissingAudio {
    pub(crate) count: u64,
    /// The first of their IDs.
    pub(crate) ids: Vec<String>,
}

impl MissingAudio {
    pub(crate) fn add(&mut self, id: &Value) {
        self.count += 1;
        self.ids.extend(id.as_str().filter(|_| self.ids.len() < NAMED_MAX).map(str::to_owned));
    }
}

/// Where an exported document's audio is.
#[derive(Default, Deserialize)]
pub(crate) struct AudioReference {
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
    pub(crate) fn of(document: &Value) -> Option<Self> {
        let reference = Self::deserialize(&document["fields"]).ok();
        reference.filter(|it| {
            it.sound.is_some()
                || it.uncollected.is_some()
                || it.path.is_some() && it.timestamp.is_some()
        })
    }

    pub(crate) fn hash(&self) -> Option<&str> {
        self.sound.as_ref().map(|sound| sound.hash.as_str())
    }
}
