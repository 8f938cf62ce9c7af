//! Stores entries here and on another node, and deletes them when they are old.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::peer_requests::PeerResult;
use fipple_cluster::planted::Planted;
pub(super) use fipple_model::Fields;
use fipple_protocol::NodeId;
use serde_json::Value;
use tokio::time::{MissedTickBehavior, interval};

use super::calendar::day_of;
use super::days::{Appended, COPIED_BYTES};
use super::entry::{Entry, Kind};
use super::head::Head;
use super::nodes::{Answer, Question};
use super::series::{QUEUE_KEPT_DAYS, Series};
use super::{Log, provenance};

/// How often old entries are deleted.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(60);

/// How many nodes are asked to keep a copy before the node goes on without one. Each can take four
/// seconds to fail.
const COPY_ATTEMPTS: usize = 2;

/// What was stored on each day.
pub(super) type Stored = BTreeMap<u32, Appended>;

/// The fields of an entry or a record with the name of the node that stores it first.
pub(super) fn stored_by(node: NodeId, mut fields: Fields) -> Fields {
    fields.insert("node".to_owned(), node.to_string().into());
    fields
}

pub(super) fn account_of(fields: &Fields) -> &str {
    fields.get("account").and_then(Value::as_str).unwrap_or_default()
}

/// Reads the lines that another node has sent.
pub(super) fn read_fields(lines: &[String]) -> impl Iterator<Item = Fields> {
    lines.iter().filter_map(|line| serde_json::from_str(line).ok())
}

impl Log {
    /// Stores entries, and copies them to another node if there is one. After that, their sources
    /// can be deleted. What is to be sent goes to [`Log::send`].
    ///
    /// # Errors
    /// If the disk cannot take them, or this node is leaving and cannot copy them. Storing them
    /// again is safe.
    pub async fn append(&self, entries: &[Entry]) -> Result<(), Error> {
        self.keep(Series::Log, entries.iter().map(Entry::fields).collect()).await.map(drop)
    }

    /// The same for call records.
    ///
    /// # Errors
    /// As for [`Log::append`].
    pub async fn append_calls(&self, records: Vec<Fields>) -> Result<(), Error> {
        self.keep(Series::Calls, records).await.map(drop)
    }

    /// Returns whether they need no further copy.
    pub(super) async fn keep(&self, series: Series, entries: Vec<Fields>) -> Result<bool, Error> {
        if entries.is_empty() {
            return Ok(true);
        }
        let own = |fields| stored_by(self.inner.node, fields);
        let mut entries: Vec<_> = entries.into_iter().map(own).collect();
        self.note_arrival(series, &mut entries);
        self.store_and_copy(series, entries).await
    }

    pub(super) async fn store_and_copy(
        &self,
        series: Series,
        entries: Vec<Fields>,
    ) -> Result<bool, Error> {
        let stored = self.store(series, entries).await?;
        // Entries that were there already are copied again: the node may have been killed before it
        // could do that.
        let lines: Vec<_> = stored.values().flat_map(|day| &day.lines).cloned().collect();
        let is_copied = self.copy(series, &lines).await;
        if !is_copied {
            self.mark_uncopied(series, &stored).await?;
            // No repair may follow, so the caller has to keep the source.
            if self.is_closed() {
                return Err(Error::Leaving);
            }
        }
        Ok(is_copied)
    }

    /// Notes that entries have no copy yet. The next round of repair makes one.
    pub(super) async fn mark_uncopied(&self, series: Series, stored: &Stored) -> Result<(), Error> {
        if self.inner.host.bugs().has(Planted::ForgetsUncopied) {
            return Ok(());
        }
        for (day, start) in stored.iter().map(|(day, appended)| (*day, appended.start)) {
            self.on_disk(series, move |days| days.mark_uncopied(day, start)).await?;
        }
        Ok(())
    }

    /// Keeps copies of another node's entries.
    pub(super) async fn keep_copies(
        &self,
        from: NodeId,
        series: Series,
        lines: Vec<String>,
    ) -> Result<(), Error> {
        let mut entries = self.believed(from, &lines);
        if self.others().is_some_and(|others| !others.is_full(from)) {
            self.note_arrival(series, &mut entries);
        }
        let entries = entries.into_iter();
        self.store(series, entries.map(|fields| stored_by(from, fields)).collect()).await.map(drop)
    }

    /// Reads the lines of another node, except those that it may not report: an edge can be stolen.
    pub(super) fn believed(&self, from: NodeId, lines: &[String]) -> Vec<Fields> {
        let custody = self.custody();
        let is_full = self.others().is_none_or(|others| others.is_full(from));
        let may_report = |fields: &Fields| {
            if !is_full && fields.get("kind").and_then(Value::as_str).is_some_and(Kind::is_guarded)
            {
                return false;
            }
            let switch = fields.get("switch").or_else(|| fields.get("content")?.get("switch"));
            let (account, switch) = (account_of(fields), switch.and_then(Value::as_str));
            let switch = switch.unwrap_or_default();
            custody.as_ref().is_none_or(|custody| custody.may_report(from, account, switch))
        };
        let (believed, refused): (Vec<_>, Vec<_>) = read_fields(lines).partition(may_report);
        if !refused.is_empty() {
            let count = refused.len();
            tracing::warn!(%from, count, "refused entries that the node may not report");
        }
        believed
    }

    /// Stores entries on this node.
    #[boxed]
    pub(super) async fn store(
        &self,
        series: Series,
        entries: Vec<Fields>,
    ) -> Result<Stored, Error> {
        let mut by_day: BTreeMap<u32, Vec<Fields>> = BTreeMap::new();
        let time = if series == Series::Calls { "ended_at_ms" } else { "at_ms" };
        for fields in self.sift_fields(entries) {
            let at_ms = fields.get(time).and_then(Value::as_u64).unwrap_or_default();
            by_day.entry(day_of(at_ms)).or_default().push(fields);
        }
        let mut stored = Stored::new();
        for (day, entries) in by_day {
            while !self.on_disk(series, move |days| days.learn(day)).await? {}
            let appended = self.on_disk(series, move |days| days.append(day, entries)).await?;
            stored.insert(day, appended);
        }
        Ok(stored)
    }

    /// Copies lines to another node, if possible in another zone. Returns whether that is enough:
    /// a site that is cut off copies within itself, and to another zone afterwards.
    async fn copy(&self, series: Series, lines: &[String]) -> bool {
        let Some(others) = self.others() else { return false };
        let local = others.local();
        let mut able = others.alive();
        able.retain(|other| {
            other.is_full
                && other.can_store
                && (other.has_log || series == Series::Calls)
                && !self.inner.rpc.is_silent(other.node)
        });
        // Each node starts with the next one, so that the copies are spread over all of them. Older
        // releases lose fields that they do not know.
        able.sort_by_key(|other| (!other.has_log, other.is_near, other.node < local, other.node));
        for other in able.iter().take(COPY_ATTEMPTS) {
            if self.copy_to(other.node, series, lines).await {
                return !other.is_near || !others.has_other_zone();
            }
        }
        false
    }

    /// Copies lines to a node. Returns whether it has them.
    #[boxed]
    pub(super) async fn copy_to(&self, node: NodeId, series: Series, lines: &[String]) -> bool {
        for part in parts(lines) {
            let question = match series {
                Series::Calls => Question::Keep(part.to_vec()),
                _ => Question::Store(series, part.to_vec()),
            };
            if self.ask(node, question).await != PeerResult::Found(Answer::Kept) {
                return false;
            }
        }
        true
    }

    /// Copies the entries that no other node took when they were stored.
    pub(super) async fn copy_rest(&self, series: Series) -> Result<(), Error> {
        let node = self.inner.node.to_string();
        while let Some(uncopied) = self.on_disk(series, |days| days.uncopied()).await? {
            // The others are copies themselves.
            let is_own = |line: &&String| Head::read(line).is_some_and(|head| head.node == node);
            let late = |line: &String| provenance::delayed(line, self.inner.node);
            let lines: Vec<_> = uncopied.lines.iter().filter(is_own).map(late).collect();
            let is_copied = match series {
                Series::Queue => self.copy_queued(&lines).await,
                _ => self.copy(series, &lines).await,
            };
            if !is_copied {
                return Ok(());
            }
            self.on_disk(series, move |days| days.copied(&uncopied)).await?;
        }
        Ok(())
    }

    /// The other series have retention periods, which the log does not know.
    async fn expire_queue(&self) -> Result<(), Error> {
        let now_ms = self.confirmed_ms();
        let first = now_ms.map_or(0, day_of).saturating_sub(QUEUE_KEPT_DAYS.into());
        self.on_disk(Series::Queue, move |days| days.expire(first)).await
    }

    /// Looks after the log until the task is aborted.
    pub(super) async fn keep_up(self) {
        for series in [Series::Log, Series::Queue] {
            if let Err(error) = self.on_disk(series, |days| days.mark_latest_uncopied()).await {
                tracing::warn!(%error, "the latest entries of the log may have no copy");
            }
        }
        let mut rounds = interval(UPKEEP_INTERVAL);
        rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            rounds.tick().await;
            for series in Series::ALL {
                if let Err(error) = self.keep_up_once(series).await {
                    tracing::warn!(%error, "cannot index or delete log files, retrying");
                }
            }
        }
    }

    pub(super) async fn keep_up_once(&self, series: Series) -> Result<(), Error> {
        if series == Series::Queue {
            self.expire_queue().await?;
        }
        self.complete_indexes(series).await
    }

    /// Adds to the indexes what older releases have written, the latest day first.
    async fn complete_indexes(&self, series: Series) -> Result<(), Error> {
        if !self.others().is_some_and(|others| others.is_full(self.inner.node)) {
            return Ok(());
        }
        for day in self.on_disk(series, |days| days.all()).await?.into_iter().rev() {
            while !self.on_disk(series, move |days| days.learn(day)).await? {}
        }
        Ok(())
    }
}

/// Splits lines into messages.
pub(super) fn parts(lines: &[String]) -> Vec<&[String]> {
    let (mut parts, mut start, mut bytes) = (Vec::new(), 0, 0);
    for (index, line) in lines.iter().enumerate() {
        bytes += line.len();
        if bytes > COPIED_BYTES && index > start {
            parts.push(&lines[start..index]);
            (start, bytes) = (index, line.len());
        }
    }
    parts.push(&lines[start..]);
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_message_is_too_long() {
        let lines = vec!["x".repeat(100_000); 23];
        let parts = parts(&lines);
        assert_eq!(parts.iter().map(|part| part.len()).sum::<usize>(), lines.len());
        assert!(parts.iter().all(|part| part.concat().len() <= COPIED_BYTES));
    }
}
