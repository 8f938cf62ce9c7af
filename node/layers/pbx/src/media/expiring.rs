//! Finds the recordings that nobody needs any more.

use fipple_base::Error;
use fipple_cluster::{Cluster, is_dated};
use fipple_model::{Account, Fields, Folder, Message};
use fipple_store::documents::SOUND_INDEX;
use fipple_store::retention::{Category, Media, Retention, Rules};
use serde_json::Map;

use super::{SoundId, Sounds};

const DAY_MS: u64 = 24 * 3_600 * 1_000;

/// How long a recording is kept that no document names: the document may be on its way.
const UNNAMED_MS: u64 = DAY_MS;

/// How many days after it was left a deleted message is gone for good.
const DELETED_DAYS: u64 = 30;

/// How many recordings are checked in one round, so that upkeep does not grow with the audio.
const ROUND_SOUNDS: usize = 100;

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
    /// Call it before [`Sounds::run`].
    pub(crate) fn retain_by(&self, retention: Retention) {
        let _ = self.inner.retention.set(retention);
    }

    pub(crate) fn rules(&self) -> Rules {
        self.inner.retention.get().map(Retention::rules).unwrap_or_default()
    }

    /// Whether the retention period of a document ends before this time.
    pub fn expires_before(
        &self,
        account: &str,
        settings: &Fields,
        fields: &Fields,
        ms: u64,
    ) -> bool {
        end_ms(&self.rules(), (account, settings), fields, ms).is_some_and(|end_ms| end_ms < ms)
    }

    /// Deletes what is not needed among the next recordings. Returns where to continue.
    pub async fn expire_some(&self, after: String) -> Result<String, Error> {
        let page = self.on_disk(move |disk| disk.page(&after, ROUND_SOUNDS)).await?;
        let next = page.get(ROUND_SOUNDS - 1).map(|(last, _)| last.key()).unwrap_or_default();
        for (sound, came_at_ms) in page {
            if self.is_forgotten(&sound, came_at_ms).await? {
                self.on_disk(move |disk| disk.remove(&sound)).await?;
            }
        }
        Ok(next)
    }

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
        let (documents, database, rules) = (&self.inner.documents, &sound.database, self.rules());
        let (account, is_kept) = (sound.account(), documents.keeps_whole(database));
        if rules.erases_account(account)
            || is_kept
                && rules.erases_audio(database, &sound.hash)
                && !self.is_spared(database, &sound.hash).await?
        {
            return Ok(Need::Over);
        }
        let now_ms = self.inner.cluster.get().and_then(Cluster::confirmed_ms);
        // A node that keeps no documents of the account, or only some, or that is still fetching
        // them, does not know which recordings they name.
        let Some(now_ms) = now_ms.filter(|now_ms| is_kept && *now_ms >= came_at_ms + UNNAMED_MS)
        else {
            return Ok(Need::Needed);
        };
        let settings = match documents.get(database, account).await? {
            Some(entry) => entry.fields(),
            None if documents.was_deleted(database, account).await? => Map::new(),
            None => return Ok(Need::Needed),
        };
        let found = documents.find_all(database, SOUND_INDEX, &sound.hash).await?;
        // The document may be among those that this disk has refused.
        if found.is_empty() && documents.refuses_writes() {
            return Ok(Need::Needed);
        }
        let mut need = if found.is_empty() { Need::Unnamed } else { Need::Over };
        for entry in found {
            let fields = entry.fields();
            let end_ms = end_ms(&rules, (account, &settings), &fields, came_at_ms);
            let is_over = rules.now_ms.is_some() && end_ms.is_some_and(|end_ms| end_ms < now_ms);
            if !is_over
                || !documents.delete_if_unchanged(database, &entry.document, &fields).await?
            {
                need = Need::Needed;
            }
        }
        Ok(need)
    }
}

/// When a document expires, if it ever does.
fn end_ms(
    rules: &Rules,
    account: (&str, &Fields),
    fields: &Fields,
    came_at_ms: u64,
) -> Option<u64> {
    let media = Media::read(fields);
    let stamp_ms = media.pvt_received_at_ms.or(media.at_ms())?;
    let since_ms = [stamp_ms, came_at_ms].into_iter().find(|ms| is_dated(*ms))?;
    Some(since_ms.saturating_add(days(rules, account, fields)?.saturating_mul(DAY_MS)))
}

/// How many days an account keeps a document; none if that is not limited.
fn days(rules: &Rules, (account, settings): (&str, &Fields), fields: &Fields) -> Option<u64> {
    let category = Media::read(fields).category()?;
    let period = rules.periods.days(account, category, None).map(u64::from);
    match category {
        Category::Recordings => Account::new(account, settings).recording_retention_days(period),
        Category::Voicemail if Message(fields).folder() == Folder::Deleted => {
            Some(period.map_or(DELETED_DAYS, |days| days.min(DELETED_DAYS)))
        }
        _ => period,
    }
}
