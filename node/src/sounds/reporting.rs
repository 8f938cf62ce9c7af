//! Writes the documents about recordings, whichever nodes keep them. The node that is attached to a
//! switch may be an edge, which keeps few accounts.

use fipple_crdt::{Edit, Write};
use serde_json::{Map, Value};

use super::Sounds;
use super::others::{Answer, Question};
use crate::Error;
use crate::documents::{ACCOUNT_DATABASE, SOUND_INDEX, UNCOLLECTED_INDEX};
use crate::net::Locked;

/// Documents in other nodes' databases whose recordings this node is still to fetch, at most. They
/// take 500 bytes each.
const REPORTED_MAX: usize = 10_000;

/// What the names of documents about recordings begin with. Other nodes write no others here.
const KINDS: [&str; 4] = ["message-", "greeting-", "recording-", "fax-"];

/// The fields that change when a recording was fetched.
const COLLECTED: [&str; 3] = [UNCOLLECTED_INDEX, SOUND_INDEX, "path"];

/// Whether a document can have a recording: callflows and call records give them these names.
pub(super) fn may_have_recording(document: &str) -> bool {
    KINDS.iter().any(|kind| document.starts_with(kind))
}

impl Sounds {
    /// Creates a document about a recording, or changes one. Creating one again changes nothing.
    pub(crate) async fn report(&self, write: Write) -> Result<(), Error> {
        let Write { database, document, edit, .. } = write;
        let (fields, is_new) = match edit {
            Edit::Create(fields) => (fields, true),
            Edit::Patch(fields) => (fields, false),
            _ => return Ok(()),
        };
        let written = self.write_here(&database, &document, fields.clone(), is_new).await;
        let Err(Error::NotKept { .. } | Error::NotAllKept { .. }) = written else { return written };
        let text = Value::Object(fields.clone()).to_string();
        for node in self.inner.documents.keepers(&database).unwrap_or_default() {
            let question = Question::Report {
                database: database.clone(),
                document: document.clone(),
                fields: text.clone(),
                is_new,
            };
            if self.ask(node, question).await == Some(Answer::Reported) {
                let mut reported = self.inner.reported.locked();
                let place = (database, document);
                if is_new && reported.len() < REPORTED_MAX {
                    reported.insert(place, fields);
                    drop(reported);
                    self.inner.reported_more.notify_waiters();
                } else if fields.contains_key(UNCOLLECTED_INDEX) {
                    reported.remove(&place);
                } else if let Some(known) = reported.get_mut(&place) {
                    // Only one node has the recording.
                    known.extend(fields);
                }
                return Ok(());
            }
        }
        written
    }

    async fn write_here(
        &self,
        database: &str,
        document: &str,
        fields: Map<String, Value>,
        is_new: bool,
    ) -> Result<(), Error> {
        let edit = if is_new { Edit::Create(fields) } else { Edit::Patch(fields) };
        match self.inner.documents.write(Write::new(database, document, edit)).await {
            Ok(_) | Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Writes what another node reports.
    pub(super) async fn reported(
        &self,
        database: &str,
        document: &str,
        fields: &str,
        is_new: bool,
    ) -> Result<Answer, Error> {
        let fields: Option<Map<String, Value>> = serde_json::from_str(fields).ok();
        let is_allowed = database.starts_with(ACCOUNT_DATABASE) && may_have_recording(document);
        let Some(fields) = fields.filter(|_| is_allowed) else { return Ok(Answer::Failed) };
        if !is_new {
            let documents = &self.inner.documents;
            let present = documents.get(database, document).await?;
            // Another node has created it. The edge must not remove the file yet.
            if present.is_none() && !documents.is_deleted(database, document).await? {
                return Ok(Answer::Failed);
            }
            // An edge may add a recording, but not change what people have done since.
            let present = present.map(|entry| entry.fields()).unwrap_or_default();
            if !present.contains_key(UNCOLLECTED_INDEX) {
                return Ok(Answer::Reported);
            }
            if !fields.keys().all(|name| COLLECTED.contains(&name.as_str())) {
                return Ok(Answer::Failed);
            }
        }
        self.write_here(database, document, fields, is_new).await?;
        Ok(Answer::Reported)
    }
}
