//! What a backup has, and what it lacks.

use fipple_base::Error;
pub use fipple_rest::operator::BackupSummary as Summary;
use fipple_store::documents::PAYMENT_DOCUMENT;

use super::item::{Audio, Head, Item, Source};

/// How many problems of each kind are listed. A lost disk can cause millions.
const LISTED_MAX: usize = 20;

/// Builds a [`Summary`] while a backup is written or read.
pub trait Tally {
    fn new(head: &Head) -> Self;

    /// Whether it lacks more than its node was ever meant to save.
    fn has_failures(&self, head: &Head) -> bool;

    fn count(&mut self, item: &Item);

    /// Notes damage, which gives none, and passes all else on.
    fn unless_damaged<T>(&mut self, read: Result<T, Error>) -> Result<Option<T>, Error>;
}

impl Tally for Summary {
    fn new(head: &Head) -> Self {
        Self { omissions: head.limitations().map(String::from).collect(), ..Self::default() }
    }

    fn has_failures(&self, head: &Head) -> bool {
        self.omissions.len() > head.limitations().count() || !self.damage.is_empty()
    }

    fn count(&mut self, item: &Item) {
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

    fn unless_damaged<T>(&mut self, read: Result<T, Error>) -> Result<Option<T>, Error> {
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

/// Reads a backup to its end, and shows each item to `visit`.
pub async fn check(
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
