//! Tells others that somebody has changed a document: the log, programs that listen to events, and
//! webhooks.
//!
//! The store keeps each change, regardless of its source, until it has been announced.

use std::time::Duration;

use fipple_base::Error;
use fipple_rest::events::DocumentEvent;
use fipple_store::documents::{ACCOUNT_DATABASE, Action, Change, Documents};
use fipple_store::journal::{Entry, Kind, Log};
use serde_json::{Map, json};
use tokio::time::sleep;

use crate::accounts::types::ACCOUNT;
use crate::events::Events;
use crate::webhook_events::{Announcer, document_changed};

/// How many changes are announced at once.
const BATCH: usize = 200;

/// The pause after something did not take them.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The recipients of changes.
#[derive(Clone)]
pub(crate) struct Changes {
    pub(crate) documents: Documents,
    pub(crate) log: Log,
    pub(crate) events: Events,
    pub(crate) announcer: Announcer,
}

impl Changes {
    /// Tells others about all changes that this node commits, until it is canceled.
    pub(crate) async fn run(self) {
        let mut told = 0;
        loop {
            match self.tell_next(&mut told).await {
                Ok(true) => {}
                Ok(false) => self.documents.outgoing_added().await,
                Err(error) => {
                    tracing::warn!(%error, "others are told about changed documents later");
                    sleep(RETRY_PAUSE).await;
                }
            }
        }
    }

    /// Tells others about the next changes. Returns false if there are none.
    async fn tell_next(&self, told: &mut u64) -> Result<bool, Error> {
        let changes = self.documents.outgoing(BATCH).await?;
        let Some((last, _)) = changes.last() else { return Ok(false) };
        let (last, now_ms) = (*last, self.log.now_ms());
        let (mut entries, mut announcements) = (Vec::new(), Vec::new());
        for (number, change) in changes {
            let account = change.database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
            let object = (change.kind.as_str(), change.document.as_str());
            let action = match change.action {
                Action::Created => "doc_created",
                Action::Edited => "doc_edited",
                Action::Deleted => "doc_deleted",
            };
            entries.push(entry(account, action, &change, now_ms));
            if change.is_restored() {
                continue;
            }
            let told_account = self.told_account(account, &change).await?;
            // Programs hear of each change once, even if the log takes it later.
            if number > *told {
                let content = json!(DocumentEvent { kind: object.0, document_id: object.1 });
                self.events.publish(action, &told_account, object.1, content);
                *told = number;
            }
            let revision = (action, change.id.as_str());
            announcements.push(document_changed(&told_account, object, revision, now_ms));
        }
        self.log.append(&entries).await?;
        self.announcer.announce(announcements).await?;
        self.documents.announced(last).await?;
        Ok(true)
    }

    /// The account whose programs are notified. A new account has none yet, so its parent's are
    /// notified.
    async fn told_account(&self, account: &str, change: &Change) -> Result<String, Error> {
        if change.kind == ACCOUNT && change.action == Action::Created {
            let found = match self.documents.get(&change.database, &change.document).await {
                Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
                found => found?,
            };
            let fields = found.map(|found| found.fields()).unwrap_or_default();
            let above = fields.get("pvt_tree").and_then(|tree| tree.as_array()?.last()?.as_str());
            return Ok(above.unwrap_or(account).to_owned());
        }
        Ok(account.to_owned())
    }
}

/// What the log keeps of a change.
fn entry(account: &str, action: &str, change: &Change, now_ms: u64) -> Entry {
    let about = json!({
        "action": action,
        "type": change.kind,
        "document": change.document,
        "fields": change.fields,
    });
    let mut content: Map<_, _> = change.requester.clone().unwrap_or_default();
    content.extend(about.as_object().cloned().unwrap_or_default());
    let at_ms = change.time_ms.unwrap_or(now_ms);
    let mut entry = Entry::new(account, Kind::Change, &*change.id, at_ms, content);
    entry.terms = vec![of_document(&change.document)];
    entry
}

/// The word by which the changes of a document are found.
pub fn of_document(id: &str) -> String {
    format!("d{id}")
}
