//! What waits for one receiver, in order.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use fipple_pbx::webhook_events::TRANSCRIPTS;
use fipple_store::journal::{Entry, Position};
use tokio::time::Instant;

/// How many entries of a receiver are in memory. If so many wait behind one that fails, the
/// receiver gets nothing else until that one is given up.
pub(super) const WINDOW: usize = 64;

/// How many requests a receiver gets at a time. What belongs together, such as the events of one
/// call, stays in one lane and so in order. Transcriptions have as many lanes of their own.
const LANES: usize = 4;

/// How often an entry fails before it is given up, if others get through meanwhile.
const FAILURES_MAX: u32 = 5;

/// Failures count only this far apart. While other lanes succeed, an entry is retried at once, and
/// a short overload would use up all its tries.
const FAILURES_APART: Duration = Duration::from_secs(1);

/// An entry that waits.
#[derive(Debug)]
struct Waiting {
    entry: Entry,
    lane: usize,
    state: State,
    failures: u32,
    /// When the last of those was.
    failed_at: Option<Instant>,
    /// How many others had arrived when it failed first.
    arrived_before: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Waits,
    IsSent,
    Done,
}

/// The entries that wait for a receiver.
#[derive(Debug, Default)]
pub(super) struct Line {
    waiting: VecDeque<Waiting>,
    /// How far entries have been read from the log.
    read: Position,
    arrived: u64,
}

/// The lane of what belongs together.
fn lane_of(group: &str) -> usize {
    let first = if group.ends_with(TRANSCRIPTS) { LANES } else { 0 };
    first + usize::from(md5::compute(group).0[0]) % LANES
}

impl Line {
    /// Begins where a receiver was when the node stopped.
    pub(super) fn new(position: Position) -> Self {
        Self { read: position, ..Self::default() }
    }

    /// How far entries have been read from the log.
    pub(super) fn read(&self) -> &Position {
        &self.read
    }

    /// How many more entries have room.
    pub(super) fn room(&self) -> usize {
        WINDOW.saturating_sub(self.waiting.len())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Adds the next entry of the log. None instead of the group: the receiver does not want it.
    pub(super) fn add(&mut self, entry: Entry, group: Option<&str>) {
        let read = self.read.entry(entry.node.clone()).or_default();
        *read = entry.number.max(*read);
        if let Some(group) = group {
            self.waiting.push_back(Waiting {
                entry,
                lane: lane_of(group),
                state: State::Waits,
                failures: 0,
                failed_at: None,
                arrived_before: 0,
            });
        }
    }

    /// The next entry that can be sent, if there is one.
    pub(super) fn next(&self) -> Option<&Entry> {
        let mut busy = BTreeSet::new();
        for waiting in self.waiting.iter().filter(|waiting| waiting.state != State::Done) {
            if busy.insert(waiting.lane) && waiting.state == State::Waits {
                return Some(&waiting.entry);
            }
        }
        None
    }

    fn find(&mut self, id: &str) -> Option<&mut Waiting> {
        self.waiting.iter_mut().find(|waiting| waiting.entry.id == id)
    }

    /// Notes that an entry is on its way.
    pub(super) fn sent(&mut self, id: &str) {
        if let Some(waiting) = self.find(id) {
            waiting.state = State::IsSent;
        }
    }

    /// Notes that there is nothing more to do for an entry.
    pub(super) fn done(&mut self, id: &str, has_arrived: bool) {
        self.arrived += u64::from(has_arrived);
        if let Some(waiting) = self.find(id) {
            waiting.state = State::Done;
        }
        while self.waiting.front().is_some_and(|first| first.state == State::Done) {
            self.waiting.pop_front();
        }
    }

    /// Notes that an entry did not arrive. Returns whether to give it up.
    pub(super) fn failed(&mut self, id: &str, now: Instant) -> bool {
        let arrived = self.arrived;
        let Some(waiting) = self.find(id) else { return false };
        waiting.state = State::Waits;
        if waiting.failures == 0 {
            waiting.arrived_before = arrived;
        }
        if waiting.failed_at.is_none_or(|at| now >= at + FAILURES_APART) {
            waiting.failures += 1;
            waiting.failed_at = Some(now);
        }
        waiting.failures >= FAILURES_MAX && arrived > waiting.arrived_before
    }

    /// Drops the entries of nodes that another member sends for by now.
    pub(super) fn release(&mut self, is_ours: impl Fn(&str) -> bool) {
        let nodes: BTreeSet<_> = self.waiting.iter().map(|waiting| &waiting.entry.node).collect();
        let released: Vec<_> = nodes.into_iter().filter(|node| !is_ours(node)).cloned().collect();
        for node in released {
            // The outcome of a request that is under way still has to be noted.
            if !self.waiting.iter().any(|it| it.entry.node == node && it.state == State::IsSent) {
                self.read.extend(self.position().remove_entry(&node));
                self.waiting.retain(|waiting| waiting.entry.node != node);
            }
        }
        while self.waiting.front().is_some_and(|first| first.state == State::Done) {
            self.waiting.pop_front();
        }
    }

    /// Skips what other members have sent meanwhile.
    pub(super) fn skip_to(&mut self, position: Position) {
        for (node, number) in position {
            let read = self.read.entry(node).or_default();
            *read = number.max(*read);
        }
    }

    /// Up to where the receiver has everything.
    pub(super) fn position(&self) -> Position {
        let mut position = self.read.clone();
        for waiting in self.waiting.iter().filter(|waiting| waiting.state != State::Done) {
            if let Some(number) = position.get_mut(&waiting.entry.node) {
                *number = (*number).min(waiting.entry.number.saturating_sub(1));
            }
        }
        position
    }
}

#[cfg(test)]
mod tests {
    use fipple_store::journal::Kind;
    use serde_json::Map;

    use super::*;

    fn line(entries: &[(&str, &str, u64)]) -> Line {
        let mut line = Line::default();
        for (id, group, number) in entries {
            let mut entry = Entry::new("acme", Kind::Event, *id, 1, Map::new());
            (entry.node, entry.number) = ("a".into(), *number);
            line.add(entry, Some(group).filter(|group| !group.is_empty()).copied());
        }
        line
    }

    fn next(line: &mut Line) -> Option<String> {
        let id = line.next()?.id.clone();
        line.sent(&id);
        Some(id)
    }

    fn settled(line: &Line) -> u64 {
        line.position()["a"]
    }

    #[test]
    fn no_request_waits_for_a_transcription() {
        let slow = format!("call-0{TRANSCRIPTS}");
        for call in (0..20).map(|call| format!("call-{call}")) {
            let mut line = line(&[("slow", &slow, 1), ("quick", &call, 2)]);
            assert_eq!([next(&mut line).unwrap(), next(&mut line).unwrap()], ["slow", "quick"]);
        }
    }

    #[test]
    fn the_events_of_a_call_stay_in_order_and_others_do_not_wait() {
        let (first, other) = ("call-1", "call-2");
        assert_ne!(lane_of(first), lane_of(other));
        let mut line =
            line(&[("a1", first, 1), ("a2", first, 2), ("b1", other, 3), ("unwanted", "", 4)]);
        assert_eq!(
            [next(&mut line), next(&mut line), next(&mut line)].map(|id| id.unwrap_or_default()),
            ["a1", "b1", ""]
        );
        line.done("b1", true);
        // After a restart, `b1` is sent again rather than `a1` forgotten.
        assert_eq!(settled(&line), 0);
        line.failed("a1", Instant::now());
        assert_eq!(next(&mut line).as_deref(), Some("a1"));
        line.done("a1", true);
        assert_eq!((next(&mut line).as_deref(), settled(&line)), (Some("a2"), 1));
        line.done("a2", true);
        assert_eq!((line.is_empty(), settled(&line)), (true, 4));
    }

    #[test]
    fn an_entry_is_given_up_only_if_others_arrive() {
        let mut line = line(&[("bad", "call-1", 1), ("good", "call-2", 2)]);
        let start = Instant::now();
        for second in 0..100 {
            assert!(!line.failed("bad", start + FAILURES_APART * second));
        }
        line.done("good", true);
        assert!(line.failed("bad", start + FAILURES_APART * 100));
    }

    #[test]
    fn a_burst_of_failures_counts_once() {
        let mut line = line(&[("unlucky", "call-1", 1), ("good", "call-2", 2)]);
        let start = Instant::now();
        line.failed("unlucky", start);
        line.done("good", true);
        for tenth in 1..40 {
            assert!(!line.failed("unlucky", start + FAILURES_APART * tenth / 10));
        }
        assert!(line.failed("unlucky", start + FAILURES_APART * 4));
    }
}
