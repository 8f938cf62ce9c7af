//! For which documents it matters that a concurrent edit has undone their deletion.

use fipple_base::Error;
use fipple_crdt::{OnUndelete, Undeleted};
use fipple_model::{Document, Fields};

use super::{CLUSTER_DATABASE, Documents};

/// The kinds that can log in, or call at the account's expense.
const FLAGGED: [&str; 4] = ["api_key", "device", "operator", "user"];

/// The other kinds that people configure. What nodes write, such as messages, is left out: a job
/// that updates one as it is deleted needs nobody's decision.
const LISTED: [&str; 25] = [
    "account",
    "blacklist",
    "call_button",
    "callflow",
    "clicktocall",
    "conference",
    "connectivity",
    "contact",
    "directory",
    "group",
    "limits",
    "list",
    "media",
    "menu",
    "number",
    "queue",
    "rate",
    "ratedeck",
    "resource",
    "switch",
    "temporal_rule",
    "temporal_rule_set",
    "vmbox",
    "webhook",
    "whitelabel",
];

/// What follows when the deletion of a document with these fields is undone.
pub fn on_undelete(database: &str, fields: &Fields) -> OnUndelete {
    let is_of_cluster = database.split('.').next() == Some(CLUSTER_DATABASE);
    match Document(fields).kind() {
        // It is the trunk of a PBX, with a whole office behind it.
        "device" if Document(fields).connectivity_id().is_some() => OnUndelete::List,
        kind if FLAGGED.contains(&kind) => OnUndelete::Flag,
        // Nodes keep their own state there, mostly without a type.
        _ if is_of_cluster => OnUndelete::Ignore,
        "" | super::SPEECH_SERVICE => OnUndelete::List,
        kind if LISTED.contains(&kind) => OnUndelete::List,
        _ => OnUndelete::Ignore,
    }
}

impl Documents {
    /// The documents that have come back after their deletion, in one database or in all.
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    pub async fn undeleted(&self, database: Option<&str>) -> Result<Vec<Undeleted>, Error> {
        let database = database.map(str::to_owned);
        self.on_read_thread(move |store| store.undeleted(database.as_deref())).await
    }
}
