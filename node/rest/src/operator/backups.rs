//! The state of backups, and the outcome of a restore.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The state of the cluster's backups.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupStatus {
    /// Marks a target as this cluster's.
    pub cluster_id: String,
    /// The most urgent problem, or `ok`.
    pub health: BackupHealth,
    /// What is wrong, in a sentence.
    pub problem: Option<String>,
    /// Null unless backups are scheduled.
    pub schedule: Option<BackupSchedule>,
    /// Null if there is no backup.
    pub last: Option<LastBackup>,
    /// What is running, or about to.
    #[cfg_attr(test, schemars(extend("enum" = ["backup", "verify", null])))]
    pub job: Option<String>,
    /// The name of the node that is running it.
    pub running_on: Option<String>,
    /// When a snapshot was last found intact.
    pub verified_at_ms: Option<u64>,
    /// The latest 31 as of the last scheduled backup, newest first.
    pub snapshots: Vec<BackupSnapshot>,
}

impl BackupStatus {
    /// Whether a backup is running, or about to.
    pub fn is_backing_up(&self) -> bool {
        self.job.as_deref() == Some("backup")
    }
}

/// Whether backups work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum BackupHealth {
    /// They do.
    Ok,
    /// A new cluster has no backup yet.
    #[default]
    NotYet,
    /// There is no backup.
    Missing,
    /// The last one is too old.
    Overdue,
    /// The last one lacks something.
    Incomplete,
    /// The latest attempt failed.
    Failing,
    /// The latest verification failed.
    Damaged,
    /// Expired snapshots cannot be deleted.
    Unpruned,
    /// A state that only a later release knows.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

/// The schedule, without its secrets.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupSchedule {
    /// A folder or an S3 bucket.
    pub target: String,
    /// The interval between backups.
    pub every_hours: u64,
    /// The time from which intervals count: `HH:MM` in UTC.
    pub at: String,
    /// How long snapshots are kept.
    pub keep_days: u64,
    /// The bucket's access key.
    pub access_key: String,
    /// The last characters of the recovery key.
    pub recovery_key_id: String,
    /// When the next backup is due, in Unix time.
    pub next_at_ms: u64,
}

/// The latest backup.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LastBackup {
    /// When it was taken, in Unix time.
    pub at_ms: u64,
    /// The name of the node that took it.
    pub node: String,
    /// Whether it was taken outside the schedule.
    pub is_manual: bool,
    /// Its contents.
    pub summary: BackupSummary,
}

// Nodes also store this in their backup reports.
/// A snapshot in brief.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupSnapshot {
    /// Its ID.
    pub id: String,
    /// When it was taken, in Unix time.
    pub taken_at_ms: u64,
    /// How much it added to the target.
    pub added_bytes: u64,
    /// Whether it lacks nothing.
    pub is_complete: bool,
}

// Snapshots store this too, and it is the body of a request, in which all fields are optional.
/// What a backup has, and what it lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default)]
#[cfg_attr(test, schemars(extend("required" = [])))]
pub struct BackupSummary {
    /// The number of documents.
    pub documents: u64,
    /// The number of audio and fax files.
    pub audio_files: u64,
    /// The size of those files.
    pub audio_bytes: u64,
    /// The number of CDRs.
    pub records: u64,
    /// The number of log entries.
    pub entries: u64,
    /// The number of prepaid accounts.
    pub balances: u64,
    /// Empty if the backup is complete.
    pub omissions: Vec<String>,
    /// Remarks that do not make it incomplete.
    pub notes: Vec<String>,
    /// What could not be read back.
    pub damage: Vec<String>,
    /// How many more problems there are than these lists have.
    pub unlisted: u64,
}

impl BackupSummary {
    /// Whether nothing is missing or damaged.
    pub fn is_complete(&self) -> bool {
        self.omissions.is_empty() && self.damage.is_empty()
    }
}

impl fmt::Display for BackupSummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counted = |count, one, many| format!("{count} {}", if count == 1 { one } else { many });
        write!(
            f,
            "{}, {} ({:.1} MB), {}, {} and {}",
            counted(self.documents, "document", "documents"),
            counted(self.audio_files, "audio or fax file", "audio and fax files"),
            self.audio_bytes as f64 / 1e6,
            counted(self.records, "CDR", "CDRs"),
            counted(self.entries, "log entry", "log entries"),
            counted(self.balances, "balance", "balances"),
        )
    }
}

/// What a node says about itself before a restore.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RestoreDestination {
    /// False on an edge, which restores only documents.
    pub takes_everything: bool,
    /// Whether the backup is from this cluster.
    pub is_same_cluster: bool,
    /// Whether it is the only member.
    pub is_alone: bool,
    /// How long it keeps CDRs.
    pub record_days: Option<u16>,
}

/// What happened to a document, or would happen.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RestoredDocument {
    /// Its database.
    pub database: String,
    /// Its name in the database.
    pub document: String,
    /// Null if it was rejected.
    pub outcome: Option<Restored>,
    /// Why it was rejected.
    pub error: Option<String>,
    /// What was withheld, or deserves a look.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub note: Option<String>,
}

/// The effect of restoring a document, in a trial or for real.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Restored {
    /// It does not exist, and is created.
    New,
    /// It has other fields, and is reset to the backup's.
    Changed,
    /// It is unchanged.
    Same,
    /// It is left alone: the cluster's own state takes precedence.
    Skipped,
}

/// What became of some CDRs or log entries.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RestoredLog {
    /// How many the node lacked.
    pub new: usize,
    /// How many are erased, or past their retention period.
    pub expired: usize,
}

/// Whether to restore an audio file.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct WantedAudio {
    /// Whether the cluster needs the file.
    pub wanted: bool,
}
