//! A program that listens.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use fipple_cluster::net::Locked;
use tokio::sync::Notify;

use super::Events;
use super::listeners::{ListenerId, Next};
use super::live_event::{Filter, LiveEvent};
use super::recent::Page;

/// How often a program may fall so far behind that it misses events. It is disconnected then,
/// unless it has caught up in between.
const GAPS_MAX: u32 = 3;

/// A program that listens.
pub struct Listening {
    events: Events,
    id: ListenerId,
    filter: Filter,
    wake: Arc<Notify>,
    /// What happened while the program was away.
    earlier: VecDeque<LiveEvent>,
    /// The IDs of those, as long as they may come again, and how many events until then.
    repeated: BTreeSet<String>,
    may_repeat: u64,
    gaps: u32,
}

impl Listening {
    pub(super) fn new(events: Events, filter: Filter) -> Self {
        let (inner, wake) = (&events.inner, Arc::new(Notify::new()));
        let mut listeners = inner.listeners.locked();
        let id = listeners.add(filter.clone(), wake.clone());
        inner.metrics.listeners.set(listeners.count() as u64);
        drop(listeners);
        if let Some(group) = &filter.group {
            inner.groups.locked().join(group, id.1);
        }
        let (earlier, repeated) = Default::default();
        Self { events, id, filter, wake, earlier, repeated, may_repeat: 0, gaps: 0 }
    }

    /// Begins with what each node remembers.
    pub(super) fn continue_with(&mut self, mut pages: Vec<Page>) {
        // While these were collected, the same events may have come in the usual way.
        self.may_repeat = self.events.inner.listeners.locked().unread(&self.id);
        if pages.iter().any(|page| page.has_gap) {
            self.earlier.push_back(LiveEvent::missed(None));
        }
        // A call can have been at several nodes, one after the other.
        pages.sort_by_cached_key(|page| page.events.first().map(|event| event.id.clone()));
        for event in pages.into_iter().flat_map(|page| page.events) {
            self.repeated.insert(event.id.clone());
            if self.filter.fits(&event) {
                self.earlier.push_back(event);
            }
        }
    }

    /// Whether the program reads so slowly that it should get less.
    pub fn is_behind(&self) -> bool {
        self.events.inner.listeners.locked().is_behind(&self.id)
    }

    /// Waits for the next event that fits. None if the program reads too slowly.
    pub async fn next(&mut self) -> Option<Arc<LiveEvent>> {
        if let Some(earlier) = self.earlier.pop_front() {
            return Some(earlier.into());
        }
        if !self.is_behind() {
            self.gaps = 0;
        }
        loop {
            let next = self.events.inner.listeners.locked().next(&self.id);
            match next {
                Some(Next::Event(live_event)) => {
                    if !self.is_repeated(&live_event) && self.is_mine(&live_event) {
                        return Some(live_event);
                    }
                }
                Some(Next::Missed(count)) => {
                    self.may_repeat = self.may_repeat.saturating_sub(count);
                    let metrics = self.events.metrics();
                    metrics.missed.inc_by(count);
                    self.gaps += 1;
                    if self.gaps > GAPS_MAX {
                        metrics.disconnected.inc();
                        return None;
                    }
                    return Some(LiveEvent::missed(Some(count)).into());
                }
                None => self.wake.notified().await,
            }
        }
    }

    /// Whether no other program of the group gets the event.
    fn is_mine(&self, live_event: &LiveEvent) -> bool {
        let group = self.filter.group.as_ref();
        group.is_none_or(|group| self.events.inner.is_for(group, self.id.1, live_event))
    }

    fn is_repeated(&mut self, live_event: &LiveEvent) -> bool {
        if self.may_repeat == 0 {
            self.repeated.clear();
            return false;
        }
        self.may_repeat -= 1;
        self.repeated.contains(&live_event.id)
    }
}

impl Drop for Listening {
    fn drop(&mut self) {
        let inner = &self.events.inner;
        let mut listeners = inner.listeners.locked();
        listeners.remove(&self.id);
        inner.metrics.listeners.set(listeners.count() as u64);
        drop(listeners);
        if let Some(group) = &self.filter.group {
            inner.groups.locked().leave(group, self.id.1);
            inner.asks.notify_one();
        }
    }
}
