//! The results in the log.
//!
//! The last result of an hour has the sums of that hour. When the next hour begins, it is stored
//! again with a word by which it is found, so 90 days take 90 entries to read. Days work likewise.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_base::message::{Coded, Codes};
use fipple_protocol::NodeId;
use fipple_rest::account::{self as rest, ProbePath, ProbePeriod};
use fipple_store::journal::{Entry, Key, Kind, Log, Search, Term};
use serde_json::json;

use super::result::{DAY_MS, HOUR_MS};
use super::sums::{Sums, uptime};
use super::{Path, ProbeResult};

/// How many days the up-time covers.
const DAYS: u64 = 90;

/// What is listed of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Period {
    Call,
    Hour,
    Day,
}

impl Period {
    fn word(self, path: &Path) -> String {
        let letter = match self {
            Self::Call => 'c',
            Self::Hour => 'h',
            Self::Day => 'd',
        };
        format!("{letter}{}", hash_of(path))
    }

    fn start_of(self, result: &ProbeResult) -> u64 {
        let length_ms = match self {
            Self::Call => 1,
            Self::Hour => HOUR_MS,
            Self::Day => DAY_MS,
        };
        result.at_ms / length_ms * length_ms
    }
}

/// Names of switches can be long.
fn hash_of(path: &Path) -> String {
    format!("{:x}", md5::compute(path.key()))[..16].to_owned()
}

/// `ends` are the periods of which the result is the last.
fn entry_of(path: &Path, result: &ProbeResult, ends: &[Period]) -> Entry {
    let id = format!("{}-{}", hash_of(path), result.at_ms);
    let content = json!(result).as_object().cloned().unwrap_or_default();
    let mut entry = Entry::new(&path.of.account, Kind::Probe, id, result.at_ms, content);
    entry.terms = [Period::Call].iter().chain(ends).map(|period| period.word(path)).collect();
    entry.revision = ends.len() as u64;
    entry
}

/// A page of results, where the next one starts, and the nodes that did not answer.
type Page<T> = (Vec<T>, Option<Key>, Vec<NodeId>);

/// The results of all paths. Cloning is cheap.
#[derive(Clone)]
pub struct History {
    pub(super) log: Log,
}

impl History {
    /// Stores a result on two nodes. `last` is the one before it.
    pub(super) async fn store(
        &self,
        path: &Path,
        last: &ProbeResult,
        result: &ProbeResult,
    ) -> Result<(), Error> {
        let is_over = |period: &Period| period.start_of(last) < period.start_of(result);
        let ends: Vec<_> = [Period::Hour, Period::Day].into_iter().filter(is_over).collect();
        let closing = (last.at_ms > 0 && !ends.is_empty()).then(|| entry_of(path, last, &ends));
        let entries: Vec<_> = closing.into_iter().chain([entry_of(path, result, &[])]).collect();
        self.log.append(&entries).await.map(drop)
    }

    /// The results that end such periods, the latest first. `search` has the times and the limit.
    async fn find(
        &self,
        path: &Path,
        period: Period,
        search: Search,
    ) -> Result<Page<ProbeResult>, Error> {
        let first_day_ms = (self.log.now_ms() / DAY_MS).saturating_sub(DAYS - 1) * DAY_MS;
        let search = Search {
            account: Some(path.of.account.clone()),
            kind: Some(Kind::Probe.name().to_owned()),
            terms: vec![vec![Term::whole(period.word(path))]],
            since_ms: search.since_ms.max(first_day_ms),
            ..search
        };
        let page = self.log.page(search).await?;
        let read = |entry: Entry| serde_json::from_value(entry.content.into()).ok();
        Ok((page.entries().filter_map(read).collect(), page.next, page.unanswered))
    }

    /// The latest result of a path.
    ///
    /// # Errors
    /// If the log cannot be read.
    pub(crate) async fn last(&self, path: &Path) -> Result<Option<ProbeResult>, Error> {
        let mut search = Search { limit: 1, ..Search::all(None) };
        loop {
            match self.find(path, Period::Call, search.clone()).await? {
                (found, Some(next), _) if found.is_empty() => search.before = next,
                (found, ..) => return Ok(found.into_iter().next()),
            }
        }
    }

    /// A page of a path's calls, as REST shows them.
    ///
    /// # Errors
    /// If the log cannot be read.
    pub async fn calls(
        &self,
        path: &Path,
        search: Search,
    ) -> Result<Page<Coded<rest::ProbeResult>>, Error> {
        let (found, next, unanswered) = self.find(path, Period::Call, search).await?;
        Ok((found.iter().map(ProbeResult::shown).collect(), next, unanswered))
    }

    /// A page of the sums of a path's hours or days.
    ///
    /// # Errors
    /// If the log cannot be read.
    pub async fn periods(
        &self,
        path: &Path,
        period: Period,
        search: Search,
    ) -> Result<Page<ProbePeriod>, Error> {
        let times = search.since_ms..search.before.at_ms;
        let (found, next, unanswered) = self.find(path, period, search).await?;
        let last = self.last(path).await?.filter(|last| times.contains(&last.at_ms));
        let all = sums_by_start(period, found.iter().chain(&last));
        Ok((
            all.iter().rev().map(|(start_ms, sums)| sums.shown(*start_ms)).collect(),
            next,
            unanswered,
        ))
    }

    /// The sums of the days that are over, and of the day of `last`, by their starts.
    pub(super) async fn days(
        &self,
        path: &Path,
        last: Option<&ProbeResult>,
    ) -> Result<BTreeMap<u64, Sums>, Error> {
        let (mut search, mut found) = (Search::all(None), Vec::new());
        loop {
            let (page, next, _) = self.find(path, Period::Day, search.clone()).await?;
            found.extend(page);
            match next {
                Some(next) => search.before = next,
                None => return Ok(sums_by_start(Period::Day, found.iter().chain(last))),
            }
        }
    }

    /// A path's state, its latest result, its days and its up-time, as REST shows them.
    ///
    /// # Errors
    /// If the log cannot be read.
    pub async fn summary(&self, path: &Path) -> Result<Coded<ProbePath>, Error> {
        let last = self.last(path).await?;
        let days = self.days(path, last.as_ref()).await?;
        let state = last.as_ref().map_or("unknown", ProbeResult::state);
        let mut codes = Codes::default();
        let value = ProbePath {
            path: path.name(),
            switches: path.switches.clone(),
            state: if path.is_paused { "paused" } else { state }.to_owned(),
            last: last.map(|last| last.shown().into_part(&mut codes)),
            uptime_percent: uptime(days.values().copied()),
            days: days.iter().map(|(start_ms, sums)| sums.shown(*start_ms)).collect(),
        };
        Ok(Coded { value, codes })
    }
}

/// Both sides of a partition may have ended a period. The one with more calls counts.
fn sums_by_start<'a>(
    period: Period,
    results: impl Iterator<Item = &'a ProbeResult>,
) -> BTreeMap<u64, Sums> {
    let mut all: BTreeMap<u64, Sums> = BTreeMap::new();
    for result in results {
        let sums = if period == Period::Day { result.day } else { result.hour };
        let start_ms = period.start_of(result);
        if sums.calls > all.get(&start_ms).map_or(0, |known| known.calls) {
            all.insert(start_ms, sums);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use fipple_base::testing::TestDirectory;
    use fipple_store::journal::testing::host_at;

    use super::super::{Probe, Stored};
    use super::*;

    #[tokio::test]
    async fn hours_and_days_have_the_sums_of_their_calls_for_90_days() {
        let (directory, today) = (TestDirectory::new("probe-history"), 20_000 * DAY_MS);
        let log = Log::alone(host_at(&directory, today + 3 * HOUR_MS), |_| Vec::new());
        let (history, probe) = (History { log }, Probe::between_switches());
        let of = Stored { account: String::new(), id: "probe-1".into(), probe: probe.clone() };
        let path = Path { of, switches: Some(["a".into(), "b".into()]), is_paused: false };
        let (hour, yesterday) = (today + HOUR_MS, today - DAY_MS);
        let mut last = ProbeResult::default();
        for (at_ms, delay_ms) in [
            (today - 90 * DAY_MS, 900),
            (today - 89 * DAY_MS, 20),
            (yesterday, 900),
            (yesterday + HOUR_MS, 20),
            (today, 40),
            (today + 60_000, 80),
            (hour, 20),
        ] {
            let measured = json!({ "delay_ms": delay_ms, "lost_percent": 0 });
            let result = last.then(&probe, "a", at_ms, serde_json::from_value(measured).unwrap());
            history.store(&path, &last, &result).await.unwrap();
            last = result;
        }
        let figures = |all: &[ProbePeriod]| -> Vec<[u64; 4]> {
            all.iter()
                .map(|it| [it.start_ms, it.calls, it.good_calls, it.delay_ms.unwrap()])
                .collect()
        };
        let summary = history.summary(&path).await.unwrap().value;
        let days = [[today - 89 * DAY_MS, 1, 1, 20], [yesterday, 2, 1, 460], [today, 3, 3, 46]];
        assert_eq!(figures(&summary.days), days);
        assert_eq!(summary.uptime_percent, Some(83.333));
        let since = Search { since_ms: today, ..Search::all(None) };
        let (hours, ..) = history.periods(&path, Period::Hour, since).await.unwrap();
        assert_eq!(figures(&hours), [[hour, 1, 1, 20], [today, 2, 2, 60]]);
        let (calls, ..) = history.calls(&path, Search::all(None)).await.unwrap();
        assert_eq!(calls.len(), 6, "one that ends an hour is listed once");
    }
}
