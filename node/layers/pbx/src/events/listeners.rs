//! The programs that listen at this node, and the events that wait for them.
//!
//! An event wakes only the listeners that asked for it. All listeners share one limit on memory, so
//! a busy account can still push out events that another account's listener has left unread.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use tokio::sync::Notify;

use super::live_event::{Filter, LiveEvent, MISSED};

/// Events that wait for slow listeners, 400 bytes each: two seconds of a busy switch. Beyond that
/// a listener misses events, and learns how many.
const WAITING_MAX: usize = 4_096;

/// Above this number of accounts, a node asks for the events of all.
const ACCOUNTS_MAX: usize = 1_000;

/// The account of a listener, or none if it hears all; and its number at this node.
pub(super) type ListenerId = (Option<String>, u64);

#[derive(Default)]
pub(super) struct Listeners {
    last_listener: u64,
    queues: BTreeMap<ListenerId, Queue>,
    /// How many listeners want the headers of the switch.
    with_headers: usize,
    /// The latest events that any listener asked for.
    events: VecDeque<Arc<LiveEvent>>,
    /// The number of the first of them.
    first_event: u64,
}

/// What one listener has not read yet.
struct Queue {
    filter: Filter,
    numbers: VecDeque<u64>,
    missed: u64,
    wake: Arc<Notify>,
}

impl Queue {
    fn miss_before(&mut self, first_event: u64) {
        let gone = self.numbers.partition_point(|number| *number < first_event);
        self.numbers.drain(..gone);
        self.missed += gone as u64;
    }
}

/// What a listener reads next.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Next {
    Event(Arc<LiveEvent>),
    /// It has read too slowly, and so many of its events are gone.
    Missed(u64),
}

impl Listeners {
    /// Adds a listener. `wake` is notified when it has something to read.
    pub(super) fn add(&mut self, filter: Filter, wake: Arc<Notify>) -> ListenerId {
        self.last_listener += 1;
        self.with_headers += usize::from(filter.has_headers);
        let id = (filter.account.clone(), self.last_listener);
        self.queues.insert(id.clone(), Queue { filter, numbers: VecDeque::new(), missed: 0, wake });
        id
    }

    pub(super) fn remove(&mut self, id: &ListenerId) {
        if let Some(queue) = self.queues.remove(id) {
            self.with_headers -= usize::from(queue.filter.has_headers);
        }
        if self.queues.is_empty() {
            self.events = VecDeque::new();
        }
    }

    pub(super) fn count(&self) -> usize {
        self.queues.len()
    }

    /// Whether some listener wants the headers of the switch.
    pub(super) fn want_headers(&self) -> bool {
        self.with_headers > 0
    }

    /// The accounts whose events are needed here. An empty list means all, and none no events.
    pub(super) fn accounts(&self) -> Option<Vec<String>> {
        let accounts: Option<Vec<_>> = self.queues.keys().map(|id| id.0.clone()).collect();
        let mut accounts = accounts.unwrap_or_default();
        accounts.dedup();
        if accounts.len() > ACCOUNTS_MAX {
            accounts.clear();
        }
        (!self.queues.is_empty()).then_some(accounts)
    }

    /// Queues an event for the listeners that asked for it, and wakes them.
    pub(super) fn tell(&mut self, live_event: Arc<LiveEvent>) {
        let (first_event, mut is_wanted) = (self.first_event, false);
        let number = first_event + self.events.len() as u64;
        let mut offer = |queue: &mut Queue| {
            if queue.filter.fits(&live_event) {
                queue.miss_before(first_event);
                queue.numbers.push_back(number);
                queue.wake.notify_one();
                is_wanted = true;
            }
        };
        if live_event.name == MISSED {
            self.queues.values_mut().for_each(offer);
        } else {
            for account in [None, Some(live_event.account.clone())] {
                let listeners = self.queues.range_mut((account.clone(), 0)..=(account, u64::MAX));
                listeners.for_each(|(_, queue)| offer(queue));
            }
        }
        if is_wanted {
            if self.events.len() == WAITING_MAX {
                self.events.pop_front();
                self.first_event += 1;
            }
            self.events.push_back(live_event);
        }
    }

    /// None if the listener has read everything.
    pub(super) fn next(&mut self, id: &ListenerId) -> Option<Next> {
        let queue = self.queues.get_mut(id)?;
        queue.miss_before(self.first_event);
        if queue.missed > 0 {
            return Some(Next::Missed(std::mem::take(&mut queue.missed)));
        }
        let position = usize::try_from(queue.numbers.pop_front()? - self.first_event).ok()?;
        self.events.get(position).cloned().map(Next::Event)
    }

    /// How many events the listener has not read, including those that it has missed.
    pub(super) fn unread(&self, id: &ListenerId) -> u64 {
        self.queues.get(id).map_or(0, |queue| queue.missed + queue.numbers.len() as u64)
    }

    /// Whether the listener's next event is half-way to being dropped.
    pub(super) fn is_behind(&self, id: &ListenerId) -> bool {
        let end = self.first_event + self.events.len() as u64;
        let oldest = self.queues.get(id).and_then(|queue| queue.numbers.front());
        oldest.is_some_and(|oldest| end - oldest > WAITING_MAX as u64 / 2)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn listen(listeners: &mut Listeners, account: Option<&str>) -> (ListenerId, Arc<Notify>) {
        let filter = Filter { account: account.map(str::to_owned), ..Filter::default() };
        let wake = Arc::new(Notify::new());
        (listeners.add(filter, wake.clone()), wake)
    }

    fn event(account: &str, id: usize) -> Arc<LiveEvent> {
        Arc::new(LiveEvent { id: id.to_string(), account: account.into(), ..LiveEvent::default() })
    }

    #[test]
    fn a_busy_account_neither_wakes_another_ones_listener_nor_makes_it_miss_events() {
        let mut listeners = Listeners::default();
        let (quiet, wake) = listen(&mut listeners, Some("quiet"));
        let (busy, _) = listen(&mut listeners, Some("busy"));
        for id in 0..3 * WAITING_MAX {
            listeners.tell(event("busy", id));
            assert_eq!(listeners.next(&busy), Some(Next::Event(event("busy", id))));
        }
        assert!(wake.notified().now_or_never().is_none());
        assert!(!listeners.is_behind(&quiet));
        listeners.tell(event("quiet", 0));
        assert!(wake.notified().now_or_never().is_some());
        assert_eq!(listeners.next(&quiet), Some(Next::Event(event("quiet", 0))));
        assert_eq!((listeners.next(&quiet), listeners.next(&busy)), (None, None));
    }

    #[test]
    fn a_slow_listener_learns_how_many_of_its_own_events_it_missed() {
        let mut listeners = Listeners::default();
        let (slow, _) = listen(&mut listeners, Some("a"));
        let (operator, _) = listen(&mut listeners, None);
        for id in 0..WAITING_MAX {
            listeners.tell(event("a", id));
            listeners.tell(event("b", id));
        }
        assert!(listeners.is_behind(&slow));
        assert_eq!(listeners.unread(&slow), WAITING_MAX as u64);
        assert_eq!(listeners.next(&slow), Some(Next::Missed(WAITING_MAX as u64 / 2)));
        assert_eq!(listeners.next(&slow), Some(Next::Event(event("a", WAITING_MAX / 2))));
        assert_eq!(listeners.next(&operator), Some(Next::Missed(WAITING_MAX as u64)));
    }

    #[test]
    fn every_listener_hears_of_a_gap() {
        let mut listeners = Listeners::default();
        let all = [Some("a"), Some("a"), Some("b")].map(|name| listen(&mut listeners, name).0);
        assert_eq!(listeners.accounts().unwrap(), ["a", "b"]);
        let gap = Arc::new(LiveEvent::missed(None));
        listeners.tell(gap.clone());
        for id in all {
            assert_eq!(listeners.next(&id), Some(Next::Event(gap.clone())));
            listeners.remove(&id);
        }
        assert_eq!(listeners.accounts(), None);
    }
}
