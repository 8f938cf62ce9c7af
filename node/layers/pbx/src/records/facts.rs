//! What a leg is and what happened to it, from variables that no transfer changes.
//!
//! A bridge ends when one of its legs hangs up, and so does the leg of a phone that transfers. So
//! the switch's own variables on those legs hold every connection and transfer, and no script has
//! to record them. Only an unanswered attended transfer overwrites variables:
//! `attended_transfer_no_copy` in `phones.xml` protects those that are read here.

use fipple_callflow::MESSAGE;
use fipple_model::{CdrVariables, SwitchCdr};
use serde::{Deserialize, Serialize};

use super::names::Names;
use super::record::Record;
use super::{queue_visits, shaken, steps};

/// The most `offered` events of a leg. A callflow that loops offers the call again and again.
const OFFERS_MAX: usize = 32;

/// What is at the far end of a leg.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum LegKind {
    Phone,
    Pstn,
    /// A node that relays audio to a voice agent.
    Bot,
    /// One half of a loopback, or of a call between switches.
    Link,
    #[default]
    #[serde(other)]
    Other,
}

/// What is settled when a leg is created.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "LegFacts"))]
#[serde(default)]
pub struct Facts {
    /// `phone`, `pstn`, `bot`, `link` or `other`.
    #[cfg_attr(test, schemars(with = "String"))]
    pub(crate) kind: LegKind,
    /// The leg for which this one was dialed.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) parent: String,
    /// Who used the phone at that time.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) user: String,
    /// The phone's extension at that time, which need not be its username.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) extension: String,
    /// The carrier's STIR/SHAKEN result for an outside caller.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub verstat: String,
    /// The STIR/SHAKEN attestation.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub attestation: String,
    /// What people and places were called at that time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) names: Option<Names>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum EventKind {
    /// Its last bridge began. Early media is bridged too.
    Bridged,
    /// Its phone transferred the other party.
    Transferred,
    /// Its callflow came to a user, whether or not a phone rang.
    Offered,
    Voicemail,
    Conference,
    Fax,
    /// It entered a queue. Unless one of the next three follows, the caller has hung up there.
    Queued,
    /// An agent took it from that queue.
    Dequeued,
    /// It left that queue without an agent, and the call went on.
    Overflowed,
    /// It left that queue to be called back.
    CallbackRequested,
    /// It is an agent's leg, and the party that a queue has called back has answered.
    CalledBack,
    /// The leg only says that a queue has given up on calling its party back.
    CallbackFailed,
    /// From a later release.
    #[default]
    #[serde(other)]
    Unknown,
}

/// Something that happened to a leg.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "LegMilestone"))]
#[serde(default)]
pub struct Event {
    pub(crate) at_ms: u64,
    /// Such as `bridged`, `transferred`, `voicemail` or `queued`.
    #[cfg_attr(test, schemars(with = "String"))]
    pub(crate) kind: EventKind,
    /// The other leg of a bridge, an agent's leg, or the consultation leg of an attended transfer.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) leg: String,
    /// The user of an offer, or the agent.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) user: String,
    /// The ID of the queue.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) queue: String,
    /// The names of the queue and the agent, and the queue's service level, when the leg ended.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) queue_name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) agent_name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) service_level_seconds: Option<u64>,
}

/// Completes a record that has its parties and times.
pub(super) fn read(record: &mut Record, cdr: SwitchCdr<'_>) {
    let variables = cdr.variables();
    let parent = if record.is_outbound() { variables.parent() } else { variables.first_half() };
    // The calls of flows stay with the leg that controls them.
    if !record.account.is_empty() {
        let origin = variables.origin().filter(|_| record.is_outbound() || parent.is_some());
        record.call = origin.or(parent).unwrap_or(&record.uuid).to_owned();
    }
    let is_link = variables.channel_name().starts_with("loopback/")
        || variables.leads_to_home_switch()
        || !record.is_outbound() && parent.is_some();
    let kind = if is_link {
        LegKind::Link
    } else if variables.is_for_another_switch() {
        // The leg on the caller's switch names the device and the user.
        LegKind::Phone
    } else {
        record.kind()
    };
    let (parent, user) = (parent.unwrap_or_default().to_owned(), variables.user_id().to_owned());
    // A phone that withholds its number has a word there.
    let is_extension = |it: &&str| kind == LegKind::Phone && *it != "anonymous";
    let extension = Some(variables.party_number()).filter(is_extension).unwrap_or_default().into();
    // A phone could claim anything.
    let is_from_carrier = kind == LegKind::Pstn && !record.is_outbound();
    let (verstat, level) = if is_from_carrier { shaken::verification(variables) } else { ("", "") };
    let (verstat, attestation) = (verstat.to_owned(), level.to_owned());
    record.facts = Some(Facts { kind, parent, user, extension, verstat, attestation, names: None });
    let offers = steps::offers(cdr, &record.uuid).take(OFFERS_MAX);
    let offers = offers.map(|(at_ms, user)| Event { user, ..event(EventKind::Offered, at_ms) });
    let mut events: Vec<_> = offers.chain(bridge(record, variables)).collect();
    events.extend(queue_visits::events(variables, record));
    let at_end = |kind| event(kind, record.ended_at_ms);
    let consultation = variables.consultation();
    if consultation.is_some() || variables.has_transferred_blind() {
        let leg = consultation.unwrap_or_default().to_owned();
        events.push(Event { leg, ..at_end(EventKind::Transferred) });
    }
    let services = [
        (EventKind::Voicemail, !cdr.numbered_variables(MESSAGE).is_empty()),
        (EventKind::Conference, variables.conference().is_some()),
        (EventKind::Fax, variables.fax_pages() > 0),
    ];
    events.extend(services.into_iter().filter(|(_, has)| *has).map(|(kind, _)| at_end(kind)));
    events.sort_by_key(|event| event.at_ms);
    record.events = events;
}

fn event(kind: EventKind, at_ms: u64) -> Event {
    Event { at_ms, kind, ..Event::default() }
}

/// A transfer resets the time of the last bridge. The other leg's record has it then.
fn bridge(record: &Record, variables: CdrVariables<'_>) -> Option<Event> {
    let leg = variables.last_bridged_leg()?.to_owned();
    let earliest_ms = record.answered_at_ms.unwrap_or(record.created_at_ms);
    let first_us = variables.named(&first_variable("bridge", &leg)).parse();
    let bridged_ms = first_us.unwrap_or(variables.bridged_us()) / 1_000;
    Some(Event { leg, ..event(EventKind::Bridged, earliest_ms.max(bridged_ms)) })
}

/// The variable that keeps what call recovery would overwrite, as in `fipple_recovery.lua`. A
/// transfer copies variables, so the name ends like the UUID of the leg that it is about.
pub fn first_variable(part: &str, uuid: &str) -> String {
    let end = uuid.get(uuid.len().saturating_sub(8)..).unwrap_or_default();
    format!("fipple_first_{part}_{}", end.replace(|it: char| !it.is_ascii_alphanumeric(), "_"))
}

/// Records of earlier releases and of legs that died with their switch have no facts. These methods
/// derive what they can from the other fields.
impl Record {
    pub fn is_outbound(&self) -> bool {
        self.direction == "outbound"
    }

    pub(crate) fn kind(&self) -> LegKind {
        match &self.facts {
            Some(facts) => facts.kind,
            None if !self.device.is_empty() => LegKind::Phone,
            None if !self.carrier.is_empty() => LegKind::Pstn,
            // See `fipple_stream.lua`.
            None if self.is_outbound() && self.request.starts_with("agent@") => LegKind::Bot,
            None => LegKind::Other,
        }
    }

    /// Whether it only carries a call from or to another switch.
    pub fn is_between_switches(&self) -> bool {
        self.kind() == LegKind::Link && !self.to.is_empty()
    }

    pub(crate) fn parent(&self) -> Option<&str> {
        self.facts.as_ref().map(|facts| &*facts.parent).filter(|parent| !parent.is_empty())
    }

    /// The number by which people know the party at its far end.
    pub fn party_number(&self) -> &str {
        let extension = self.facts.as_ref().map(|facts| &*facts.extension);
        extension.filter(|extension| !extension.is_empty()).unwrap_or(self.party().1)
    }

    /// The other leg of its last bridge, and the earliest time at which that began.
    pub(crate) fn bridge(&self) -> Option<(&str, u64)> {
        match self.facts {
            Some(_) => self.events_of(EventKind::Bridged).next().map(|it| (&*it.leg, it.at_ms)),
            None => Some(&*self.other_leg).filter(|leg| !leg.is_empty()).zip(self.answered_at_ms),
        }
    }

    pub(crate) fn events_of(&self, kind: EventKind) -> impl Iterator<Item = &Event> {
        self.events.iter().filter(move |event| event.kind == kind)
    }

    pub(crate) fn has_event(&self, kind: EventKind) -> bool {
        self.events_of(kind).next().is_some()
    }

    /// The user whose forward has dialed this leg. The collector notes that before any other event.
    pub(crate) fn forwarder(&self) -> Option<&str> {
        let offer = self.events.first().filter(|event| event.kind == EventKind::Offered)?;
        Some(&offer.user)
    }

    /// The other legs of its call that it names.
    pub(crate) fn relatives(&self) -> impl Iterator<Item = &str> {
        let named = [&*self.call, &self.other_leg].into_iter().chain(self.parent());
        let all = named.chain(self.events.iter().map(|event| &*event.leg));
        all.filter(|leg| !leg.is_empty() && *leg != self.uuid)
    }

    /// Whether another phone took the call for which it rang.
    pub(crate) fn is_taken_elsewhere(&self) -> bool {
        matches!(self.hangup_cause.as_str(), "LOSE_RACE" | "PICKED_OFF")
    }

    /// Whether the index lists it for missed calls. Only all legs together tell whether the call
    /// was missed, but each missed call has such a leg.
    pub(crate) fn may_be_missed(&self) -> bool {
        let bridged_ms = self.bridge().map_or(0, |(_, at_ms)| at_ms);
        let is_dialing = self.kind() == LegKind::Phone && !self.is_outbound();
        let is_unanswered = self.answered_at_ms.is_none() && !is_dialing;
        let has_waited = is_unanswered
            || self.unattended
            || self.is_outbound() && bridged_ms == 0
            || self.events_of(EventKind::Offered).any(|offer| offer.at_ms > bridged_ms)
            || self.has_event(EventKind::Voicemail)
            || !self.queue.is_empty() && self.queue_wait_seconds.is_none();
        has_waited && !self.is_taken_elsewhere() && !self.hangup_cause.is_empty()
    }
}
