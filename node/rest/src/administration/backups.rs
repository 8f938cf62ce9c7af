//! Scheduling backups, and restoring them.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// The backup schedule that the operator asks for. Missing fields keep their values.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct BackupSetup {
    /// An absolute path, or s3://BUCKET/PREFIX?endpoint=URL&region=REGION.
    pub target: Option<String>,
    /// For S3.
    pub access_key: Option<String>,
    /// The access key's secret. Required whenever an S3 target changes.
    pub secret: Option<String>,
    /// Required the first time.
    pub recovery_key: Option<String>,
    /// Confirms that the key is saved away from the cluster.
    pub recovery_key_saved: bool,
    /// A divisor or a multiple of 24; 24 at first.
    #[cfg_attr(test, schemars(range(min = 1, max = 168)))]
    pub every_hours: Option<u64>,
    /// HH:MM in UTC; 02:00 at first.
    pub at: Option<String>,
    /// 30 at first.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub keep_days: Option<u64>,
    /// Use a target that belongs to another cluster, whose backups then fail.
    pub take_over: bool,
}

/// A key for scheduled backups, which no node has stored.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "RecoveryKey"))]
pub struct NewRecoveryKey {
    /// The key.
    pub recovery_key: String,
    /// Identifies the key, and is no secret.
    pub id: String,
}

/// A key that decrypts the secrets in a backup.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupKey(pub String);

/// A document in a backup: one line of JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(inline))]
pub struct SavedDocument {
    /// Its database.
    pub database: String,
    /// Its name.
    pub document: String,
    /// Its fields, with its secrets sealed.
    pub fields: Map<String, Value>,
}

/// A part of a backup.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct Restore {
    /// Its documents.
    pub documents: Vec<SavedDocument>,
    /// From GET /v2/backup/keys: they decrypt the secrets in the backup.
    pub keys: Vec<String>,
    /// Whether to only report what would change. Default: true.
    pub trial: bool,
}

impl Default for Restore {
    fn default() -> Self {
        Self { documents: Vec::new(), keys: Vec::new(), trial: true }
    }
}

/// Either the `record` or the `entry` objects of a backup.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
#[cfg_attr(test, schemars(transform = super::as_one_object))]
pub enum RestoreLog {
    /// CDRs.
    Records(#[cfg_attr(test, schemars(with = "Vec<Map<String, Value>>"))] Vec<Box<RawValue>>),
    /// Other entries of the journal.
    Entries(#[cfg_attr(test, schemars(with = "Vec<Map<String, Value>>"))] Vec<Box<RawValue>>),
}
