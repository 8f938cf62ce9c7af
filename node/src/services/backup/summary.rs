//! What a backup has, and what it lacks.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::item::{Audio, Head, Item, Source};
use crate::Error;
use crate::store::documents::PAYMENT_DOCUMENT;

/// How many problems of each kind are listed. A lost disk can cause millions.
const LISTED_MAX: usize = 20;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Summary {
    pub(crate) documents: u64,
    pub(crate) audio_files: u64,
    pub(crate) audio_bytes: u64,
    pub(crate) records: u64,
    pub(crate) entries: u64,
    /// The number of prepaid accounts.
    pub(crate) balances: u64,
    pub(crate) omissions: Vec<String>,
    pub(crate) notes: Vec<String>,
    /// What could not be read back.
    pub(crate) damage: Vec<String>,
    /// How many more problems there are than these lists have.
    pub(crate) unlisted: u64,
}

impl Summary {
    pub(super) fn new(head: &Head) -> Self {
        Self { omissions: head.limitations().map(String::from).collect(), ..Self::default() }
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.omissions.is_empty() && self.damage.is_empty()
    }

    /// Whether it lacks more than its node was ever meant to save.
    pub(crate) fn has_failures(&self, head: &Head) -> bool {
        self.omissions.len() > head.limitations().count() || !self.damage.is_empty()
    }

    pub(super) fn count(&mut self, item: &Item) {
        match item {
            Item::Document(saved) => {
                self.documents += 1;
                self.balances +=
                    u64::from(saved.document.strip_prefix(PAYMENT_DOCUMENT) == Some("home"));
            }
            Item::Audio(audio) => {
                self.audio_files += 1;
                self.audio_bytes = self.audio_bytes.saturating_add(audio.bytes);
            }
            Item::Record(_) => self.records += 1,
            Item::Entry(_) => self.entries += 1,
            Item::Omission(text) => list(&mut self.omissions, &mut self.unlisted, text),
            Item::Note(text) => list(&mut self.notes, &mut self.unlisted, text),
            Item::Machine(_) => {}
        }
    }

    /// Notes damage, which gives none, and passes all else on.
    pub(crate) fn unless_damaged<T>(&mut self, read: Result<T, Error>) -> Result<Option<T>, Error> {
        let Err(Error::Damaged { detail, .. }) = read else { return read.map(Some) };
        list(&mut self.damage, &mut self.unlisted, &detail);
        Ok(None)
    }
}

fn list(texts: &mut Vec<String>, unlisted: &mut u64, text: &str) {
    if texts.iter().any(|known| known == text) {
        return;
    }
    if texts.len() < LISTED_MAX { texts.push(text.to_owned()) } else { *unlisted += 1 }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counted = |count, one, many| format!("{count} {}", if count == 1 { one } else { many });
        write!(
            f,
            "{}, {} ({:.1} MB), {}, {} and {}",
            counted(self.documents, "document", "documents"),
            counted(self.audio_files, "audio or fax file", "audio and fax files"),
            self.audio_bytes as f64 / 1e6,
            counted(self.records, "CDR", "CDRs"),
            counted(self.entries, "log entry", "log entries"),
            counted(self.balances, "balance", "balances"),
        )
    }
}

/// Reads a backup to its end, and shows each item to `visit`.
pub(crate) async fn check(
    source: &mut dyn Source,
    reads_audio: bool,
    mut visit: impl FnMut(Item) + Send,
) -> Result<Summary, Error> {
    let (mut summary, mut with_audio) = (Summary::new(source.head()), 0);
    loop {
        let Some(next) = summary.unless_damaged(source.next().await)? else { continue };
        let Some(item) = next else { break };
        summary.count(&item);
        match &item {
            Item::Document(saved) => with_audio += u64::from(Audio::of(saved).is_some()),
            Item::Audio(audio) if reads_audio => {
                summary.unless_damaged(source.audio(audio).await)?;
            }
            _ => {}
        }
        visit(item);
    }
    if let lacking @ 1.. = with_audio.saturating_sub(summary.audio_files) {
        let text = format!("audio and fax files that the backup lacks: {lacking}");
        let is_expected = source.head().extended == 0;
        summary.count(&if is_expected { Item::Note(text) } else { Item::Omission(text) });
    }
    Ok(summary)
}
