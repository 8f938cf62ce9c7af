//! Finds the recordings that nobody needs any more.

use fipple_callflow::GREGORIAN_1970_S;
use fipple_crdt::{Edit, Write};
use serde_json::{Map, Value};

use super::{SoundId, Sounds};
use crate::Error;
use crate::cluster::Cluster;
use crate::documents::voicemail::Folder;
use crate::documents::{ACCOUNT_DATABASE, SOUND_INDEX};

const DAY_MS: u64 = 24 * 3_600 * 1_000;

/// How long a recording is kept that no document names: the document may be on its way.
const UNNAMED_MS: u64 = DAY_MS;

/// How many days after it was left a deleted message is gone for good.
const DELETED_DAYS: u64 = 30;

/// The setting of an account for how many days recordings of calls are kept.
const RECORDING_DAYS: &str = "recording_days";

/// What documents say about a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    Needed,
    /// The time of all documents that name it is over. They are deleted.
    Over,
    /// None names it.
    Unnamed,
}

impl Sounds {
    /// Whether no document needs a recording any more. Documents whose time is over are deleted.
    pub(super) async fn is_forgotten(
        &self,
        sound: &SoundId,
        came_at_ms: u64,
    ) -> Result<bool, Error> {
        Ok(self.need(sound, came_at_ms).await? != Need::Needed)
    }

    /// Finds out whether a recording is needed, as far as this node can know.
    pub(super) async fn need(&self, sound: &SoundId, came_at_ms: u64) -> Result<Need, Error> {
        let now_ms = self.inner.host.clock.unix_ms();
        if now_ms < came_at_ms + UNNAMED_MS {
            return Ok(Need::Needed);
        }
        let (documents, database) = (&self.inner.documents, &sound.database);
        let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
        let own = self.inner.cluster.get().map(Cluster::local);
        let keepers = documents.keepers(database).unwrap_or_default();
        // A node that keeps no documents of the account, or only some, or that is still fetching
        // them, does not know which recordings they name.
        if own.is_none_or(|own| !keepers.contains(&own))
            || documents.get(database, account).await?.is_none()
        {
            return Ok(Need::Needed);
        }
        let found = documents.find_all(database, SOUND_INDEX, &sound.hash).await?;
        let mut need = if found.is_empty() { Need::Unnamed } else { Need::Over };
        for entry in found {
            let fields = entry.fields();
            let days = self.days(database, &fields).await?;
            let ended_s = fields.get("timestamp").and_then(Value::as_u64).unwrap_or(u64::MAX);
            let ended_ms = ended_s.saturating_sub(GREGORIAN_1970_S).saturating_mul(1_000);
            let is_over = |days: u64| ended_ms.saturating_add(days * DAY_MS) < now_ms;
            if days.is_some_and(is_over) {
                let document = entry.document.clone();
                documents.write(Write::new(database.clone(), document, Edit::Delete)).await?;
            } else {
                need = Need::Needed;
            }
        }
        Ok(need)
    }

    /// How many days a document is kept; none if that is not limited.
    async fn days(
        &self,
        database: &str,
        fields: &Map<String, Value>,
    ) -> Result<Option<u64>, Error> {
        let text = |name: &str| fields.get(name).and_then(Value::as_str).unwrap_or_default();
        if text("pvt_type") != "recording" {
            return Ok(Some(DELETED_DAYS).filter(|_| Folder::of(fields) == Folder::Deleted));
        }
        let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
        let account = self.inner.documents.get(database, account).await?;
        let days = account.and_then(|entry| entry.fields().get(RECORDING_DAYS)?.as_u64());
        Ok(days.filter(|days| *days > 0))
    }
}
