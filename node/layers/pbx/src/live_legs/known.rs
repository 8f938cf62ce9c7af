//! The legs of one switch: whose they are, and which of their digits the account may see.
//!
//! Any digit may be part of a PIN, so the account gets one only in two known situations: the leg
//! answers a short question, or it talks to one of the account's phones.

use std::collections::BTreeMap;

use fipple_protocol::esl::{Event, names};

use crate::events::{Identity, LegEvent};

/// Scripts report with it that a short question begins, or that a recording is paused or resumed.
pub(super) const DIGITS_EVENT: &str = "fipple::digits";

/// As many as call control knows. Further legs have only what each event says.
const LEGS_MAX: usize = 65_536;

/// How many events wait for a leg's account. A trunk's leg has two, its start and its park.
const EARLY_MAX: usize = 4;

/// A digit this soon after a withheld one may belong to the same PIN. It is the usual inter-digit
/// timeout.
const SAME_ENTRY_US: u64 = 2_000_000;

/// The variables of a leg from or to another switch. That one may have paused the recording, or ask
/// for a PIN.
const OF_OTHER_SWITCH: [&str; 2] = ["fipple_remote_leg", "fipple_remote_phone"];

/// The variables of a leg that has a device, but leads to a callflow or the PSTN.
const OF_NO_PHONE: [&str; 4] =
    ["loopback_leg", "sip_gateway_name", "fipple_gateway", "fipple_carrier"];

#[derive(Default)]
pub(super) struct KnownLegs(BTreeMap<String, Leg>);

#[derive(Default)]
struct Leg {
    identity: Identity,
    /// The first half of the loopback whose second half it is.
    first_half: Option<String>,
    /// Its events from before it had an account.
    early: Vec<LegEvent>,
    /// Every pause of its recording since its start has been reported to this node.
    is_followed: bool,
    is_paused: bool,
    is_phone: bool,
    is_remote: bool,
    peer: Option<String>,
    /// How many more digits the running question takes.
    open_digits: u8,
    withheld_at_us: Option<u64>,
}

/// What applications learn from an event.
#[derive(Default)]
pub(super) struct Heard {
    /// Those that had no account when they happened, and now have one.
    pub(super) earlier: Vec<LegEvent>,
    pub(super) own: Option<LegEvent>,
}

fn header(event: Event<'_>, name: &str) -> Option<String> {
    event.get(name).map(|value| value.text().into_owned()).filter(|text| !text.is_empty())
}

fn has_any(event: Event<'_>, variables: &[&str]) -> bool {
    variables.iter().any(|name| event.variable(name).is_some_and(|it| !it.raw().is_empty()))
}

impl KnownLegs {
    /// `reports_pauses` says whether the switch's scripts do.
    pub(super) fn hear(&mut self, event: Event<'_>, reports_pauses: impl Fn() -> bool) -> Heard {
        let (Some(name), Some(uuid)) = (event.name(), event.get(names::UNIQUE_ID)) else {
            return Heard::default();
        };
        let (uuid, mut own) = (uuid.text(), LegEvent::read(event));
        if !event.is_sent_by_client() {
            self.follow(name.raw(), &uuid, event, &reports_pauses);
        }
        if let Some(own) = &mut own {
            self.identify(own, event);
            if own.digit.is_some() && !self.shows_digit(own, reports_pauses()) {
                own.identity.account.clear();
            }
        }
        let earlier = self.release(&uuid, event);
        if let (Some(own), Some(leg)) = (&own, self.0.get_mut(&*uuid))
            && leg.identity.account.is_empty()
            && own.digit.is_none()
            && leg.early.len() < EARLY_MAX
        {
            leg.early.push(own.clone());
        }
        Heard { earlier, own }
    }

    fn follow(&mut self, name: &[u8], uuid: &str, event: Event<'_>, reports: impl Fn() -> bool) {
        let is_ours = || event.get(names::EVENT_SUBCLASS).is_some_and(|it| it.is(DIGITS_EVENT));
        match name {
            b"CHANNEL_CREATE" => {
                let is_second = event.variable("loopback_leg").is_some_and(|half| half.is("B"));
                let twin = || header(event, "variable_other_loopback_leg_uuid");
                let leg = Leg {
                    first_half: is_second.then(twin).flatten(),
                    // A recovered leg has a past.
                    is_followed: reports() && !has_any(event, &["recovered"]),
                    is_phone: has_any(event, &["fipple_device"]) && !has_any(event, &OF_NO_PHONE),
                    ..Leg::default()
                };
                self.insert(uuid, leg);
            }
            b"CHANNEL_DESTROY" => drop(self.0.remove(uuid)),
            b"CHANNEL_UUID" => {
                if let Some(leg) =
                    header(event, names::OLD_UNIQUE_ID).and_then(|it| self.0.remove(&it))
                {
                    self.insert(uuid, leg);
                }
            }
            // It arrives once for both legs.
            b"CHANNEL_BRIDGE" => {
                let other = header(event, "Bridge-B-Unique-ID").unwrap_or_default();
                self.turn(uuid, Some(&other));
                self.turn(&other, Some(uuid));
            }
            // It can arrive after the next bridge of one of them has begun.
            b"CHANNEL_UNBRIDGE" => {
                let other = header(event, "Bridge-B-Unique-ID").unwrap_or_default();
                for (one, peer) in [(uuid, &*other), (&other, uuid)] {
                    self.0.get_mut(one).and_then(|leg| leg.peer.take_if(|it| it == peer));
                }
            }
            b"CUSTOM" if is_ours() => self.on_report(uuid, event),
            // The other `CUSTOM` events of a leg are the start and the end of a step.
            b"CUSTOM" | b"CHANNEL_PARK" | b"CHANNEL_HANGUP" => {
                self.turn(uuid, None);
            }
            _ => {}
        }
    }

    fn insert(&mut self, uuid: &str, leg: Leg) {
        if self.0.len() < LEGS_MAX {
            self.0.insert(uuid.to_owned(), leg);
        }
    }

    /// Ends a leg's question or conversation.
    fn turn(&mut self, uuid: &str, peer: Option<&str>) {
        if let Some(leg) = self.0.get_mut(uuid) {
            (leg.open_digits, leg.peer) = (0, peer.map(str::to_owned));
        }
    }

    fn on_report(&mut self, uuid: &str, event: Event<'_>) {
        // It began before this node attached.
        if !self.0.contains_key(uuid) && event.get("Digits").is_some() {
            self.insert(uuid, Leg::default());
        }
        let Some(leg) = self.0.get_mut(uuid) else { return };
        match event.get("Digits") {
            Some(count) => {
                leg.open_digits = count.parse().unwrap_or_default();
                leg.identity = Identity::of(event);
            }
            None => leg.is_paused = !event.get("Paused").is_some_and(|it| it.is("false")),
        }
    }

    /// Completes an event with what is known of its leg, and remembers what the event adds.
    fn identify(&mut self, own: &mut LegEvent, event: Event<'_>) {
        if let Some(leg) = self.0.get_mut(&own.leg) {
            leg.is_remote |= has_any(event, &OF_OTHER_SWITCH);
            if own.identity.account.is_empty() && !leg.identity.account.is_empty() {
                own.identity.clone_from(&leg.identity);
            } else if own.digit.is_none() {
                leg.identity.clone_from(&own.identity);
            }
        }
        // The switch takes the second half of a loopback for a call of its own.
        if let Some(half) = self.0.get(own.call()).and_then(|leg| leg.first_half.as_ref()) {
            let call = self.0.get(half).map(|half| &half.identity.call);
            own.identity.call.clone_from(call.filter(|it| !it.is_empty()).unwrap_or(half));
        }
    }

    /// The leg's early events, if it has an account by now.
    fn release(&mut self, uuid: &str, event: Event<'_>) -> Vec<LegEvent> {
        let Some(leg) = self.0.get_mut(uuid).filter(|leg| !leg.early.is_empty()) else {
            return Vec::new();
        };
        let account =
            header(event, "variable_fipple_account").filter(|_| !event.is_sent_by_client());
        let Some(account) = account else { return Vec::new() };
        let mut early = std::mem::take(&mut leg.early);
        early.iter_mut().for_each(|one| one.identity.account.clone_from(&account));
        leg.identity.account = account;
        early
    }

    fn shows_digit(&mut self, own: &LegEvent, reports_pauses: bool) -> bool {
        let talks = reports_pauses && self.talks_to_phone(&own.leg);
        let Some(leg) = self.0.get_mut(&own.leg) else { return false };
        let answers = leg.open_digits > 0;
        leg.open_digits = leg.open_digits.saturating_sub(1);
        let now_us = own.stamp.time_us;
        let continues =
            leg.withheld_at_us.is_some_and(|at_us| now_us.saturating_sub(at_us) < SAME_ENTRY_US);
        let is_shown = (answers || talks) && !leg.is_paused && !continues;
        if !is_shown {
            leg.withheld_at_us = Some(now_us);
        }
        is_shown
    }

    /// Any other peer, such as a trunk or a loopback, can be an IVR that asks for a PIN.
    fn talks_to_phone(&self, uuid: &str) -> bool {
        let is_clear = |leg: &&Leg| leg.is_followed && !leg.is_paused && !leg.is_remote;
        let peer = self.0.get(uuid).filter(is_clear).and_then(|leg| self.0.get(leg.peer.as_ref()?));
        peer.filter(is_clear).is_some_and(|it| it.is_phone && it.peer.as_deref() == Some(uuid))
    }
}
