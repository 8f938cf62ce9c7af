//! Decides whose each event of a leg is, and hands it to live events and webhooks.
//!
//! An event does not always say so itself: DTMF has no variables, and a trunk's leg has no account
//! until a node has looked up the DID. So the attached node follows each leg.

mod known;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Mutex;

use async_trait::async_trait;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::Feature;
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::esl::Event;
use known::{DIGITS_EVENT, Heard, KnownLegs};

use crate::events::Events;
use crate::webhook_events::LiveCalls;

pub(crate) struct LiveLegs {
    events: Events,
    webhooks: LiveCalls,
    switches: Mutex<BTreeMap<String, Followed>>,
}

#[derive(Default)]
struct Followed {
    legs: KnownLegs,
    /// None while this node takes the switch over.
    api: Option<SwitchApi>,
}

/// Forgets a switch's legs when this node detaches, because it misses their events from then on.
struct Attached<'a>(&'a LiveLegs, &'a str);

impl Drop for Attached<'_> {
    fn drop(&mut self) {
        self.0.switches.locked().remove(self.1);
    }
}

impl LiveLegs {
    pub(crate) fn new(events: Events, webhooks: LiveCalls) -> Self {
        Self { events, webhooks, switches: Mutex::default() }
    }

    fn hear(&self, switch: &str, event: Event<'_>) -> Heard {
        let hear = |Followed { legs, api }: &mut Followed| {
            legs.hear(event, || api.as_ref().is_some_and(|api| api.has(Feature::PAUSES)))
        };
        let mut switches = self.switches.locked();
        match switches.get_mut(switch) {
            Some(followed) => hear(followed),
            None => hear(switches.entry(switch.to_owned()).or_default()),
        }
    }
}

#[async_trait]
impl SwitchService for LiveLegs {
    fn subclasses(&self) -> &'static [&'static str] {
        &[DIGITS_EVENT]
    }

    fn events(&self) -> &'static [&'static str] {
        &["CHANNEL_HOLD", "CHANNEL_UNHOLD"]
    }

    fn witness(&self, switch: &str, event: Event<'_>) {
        let Heard { earlier, own } = self.hear(switch, event);
        for one in &earlier {
            self.webhooks.tell(switch, one);
            self.events.tell_account_late(switch, one);
        }
        if let Some(own) = own {
            self.webhooks.tell(switch, &own);
            self.events.tell_of_leg(switch, &own, event);
        }
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let _attached = Attached(self, switch);
        self.switches.locked().entry(switch.to_owned()).or_default().api = Some(api);
        std::future::pending().await
    }
}
