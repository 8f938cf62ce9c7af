//! Tells webhooks about calls that go on.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use fipple_callflow::{GREGORIAN_1970_S, application_vars};
use fipple_cluster::net::{Clock, Locked};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_rest::hooks::{CHANNEL_HOOKS, ChannelHook};
use serde_json::{Value, json};
use tokio::sync::Notify;
use tokio::time::sleep;

use super::{Announcement, Announcer};
use crate::events::LegEvent;

/// Events that wait to be stored: those of ten seconds at 300 calls/s. Further ones are lost.
const WAITING_MAX: usize = 10_000;

/// Extra room for accounts with few waiting events, so that a busy account loses only its own.
const RESERVE: usize = 2_000;

/// The most waiting events with which an account may use the reserve: those of 20 calls.
const RESERVE_PER_ACCOUNT: usize = 100;

/// How many are stored at once.
const BATCH: usize = 200;

/// The pause after the log could not take them.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Events of a switch that wait to be stored.
#[derive(Default)]
struct Waiting {
    events: VecDeque<Announcement>,
    /// How many of them each account has.
    counts: BTreeMap<String, usize>,
    lost: u64,
}

impl Waiting {
    fn push(&mut self, event: Announcement) {
        let count = self.counts.get(&event.account).copied().unwrap_or_default();
        let reserve = if count < RESERVE_PER_ACCOUNT { RESERVE } else { 0 };
        if self.events.len() < WAITING_MAX + reserve {
            self.counts.insert(event.account.clone(), count + 1);
            self.events.push_back(event);
        } else {
            self.lost += 1;
        }
    }

    fn remove_first(&mut self, count: usize) {
        for event in self.events.drain(..count) {
            if let Some(count @ 2..) = self.counts.remove(&event.account) {
                self.counts.insert(event.account, count - 1);
            }
        }
    }
}

/// Stores the events of legs for webhooks. Cloning is cheap: clones share what they have heard.
#[derive(Clone)]
pub(crate) struct LiveCalls {
    announcer: Announcer,
    clock: Arc<dyn Clock>,
    /// By switch.
    waiting: Arc<Mutex<BTreeMap<String, Waiting>>>,
    woken: Arc<Notify>,
}

impl LiveCalls {
    pub(crate) fn new(announcer: Announcer, clock: Arc<dyn Clock>) -> Self {
        Self { announcer, clock, waiting: Arc::default(), woken: Arc::default() }
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeMap<String, Waiting>> {
        self.waiting.locked()
    }

    /// Queues an event if it has a hook and an account.
    pub(crate) fn tell(&self, switch: &str, event: &LegEvent) {
        let LegEvent { name, stamp, leg, identity, a_leg, .. } = event;
        if !CHANNEL_HOOKS.contains(name) || identity.account.is_empty() {
            return;
        }
        let announcement = Announcement {
            account: identity.account.clone(),
            id: format!("{leg}-{name}-{}", stamp.sequence),
            group: a_leg.as_ref().unwrap_or(leg).clone(),
            switch: switch.to_owned(),
            event: content(event, self.clock.unix_ms()),
        };
        self.queue(switch, announcement);
    }

    pub(super) fn queue(&self, switch: &str, announcement: Announcement) {
        self.waiting().entry(switch.to_owned()).or_default().push(announcement);
        self.woken.notify_waiters();
    }

    /// The events that come next. They stay here until they have been stored.
    fn next(&self, switch: &str) -> Vec<Announcement> {
        let mut waiting = self.waiting();
        let waiting = waiting.entry(switch.to_owned()).or_default();
        let lost = std::mem::take(&mut waiting.lost);
        if lost > 0 {
            tracing::error!(switch, lost, "webhooks miss events of calls: the log was too slow");
        }
        waiting.events.iter().take(BATCH).cloned().collect()
    }
}

/// What a webhook gets about an event.
pub(super) fn content(event: &LegEvent, now_ms: u64) -> Value {
    json!(ChannelHook {
        hook_event: event.name,
        account_id: &event.identity.account,
        call_id: &event.leg,
        other_leg_call_id: event.other_leg.as_deref().unwrap_or_default(),
        authorizing_id: &event.identity.device,
        call_direction: event.direction.as_deref().unwrap_or_default(),
        caller_id_name: event.caller_name.as_deref().unwrap_or_default(),
        caller_id_number: event.caller_number.as_deref().unwrap_or_default(),
        callee_id_number: &event.callee_number,
        timestamp: now_ms / 1_000 + GREGORIAN_1970_S,
        queue_id: event.identity.queue_id(),
        custom_application_vars: application_vars::read(&event.identity.variables),
        // `add_parties` fills these in.
        owner_id: None,
        from: None,
        to: None,
        request: None,
    })
}

#[async_trait]
impl SwitchService for LiveCalls {
    async fn serve(&self, switch: &str, _api: SwitchApi) {
        loop {
            let woken = self.woken.notified();
            tokio::pin!(woken);
            woken.as_mut().enable();
            let next = self.next(switch);
            if next.is_empty() {
                woken.await;
                continue;
            }
            let count = next.len();
            if let Err(error) = self.announcer.announce(next).await {
                tracing::warn!(switch, %error, "webhooks are told about calls later");
                sleep(RETRY_PAUSE).await;
                continue;
            }
            if let Some(waiting) = self.waiting().get_mut(switch) {
                waiting.remove_first(count);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::HOOKS;
    use super::*;

    #[test]
    fn an_account_that_fills_the_queue_loses_only_its_own_events() {
        let event = |account: &str| {
            let (id, group, switch, event) = Default::default();
            Announcement { id, group, switch, event, account: account.to_owned() }
        };
        let mut waiting = Waiting::default();
        (0..WAITING_MAX + 5).for_each(|_| waiting.push(event("busy")));
        waiting.push(event("quiet"));
        assert_eq!(waiting.lost, 5);
        waiting.remove_first(WAITING_MAX);
        assert_eq!(waiting.events[0].account, "quiet");
        assert_eq!(waiting.counts, BTreeMap::from([("quiet".to_owned(), 1)]));
    }

    #[test]
    fn every_event_has_a_hook() {
        for hook in CHANNEL_HOOKS {
            assert!(HOOKS.iter().any(|(id, ..)| *id == hook), "{hook}");
        }
    }
}
