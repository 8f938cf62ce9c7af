//! A program that listens.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use tokio::sync::broadcast::{self, error::RecvError};

use super::live_event::{Filter, LiveEvent};
use super::recent::Page;
use super::{Events, WAITING_MAX};
use crate::net::Locked;

/// How often a program may fall so far behind that it misses events. It is disconnected then,
/// unless it has caught up in between.
const GAPS_MAX: u32 = 3;

/// A program that listens.
pub(crate) struct Listening {
    events: Events,
    id: u64,
    filter: Filter,
    receiver: broadcast::Receiver<Arc<LiveEvent>>,
    /// What happened while the program was away.
    earlier: VecDeque<LiveEvent>,
    /// The IDs of those, as long as they may come again, and how many events until then.
    repeated: BTreeSet<String>,
    may_repeat: usize,
    gaps: u32,
}

impl Listening {
    pub(super) fn new(
        events: Events,
        id: u64,
        filter: Filter,
        receiver: broadcast::Receiver<Arc<LiveEvent>>,
    ) -> Self {
        let (earlier, repeated) = Default::default();
        Self { events, id, filter, receiver, earlier, repeated, may_repeat: 0, gaps: 0 }
    }

    /// Begins with what each node remembers.
    pub(super) fn continue_with(&mut self, mut pages: Vec<Page>) {
        // While these were collected, the same events may have come in the usual way.
        self.may_repeat = self.receiver.len();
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
    pub(crate) fn is_behind(&self) -> bool {
        self.receiver.len() > WAITING_MAX / 2
    }

    /// Waits for the next event that fits. None if the program reads too slowly.
    pub(crate) async fn next(&mut self) -> Option<Arc<LiveEvent>> {
        if let Some(earlier) = self.earlier.pop_front() {
            return Some(earlier.into());
        }
        if !self.is_behind() {
            self.gaps = 0;
        }
        loop {
            match self.receiver.recv().await {
                Ok(live_event) => {
                    if !self.is_repeated(&live_event)
                        && self.filter.fits(&live_event)
                        && self.is_mine(&live_event)
                    {
                        return Some(live_event);
                    }
                }
                Err(RecvError::Lagged(count)) => {
                    let passed = usize::try_from(count).unwrap_or(usize::MAX);
                    self.may_repeat = self.may_repeat.saturating_sub(passed);
                    let metrics = self.events.metrics();
                    metrics.missed.inc_by(count);
                    self.gaps += 1;
                    if self.gaps > GAPS_MAX {
                        metrics.disconnected.inc();
                        return None;
                    }
                    return Some(LiveEvent::missed(Some(count)).into());
                }
                // The node stops.
                Err(RecvError::Closed) => std::future::pending().await,
            }
        }
    }

    /// Whether no other program of the group gets the event.
    fn is_mine(&self, live_event: &LiveEvent) -> bool {
        let group = self.filter.group.as_ref();
        group.is_none_or(|group| self.events.inner.is_for(group, self.id, live_event))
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
        listeners.accounts.remove(&self.id);
        listeners.with_headers.remove(&self.id);
        inner.metrics.listeners.set(listeners.accounts.len() as u64);
        drop(listeners);
        if let Some(group) = &self.filter.group {
            inner.groups.locked().leave(group, self.id);
            inner.asks.notify_one();
        }
    }
}
