//! Decides what becomes of each copy on a switch.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_control::switch::scripts::{Link, SpoolError};
use fipple_crdt::limits::FORGOTTEN_MS;
use fipple_crdt::{Edit, Write};
use fipple_model::{Audio, Fields, Folder, SendRequest};
use fipple_pbx::media::switch_copies::{COPIES_PER_READ, Content, SwitchCopies, SwitchCopy};
use fipple_pbx::media::{SoundId, Sounds, may_have_recording};
use fipple_store::documents::{NOTIFY_INDEX, SOUND_INDEX, UNCOLLECTED_INDEX, database_of};
use fipple_store::journal::{Entry, Kind};
use fipple_store::retention::Media;
use serde::Deserialize;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::Auditor;
use crate::sms::Message;

/// How many full members must have an item.
const HOLDERS_WANTED: usize = 2;

/// How long a document must be missing before it is restored. Members compare their documents as
/// soon as they meet, and one of them may know that it was deleted.
const MISSING_MIN: Duration = Duration::from_secs(8);

/// For how long after an audit nodes still know every deletion since, with a day to spare.
const DELETIONS_KNOWN_MS: u64 = FORGOTTEN_MS - 86_400_000;

/// The longest pause between two reads, which leaves half of the time to calls.
const PAUSE_MAX: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The switch no longer has the copy.
    Released,
    Restored,
    /// One full member has the item.
    Single,
    /// This is the first audit that has found it missing.
    Missed,
    /// It can be neither restored nor deleted yet.
    Undecided,
}

/// The result of an audit.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) single: usize,
    pub(super) undecided: usize,
    pub(super) has_progress: bool,
}

/// The documents that no node seems to have.
#[derive(Default)]
pub(super) struct Missing {
    /// Since when, by the name of the copy: as the last audit has found them, and as this one does.
    before: BTreeMap<String, Instant>,
    now: BTreeMap<String, Instant>,
    /// When the last complete audit of any steward was, in Unix milliseconds.
    audited_at_ms: u64,
}

/// Where a line of the log says that it is from.
#[derive(Deserialize)]
struct Origin {
    /// A CDR has none.
    kind: Option<String>,
    switch: String,
}

pub(super) struct Audit<'a> {
    pub(super) auditor: &'a Auditor,
    pub(super) switch: &'a str,
    pub(super) link: &'a dyn Link,
    pub(super) copies: SwitchCopies<'a>,
}

impl Audit<'_> {
    pub(super) async fn all(&self, missing: &mut Missing) -> Result<Tally, SpoolError> {
        let mut tally = Tally::default();
        let mut names = self.copies.list("").await?;
        if names.is_empty() {
            return Ok(tally);
        }
        let began_ms = self.auditor.log.now_ms();
        let mark = self.copies.get(SwitchCopy::name_of_audit()).await?;
        missing.before = std::mem::take(&mut missing.now);
        missing.audited_at_ms = match mark.map(|mark| mark.content) {
            Some(Content::Audited { at_ms }) => at_ms,
            _ => 0,
        };
        while let Some(last) = names.last().cloned() {
            names.retain(|name| *name != SwitchCopy::name_of_audit());
            for some in names.chunks(COPIES_PER_READ) {
                let begun = Instant::now();
                for copy in self.copies.read(some).await? {
                    let outcome = match self.one(&copy, Some(&mut *missing)).await {
                        // One account's trouble must not hold up the others.
                        Err(SpoolError::Storage(problem)) => {
                            tracing::debug!(self.switch, problem, "a copy has to wait");
                            Outcome::Undecided
                        }
                        outcome => outcome?,
                    };
                    tally.single +=
                        usize::from(matches!(outcome, Outcome::Single | Outcome::Restored));
                    tally.undecided +=
                        usize::from(matches!(outcome, Outcome::Missed | Outcome::Undecided));
                    tally.has_progress |= !matches!(outcome, Outcome::Single | Outcome::Undecided);
                }
                sleep(begun.elapsed().min(PAUSE_MAX)).await;
            }
            names = self.copies.list(&last).await?;
        }
        let mark = SwitchCopy::new("", Content::Audited { at_ms: began_ms });
        if tally.single + tally.undecided == 0 {
            self.copies.release(&mark.name).await?;
        } else if tally.undecided == 0 && !self.copies.replace(&mark).await? {
            self.copies.add(&[mark]).await?;
        }
        Ok(tally)
    }

    /// Without `missing`, no document is restored.
    pub(super) async fn one(
        &self,
        copy: &SwitchCopy,
        missing: Option<&mut Missing>,
    ) -> Result<Outcome, SpoolError> {
        let Some(copy) = self.copies.sift(copy, &self.auditor.retention.rules()).await? else {
            return Ok(Outcome::Released);
        };
        match &copy.content {
            Content::Lines(lines) => self.lines(&copy, lines).await,
            Content::Media { document, fields } => {
                self.media(&copy, document, fields, missing).await
            }
            Content::Audited { .. } => self.release(&copy).await,
        }
    }

    async fn release(&self, copy: &SwitchCopy) -> Result<Outcome, SpoolError> {
        self.copies.release(&copy.name).await.map(|()| Outcome::Released)
    }

    async fn discard(&self, copy: &SwitchCopy) -> Result<Outcome, SpoolError> {
        self.copies.discard(copy).await.map(|()| Outcome::Released)
    }

    /// Whether this switch can have produced a line. An edge's switch can be stolen, so it is
    /// believed no more than in its own files, and cannot have anything sent.
    fn is_credible(&self, line: &str) -> bool {
        match serde_json::from_str::<Entry>(line) {
            Ok(entry) if entry.kind == Kind::Sms => {
                self.auditor.stewards.may_serve(self.switch, &entry.account)
                    && Message::is_switch_copy(entry)
            }
            Ok(entry) => entry.kind == Kind::Story && entry.revision == 0,
            Err(_) => serde_json::from_str::<Origin>(line)
                .is_ok_and(|origin| origin.kind.is_none() && origin.switch == self.switch),
        }
    }

    async fn lines(&self, copy: &SwitchCopy, all: &[String]) -> Result<Outcome, SpoolError> {
        let log = &self.auditor.log;
        let mut lines = all.to_vec();
        lines.retain(|line| self.is_credible(line) && !log.is_outdated(line));
        let holders = log.count_holders(&lines).await?;
        if holders >= HOLDERS_WANTED {
            return self.release(copy).await;
        }
        if lines.len() < all.len() {
            let content = Content::Lines(lines.clone());
            self.copies.replace(&SwitchCopy { content, ..copy.clone() }).await?;
        }
        if holders > 0 {
            return Ok(Outcome::Single);
        }
        log.recover(&lines).await?;
        tracing::info!(self.switch, count = lines.len(), "restored log entries from the switch");
        Ok(Outcome::Restored)
    }

    async fn media(
        &self,
        copy: &SwitchCopy,
        document: &str,
        kept: &Fields,
        missing: Option<&mut Missing>,
    ) -> Result<Outcome, SpoolError> {
        let Auditor { stewards, sounds, .. } = self.auditor;
        let documents = &stewards.documents;
        let database = database_of(&copy.account);
        let Some(entry) = documents.get(&database, document).await? else {
            if documents.was_deleted(&database, document).await?
                || documents.was_deleted(&database, &copy.account).await?
            {
                return self.discard(copy).await;
            }
            let Some(missing) = missing else { return Ok(Outcome::Undecided) };
            return self.restore(copy, document, kept, missing).await;
        };
        let mut fields = entry.fields();
        if fipple_model::Message(&fields).folder() == Folder::Deleted {
            return self.release(copy).await;
        }
        let audio = Audio(&fields);
        let Some(sound) = audio.hash().and_then(|hash| SoundId::new(&database, hash)) else {
            return self.without_audio(copy, document, kept, &fields).await;
        };
        let mut holders = sounds.count_holders(&sound).await?;
        if holders == 0 && sounds.read(&sound).await?.is_found() {
            holders = sounds.count_holders(&sound).await?;
        }
        if holders >= HOLDERS_WANTED && documents.is_replicated(&database, document).await? {
            return self.release(copy).await;
        }
        // The email is on its way, and must not be sent again.
        fields.remove(NOTIFY_INDEX);
        if fields != *kept {
            let content = Content::Media { document: document.to_owned(), fields };
            self.copies.replace(&SwitchCopy { content, ..copy.clone() }).await?;
        }
        Ok(Outcome::Single)
    }

    /// For a document that names no audio. The node that had collected it may have died before any
    /// other one heard of that, or the document may be from a backup.
    async fn without_audio(
        &self,
        copy: &SwitchCopy,
        document: &str,
        kept: &Fields,
        present: &Fields,
    ) -> Result<Outcome, SpoolError> {
        let audio = Audio(kept);
        let Some(hash) = audio.hash() else {
            return match Audio(present).uncollected_on() {
                Some(_) => Ok(Outcome::Single),
                None => self.release(copy).await,
            };
        };
        // Collection updates the copy first, so it is probably about to write the same.
        if Audio(present).uncollected_on().is_none() {
            let sound = json!({ "hash": hash, "bytes": audio.bytes() });
            let patch = |now: &Fields| (now == present).then(|| json!({ SOUND_INDEX: sound }));
            let documents = &self.auditor.stewards.documents;
            let is_restored =
                documents.amend(&database_of(&copy.account), document, &patch).await?;
            return Ok(if is_restored { Outcome::Restored } else { Outcome::Undecided });
        }
        Ok(Outcome::Single)
    }

    /// For a document that this node neither has nor remembers deleting.
    async fn restore(
        &self,
        copy: &SwitchCopy,
        document: &str,
        kept: &Fields,
        missing: &mut Missing,
    ) -> Result<Outcome, SpoolError> {
        let Auditor { stewards, sounds, log, retention } = self.auditor;
        let account = copy.account.as_str();
        let database = database_of(account);
        let media = Media::read(kept);
        // Any other request could send a fax.
        let is_harmless = matches!(SendRequest(kept).pending(), "" | "email" | "fax");
        if !(may_have_recording(document) && media.category().is_some() && is_harmless) {
            return self.release(copy).await;
        }
        let settings =
            stewards.documents.get(&database, account).await?.map(|entry| entry.fields());
        let is_expired = |settings| sounds.expires_before(account, settings, kept, log.now_ms());
        let seen_ms = missing.audited_at_ms.max(media.at_ms().unwrap_or_default());
        if settings.as_ref().is_some_and(is_expired) || self.may_have_forgotten_deletion(seen_ms) {
            return match retention.rules().now_ms {
                Some(_) => self.discard(copy).await,
                None => Ok(Outcome::Undecided),
            };
        }
        // The account may be about to come back from a backup.
        if settings.is_none() || !stewards.may_serve(self.switch, account) {
            return Ok(Outcome::Undecided);
        }
        let since = missing.before.get(&copy.name).copied();
        missing.now.insert(copy.name.clone(), since.unwrap_or_else(Instant::now));
        if since.is_none_or(|since| since.elapsed() < MISSING_MIN) {
            return Ok(Outcome::Missed);
        }

        let audio = Audio(kept);
        let mut fields = kept.clone();
        let sound = audio.hash().and_then(|hash| SoundId::new(&database, hash));
        if let Some(sound) = sound
            && sounds.read(&sound).await?.is_found()
        {
            fields.retain(|name, _| name != UNCOLLECTED_INDEX && name != "path");
        } else if audio.uncollected_on() == Some(self.switch)
            && Sounds::is_waiting_on(self.link, account, audio.path()).await?
        {
            fields.remove(SOUND_INDEX);
        } else {
            return Ok(Outcome::Undecided);
        }
        // Fetching the audio takes a while, and a create would undo a deletion.
        if stewards.documents.has_heard_of(&database, document).await? {
            return Ok(Outcome::Undecided);
        }
        stewards.documents.write(Write::new(database, document, Edit::Create(fields))).await?;
        tracing::info!(self.switch, account, document, "restored a document from the switch");
        Ok(Outcome::Restored)
    }

    /// Whether an item that existed at this time may have been deleted while its switch was out of
    /// reach, so long ago that no node remembers. A cluster that a restore has just founded has
    /// forgotten nothing.
    fn may_have_forgotten_deletion(&self, seen_ms: u64) -> bool {
        let registry = self.auditor.stewards.cluster.registry().borrow().clone();
        let founded_ms = registry.members().map(|(_, member)| member.enrolled_at_ms).min();
        let since_ms = seen_ms.max(founded_ms.unwrap_or_default());
        self.auditor.log.now_ms().saturating_sub(since_ms) > DELETIONS_KNOWN_MS
    }
}
