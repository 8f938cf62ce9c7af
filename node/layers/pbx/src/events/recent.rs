//! The latest events, for programs that were away for a moment.

use std::collections::VecDeque;
use std::sync::Arc;

use minicbor::{Decode, Encode};

use super::live_event::LiveEvent;

/// How many events a node remembers, 500 bytes each: what a busy switch reports in five seconds.
const EVENTS_MAX: usize = 10_000;

/// How long it remembers them, in milliseconds. Programs connect again within a minute.
pub(super) const REMEMBERED_MS: u64 = 60_000;

/// How far the clocks of nodes may differ, in milliseconds. A listener that reconnects may get the
/// events of this period twice.
const CLOCKS_DIFFER_MS: u64 = 2_000;

/// How many bytes of events fit into one message to another node. It may take 1 MB.
const PAGE_MAX_BYTES: usize = 512 * 1024;

/// The events of the last minute, as long as somebody needs any.
#[derive(Default)]
pub(super) struct Recent {
    /// Nothing is missing since then, in Unix milliseconds. None if nothing is noted.
    complete_since_ms: Option<u64>,
    events: VecDeque<(u64, Arc<LiveEvent>)>,
}

/// Some of the events that came after another one.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub(super) struct Page {
    #[n(0)]
    pub(super) events: Vec<LiveEvent>,
    /// Events before these may be missing.
    #[n(1)]
    pub(super) has_gap: bool,
    #[n(2)]
    pub(super) has_more: bool,
}

impl Recent {
    /// Notes events from now on.
    pub(super) fn begin(&mut self, now_ms: u64) {
        self.complete_since_ms.get_or_insert(now_ms);
    }

    /// Forgets everything: an event came that nobody needed.
    pub(super) fn end(&mut self) {
        *self = Self::default();
    }

    /// Notes that events may be missing until now.
    pub(super) fn miss(&mut self, now_ms: u64) {
        self.complete_since_ms = Some(now_ms);
    }

    pub(super) fn note(&mut self, now_ms: u64, event: Arc<LiveEvent>) {
        self.events.push_back((now_ms, event));
        while let Some((noted_ms, _)) = self.events.front()
            && (self.events.len() > EVENTS_MAX || noted_ms + REMEMBERED_MS < now_ms)
        {
            self.complete_since_ms = Some(*noted_ms);
            self.events.pop_front();
        }
    }

    /// The events of an account, or of all, that came after the one with this ID.
    pub(super) fn after(&self, id: &EventId, account: Option<&str>) -> Page {
        let known = self.events.iter().position(|(_, event)| event.id == id.text);
        let (start, last_ms) = if let Some(position) = known {
            (position + 1, self.events[position].0)
        } else {
            let from_ms = id.time_ms.saturating_sub(CLOCKS_DIFFER_MS);
            (self.events.partition_point(|(noted_ms, _)| *noted_ms < from_ms), id.time_ms)
        };
        let has_gap = self.complete_since_ms.is_none_or(|since_ms| since_ms > last_ms);
        let mut page = Page { has_gap, ..Page::default() };
        let mut bytes = 0;
        for (_, event) in self.events.range(start..) {
            if account.is_some_and(|account| !event.is_for(account)) {
                continue;
            }
            bytes += event.text.len();
            if bytes > PAGE_MAX_BYTES {
                page.has_more = true;
                break;
            }
            page.events.push(LiveEvent::clone(event));
        }
        page
    }
}

/// The ID of an event, which begins with its time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventId {
    pub(super) text: String,
    time_ms: u64,
}

impl EventId {
    /// Reads what a program sends; none if it is not an ID.
    pub fn read(text: &str) -> Option<Self> {
        let (time_ms, _) = text.split_once('-')?;
        Some(Self { text: text.to_owned(), time_ms: time_ms.parse().ok()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(time_ms: u64, account: &str) -> Arc<LiveEvent> {
        let id = format!("{time_ms}-1-x");
        Arc::new(LiveEvent { id, account: account.to_owned(), ..LiveEvent::default() })
    }

    fn after(recent: &Recent, time_ms: u64) -> (Vec<String>, bool) {
        let page = recent.after(&EventId::read(&event(time_ms, "").id).unwrap(), Some("a"));
        (page.events.into_iter().map(|event| event.id).collect(), page.has_gap)
    }

    #[test]
    fn what_came_after_an_event_is_found_and_a_gap_is_noticed() {
        let mut recent = Recent::default();
        assert!(after(&recent, 100_000).1, "nothing was noted");
        recent.begin(100_000);
        recent.begin(105_000);
        for (time_ms, account) in [(110_000, "a"), (111_000, "b"), (120_000, "a")] {
            recent.note(time_ms, event(time_ms, account));
        }
        let id = |time_ms| event(time_ms, "a").id.clone();
        assert_eq!(after(&recent, 110_000), (vec![id(120_000)], false));
        assert_eq!(after(&recent, 120_000), (vec![], false));
        // An event of another node, whose clock may differ.
        assert_eq!(after(&recent, 121_000), (vec![id(120_000)], false));
        assert_eq!(after(&recent, 99_000), (vec![id(110_000), id(120_000)], true));
        recent.note(175_000, event(175_000, "a"));
        assert_eq!(after(&recent, 109_000), (vec![id(120_000), id(175_000)], true));
        recent.miss(176_000);
        assert_eq!(after(&recent, 120_000), (vec![id(175_000)], true));
        recent.end();
        assert!(after(&recent, 175_000).1);
    }

    #[test]
    fn a_node_remembers_a_limited_number_of_events() {
        let mut recent = Recent::default();
        recent.begin(0);
        for number in 0..EVENTS_MAX as u64 + 10 {
            recent.note(50_000, event(number, "a"));
        }
        assert_eq!(recent.events.len(), EVENTS_MAX);
        assert!(after(&recent, 49_000).1);
    }

    #[test]
    fn long_answers_come_in_pages() {
        let mut recent = Recent::default();
        recent.begin(0);
        for number in 1..=100 {
            let text = "x".repeat(16 * 1024);
            let event = LiveEvent { text, ..LiveEvent::clone(&event(number, "a")) };
            recent.note(number, Arc::new(event));
        }
        let mut last = EventId::read("0-0-x").unwrap();
        let mut count = 0;
        loop {
            let page = recent.after(&last, None);
            count += page.events.len();
            last = EventId::read(&page.events.last().unwrap().id).unwrap();
            if !page.has_more {
                break;
            }
        }
        assert_eq!(count, 100);
    }
}
