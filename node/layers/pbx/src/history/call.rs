//! One call: its parties, their conversations, and to whom it was offered.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use crate::records::{EventKind, LegKind, Record};

/// The present owners of an account's devices, by device ID.
pub type Owners = BTreeMap<String, String>;

/// Who used a leg's phone. A record without facts counts for the phone's present owner.
pub fn user_of<'a>(leg: &'a Record, owners: &'a Owners) -> Option<&'a str> {
    let user = leg.facts.as_ref().map(|facts| &facts.user).or_else(|| owners.get(&leg.device));
    user.map(String::as_str).filter(|user| !user.is_empty())
}

/// A time in which two answered legs were bridged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Segment {
    /// Indexes into the call's legs.
    pub(crate) legs: [usize; 2],
    pub(crate) started_at_ms: u64,
    pub(crate) ended_at_ms: u64,
}

/// All legs that dialing, transfers, pickup and parking have connected.
#[derive(Clone, Debug, PartialEq)]
pub struct Call {
    /// Never empty. The leg that began the call, then the others by age.
    pub legs: Vec<Record>,
    /// In order of their start.
    pub(crate) segments: Vec<Segment>,
    /// The legs without a record: they are still up, or their records are lost.
    pub missing: BTreeSet<String>,
}

impl Call {
    pub fn first(&self) -> &Record {
        &self.legs[0]
    }

    /// The UUID of the leg that began it. That of any other leg finds it too.
    pub fn id(&self) -> &str {
        let first = self.first();
        if self.missing.contains(&first.call) { &first.call } else { &first.uuid }
    }

    /// Whether the leg that began it has a record. Lists leave it out until then.
    pub fn has_caller(&self) -> bool {
        self.legs.iter().all(|leg| !self.missing.contains(&leg.call))
    }

    /// The legs without links, the caller first. Never empty.
    pub fn parties(&self) -> Vec<&Record> {
        let real = self.legs.iter().filter(|leg| leg.kind() != LegKind::Link);
        let all: Vec<_> = self.application().into_iter().chain(real).collect();
        if all.is_empty() { vec![self.first()] } else { all }
    }

    /// The loopback that stands for the application that placed the call. None if that has only
    /// rung a phone, which then called somebody or a number: such a call is the phone's.
    pub fn application(&self) -> Option<&Record> {
        let mut real = self.legs.iter().filter(|leg| leg.kind() != LegKind::Link);
        // A click-to-call has its button for a device, and may reach only an IVR or a conference.
        let has_dialed = !self.first().device.is_empty()
            || real.any(|leg| !self.is_for_recipient(leg) && leg.kind() != LegKind::Bot);
        let is_by_phone =
            has_dialed && self.recipient().is_some_and(|it| it.kind() == LegKind::Phone);
        (self.is_placed() && !is_by_phone).then(|| self.first())
    }

    /// Whether an application began it. The first half of its loopback runs the steps after the
    /// answer, and the second one calls the recipient.
    fn is_placed(&self) -> bool {
        let first = self.first();
        first.is_outbound() && first.kind() == LegKind::Link && first.parent().is_none()
    }

    /// Whether a leg is the second half of an application's loopback, or was dialed for that.
    fn is_for_recipient(&self, leg: &Record) -> bool {
        let link_above = |leg: &&Record| {
            let is_parent = |it: &&Record| leg.parent() == Some(&it.uuid);
            self.legs.iter().find(is_parent).filter(|it| it.kind() == LegKind::Link)
        };
        let is_second_half = |it: &Record| !it.is_outbound() && it.parent() == Some(self.id());
        self.is_placed()
            && successors(Some(leg), link_above).take(self.legs.len()).any(is_second_half)
    }

    /// The party that has answered an application's call.
    pub(crate) fn recipient(&self) -> Option<&Record> {
        self.first().answered_at_ms.filter(|_| self.is_placed())?;
        let real = self.legs.iter().filter(|leg| leg.kind() != LegKind::Link);
        real.filter(|leg| leg.bridge().is_some() && leg.answered_at_ms.is_some())
            .find(|leg| self.is_for_recipient(leg))
    }

    /// The number that the caller has dialed.
    pub fn dialed(&self) -> &str {
        let first = self.first();
        if !first.is_outbound() {
            &first.destination_number
        } else if self.application().is_some() {
            &first.callee_id_number
        } else if self.is_placed() {
            let next = self.parties().into_iter().find(|leg| !self.is_for_recipient(leg));
            // Older CDRs have no request. By default, the caller ID is the number that was dialed.
            let own =
                if first.request.is_empty() { &first.caller_id_number } else { &first.request };
            next.map_or(own, |leg| &leg.destination_number)
        } else {
            &first.caller_id_number
        }
    }

    /// The name that this number had. None in CDRs of earlier releases, and in erased ones.
    pub fn dialed_name(&self) -> Option<&str> {
        let dialers = self.legs.iter().filter(|leg| leg.destination_number == self.dialed());
        let name = dialers.filter_map(Record::names).find_map(|names| names.dialed.as_deref());
        name.or(self.first().names().map(|_| ""))
    }

    /// Whether somebody can have waited for a leg's phone or offers. An application has stopped
    /// waiting once its recipient answers.
    pub(super) fn is_awaited(&self, leg: &Record) -> bool {
        !self.is_for_recipient(leg) || self.recipient().is_none()
    }

    /// Whether a phone used this leg to reach the target of an attended transfer.
    pub fn is_consultation(&self, leg: &Record) -> bool {
        let mut transfers = self.legs.iter().flat_map(|it| it.events_of(EventKind::Transferred));
        !leg.is_outbound() && transfers.any(|transfer| transfer.leg == leg.uuid)
    }

    /// The segments of a leg.
    pub(crate) fn segments_of<'a>(&'a self, leg: &'a Record) -> impl Iterator<Item = &'a Segment> {
        let has_leg = |it: &&Segment| it.legs.iter().any(|one| self.legs[*one].uuid == leg.uuid);
        self.segments.iter().filter(has_leg)
    }

    /// The segments between people.
    pub(super) fn conversations(&self) -> impl Iterator<Item = &Segment> {
        self.segments.iter().filter(|segment| !self.is_with_bot(segment))
    }

    fn is_with_bot(&self, segment: &Segment) -> bool {
        segment.legs.iter().any(|leg| self.legs[*leg].kind() == LegKind::Bot)
    }

    /// Whether two people talked. One of them may still be on the phone.
    pub(super) fn is_connected(&self) -> bool {
        self.conversations().next().is_some() || self.legs.iter().any(|leg| self.talks_on(leg))
    }

    /// Whether a leg's party has talked to one that has no record yet.
    pub(super) fn talks_on(&self, leg: &Record) -> bool {
        leg.answered_at_ms.is_some()
            && leg.bridge().is_some_and(|(peer, _)| self.missing.contains(peer))
    }

    pub(super) fn has_event(&self, kind: EventKind) -> bool {
        self.legs.iter().any(|leg| leg.has_event(kind))
    }

    /// The phones that rang.
    fn rung(&self) -> impl Iterator<Item = &Record> {
        let called = self.parties().into_iter().skip(1).filter(|leg| self.is_awaited(leg));
        called.filter(|leg| leg.is_outbound() && leg.kind() == LegKind::Phone)
    }

    /// When it was offered to whom. A phone need not have a user.
    pub(super) fn offers<'a>(
        &'a self,
        owners: &'a Owners,
    ) -> impl Iterator<Item = (u64, Option<&'a str>)> {
        let awaited = self.legs.iter().filter(|leg| self.is_awaited(leg));
        let offers = awaited.flat_map(|leg| leg.events_of(EventKind::Offered));
        let rings = self.rung().map(|leg| (leg.created_at_ms, user_of(leg, owners)));
        offers.map(|offer| (offer.at_ms, Some(&*offer.user))).chain(rings)
    }

    /// Whether the caller was sent to a person or a queue at this time or later.
    pub(super) fn has_waited_since(&self, since_ms: u64) -> bool {
        self.offers(&Owners::new()).any(|(at_ms, _)| at_ms >= since_ms)
            || self.legs.iter().any(|leg| !leg.queue.is_empty() && self.is_awaited(leg))
    }

    /// Whether a fax, a conference or a voice agent that did not hand off gave the caller what
    /// they called for.
    pub(super) fn is_served(&self) -> bool {
        let by_bot = self.segments.iter().rfind(|it| self.is_with_bot(it)).is_some_and(|last| {
            let is_dialed = |leg: &Record| {
                leg.kind() == LegKind::Pstn && leg.created_at_ms > last.started_at_ms
            };
            !self.has_waited_since(last.started_at_ms)
                && !self.has_event(EventKind::Voicemail)
                && !self.legs.iter().any(is_dialed)
        });
        // Without facts, this is all that tells a conference from a menu.
        let by_older_rule = matches!(&self.legs[..], [only]
            if only.facts.is_none() && only.answered_at_ms.is_some() && !only.unattended);
        by_bot
            || by_older_rule
            || self.has_event(EventKind::Fax)
            || self.has_event(EventKind::Conference)
    }

    /// The users whose phones took part, or to whom the call was offered.
    pub(super) fn users<'a>(&'a self, owners: &'a Owners) -> impl Iterator<Item = &'a str> {
        let on_phones = self.legs.iter().filter_map(|leg| user_of(leg, owners));
        on_phones.chain(self.offers(owners).filter_map(|(_, user)| user))
    }

    pub fn involves(&self, user: &str, owners: &Owners) -> bool {
        self.users(owners).any(|involved| involved == user)
    }
}
