//! Says which entries this node has, and adopts those that a repair or a restore brings.

use std::io;

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_protocol::NodeId;
use minicbor::{Decode, Encode};

use super::calendar::day_of;
use super::copies::stored_by;
use super::days::Days;
use super::head::{Head, Identity};
use super::lookup::Lookup;
use super::nodes::{Answer, Holder};
use super::series::{QUEUE_KEPT_DAYS, Series};
use super::{Log, day_file};

/// How much of a file travels at once: some 200 CDRs, which take 50 ms to index.
pub(super) const PART_BYTES: usize = 256 * 1024;

/// How many parts are added to an index before a question about it is refused for now. They take
/// about a second, and the member that asks waits for four.
const LEARNING_STEPS: usize = 50;

/// One node's file of one day.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DayFile {
    #[n(0)]
    pub(crate) series: Series,
    /// Counted from 1970-01-01.
    #[n(1)]
    pub(crate) day: u32,
    #[n(2)]
    pub(crate) bytes: u64,
    /// While this stays the same, the file only grows.
    #[n(3)]
    pub(crate) generation: u64,
}

/// Consecutive lines of a day file.
#[derive(Default)]
pub(super) struct DayPart {
    pub(super) lines: Vec<String>,
    /// Where the next part starts; none at the end.
    pub(super) next: Option<u64>,
    pub(super) generation: u64,
}

/// Names an entry, and the lowest mark that counts as a copy of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Fingerprint(
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    Identity,
    #[n(1)] u64,
);

impl Fingerprint {
    pub(super) fn of(head: &Head) -> Self {
        Self(head.identity, head.known_from)
    }
}

/// Which of some entries a node has, in the order of the question.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Held {
    #[n(0)]
    pub(super) flags: Vec<bool>,
    /// Of its day file; 0 if it has none.
    #[n(1)]
    pub(super) generation: u64,
}

impl Days {
    /// The lines from `start` on, and where they end.
    pub(super) fn part(&mut self, day: u32, start: u64) -> io::Result<(DayPart, u64)> {
        if self.latest(day)? != Some(day) {
            return Ok((DayPart::default(), start));
        }
        let file = self.open(day)?;
        let length = file.len()?;
        let (lines, end) = day_file::read_from(&file, start.min(length), PART_BYTES)?;
        let generation = self.audits.of(day)?.generation;
        Ok((DayPart { lines, next: (end < length).then_some(end), generation }, end))
    }

    /// None if the day's index is not ready yet.
    fn held(&mut self, day: u32, entries: &[Fingerprint]) -> io::Result<Option<Held>> {
        if self.latest(day)? != Some(day) {
            return Ok(Some(Held { flags: vec![false; entries.len()], generation: 0 }));
        }
        // The asker will not ask again, so the scrub has to notice any later damage.
        let is_summed = self.extend_checksum(day, u64::MAX)?;
        if !self.learn(day)? || !is_summed {
            return Ok(None);
        }
        let mut file = None;
        let mut flags = Vec::new();
        for Fingerprint(identity, known_from) in entries {
            flags.push(match self.look_up(day, &mut file, identity)? {
                Lookup::Found { mark, .. } => mark >= *known_from,
                Lookup::Absent => false,
                Lookup::Unknown => return Ok(None),
            });
        }
        Ok(Some(Held { flags, generation: self.audits.of(day)?.generation }))
    }
}

impl Log {
    /// All enrolled members, this node included.
    pub fn holders(&self) -> Vec<Holder> {
        self.others().map(|others| others.holders()).unwrap_or_default()
    }

    pub(super) async fn own_inventory(&self) -> Result<Vec<DayFile>, Error> {
        let mut files = Vec::new();
        for series in Series::ALL {
            files.extend(self.on_disk(series, Days::inventory).await?);
        }
        Ok(files)
    }

    /// Drops the lines that are damaged, erased or expired.
    pub(super) fn retained(&self, series: Series, mut lines: Vec<String>) -> Vec<String> {
        let first_queued =
            self.confirmed_ms().map_or(0, day_of).saturating_sub(QUEUE_KEPT_DAYS.into());
        let is_kept =
            |head: Head| series != Series::Queue || day_of(head.key.at_ms) >= first_queued;
        lines.retain(|line| Head::read(line).is_some_and(is_kept) && !self.is_outdated(line));
        lines
    }

    /// Stores lines from a backup, and returns how many were new. Feeds do not repeat them, and
    /// repair makes their second copy.
    ///
    /// # Errors
    /// If the disk cannot take them.
    pub async fn adopt(&self, series: Series, lines: Vec<String>) -> Result<usize, Error> {
        *self.inner.adopted_at.locked() = Some(tokio::time::Instant::now());
        let lines: Vec<_> =
            lines.into_iter().map(|line| super::provenance::restored(&line)).collect();
        let stored = self.store(series, super::copies::read_fields(&lines).collect()).await?;
        self.repair_soon();
        Ok(stored.values().map(|day| day.added).sum())
    }

    /// Stores the copies that another member's repair sends, and says which of them are here now.
    pub(super) async fn adopt_from(
        &self,
        from: NodeId,
        (series, day): (Series, u32),
        lines: Vec<String>,
    ) -> Result<Answer, Error> {
        let heads = lines.iter().map(|line| Head::read(line).unwrap_or_default());
        let heads: Vec<_> = heads.collect();
        let mut entries = self.believed(from, &self.retained(series, lines));
        if !self.others().is_some_and(|others| others.is_full(from)) {
            entries = entries.into_iter().map(|fields| stored_by(from, fields)).collect();
        }
        self.store(series, entries).await?;
        if series == Series::Queue {
            self.wake_senders(heads.iter().map(|head| head.account.clone()));
        }
        self.held(series, day, heads.iter().map(Fingerprint::of).collect()).await
    }

    pub(super) async fn held(
        &self,
        series: Series,
        day: u32,
        entries: Vec<Fingerprint>,
    ) -> Result<Answer, Error> {
        for _ in 0..LEARNING_STEPS {
            let entries = entries.clone();
            if let Some(held) = self.on_disk(series, move |days| days.held(day, &entries)).await? {
                return Ok(Answer::Held(held));
            }
        }
        Ok(Answer::Failed)
    }
}
