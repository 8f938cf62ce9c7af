//! Storage formats, and the copies of records and audio.

use std::fmt;

use serde::{Deserialize, Serialize};

/// What has only one copy in the cluster. An edge knows only about itself.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Copies {
    /// The items with only one copy, by kind.
    pub single: CopyCounts,
    /// All items with only one copy.
    pub total: u64,
    /// Whether a member has yet to check all its data.
    pub is_counting: bool,
    /// Whether there is only one full member, so that one copy is to be expected.
    pub is_alone: bool,
    /// The members whose release neither counts nor repairs copies.
    pub not_counted: Vec<String>,
    /// The former members whose records may be lost, until the operator accepts that.
    pub lost: Vec<String>,
    /// Set while the responding node is leaving.
    pub handover: Option<Handover>,
}

/// How many items of each kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CopyCounts {
    /// Call records.
    pub cdrs: u64,
    /// Ledger, text messages and history.
    pub log_entries: u64,
    /// Webhook events and emails.
    pub queued: u64,
    /// Audio files and faxes.
    pub audio: u64,
}

impl CopyCounts {
    /// Whether all counts are zero.
    pub fn is_empty(self) -> bool {
        self == Self::default()
    }
}

impl fmt::Display for CopyCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds = [
            (self.cdrs, "CDR", "CDRs"),
            (self.log_entries, "log entry", "log entries"),
            (self.queued, "webhook event or email", "webhook events or emails"),
            (self.audio, "audio or fax file", "audio or fax files"),
        ];
        let mut separator = "";
        for (count, one, many) in kinds.into_iter().filter(|(count, ..)| *count > 0) {
            write!(f, "{separator}{count} {}", if count == 1 { one } else { many })?;
            separator = ", ";
        }
        Ok(())
    }
}

/// How much of its data a leaving node has handed over.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Handover {
    /// Records so far.
    pub log_bytes_done: u64,
    /// Records in all.
    pub log_bytes: u64,
    /// Audio so far.
    pub audio_files_done: u64,
    /// Audio in all.
    pub audio_files: u64,
}

/// The large messages, such as audio and pages of CDRs, since the responding node started.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Transfers {
    /// To other nodes.
    pub sent_bytes: u64,
    /// From other nodes.
    pub received_bytes: u64,
}

/// How the cluster stores documents and audio.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DocumentFormat {
    /// The format in which documents are written.
    pub format: u32,
    /// The newest format that the responding node knows.
    pub newest: u32,
    /// Members that cannot read the newest format, or have not been heard from.
    pub behind: Vec<String>,
    /// Absent in older releases.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "AudioFormat"))]
    pub audio: Option<AudioFormat>,
}

/// How the cluster stores audio.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AudioFormat {
    /// Whether audio is stored as files.
    pub is_upgraded: bool,
    /// Members that cannot store audio as files, or have not been heard from.
    pub behind: Vec<String>,
    /// Set while the responding node moves its audio to files.
    pub migration: Option<AudioMigration>,
}

/// The progress of a node's migration to files.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AudioMigration {
    /// The audio that is still in `sounds.redb`; null until it is counted.
    pub remaining_bytes: Option<u64>,
    /// The free space that the migration is waiting for.
    pub needs_free_bytes: Option<u64>,
    /// Why the last step failed.
    pub error: Option<String>,
}
