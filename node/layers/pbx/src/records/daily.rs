//! The totals of past days, so that a month's sums need not read its CDRs.
//!
//! Each full member keeps a file for each day. It counts only while no member's log of that day has
//! changed, so late CDRs, taxes and corrections are never missed. `closed` has the totals that
//! outlive their CDRs.

use std::ops::Range;
use std::time::Duration;

use fipple_base::Error;
use fipple_protocol::NodeId;
use fipple_store::journal::{Key, Search, Stamp, day_of, start_of};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::totals::{Subtotal, Subtotals};
use super::{Records, closed, words};

/// Until a round has stored a day, sums read its CDRs. The first one waits for the other members.
const FIRST_ROUND: Duration = Duration::from_secs(60);
const ROUND_INTERVAL: Duration = Duration::from_secs(3_600);

/// The pause after each page, compared with how long it took. Calls share this thread.
const PAUSE_FACTOR: u32 = 4;
const PAGE_RECORDS: u32 = 200;

const PREFIX: &str = "totals-";

/// A file's first line: what its totals were made from. Each further line is a [`Subtotal`].
#[derive(Serialize, Deserialize)]
struct Source {
    stamp: Stamp,
    /// How many CDRs a pair's corrections have hidden.
    hidden: usize,
    /// Shows that the file is whole.
    lines: usize,
}

/// The sums of a part of a list.
#[derive(Default)]
pub struct Added {
    pub subtotals: Subtotals,
    pub next: Option<Key>,
    pub unanswered: Vec<NodeId>,
}

fn file_of(day: u32) -> String {
    format!("{PREFIX}{day}.jsonl")
}

fn key(at_ms: u64) -> Key {
    Key { at_ms, id: String::new() }
}

impl Records {
    /// Adds up the calls of a search, or those that `party` pays or sells. It reads at most so many
    /// pages of CDRs. The result can have sales between other parties too.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub async fn add_up(
        &self,
        mut search: Search,
        party: Option<&str>,
        mut pages: usize,
    ) -> Result<Added, Error> {
        let (mut days, mut added) = (self.stored_days(&search, party).await?, Added::default());
        search.terms.splice(..0, party.map(words::charged));
        loop {
            let stored = days.pop();
            let since_ms = stored.as_ref().map_or(search.since_ms, |(times, _)| times.end);
            while search.before > key(since_ms) {
                if pages == 0 {
                    return Ok(Added { next: Some(search.before), ..added });
                }
                let page = self.page(Search { since_ms, ..search.clone() }).await?;
                page.records.iter().for_each(|record| added.subtotals.add(record));
                added.unanswered.extend(page.unanswered);
                added.unanswered.sort_unstable();
                added.unanswered.dedup();
                // The days between two stored ones have no calls, and should not end a page.
                pages -= usize::from(page.next.is_some() || !page.records.is_empty());
                search.before = page.next.unwrap_or(key(since_ms));
            }
            let Some((times, subtotals)) = stored else { return Ok(added) };
            added.subtotals.extend(subtotals);
            search.before = key(times.start);
        }
    }

    /// The parts of a search for which there are totals, the oldest first.
    async fn stored_days(
        &self,
        search: &Search,
        party: Option<&str>,
    ) -> Result<Vec<(Range<u64>, Vec<Subtotal>)>, Error> {
        let (log, mut days) = (&self.inner.log, Vec::new());
        let is_filtered = !search.terms.is_empty() || search.account.is_some() || search.calls_only;
        if is_filtered
            || day_of(search.since_ms) >= day_of(log.now_ms())
            || !log.is_on_full_member()
        {
            return Ok(days);
        }
        for (day, stamp) in log.stamps().await?.unwrap_or_default() {
            let end_ms = start_of(day.saturating_add(1)).min(search.before.at_ms);
            let times = start_of(day).max(search.since_ms)..end_ms;
            if !times.is_empty()
                && [times.start, times.end].iter().all(|ms| closed::slot(*ms).start == *ms)
                && let Some(text) = self.current_file(day, &stamp).await?
                && let own = text.lines().skip(1).filter(|it| it.contains(party.unwrap_or("")))
                && let Ok(mut all) = own.map(serde_json::from_str).collect::<Result<Vec<_>, _>>()
            {
                all.retain(|one: &Subtotal| times.contains(&one.slot.at_ms));
                days.push((times, all));
            }
        }
        Ok(days)
    }

    /// None if a day's file is missing or outdated. A member that is down has changed nothing.
    async fn current_file(&self, day: u32, stamp: &Stamp) -> Result<Option<String>, Error> {
        let bytes = self.inner.log.load(file_of(day)).await?;
        let is_current = |text: &String| {
            let source = serde_json::from_str::<Source>(text.lines().next().unwrap_or_default());
            source.is_ok_and(|source| {
                let before = |node| source.stamp.get(node).map_or(&[][..], Vec::as_slice);
                (source.hidden, source.lines + 1) == (self.hidden(), text.lines().count())
                    && stamp.iter().all(|(node, files)| before(node) == files)
            })
        };
        Ok(bytes.and_then(|bytes| String::from_utf8(bytes).ok()).filter(is_current))
    }

    fn hidden(&self) -> usize {
        self.inner.corrections.get().map_or(0, |(_, retention)| retention.rules().hidden_cdrs())
    }

    pub(super) async fn keep_daily_totals(self) {
        sleep(FIRST_ROUND).await;
        loop {
            // An edge sees only its own CDRs.
            if self.inner.log.is_on_full_member()
                && let Err(error) = self.store_daily_totals().await
            {
                tracing::warn!(%error, "cannot store the daily totals, so sums take longer");
            }
            sleep(ROUND_INTERVAL).await;
        }
    }

    pub(super) async fn store_daily_totals(&self) -> Result<(), Error> {
        let log = &self.inner.log;
        let Some(mut stamps) = log.stamps().await? else { return Ok(()) };
        if let Some(&first) = stamps.keys().next() {
            let day = |name: &str| name.strip_prefix(PREFIX)?.strip_suffix(".jsonl")?.parse().ok();
            log.discard(move |name| day(name).is_some_and(|day: u32| day < first)).await?;
        }
        stamps.split_off(&day_of(log.now_ms()));
        for (day, stamp) in stamps.into_iter().rev() {
            // Both are from before the CDRs are read, so a change meanwhile outdates the file.
            let hidden = self.hidden();
            if self.current_file(day, &stamp).await?.is_none()
                && let Some(all) = self.totals_of(day).await?
            {
                let source = json!(Source { stamp, hidden, lines: all.len() });
                let lines = [source].into_iter().chain(all.iter().map(|one| json!(one)));
                let text: String = lines.map(|line| format!("{line}\n")).collect();
                log.save(file_of(day), text.into()).await?;
            }
        }
        Ok(())
    }

    /// None if a member's CDRs may be missing.
    async fn totals_of(&self, day: u32) -> Result<Option<Vec<Subtotal>>, Error> {
        let (mut subtotals, mut next) = (Subtotals::default(), Some(key(start_of(day + 1))));
        while let Some(before) = next {
            let (since_ms, limit, began) = (start_of(day), PAGE_RECORDS, Instant::now());
            let page = self.page(Search { since_ms, before, limit, ..Search::all(None) }).await?;
            if !page.unanswered.is_empty() {
                return Ok(None);
            }
            page.records.iter().for_each(|record| subtotals.add(record));
            next = page.next;
            sleep(began.elapsed() * PAUSE_FACTOR).await;
        }
        Ok(Some(subtotals.except(&[])))
    }
}
