//! Retention periods and erasures.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// How long a kind of data is kept.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RetentionPeriod {
    /// The kind of data.
    #[cfg_attr(test, schemars(extend("enum" = [
        "cdrs", "ledger", "texts", "changes", "probes", "recordings", "voicemail", "faxes",
    ])))]
    pub kind: String,
    /// 0 is forever, unless the source is `record_days`.
    pub days: u16,
    /// Where the period is set.
    #[cfg_attr(test, schemars(extend("enum" = [
        "account", "parent", "cluster", "record_days", "default",
    ])))]
    pub source: String,
}

/// What an erasure covers.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ErasurePreview {
    /// The erasure's ID. Null unless it was confirmed.
    pub id: Option<String>,
    /// By kind of data.
    pub counts: BTreeMap<String, u64>,
    /// An account's other documents.
    pub documents: u64,
    /// Whether there may be more than was counted. All of it is erased anyway.
    pub is_partial: bool,
    /// Documents that contain the number, and are not erased.
    pub settings: Vec<KeptSetting>,
    /// What no erasure can reach.
    pub out_of_reach: Vec<String>,
}

/// A configuration document that contains an erased number.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeptSetting {
    /// Its account's ID.
    pub account_id: String,
    /// Its ID.
    pub id: String,
    /// Its type, such as `blacklist`.
    #[serde(rename = "type")]
    pub kind: String,
}

/// An erasure and its progress.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Erasure {
    /// The erasure's ID.
    pub id: String,
    /// When it was ordered, in Unix milliseconds.
    pub at_ms: u64,
    /// Empty for all accounts.
    pub account_id: String,
    /// What is erased.
    #[cfg_attr(test, schemars(extend("enum" = ["account", "caller"])))]
    pub subject: String,
    /// Whether all nodes and switches are done.
    pub is_done: bool,
    /// Empty except in `/v2/erasures`.
    pub machines: Vec<ErasureProgress>,
}

/// An erasure's progress on a node or a switch.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ErasureProgress {
    /// Its name.
    pub name: String,
    /// Which of the two it is.
    #[cfg_attr(test, schemars(extend("enum" = ["node", "switch"])))]
    pub kind: String,
    /// Why it is not done.
    pub reason: Option<String>,
}
