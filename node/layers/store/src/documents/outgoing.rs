//! Tells others about each change that people and programs make to the documents of accounts.
//!
//! The node that commits a change announces it, whatever its source: REST, a task, a callflow or
//! the command line. The change waits in the table `outgoing` of `documents.redb`, which is written
//! in the same commit as the document, until the reader of [`Documents::outgoing`] has passed it
//! on. Only [`is_announced`] decides what is left out.

use std::collections::BTreeSet;
use std::sync::Arc;

use fipple_base::Error;
use fipple_crdt::{Announcer, Edited};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tokio::sync::Notify;

use super::{ACCOUNT_DATABASE, Documents, TYPE_INDEX};

/// The types of documents that only this program writes, for its own bookkeeping.
const BOOKKEEPING_TYPES: [&str; 7] =
    ["audit", "former_extension", "pot", "recovery", "session", "spoken", "webhook_event"];

/// This program's bookkeeping fields, by the type of their documents.
const BOOKKEEPING_FIELDS: [(&str, &[&str]); 7] = [
    ("fax", &["notify", "path", "sound", "uncollected"]),
    ("device", &["pvt_switch", "pvt_switches"]),
    ("message", &["notify", "path", "sound", "uncollected"]),
    ("recording", &["path", "sound", "uncollected"]),
    (
        "task",
        &[
            "end_timestamp",
            "failure_count",
            "progress_timestamp",
            "start_timestamp",
            "status",
            "success_count",
        ],
    ),
    ("resource", &["pvt_verified_servers"]),
    ("webhook", &["last_problem", "lost_events", "pvt_failures"]),
];

/// The file with the results of a task, which grows while the task runs.
const TASK_OUTPUT: &str = ".output";

/// What happened to a document, in the words of Kazoo's webhooks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// It is new.
    #[serde(rename = "doc_created")]
    Created,
    /// Some of its fields have changed.
    #[serde(rename = "doc_edited")]
    Edited,
    /// It was deleted.
    #[serde(rename = "doc_deleted")]
    Deleted,
}

/// A change of a document of an account, which this node has committed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Change {
    /// Identifies the change. It is the same each time the change is read, and on all nodes.
    pub id: String,
    /// The database of the document.
    pub database: String,
    /// The ID of the document.
    pub document: String,
    /// The document's `pvt_type`: if it was deleted, the last one. Empty if it has none.
    #[serde(rename = "type")]
    pub kind: String,
    /// What happened to the document.
    pub action: Action,
    /// The names of the top-level fields that were created, changed or removed, private ones
    /// included.
    pub fields: Vec<String>,
    /// When it was made, in Unix milliseconds; none if this node did not know the time.
    pub time_ms: Option<u64>,
    /// Who asked for it, if the write said so: see `Requester::describe` of the accounts.
    pub requester: Option<Map<String, Value>>,
}

/// Who asks for the writes of a restore.
pub(super) fn restorer() -> Map<String, Value> {
    Map::from_iter([("by".to_owned(), serde_json::json!({ "name": "fipple restore" }))])
}

impl Change {
    /// Such a change is only logged: applications have heard of this content before.
    pub fn is_restored(&self) -> bool {
        self.requester == Some(restorer())
    }
}

/// Whether a change is announced. Changes that people and programs make to accounts' documents are;
/// fipple's own bookkeeping in them is not.
fn is_announced(change: &Change) -> bool {
    let Change { database, document, kind, action, fields, .. } = change;
    let remembered = BOOKKEEPING_FIELDS.iter().find(|(one, _)| one == kind);
    let remembered = remembered.map_or(&[][..], |(_, fields)| *fields);
    let is_bookkeeping = BOOKKEEPING_TYPES.contains(&kind.as_str())
        || *action == Action::Created && change.is_restored()
        || kind == "attachment" && document.ends_with(TASK_OUTPUT)
        || *action == Action::Edited && fields.iter().all(|one| remembered.contains(&one.as_str()));
    database.starts_with(ACCOUNT_DATABASE) && !is_bookkeeping
}

/// Keeps changes for the reader, and wakes it.
pub(super) struct Announcements(pub(super) Arc<Notify>);

impl Announcer for Announcements {
    fn describe(&self, edited: &Edited<'_>) -> Option<Vec<u8>> {
        let change = change(edited);
        is_announced(&change).then(|| serde_json::to_vec(&change).ok()).flatten()
    }

    fn committed(&self, dropped: u64) {
        if dropped > 0 {
            tracing::error!(
                dropped,
                "too many changes of documents are waiting to be logged: the oldest are missing \
                 from the audit log, and webhooks are not told about them"
            );
        }
        self.0.notify_one();
    }
}

fn change(edited: &Edited<'_>) -> Change {
    let Edited { write, change, time_ms, before, after } = *edited;
    let kind = after.or(before).and_then(|fields| fields.get(TYPE_INDEX)?.as_str());
    let action = match (before, after) {
        (None, _) => Action::Created,
        (Some(_), Some(_)) => Action::Edited,
        (Some(_), None) => Action::Deleted,
    };
    let value = |fields: Option<&Map<String, Value>>, name: &str| fields?.get(name).cloned();
    let names: BTreeSet<&String> = before.into_iter().chain(after).flat_map(Map::keys).collect();
    let changed = names.into_iter().filter(|name| value(before, name) != value(after, name));
    Change {
        id: change.to_string(),
        database: write.database.clone(),
        document: write.document.clone(),
        kind: kind.unwrap_or_default().to_owned(),
        action,
        fields: changed.cloned().collect(),
        time_ms,
        requester: write.requester.clone(),
    }
}

impl Documents {
    /// The oldest changes that this node has not announced, each with its number. Numbers rise.
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    pub async fn outgoing(&self, limit: usize) -> Result<Vec<(u64, Change)>, Error> {
        let entries = self.on_read_thread(move |store| store.outgoing(limit)).await?;
        // All could be read when they were written.
        let read = |(number, entry): (u64, Vec<u8>)| {
            serde_json::from_slice(&entry).ok().map(|change| (number, change))
        };
        Ok(entries.into_iter().filter_map(read).collect())
    }

    /// Removes the changes up to this number, because they have been announced. If the power fails
    /// at this moment, they come again.
    ///
    /// # Errors
    /// If the disk refuses writes, or is overloaded.
    pub async fn announced(&self, up_to: u64) -> Result<(), Error> {
        self.on_store_thread(move |store| store.announced(up_to)).await
    }

    /// Waits until there is something new to announce since the last call. There can be one such
    /// reader.
    pub async fn outgoing_added(&self) {
        self.inner.outgoing_added.notified().await;
    }
}

#[cfg(test)]
mod tests {
    use fipple_base::testing::TestDirectory;
    use serde_json::json;

    use super::*;
    use crate::documents::tests::{Credulous, open, signer, write};
    use crate::documents::{Edit, Origin, SCHEMA, Store, Write};

    fn patch(document: &str, fields: Value) -> Write {
        let fields = fields.as_object().cloned().unwrap_or_default();
        Write::new("account.1", document, Edit::Patch(fields))
    }

    async fn announced(documents: &Documents) -> Vec<(String, Action, Vec<String>)> {
        let outgoing = documents.outgoing(99).await.unwrap().into_iter();
        let brief =
            outgoing.map(|(_, Change { document, action, fields, .. })| (document, action, fields));
        brief.collect()
    }

    #[tokio::test]
    async fn each_change_waits_across_a_restart_until_it_was_announced() {
        let directory = TestDirectory::new("outgoing");
        let documents = open(&directory);
        let by = json!({ "by": { "name": "admin key" } }).as_object().cloned();
        let desk = write("account.1", "desk", json!({ "pvt_type": "device", "name": "Desk" }));
        documents.write(Write { requester: by.clone(), ..desk }).await.unwrap();
        documents.outgoing_added().await;
        documents.write(patch("desk", json!({ "name": "Bar", "pin": "1" }))).await.unwrap();
        documents.write(patch("desk", json!({ "name": "Bar" }))).await.unwrap();
        documents.write(Write::new("account.1", "desk", Edit::Delete)).await.unwrap();
        drop(documents);

        let documents = open(&directory);
        let outgoing = documents.outgoing(99).await.unwrap();
        let [(first, created), (second, edited), (third, deleted)] = &outgoing[..] else {
            panic!("{outgoing:?}")
        };
        assert_eq!(
            [created, edited, deleted].map(|one| (one.action, one.fields.join(" "))),
            [
                (Action::Created, "name pvt_type".to_owned()),
                (Action::Edited, "name pin".to_owned()),
                (Action::Deleted, "name pin pvt_type".to_owned()),
            ]
        );
        assert!(outgoing.iter().all(|(_, one)| one.kind == "device" && one.time_ms.is_some()));
        assert_eq!([&created.requester, &edited.requester], [&by, &None]);
        let history = documents.history("account.1", "desk").await.unwrap();
        assert_eq!(deleted.id, history.last().unwrap().id.to_string());
        assert!(first < second && second < third);

        documents.announced(*second).await.unwrap();
        assert_eq!(documents.outgoing(99).await.unwrap(), outgoing[2..]);
        documents.announced(*third).await.unwrap();
        assert_eq!(documents.outgoing(99).await.unwrap(), []);
        documents.write(write("account.1", "desk", json!({}))).await.unwrap();
        assert!(documents.outgoing(99).await.unwrap()[0].0 > *third);
    }

    #[tokio::test]
    async fn what_fipple_remembers_for_itself_is_not_announced() {
        let directory = TestDirectory::new("outgoing-bookkeeping");
        let documents = open(&directory);
        let own = [("audit.1", "audit"), ("sessions", "session"), ("task.output", "attachment")];
        for (document, kind) in own {
            documents
                .write(write("account.1", document, json!({ "pvt_type": kind })))
                .await
                .unwrap();
        }
        documents.write(write("cluster", "email", json!({ "host": "a" }))).await.unwrap();
        assert_eq!(announced(&documents).await, []);

        for kind in ["device", "webhook"] {
            documents.write(write("account.1", kind, json!({ "pvt_type": kind }))).await.unwrap();
        }
        documents.write(patch("device", json!({ "pvt_switch": "fs1" }))).await.unwrap();
        documents.write(patch("webhook", json!({ "lost_events": 1 }))).await.unwrap();
        let disabled = json!({ "lost_events": 2, "enabled": false });
        documents.write(patch("webhook", disabled)).await.unwrap();
        let edited = ["enabled", "lost_events"].map(str::to_owned).to_vec();
        assert_eq!(
            announced(&documents).await[2..],
            [("webhook".to_owned(), Action::Edited, edited)]
        );
    }

    #[tokio::test]
    async fn a_change_is_announced_by_the_node_that_wrote_it() {
        let directory = TestDirectory::new("outgoing-merged");
        let documents = open(&directory);
        let (elsewhere, signer) = (Store::in_memory(SCHEMA).unwrap(), signer(2));
        let desk = write("account.1", "desk", json!({ "pvt_type": "device" }));
        let written = elsewhere.write(&desk, Origin { signer: &signer, time_ms: None }).unwrap();
        documents.inner.store.merge(vec![written.change.unwrap()], &Credulous).unwrap();
        assert!(documents.get("account.1", "desk").await.unwrap().is_some());
        assert_eq!(announced(&documents).await, []);
    }
}
