//! The channels of one attached switch, as reported by its events.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fipple_protocol::NodeId;
use fipple_protocol::call::parse_step_uuid;
use fipple_protocol::esl::{Event, Value, names};
use fipple_protocol::peer::{CallEvent, CallEventKind, CallSnapshot, ChannelInfo};
use tokio::time::Instant;

use super::channel::{Channel, Control, fenced_by};
use super::fenced::is_wrapper;
use crate::switch::Fence;
use crate::switch::commands::word;
use crate::switch::dump::{
    CHANNEL_TEXT_MAX_BYTES, CREATED_TIME, ChannelData, ChannelDump, bounded,
};

/// Channels of one switch that are known at once. FreeSWITCH's own default is 1,000 sessions and
/// large machines carry 10,000; a table of this size takes about 100 MB.
pub const TABLE_MAX_CHANNELS: usize = 65_536;

/// Ended channels that are remembered, so that a stale reply cannot bring one back. At 300 two-leg
/// calls a second this covers 3 s, and replies take milliseconds.
pub const TABLE_ENDED_CHANNELS: usize = 2_048;

/// Every channel of one switch.
#[derive(Debug)]
pub(crate) struct Table {
    pub(super) switch: String,
    pub(crate) channels: BTreeMap<String, Channel>,
    /// Calls that need an owner.
    pub(super) unowned: BTreeSet<String>,
    /// Calls that have to be read again: the switch has newer data.
    pub(super) outdated: BTreeSet<String>,
    /// Those that could not be read, until the next round.
    pub(super) unread: BTreeSet<String>,
    /// Calls that are bridged to each other and need one owner: the one that survives, and the
    /// other.
    pub(super) meeting: BTreeSet<(String, String)>,
    /// Legs whose call has to be recorded on the switch.
    pub(super) unsettled: BTreeSet<String>,
    /// Calls with a step that has to be sent again.
    pub(super) undelivered: BTreeSet<String>,
    pub(super) fence: Fence,
    ended: Ended,
    /// When the last event happened, by the switch's clock, in microseconds since 1970.
    pub(super) clock_us: u64,
}

/// Channels that have ended lately.
#[derive(Debug, Default)]
struct Ended {
    uuids: BTreeSet<String>,
    oldest_first: VecDeque<String>,
}

/// The effects of an event.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Change {
    /// An event for the call's owner.
    pub(crate) for_owner: Option<(NodeId, CallEvent)>,
    /// One of the table's lists has work for `appoint`.
    pub(crate) needs_work: bool,
    /// The table is full, or commands cannot carry the channel's UUID.
    pub(crate) lost: bool,
    /// A leg has ended whose caller was recorded.
    pub(crate) recorded: bool,
}

impl Table {
    /// An empty table.
    pub(crate) fn new(switch: &str) -> Self {
        Self {
            switch: switch.to_owned(),
            channels: BTreeMap::new(),
            unowned: BTreeSet::new(),
            outdated: BTreeSet::new(),
            unread: BTreeSet::new(),
            meeting: BTreeSet::new(),
            unsettled: BTreeSet::new(),
            undelivered: BTreeSet::new(),
            fence: Fence::None,
            ended: Ended::default(),
            clock_us: 0,
        }
    }

    /// Which fence the switch has.
    pub(crate) fn fence(&self) -> Fence {
        self.fence
    }

    /// Sets the switch's fence, before any channel event arrives.
    pub(crate) fn fenced_by(&mut self, fence: Fence) {
        self.fence = fence;
    }

    /// Forgets everything: events may have been missed.
    pub(crate) fn clear(&mut self) {
        *self = Self::new(&self.switch);
    }

    /// How many channels there are.
    pub(crate) fn len(&self) -> usize {
        self.channels.len()
    }

    /// Every channel.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Channel> {
        self.channels.values()
    }

    /// A channel.
    pub(crate) fn get(&self, uuid: &str) -> Option<&Channel> {
        self.channels.get(uuid)
    }

    /// A channel as other nodes and REST see it.
    pub(crate) fn info(&self, uuid: &str) -> Option<ChannelInfo> {
        self.channels.get(uuid).map(|channel| self.describe(channel))
    }

    /// The channel of the call that was started with the key that maps to this uuid: the answered
    /// one, or else one that is ringing.
    pub(crate) fn started_as(&self, request: &str) -> Option<&Channel> {
        let named = |channel: &&Channel| channel.request.as_deref() == Some(request);
        let living = self.all().filter(named).filter(|channel| !channel.hung_up);
        living.max_by_key(|channel| channel.info.answered_at_ms.is_some())
    }

    fn describe(&self, channel: &Channel) -> ChannelInfo {
        let call = self.call_of(channel).to_owned();
        let mut info = ChannelInfo { call, owner: self.owner(channel), ..channel.info.clone() };
        // FreeSWITCH leaves a recovered callee in its first state.
        if info.state == "down" && info.bridged_to.is_some() && info.answered_at_ms.is_some() {
            "active".clone_into(&mut info.state);
        }
        info
    }

    /// Channels in the order of their uuids.
    pub(crate) fn page<'a>(&'a self, after: &'a str) -> impl Iterator<Item = ChannelInfo> + 'a {
        let rest = (std::ops::Bound::Excluded(after.to_owned()), std::ops::Bound::Unbounded);
        self.channels.range::<String, _>(rest).map(|(_, channel)| self.describe(channel))
    }

    /// The state that a new owner of the call needs.
    pub(crate) fn snapshot(&self, call: &str) -> Option<CallSnapshot> {
        let claim = self.channels.get(call)?.claim.as_ref()?;
        Some(CallSnapshot {
            channel: self.info(call)?,
            running: claim.running.map(|(step, _)| step),
            fenced: self.fence.checks_steps(),
            place: claim.place.clone(),
            origin: claim.origin.clone(),
            saved_epoch: claim.saved_epoch,
        })
    }

    /// Who controls the call that a channel belongs to.
    pub(crate) fn owner(&self, channel: &Channel) -> Option<NodeId> {
        let claimed = channel.claim.as_ref();
        claimed.or_else(|| self.channels.get(self.call_of(channel))?.claim.as_ref())?.owner
    }

    /// Applies an event. One that changes nothing allocates nothing.
    pub(crate) fn apply(&mut self, event: Event<'_>) -> Change {
        // An event that a client has sent can carry any name and any channel.
        let (Some(name), Some(uuid)) = (event.name(), event.get(names::UNIQUE_ID)) else {
            return Change::default();
        };
        if event.is_sent_by_client() {
            return Change::default();
        }
        if let Some(now_us) = event.number(names::EVENT_DATE_TIMESTAMP) {
            self.follow_clock(now_us);
        }
        let uuid = uuid.text();
        if !self.is_usable(&uuid) {
            return Change { lost: true, ..Change::default() };
        }
        match name.raw() {
            b"CHANNEL_HANGUP" | b"CHANNEL_HANGUP_COMPLETE" => self.on_hangup(&uuid, event),
            b"CHANNEL_DESTROY" => {
                let change = self.on_hangup(&uuid, event);
                let recorded = self.channels.get(&*uuid).is_some_and(|channel| channel.recorded);
                self.remove(&uuid);
                Change { recorded, ..change }
            }
            b"CHANNEL_UUID" => {
                self.on_rename(&uuid, event);
                Change::default()
            }
            b"CUSTOM" => self.on_report(&uuid, event),
            name => self.on_change(name, &uuid, event),
        }
    }

    /// Handles any event except the end of a channel.
    fn on_change(&mut self, name: &[u8], uuid: &str, event: Event<'_>) -> Change {
        let change = self.on_news(name, uuid, event);
        // With the scripts, the channel itself says so.
        if self.fence != Fence::Strict
            && self.channels.get(uuid).is_some_and(|channel| channel.has_left_flow(&event))
        {
            // The end of a step here says nothing of the step after it.
            self.end_flow(uuid);
            let claim = self.channels.get_mut(uuid).and_then(|channel| channel.claim.as_mut());
            claim.into_iter().for_each(|claim| claim.was_transferred = true);
            return Change { needs_work: true, ..Change::default() };
        }
        change
    }

    fn on_news(&mut self, name: &[u8], uuid: &str, event: Event<'_>) -> Change {
        if name == b"CHANNEL_CREATE" {
            // A new call: a client has repeated a request whose first call failed, or `sofia
            // recover` has brought a call back.
            self.ended.remove(uuid);
        }
        if !self.channels.contains_key(uuid) {
            // The first events of a channel's life do not describe it yet.
            if event.get(CREATED_TIME).is_none() {
                return Change::default();
            }
            let whole = name == b"CHANNEL_CREATE";
            if !self.insert(uuid, Channel { whole, ..Channel::new(&self.switch, uuid, &event) }) {
                return Change { lost: !self.ended.contains(uuid), ..Change::default() };
            }
        }
        let Some(channel) = self.channels.get_mut(uuid) else { return Change::default() };
        channel.hear(&event);
        // Other events show a different number while a bridge ends.
        if name == b"CHANNEL_EXECUTE" || name == b"CHANNEL_PARK" {
            channel.follow_number(&event);
            channel.follow_caller(&event);
        }
        if name == b"CHANNEL_EXECUTE"
            && !channel.unstarted.is_empty()
            && let Some(begun) = event.get(names::APPLICATION_UUID)
        {
            channel.has_begun(&begun.text());
        }
        if self.fence.checks_steps()
            && name.starts_with(b"CHANNEL_EXECUTE")
            && is_wrapper(self.fence, uuid, event)
        {
            let ended = step_and_epoch(uuid, event).filter(|_| name != b"CHANNEL_EXECUTE");
            let needs_work = ended.is_some_and(|(step, epoch)| self.end_run(uuid, step, epoch));
            return Change { needs_work, ..Change::default() };
        }
        let kind = match name {
            b"CHANNEL_ANSWER" => {
                let at_us = event.number("Caller-Channel-Answered-Time").filter(|us| *us > 0);
                channel.info.answered_at_ms = Some(at_us.unwrap_or(channel.heard_at_us) / 1000);
                channel.fenced_by = fenced_by(uuid, &event);
                CallEventKind::Answered
            }
            b"CHANNEL_PARK" => {
                channel.park();
                if channel.parked_anew(&event, self.fence) {
                    let unowned = self.unowned.insert(uuid.to_owned());
                    return Change { needs_work: unowned, ..Change::default() };
                }
                CallEventKind::Parked
            }
            b"CHANNEL_UNPARK" => {
                channel.unpark();
                return Change::default();
            }
            // Setting a variable is not work that anything waits for, unless it is a step of the
            // flow.
            b"CHANNEL_EXECUTE" | b"CHANNEL_EXECUTE_COMPLETE"
                if event
                    .get(names::APPLICATION)
                    .is_some_and(|application| application.is("set"))
                    && step_and_epoch(uuid, event).is_none() =>
            {
                return Change::default();
            }
            b"CHANNEL_EXECUTE" => begin_application(channel, event),
            b"CHANNEL_EXECUTE_COMPLETE" => end_application(channel, event, self.fence),
            b"CHANNEL_BRIDGE" => return self.on_bridge(uuid, event),
            b"CHANNEL_UNBRIDGE" => return self.on_unbridge(uuid, event),
            b"DTMF" => CallEventKind::Dtmf { digit: text(event.get(names::DTMF_DIGIT)) },
            _ => return Change::default(),
        };
        self.notify_owner(uuid, kind)
    }

    fn on_hangup(&mut self, uuid: &str, event: Event<'_>) -> Change {
        let Some(channel) = self.channels.get_mut(uuid) else { return Change::default() };
        if std::mem::replace(&mut channel.hung_up, true) {
            return Change::default();
        }
        "hangup".clone_into(&mut channel.info.state);
        channel.info.parked = false;
        self.notify_owner(
            uuid,
            CallEventKind::HungUp { cause: text(event.get(names::HANGUP_CAUSE)) },
        )
    }

    /// `origination_uuid` and `uuid_setvar ... uuid` give a channel another name while it lives.
    fn on_rename(&mut self, uuid: &str, event: Event<'_>) {
        let Some(old) = event.get(names::OLD_UNIQUE_ID) else { return };
        let Some(mut channel) = self.channels.remove(&*old.text()) else { return };
        if channel.info.call == channel.info.uuid {
            uuid.clone_into(&mut channel.info.call);
        }
        uuid.clone_into(&mut channel.info.uuid);
        if let Some(claim) = &mut channel.claim {
            // The owner knows the call by its old name, and an appointment under that name may be
            // in flight.
            claim.control = Control::Unowned;
            self.unowned.insert(uuid.to_owned());
        }
        self.channels.insert(uuid.to_owned(), channel);
    }

    /// The event arrives once for both legs, on the A leg.
    fn on_bridge(&mut self, uuid: &str, event: Event<'_>) -> Change {
        let other = text(event.get("Bridge-B-Unique-ID").or(event.get(names::OTHER_LEG_UNIQUE_ID)));
        for (one, another) in [(uuid, other.as_str()), (other.as_str(), uuid)] {
            if let Some(channel) = self.channels.get_mut(one) {
                channel.info.bridged_to = Some(another.to_owned());
                channel.info.parked = false;
            }
        }
        // The switch treats the A leg as the call of both, and the other leg may send no event for
        // a long time.
        if let Some(channel) = self.channels.get_mut(&other) {
            uuid.clone_into(&mut channel.info.call);
        }
        let recovered = self.claim_recovered(uuid, event);
        let meet = self.note_meeting(uuid, &other);
        let unsettled = [uuid, &other].map(|leg| self.note_unsettled(leg)).contains(&true);
        let unowned = recovered || meet || unsettled;
        Change { needs_work: unowned, ..self.notify_owner(uuid, CallEventKind::Bridged { other }) }
    }

    /// Claims a call whose two sides `sofia recover` has connected again. It never parks.
    fn claim_recovered(&mut self, uuid: &str, event: Event<'_>) -> bool {
        let Some(channel) = self.channels.get_mut(uuid).filter(|channel| channel.claim.is_none())
        else {
            return false;
        };
        channel.read_claim(&event);
        channel.claim = channel.claim.take().filter(|claim| claim.saved_epoch.is_some());
        let Some(claim) = &mut channel.claim else { return false };
        claim.settle_for(self.fence, false);
        self.unowned.insert(uuid.to_owned())
    }

    fn on_unbridge(&mut self, uuid: &str, event: Event<'_>) -> Change {
        let other = text(event.get("Bridge-B-Unique-ID").or(event.get(names::OTHER_LEG_UNIQUE_ID)));
        for (one, another) in [(uuid, other.as_str()), (other.as_str(), uuid)] {
            // A leg that is bridged again gets the event for the end of its old bridge afterwards.
            if let Some(channel) = self.channels.get_mut(one)
                && channel.info.bridged_to.as_deref() == Some(another)
            {
                channel.end_bridge();
            }
        }
        self.notify_owner(uuid, CallEventKind::Unbridged)
    }

    pub(super) fn notify_owner(&self, uuid: &str, kind: CallEventKind) -> Change {
        let for_owner = self.channels.get(uuid).and_then(|channel| {
            let event = CallEvent {
                switch: self.switch.clone(),
                call: self.call_of(channel).to_owned(),
                channel: uuid.to_owned(),
                kind,
            };
            Some((self.owner(channel)?, event))
        });
        Change { for_owner, ..Change::default() }
    }

    /// Applies a channel's `uuid_dump`, unless a later event has been applied. Its epoch was
    /// `raised` beforehand, or still has to be.
    pub(crate) fn refresh(&mut self, uuid: &str, dump: &ChannelDump, raised: bool) -> Change {
        let mut fresh = Channel::from_dump(&self.switch, uuid, dump);
        fresh.read_claim(dump);
        if let Some(claim) = &mut fresh.claim {
            // A transfer may have come after the raise. The call's new timer then knows that epoch,
            // and the event of its parking would show nothing new.
            let has_begun = fresh.info.done > 0 || claim.running.is_some();
            let is_just_transferred = claim.transfer.is_some() && !has_begun;
            claim.settle_for(self.fence, raised && !is_just_transferred);
        }
        let unowned = fresh.claim.is_some();
        let mut lost = false;
        if let Some(known) = self.channels.get_mut(uuid) {
            // The channel's own counter is valid whenever it was read: it only rises, until the
            // call parks in another flow.
            if known.claim.as_ref().is_none_or(|claim| claim.since_us <= fresh.heard_at_us) {
                known.info.done = known.info.done.max(fresh.info.done);
            }
            let is_older = known.heard_at_us > fresh.heard_at_us;
            if known.claim.is_some() || known.hung_up || (known.whole && is_older) {
                known.whole = true;
                return Change::default();
            }
            if is_older {
                known.take_claim_of(fresh);
            } else {
                *known = fresh;
            }
        } else if self.ended.contains(uuid) {
            return Change::default();
        } else {
            lost = !self.insert(uuid, fresh);
        }
        if unowned && !lost {
            self.unowned.insert(uuid.to_owned());
        }
        Change { needs_work: unowned, lost, ..Change::default() }
    }

    /// Applies the `uuid_dump` of a call whose epoch another party has raised.
    pub(crate) fn read_again(
        &mut self,
        uuid: &str,
        dump: &ChannelDump,
        not_before: Instant,
    ) -> Change {
        let mut fresh = Channel::from_dump(&self.switch, uuid, dump);
        fresh.read_claim(dump);
        let Some(known) = self.channels.get_mut(uuid).filter(|known| !known.hung_up) else {
            return Change::default();
        };
        if known.claim.is_some() && fresh.info.epoch <= known.info.epoch && fresh.claim.is_some() {
            return Change::default();
        }
        let before = known.claim.take();
        let Some(mut claim) = fresh.claim else {
            // It was taken from its owner and sent to the fallback.
            return Change::default();
        };
        (known.info.epoch, known.info.done, known.info.flow) =
            (fresh.info.epoch, fresh.info.done, fresh.info.flow);
        known.info.destination_number = fresh.info.destination_number;
        claim.settle_for(self.fence, false);
        claim.not_before = Some(not_before);
        claim.control = before.map(|before| before.control.unaccepted()).unwrap_or_default();
        known.claim = Some(claim);
        self.unowned.insert(uuid.to_owned());
        Change { needs_work: true, ..Change::default() }
    }

    /// Clears bridges to channels that have ended: a dump still names them.
    pub(crate) fn forget_ended_partners(&mut self) {
        let is_gone = |uuid: &String| !self.channels.contains_key(uuid);
        let alone = |channel: &&Channel| channel.info.bridged_to.as_ref().is_some_and(is_gone);
        let alone: Vec<_> =
            self.all().filter(alone).map(|channel| channel.info.uuid.clone()).collect();
        for uuid in alone {
            if let Some(channel) = self.channels.get_mut(&uuid) {
                channel.end_bridge();
            }
        }
    }

    /// Ends a channel that the switch does not know.
    pub(crate) fn vanished(&mut self, uuid: &str) -> Change {
        let already_told = self.channels.get(uuid).is_none_or(|channel| channel.hung_up);
        let change = if already_told {
            Change::default()
        } else {
            self.notify_owner(uuid, CallEventKind::HungUp { cause: "unknown".to_owned() })
        };
        self.remove(uuid);
        change
    }

    /// Whether a channel's name is safe in commands. The caller chooses it if the switch uses the
    /// SIP Call-ID as the name. FreeSWITCH limits its length, and splits arguments at spaces and
    /// quotes. The fence lists several channels in one word, and keeps locks under their names.
    fn is_usable(&self, uuid: &str) -> bool {
        let syntax: &[char] = if self.fence == Fence::Strict {
            &['\'', '"', '\\', ',', ';', ':', '/', '|', '$']
        } else {
            &['\'', '"', '\\']
        };
        uuid.len() <= CHANNEL_TEXT_MAX_BYTES
            && word("channel", uuid).is_ok()
            && !uuid.contains(syntax)
    }

    fn insert(&mut self, uuid: &str, channel: Channel) -> bool {
        let room = self.channels.len() < TABLE_MAX_CHANNELS && self.is_usable(uuid);
        if room && !self.ended.contains(uuid) {
            self.channels.insert(uuid.to_owned(), channel);
            return true;
        }
        false
    }

    /// Forgets a channel, even an unknown one: a reply that mentions it may be in flight.
    fn remove(&mut self, uuid: &str) {
        self.channels.remove(uuid);
        self.ended.put(uuid);
    }
}

impl Ended {
    fn contains(&self, uuid: &str) -> bool {
        self.uuids.contains(uuid)
    }

    fn remove(&mut self, uuid: &str) {
        if self.uuids.remove(uuid) {
            self.oldest_first.retain(|ended| ended != uuid);
        }
    }

    fn put(&mut self, uuid: &str) {
        if !self.uuids.insert(uuid.to_owned()) {
            return;
        }
        self.oldest_first.push_back(uuid.to_owned());
        if self.oldest_first.len() > TABLE_ENDED_CHANNELS
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.uuids.remove(&oldest);
        }
    }
}

pub(super) fn begin_application(channel: &mut Channel, event: Event<'_>) -> CallEventKind {
    let application = text(event.get(names::APPLICATION));
    let application_uuid = event.get(names::APPLICATION_UUID).map(|uuid| bounded(uuid.text()));
    channel.begin_application(application, application_uuid)
}

fn end_application(channel: &mut Channel, event: Event<'_>, fence: Fence) -> CallEventKind {
    let application = text(event.get(names::APPLICATION));
    let application_uuid = event.get(names::APPLICATION_UUID).map(|uuid| bounded(uuid.text()));
    if channel.application_uuid == application_uuid {
        channel.end_application();
    }
    // A fenced channel says itself which step is done.
    if !fence.checks_steps()
        && let Some((step, _)) = step_and_epoch(&channel.info.uuid, event)
        && let Some(claim) = &mut channel.claim
    {
        channel.info.done = channel.info.done.max(step);
        claim.running = claim.running.filter(|(running, _)| *running > step);
    }
    let response = text(event.get(names::APPLICATION_RESPONSE));
    CallEventKind::Executed { application, application_uuid, response }
}

/// Which step of the call's flow an execution is.
fn step_and_epoch(call: &str, event: Event<'_>) -> Option<(u32, u64)> {
    parse_step_uuid(call, &event.get(names::APPLICATION_UUID)?.text())
}

pub(super) fn text(value: Option<Value<'_>>) -> String {
    value.map(|value| bounded(value.text())).unwrap_or_default()
}

#[cfg(test)]
#[path = "table_tests.rs"]
pub(super) mod tests;
