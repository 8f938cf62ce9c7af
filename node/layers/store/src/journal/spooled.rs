//! Lines that come from a switch, which keeps a copy until two full members have them.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_base::peer_requests::PeerResult;
use futures_util::future::join_all;

use super::Log;
use super::calendar::day_of;
use super::copies::{Fields, read_fields, stored_by};
use super::entry::Entry;
use super::head::Head;
use super::nodes::{Answer, Question};
use super::series::Series;
use super::transfer::Fingerprint;

/// Sorts lines into their files. Damaged ones are left out.
fn by_file(lines: &[String]) -> BTreeMap<(Series, u32), Vec<(Head, &String)>> {
    let mut files: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for line in lines {
        let Some(head) = Head::read(line) else { continue };
        let series = if head.kind.is_empty() { Series::Calls } else { Series::Log };
        files.entry((series, day_of(head.key.at_ms))).or_default().push((head, line));
    }
    files
}

impl Log {
    /// Stores CDRs and their timelines. Returns whether two full members are known to have them.
    ///
    /// # Errors
    /// As for [`Log::append`].
    pub async fn append_legs(
        &self,
        records: Vec<Fields>,
        stories: &[Entry],
    ) -> Result<bool, Error> {
        // Whoever finds a CDR takes its timeline for complete.
        let has_stories =
            self.keep(Series::Log, stories.iter().map(Entry::fields).collect()).await?;
        let has_records = self.keep(Series::Calls, records).await?;
        Ok(has_records && has_stories && self.is_on_full_member())
    }

    /// How many running full members confirm that they have the rarest of these lines, or a later
    /// revision of it.
    ///
    /// # Errors
    /// If this node's disk cannot be read.
    pub async fn count_holders(&self, lines: &[String]) -> Result<usize, Error> {
        let mut others = self.holders();
        others.retain(|other| {
            other.is_full && other.is_up && other.can_transfer && other.node != self.inner.node
        });
        let mut fewest = usize::MAX;
        for ((series, day), lines) in by_file(lines) {
            let prints: Vec<_> = lines.iter().map(|(head, _)| Fingerprint::of(head)).collect();
            let question = Question::Have(series, day, prints.clone());
            let asked = others.iter().map(|other| self.ask(other.node, question.clone()));
            let mut answers = join_all(asked).await;
            if self.is_on_full_member() {
                answers.push(PeerResult::Found(self.held(series, day, prints).await?));
            }
            for index in 0..lines.len() {
                let holders = answers.iter().filter(|answer| {
                    let PeerResult::Found(Answer::Held(held)) = answer else { return false };
                    held.flags.get(index) == Some(&true)
                });
                fewest = fewest.min(holders.count());
            }
        }
        Ok(fewest)
    }

    /// Stores lines from a switch's copy, and copies them to another node. Unlike new lines, they
    /// keep their age.
    ///
    /// # Errors
    /// If the disk cannot take them.
    pub async fn recover(&self, lines: &[String]) -> Result<(), Error> {
        for ((series, _), lines) in by_file(lines) {
            let lines: Vec<_> = lines.into_iter().map(|(_, line)| line.clone()).collect();
            let own = read_fields(&lines).map(|fields| stored_by(self.inner.node, fields));
            self.store_and_copy(series, own.collect()).await?;
        }
        Ok(())
    }
}
