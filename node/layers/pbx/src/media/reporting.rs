//! Writes the documents about recordings, whichever nodes keep them. The node that is attached to a
//! switch may be an edge, which keeps few accounts.

use std::convert::Infallible;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::peer_requests::PeerResult;
use fipple_cluster::is_late;
use fipple_cluster::net::Locked;
use fipple_crdt::{Edit, Write};
use fipple_model::Audio;
use fipple_protocol::NodeId;
use fipple_store::documents::{ACCOUNT_DATABASE, SOUND_INDEX, UNCOLLECTED_INDEX};
use fipple_store::retention::Media;
use serde_json::{Map, Value};
use tokio::time::sleep;

use super::Sounds;
use super::others::{Answer, Question};

/// Documents in other nodes' databases whose recordings this node is still to fetch, at most. They
/// take 500 bytes each.
const REPORTED_MAX: usize = 10_000;

/// Documents in one answer about waiting recordings, so that it stays under 50 KB.
const INHERITED_MAX: usize = 100;

/// The pause between questions about waiting recordings. Late reports of the previous node come
/// soon after a takeover, so the pause doubles: each question makes a member search all accounts.
const INHERIT_PAUSE_MIN: Duration = Duration::from_secs(5);
const INHERIT_PAUSE_MAX: Duration = Duration::from_secs(3_600);

/// The longest pause while a member does not answer, or recordings are left. Their listeners wait.
const INHERIT_RETRY: Duration = Duration::from_secs(20);

/// What the names of documents about recordings begin with. Other nodes write no others here.
const KINDS: [&str; 4] = ["message-", "greeting-", "recording-", "fax-"];

/// The fields that change when a recording was fetched.
const COLLECTED: [&str; 3] = [UNCOLLECTED_INDEX, SOUND_INDEX, "path"];

/// Whether a document can have a recording: callflows and call records give them these names.
pub fn may_have_recording(document: &str) -> bool {
    KINDS.iter().any(|kind| document.starts_with(kind))
}

impl Sounds {
    /// Creates a document about a recording, or changes one. Creating one again changes nothing.
    pub(crate) async fn report(&self, write: Write) -> Result<(), Error> {
        let Write { database, document, edit, expected, .. } = write;
        let (fields, is_new) = match edit {
            Edit::Create(fields) => (fields, true),
            Edit::Patch(fields) => (fields, false),
            _ => return Ok(()),
        };
        let written = self.write_here(&database, &document, fields.clone(), is_new, expected).await;
        let Err(Error::NotKept { .. } | Error::NotAllKept { .. }) = written else { return written };
        let text = Value::Object(fields.clone()).to_string();
        for node in self.inner.documents.replicas(&database).unwrap_or_default() {
            let question = Question::Report {
                database: database.clone(),
                document: document.clone(),
                fields: text.clone(),
                is_new,
            };
            if self.ask(node, question).await == PeerResult::Found(Answer::Reported) {
                let mut reported = self.inner.reported.locked();
                let place = (database, document);
                if is_new && fields.contains_key(UNCOLLECTED_INDEX) && reported.len() < REPORTED_MAX
                {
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

    /// Asks the full members again and again for recordings that wait on a switch. Another node
    /// may have reported them and then lost the switch, or this one before it restarted.
    pub(super) async fn inherit(&self, switch: &str) -> Infallible {
        let mut pause = INHERIT_PAUSE_MIN;
        loop {
            sleep(pause).await;
            let is_settled = self.inner.documents.keeps_everything() || self.ask_all(switch).await;
            pause = (2 * pause).min(if is_settled { INHERIT_PAUSE_MAX } else { INHERIT_RETRY });
        }
    }

    /// Whether all full members have answered, and none has more recordings.
    async fn ask_all(&self, switch: &str) -> bool {
        let Some(cluster) = self.inner.cluster.get() else { return false };
        let members = cluster.members().borrow().clone();
        let is_asked = |node: &NodeId| *node != cluster.local() && cluster.is_full(*node);
        let mut is_settled = true;
        for node in members.all.keys().copied().filter(is_asked) {
            let answer = self.ask(node, Question::Uncollected(switch.to_owned())).await;
            // A member of the previous release does not answer this, but still takes copies.
            self.inner.rpc.excuse(node);
            let PeerResult::Found(Answer::Uncollected(waiting)) = answer else {
                is_settled = false;
                continue;
            };
            is_settled &= waiting.len() < INHERITED_MAX;
            let mut reported = self.inner.reported.locked();
            for (database, document, fields) in waiting {
                if let Ok(fields) = serde_json::from_str(&fields)
                    && !self.inner.documents.keeps_whole(&database)
                    && reported.len() < REPORTED_MAX
                {
                    reported.entry((database, document)).or_insert(fields);
                    self.inner.reported_more.notify_waiters();
                }
            }
        }
        is_settled
    }

    /// Tells the node that is attached to a switch which recordings wait there.
    pub(super) async fn uncollected(&self, from: NodeId, switch: &str) -> Result<Answer, Error> {
        let members = self.inner.cluster.get().map(|cluster| cluster.members().borrow().clone());
        if !members.is_some_and(|all| all.attached_to(switch).any(|member| member.id == from)) {
            return Ok(Answer::Failed);
        }
        let documents = &self.inner.documents;
        let places = documents.find_everywhere(UNCOLLECTED_INDEX, switch).await?;
        let mut waiting = Vec::new();
        for (database, document) in places.into_iter().take(INHERITED_MAX) {
            let Some(entry) = documents.get(&database, &document).await? else { continue };
            let mut fields = entry.fields();
            fields.retain(|name, _| COLLECTED.contains(&name.as_str()));
            waiting.push((database, document, Value::Object(fields).to_string()));
        }
        Ok(Answer::Uncollected(waiting))
    }

    async fn write_here(
        &self,
        database: &str,
        document: &str,
        mut fields: Map<String, Value>,
        is_new: bool,
        expected: Option<fipple_crdt::Revision>,
    ) -> Result<(), Error> {
        if fields.contains_key(SOUND_INDEX)
            && let Some(entry) = self.inner.documents.get(database, document).await?
        {
            // Audio is collected only while a full member is up, so even an edge knows the time.
            let now_ms = self.inner.documents.now_ms().unwrap_or_default();
            if Media::read(&entry.fields()).at_ms().is_some_and(|at_ms| is_late(at_ms, now_ms)) {
                fields.insert("pvt_received_at_ms".to_owned(), now_ms.into());
            }
        }
        let edit = if is_new { Edit::Create(fields) } else { Edit::Patch(fields) };
        let write = Write { expected, ..Write::new(database, document, edit) };
        match self.inner.documents.write(write).await {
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
            if Audio(&present).uncollected_on().is_none() {
                return Ok(Answer::Reported);
            }
            if !fields.keys().all(|name| COLLECTED.contains(&name.as_str())) {
                return Ok(Answer::Failed);
            }
        }
        self.write_here(database, document, fields, is_new, None).await?;
        Ok(Answer::Reported)
    }
}
