//! Failure detection: members probe each other, following SWIM.
//!
//! The members form a ring, ordered by their random ids, and each watches its successors. So every
//! member has the same number of watchers, without any coordination. In each answer a member says
//! when it wants the next ping, so that its watchers take turns.
//!
//! A member that misses a ping is checked: pinged repeatedly, both directly and through others. If
//! nothing comes back it is declared down, and every member is notified until it acknowledges. The
//! accused can refute this with a higher incarnation, and a node that has just heard from it
//! ignores the accusation. Only full members are trusted about others, and not right after they
//! were down themselves. Any other report just makes the receiver check for itself.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;

use crate::NodeId;
use crate::peer::ProbeMessage;

/// The tick interval while a member is suspected, in milliseconds; each tick pings it. Otherwise
/// the prober ticks when the next ping is due.
pub const PROBE_TICK_MS: u64 = 50;

/// How many members watch each member. Three see the same death independently, and any of them may
/// be lost.
pub const PROBE_WATCHERS: usize = 3;

/// The interval in which a member is pinged, by one of its watchers or another, in milliseconds.
/// Each waits as long for the answer, or two round trips if that is longer, and then begins a
/// check.
pub const PROBE_INTERVAL_MS: u64 = 250;

/// How long it takes until all watchers of a member have had their turn, in milliseconds. Nobody
/// waits longer until the next ping, whatever a member asks for.
pub const PROBE_TURNS_MS: u64 = PROBE_WATCHERS as u64 * PROBE_INTERVAL_MS;

/// How long a check lasts, in milliseconds, or four round trips if that is longer. Together with
/// the preceding interval, a node frozen for less than 0.65 s is never declared dead, and a death
/// is known everywhere within 1 s; an interval later if the watcher whose turn it is dies too. At
/// 5% loss each way all eight pings and eight questions of a check are lost once in 10^12 times.
pub const PROBE_CHECK_MS: u64 = 400;

/// The longest round trip that is allowed for, in milliseconds: one over a satellite.
pub const PROBE_ROUND_TRIP_MAX_MS: u64 = 600;

/// The interval between two pings of a member that is down or was never heard, in milliseconds.
pub const PROBE_DOWN_INTERVAL_MS: u64 = 1_000;

/// A node ignores an accusation if it heard from the accused within this time, in milliseconds. A
/// member that is really down has been silent for longer.
pub const PROBE_RECENT_MS: u64 = 400;

/// How long a member that was down is not believed about others, in milliseconds. If it was cut
/// off, it has missed their answers, and repeats its accusations for this long.
const PROBE_RETURN_MS: u64 = PROBE_RUMOUR_REPEATS as u64 * PROBE_INTERVAL_MS;

/// How many times an unacknowledged accusation or refutation is sent, one interval apart. At 5%
/// loss each way ten in a row are lost once in 10^10 times.
pub const PROBE_RUMOUR_REPEATS: u32 = 10;

/// Pings on behalf of others that may be under way: eight for each of a few members that die at
/// once.
pub const PROBE_RELAYS: usize = 64;

/// An edge's share of those, enough for one dead member. Otherwise a stolen edge could crowd out
/// all other requests.
pub const PROBE_EDGE_RELAYS: usize = 8;

/// The timeout of such a ping, in milliseconds: on most links, longer than the requester waits.
pub const PROBE_RELAY_MS: u64 = 1_000;

/// How long a member known only from gossip has to make contact before it is declared down, in
/// milliseconds. A dial takes a second, and a lost one another.
pub const PROBE_UNHEARD_MS: u64 = 5_000;

/// How long a member that cannot be dialled may be silent before it is checked, in milliseconds:
/// longer than its watchers need to notify all members.
pub const PROBE_UNREACHED_MS: u64 = 10_000;

/// An input to the prober.
#[derive(Clone, Debug)]
pub enum Input {
    /// Time has passed. To be given when [`Prober::next_tick_ms`] says, or more often.
    Tick,
    /// A member's signed facts announced it, or a new incarnation of it.
    Joined {
        /// The member.
        node: NodeId,
        /// Its incarnation, which every start and every refutation raises.
        incarnation: u64,
        /// Whether it is a full member, which is believed about others.
        is_full: bool,
    },
    /// The node is no member any longer.
    Forgotten(NodeId),
    /// A probe arrived.
    Received {
        /// From whom, which its connection proves.
        from: NodeId,
        /// The probe.
        message: ProbeMessage,
    },
    /// Anything else arrived from that node.
    Heard(NodeId),
    /// The node itself said that it stops.
    Stopped(NodeId),
    /// Dialling the member got no answer. It may have died without this node being notified, or be
    /// alive where only others reach it.
    Unreached(NodeId),
}

/// An action that the caller must carry out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Send a probe. It may be lost.
    Send {
        /// To whom.
        to: NodeId,
        /// The probe.
        message: ProbeMessage,
    },
    /// A member's verdict has changed.
    Changed {
        /// The member.
        node: NodeId,
        /// The new verdict.
        verdict: Verdict,
    },
    /// This node had to raise its own incarnation, which is to be made known.
    Refuted {
        /// The new one.
        incarnation: u64,
    },
}

/// The prober's verdict on a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It is known from gossip, but has not been heard directly yet.
    Unheard,
    /// It is alive.
    Alive,
    /// It is down.
    Down,
}

/// The machine. All times are milliseconds of any steady clock.
#[derive(Debug)]
pub struct Prober {
    local: NodeId,
    incarnation: u64,
    /// This node's own time, which stops while the node is frozen. After a pause it has answers to
    /// read, and must not declare others dead because of its own delay.
    now_ms: u64,
    /// The clock as of the latest input.
    clock_ms: Option<u64>,
    /// How long the prober is idle from then on, unless an input arrives.
    rest_ms: u64,
    /// This node's time at the latest tick.
    ticked_at_ms: u64,
    members: BTreeMap<NodeId, Member>,
    /// Those that this node watches. None after the members changed.
    watched: Option<BTreeSet<NodeId>>,
    /// News still to be spread, by the member it concerns.
    rumours: BTreeMap<NodeId, Rumour>,
    /// Pings on behalf of others, by their nonce.
    relays: BTreeMap<u32, Relay>,
    next_nonce: u32,
    /// The latest time for which this node has asked for a ping.
    wanted_at_ms: u64,
}

#[derive(Debug)]
struct Member {
    incarnation: u64,
    is_full: bool,
    verdict: Verdict,
    verdict_since_ms: u64,
    /// When it last came back after being down.
    returned_at_ms: Option<u64>,
    heard_at_ms: Option<u64>,
    /// When it is to be pinged next, if it is watched; or by when a ping should have been answered.
    ping_at_ms: u64,
    /// Whether nothing was heard since the latest ping.
    is_silent: bool,
    /// Pings whose answers may still come, the oldest first: their nonces, and when they were sent.
    pings: VecDeque<(u32, u64)>,
    /// How long an answer takes, of late.
    round_trip_ms: u64,
    check: Option<Check>,
    checked_at_ms: u64,
}

/// A member that did not answer, and is given one more chance.
#[derive(Debug)]
struct Check {
    nonce: u32,
    ends_at_ms: u64,
    next_at_ms: u64,
    /// Who is asked to ping it too, one after the other.
    helpers: Vec<NodeId>,
    asked: usize,
}

#[derive(Debug)]
struct Rumour {
    message: ProbeMessage,
    /// The members that have not acknowledged yet.
    untold: BTreeSet<NodeId>,
    left: u32,
    next_at_ms: u64,
}

#[derive(Debug)]
struct Relay {
    target: NodeId,
    asker: NodeId,
    nonce: u32,
    ends_at_ms: u64,
}

impl Prober {
    /// A node without other members. Its incarnation has to be higher than those of its earlier
    /// lives.
    pub fn new(local: NodeId, incarnation: u64) -> Self {
        Self {
            local,
            incarnation,
            now_ms: 0,
            clock_ms: None,
            rest_ms: PROBE_TICK_MS,
            ticked_at_ms: 0,
            members: BTreeMap::new(),
            watched: None,
            rumours: BTreeMap::new(),
            relays: BTreeMap::new(),
            next_nonce: 0,
            wanted_at_ms: 0,
        }
    }

    /// What is thought of a member; none if it is not known.
    pub fn verdict(&self, node: NodeId) -> Option<Verdict> {
        self.members.get(&node).map(|member| member.verdict)
    }

    /// When it has to be given the next tick, on the clock of its inputs. Each of them may change
    /// that.
    pub fn next_tick_ms(&self) -> u64 {
        self.clock_ms.unwrap_or_default() + self.rest_ms
    }

    /// Handles one input and returns the effects.
    pub fn handle(&mut self, clock_ms: u64, input: Input) -> Vec<Effect> {
        let passed_ms = clock_ms.saturating_sub(self.clock_ms.unwrap_or(clock_ms));
        // Only a node that was frozen is this late.
        let is_late = passed_ms > self.rest_ms + PROBE_TICK_MS;
        self.now_ms += if is_late { passed_ms.min(2 * PROBE_TICK_MS) } else { passed_ms };
        self.clock_ms = Some(clock_ms);
        let mut effects = Vec::new();
        match input {
            Input::Tick => self.tick(&mut effects),
            Input::Joined { node, incarnation, is_full } => {
                self.joined(node, incarnation, is_full, &mut effects);
            }
            Input::Forgotten(node) => {
                self.members.remove(&node);
                self.rumours.remove(&node);
                self.watched = None;
            }
            Input::Received { from, message } => self.received(from, message, &mut effects),
            Input::Heard(node) => self.heard(node, &mut effects),
            Input::Stopped(node) => self.stopped(node, &mut effects),
            Input::Unreached(node) => self.unreached(node),
        }
        self.rest_ms = self.until_due_ms();
        effects
    }

    // --- Members ---

    fn joined(&mut self, node: NodeId, incarnation: u64, is_full: bool, effects: &mut Vec<Effect>) {
        if node == self.local {
            return;
        }
        if let Some(member) = self.members.get(&node) {
            // A new life, or a refutation that gossip brought.
            if incarnation > member.incarnation {
                self.alive(node, incarnation, effects);
            }
            return;
        }
        self.members.insert(node, Member::new(incarnation, is_full, self.now_ms));
        self.watched = None;
        self.ping(node, effects);
        self.check(node);
    }

    /// Records that a member was heard. If it was down, it is alive again and is sent the
    /// accusation, so that it refutes it everywhere.
    fn heard(&mut self, node: NodeId, effects: &mut Vec<Effect>) {
        let Some(member) = self.members.get_mut(&node) else { return };
        member.heard_at_ms = Some(self.now_ms);
        member.is_silent = false;
        member.check = None;
        if member.verdict == Verdict::Down {
            let message = ProbeMessage::Down { target: node, incarnation: member.incarnation };
            effects.push(Effect::Send { to: node, message });
        }
        self.judge(node, Verdict::Alive, effects);
    }

    /// Accepts a member's claim that it is alive, direct or relayed.
    fn alive(&mut self, node: NodeId, incarnation: u64, effects: &mut Vec<Effect>) {
        let Some(member) = self.members.get_mut(&node) else { return };
        member.incarnation = incarnation;
        self.judge(node, Verdict::Alive, effects);
    }

    /// The member has announced this itself; its watchers repeat it for nodes that were not
    /// connected.
    fn stopped(&mut self, node: NodeId, effects: &mut Vec<Effect>) {
        match &self.watched {
            Some(watched) if !watched.contains(&node) => self.judge(node, Verdict::Down, effects),
            _ => self.down(node, effects),
        }
    }

    /// Declares a member down and notifies all members, including the accused.
    fn down(&mut self, node: NodeId, effects: &mut Vec<Effect>) {
        let Some(member) = self.members.get(&node) else { return };
        let message = ProbeMessage::Down { target: node, incarnation: member.incarnation };
        self.judge(node, Verdict::Down, effects);
        self.spread(node, message, effects);
    }

    fn judge(&mut self, node: NodeId, verdict: Verdict, effects: &mut Vec<Effect>) {
        let Some(member) = self.members.get_mut(&node) else { return };
        if member.verdict == verdict {
            return;
        }
        if member.verdict == Verdict::Down {
            member.returned_at_ms = Some(self.now_ms);
        }
        member.verdict = verdict;
        member.verdict_since_ms = self.now_ms;
        member.check = None;
        member.is_silent = false;
        member.ping_at_ms = self.now_ms;
        self.watched = None;
        // What was said of it is not true any longer.
        self.rumours.remove(&node);
        effects.push(Effect::Changed { node, verdict });
    }

    /// Asks others about a member, because news of its death or return may have missed this node.
    fn unreached(&mut self, node: NodeId) {
        let Some(member) = self.members.get(&node) else { return };
        let old = |since_ms: u64| self.now_ms.saturating_sub(since_ms) >= PROBE_UNREACHED_MS;
        let since = [Some(member.verdict_since_ms), Some(member.checked_at_ms), member.heard_at_ms];
        if member.verdict != Verdict::Unheard && since.into_iter().flatten().all(old) {
            self.check(node);
        }
    }

    // --- Messages ---

    fn received(&mut self, from: NodeId, message: ProbeMessage, effects: &mut Vec<Effect>) {
        if let ProbeMessage::Ack { nonce, .. } = message {
            self.time(from, nonce);
        }
        self.heard(from, effects);
        match message {
            ProbeMessage::Ping { nonce } => {
                let message = ProbeMessage::Ack { nonce, next_ping_ms: Some(self.next_turn_ms()) };
                effects.push(Effect::Send { to: from, message });
            }
            ProbeMessage::Ack { nonce, next_ping_ms } => {
                if let (Some(member), Some(next_ms)) = (self.members.get_mut(&from), next_ping_ms) {
                    member.ping_at_ms =
                        self.now_ms + next_ms.clamp(PROBE_INTERVAL_MS, PROBE_TURNS_MS);
                }
                if let Some(relay) = self.relays.get(&nonce).filter(|relay| relay.target == from) {
                    let message = ProbeMessage::AckFor { target: relay.target, nonce: relay.nonce };
                    effects.push(Effect::Send { to: relay.asker, message });
                    self.relays.remove(&nonce);
                }
            }
            ProbeMessage::PingFor { target, nonce } => self.relay(from, target, nonce, effects),
            ProbeMessage::AckFor { target, nonce } => {
                let check = self.members.get(&target).and_then(|member| member.check.as_ref());
                if check.is_some_and(|check| check.nonce == nonce && check.helpers.contains(&from))
                {
                    self.heard(target, effects);
                }
            }
            ProbeMessage::Down { target, incarnation } => {
                self.accused(from, target, incarnation, effects)
            }
            ProbeMessage::Alive { target, incarnation } => {
                let known = self.members.get(&target);
                let is_believed = from == target || self.is_full(from);
                if is_believed && known.is_some_and(|member| incarnation > member.incarnation) {
                    self.alive(target, incarnation, effects);
                }
                effects.push(Effect::Send {
                    to: from,
                    message: ProbeMessage::Noted { target, incarnation },
                });
            }
            ProbeMessage::Noted { target, incarnation } => {
                if let Some(rumour) =
                    self.rumours.get_mut(&target).filter(|one| one.is_of(incarnation))
                {
                    rumour.untold.remove(&from);
                }
            }
        }
    }

    /// The delay until the pinging watcher's next turn: one interval after all other watchers.
    fn next_turn_ms(&mut self) -> u64 {
        let next_at_ms = self.wanted_at_ms.max(self.now_ms) + PROBE_INTERVAL_MS;
        self.wanted_at_ms = next_at_ms.min(self.now_ms + PROBE_TURNS_MS);
        self.wanted_at_ms - self.now_ms
    }

    /// Updates the round-trip estimate, which rises at once and decays slowly.
    fn time(&mut self, node: NodeId, nonce: u32) {
        let Some(member) = self.members.get_mut(&node) else { return };
        if let Some((_, sent_ms)) = member.pings.iter().find(|(sent, _)| *sent == nonce) {
            let taken_ms = self.now_ms.saturating_sub(*sent_ms).min(PROBE_ROUND_TRIP_MAX_MS);
            member.round_trip_ms = taken_ms.max((7 * member.round_trip_ms + taken_ms) / 8);
        }
    }

    fn relay(&mut self, asker: NodeId, target: NodeId, nonce: u32, effects: &mut Vec<Effect>) {
        let of_asker = self.relays.values().filter(|relay| relay.asker == asker).count();
        let is_too_much = of_asker >= PROBE_EDGE_RELAYS && !self.is_full(asker);
        if !self.members.contains_key(&target) || self.relays.len() >= PROBE_RELAYS || is_too_much {
            return;
        }
        let own_nonce = self.nonce();
        effects.push(Effect::Send { to: target, message: ProbeMessage::Ping { nonce: own_nonce } });
        let ends_at_ms = self.now_ms + PROBE_RELAY_MS;
        self.relays.insert(own_nonce, Relay { target, asker, nonce, ends_at_ms });
    }

    fn is_full(&self, node: NodeId) -> bool {
        self.members.get(&node).is_some_and(|member| member.is_full)
    }

    fn has_just_returned(&self, node: NodeId) -> bool {
        let returned_at_ms = self.members.get(&node).and_then(|member| member.returned_at_ms);
        returned_at_ms.is_some_and(|at_ms| self.now_ms < at_ms + PROBE_RETURN_MS)
    }

    /// Hears `from` say that a member is down.
    fn accused(
        &mut self,
        from: NodeId,
        target: NodeId,
        incarnation: u64,
        effects: &mut Vec<Effect>,
    ) {
        let is_believed = self.is_full(from) && !self.has_just_returned(from);
        if target == self.local {
            // One that this node never had could not be outbid for long.
            if self.is_full(from) || incarnation <= self.incarnation {
                self.refute(from, incarnation, effects);
            }
            return;
        }
        if let Some(member) = self.members.get_mut(&target) {
            if incarnation < member.incarnation {
                // That was an earlier life. The accuser has to look at this one.
                let message = ProbeMessage::Alive { target, incarnation: member.incarnation };
                return effects.push(Effect::Send { to: from, message });
            }
            let since_heard_ms = member.heard_at_ms.map(|at_ms| self.now_ms.saturating_sub(at_ms));
            if member.verdict != Verdict::Down
                && since_heard_ms.is_some_and(|ms| ms < PROBE_RECENT_MS)
            {
                // The accused hears of it, whom the accuser may not reach, and refutes it.
                let message = ProbeMessage::Down { target, incarnation };
                return effects.push(Effect::Send { to: target, message });
            }
            if is_believed {
                member.incarnation = incarnation;
                self.judge(target, Verdict::Down, effects);
            } else if member.verdict == Verdict::Alive && member.check.is_none() {
                self.check(target);
            }
        }
        effects
            .push(Effect::Send { to: from, message: ProbeMessage::Noted { target, incarnation } });
    }

    /// Tells everybody that this node lives; or only the accuser, if the others were told already.
    fn refute(&mut self, accuser: NodeId, incarnation: u64, effects: &mut Vec<Effect>) {
        let told_already = incarnation < self.incarnation;
        if !told_already {
            self.incarnation = incarnation.saturating_add(1);
            effects.push(Effect::Refuted { incarnation: self.incarnation });
        }
        let message = ProbeMessage::Alive { target: self.local, incarnation: self.incarnation };
        if told_already {
            effects.push(Effect::Send { to: accuser, message });
        } else {
            self.spread(self.local, message, effects);
        }
    }

    /// Notifies all live members, and the one concerned, until they acknowledge.
    fn spread(&mut self, about: NodeId, message: ProbeMessage, effects: &mut Vec<Effect>) {
        let is_told = |(node, member): &(&NodeId, &Member)| {
            member.verdict == Verdict::Alive || **node == about || about == self.local
        };
        let untold: BTreeSet<_> =
            self.members.iter().filter(is_told).map(|(node, _)| *node).collect();
        let mut rumour =
            Rumour { message, untold, left: PROBE_RUMOUR_REPEATS, next_at_ms: self.now_ms };
        rumour.tell(self.now_ms, effects);
        self.rumours.insert(about, rumour);
    }

    // --- Time ---

    fn tick(&mut self, effects: &mut Vec<Effect>) {
        let now_ms = self.now_ms;
        self.ticked_at_ms = now_ms;
        self.relays.retain(|_, relay| now_ms < relay.ends_at_ms);
        self.rumours.retain(|_, rumour| {
            rumour.tell(now_ms, effects);
            rumour.left > 0 && !rumour.untold.is_empty()
        });
        let watched = self.watched.take().unwrap_or_else(|| self.choose_watched());
        let nodes: Vec<_> = self.members.keys().copied().collect();
        for node in nodes {
            self.look_at(node, watched.contains(&node), effects);
        }
        // If a verdict changed meanwhile, the watched members are chosen again.
        let verdict_changed = effects.iter().any(|effect| matches!(effect, Effect::Changed { .. }));
        self.watched = (!verdict_changed).then_some(watched);
    }

    /// The time until the next ping, notification or answer is due.
    fn until_due_ms(&self) -> u64 {
        let is_checked = self.members.values().any(|member| member.check.is_some());
        let due_ms = match &self.watched {
            Some(watched) if !is_checked && self.rumours.is_empty() => {
                let is_awaited =
                    |member: &Member| member.verdict == Verdict::Alive && member.is_silent;
                let is_due = |(node, member): &(&NodeId, &Member)| {
                    is_awaited(member) || watched.contains(node)
                };
                self.members.iter().filter(is_due).map(|(_, member)| member.ping_at_ms).min()
            }
            _ => Some(self.ticked_at_ms + PROBE_TICK_MS),
        };
        due_ms.map_or(PROBE_TURNS_MS, |due_ms| due_ms.saturating_sub(self.now_ms))
    }

    /// All members, from the one that follows `node` in the ring of ids.
    fn following(&self, node: NodeId) -> impl Iterator<Item = (&NodeId, &Member)> {
        let after = (Bound::Excluded(node), Bound::Unbounded);
        self.members.range(after).chain(self.members.range(..node))
    }

    /// Those that follow this node, up to the last of [`PROBE_WATCHERS`] that live: so each member,
    /// alive or not, is watched by as many.
    fn choose_watched(&self) -> BTreeSet<NodeId> {
        let mut living = 0;
        let is_near = |(_, member): &(&NodeId, &Member)| {
            let is_near = living < PROBE_WATCHERS;
            living += usize::from(member.verdict == Verdict::Alive);
            is_near
        };
        self.following(self.local).take_while(is_near).map(|(node, _)| *node).collect()
    }

    fn look_at(&mut self, node: NodeId, is_watched: bool, effects: &mut Vec<Effect>) {
        let now_ms = self.now_ms;
        let Some(member) = self.members.get_mut(&node) else { return };
        if let Some(check) = &member.check {
            match (now_ms >= check.ends_at_ms, member.verdict) {
                (false, _) => self.go_on_checking(node, effects),
                (true, Verdict::Alive) => {
                    self.down(node, effects);
                    self.call_the_roll(effects);
                }
                (true, Verdict::Unheard) => self.judge(node, Verdict::Down, effects),
                (true, Verdict::Down) => member.check = None,
            }
            return;
        }
        // The nearest tick, not the one after it.
        if now_ms + PROBE_TICK_MS / 2 < member.ping_at_ms {
            return;
        }
        if member.verdict == Verdict::Alive && member.is_silent {
            self.check(node);
            self.go_on_checking(node, effects);
        } else if is_watched {
            self.ping(node, effects);
        }
    }

    /// Pings all live members after one was found down: many may have failed at once, along with
    /// their watchers, or this node may be the one that is cut off.
    fn call_the_roll(&mut self, effects: &mut Vec<Effect>) {
        let is_due = |member: &Member| {
            member.verdict == Verdict::Alive && member.check.is_none() && !member.is_silent
        };
        let due = self.members.iter().filter(|(_, member)| is_due(member));
        for node in due.map(|(node, _)| *node).collect::<Vec<_>>() {
            self.ping(node, effects);
        }
    }

    /// Begins to check a member: whether it answers anybody.
    fn check(&mut self, node: NodeId) {
        // Those that watch it themselves come last, and edges are asked where there is no full
        // member.
        let alive = self.following(node).filter(|(_, member)| member.verdict == Verdict::Alive);
        let (full, edges): (Vec<_>, Vec<_>) = alive.partition(|(_, member)| member.is_full);
        let helpers = if full.is_empty() { edges } else { full };
        let helpers = helpers.into_iter().map(|(helper, _)| *helper).collect();
        let (nonce, now_ms) = (self.nonce(), self.now_ms);
        let Some(member) = self.members.get_mut(&node) else { return };
        let lasts_ms = match member.verdict {
            Verdict::Alive => PROBE_CHECK_MS.max(4 * member.round_trip_ms),
            Verdict::Unheard | Verdict::Down => PROBE_UNHEARD_MS,
        };
        member.checked_at_ms = now_ms;
        member.check = Some(Check {
            nonce,
            ends_at_ms: now_ms + lasts_ms,
            next_at_ms: now_ms,
            helpers,
            asked: 0,
        });
    }

    /// Pings a member that is being checked, and has one other do so too.
    fn go_on_checking(&mut self, node: NodeId, effects: &mut Vec<Effect>) {
        let now_ms = self.now_ms;
        let Some(member) = self.members.get_mut(&node) else { return };
        let pause_ms =
            if member.verdict == Verdict::Alive { PROBE_TICK_MS } else { PROBE_DOWN_INTERVAL_MS };
        let Some(check) = member.check.as_mut().filter(|check| now_ms >= check.next_at_ms) else {
            return;
        };
        check.next_at_ms = now_ms + pause_ms;
        if !check.helpers.is_empty() {
            let helper = check.helpers[check.asked % check.helpers.len()];
            let message = ProbeMessage::PingFor { target: node, nonce: check.nonce };
            effects.push(Effect::Send { to: helper, message });
            check.asked += 1;
        }
        self.ping(node, effects);
    }

    fn ping(&mut self, node: NodeId, effects: &mut Vec<Effect>) {
        let (nonce, now_ms) = (self.nonce(), self.now_ms);
        let Some(member) = self.members.get_mut(&node) else { return };
        let least_ms = if member.verdict == Verdict::Down {
            PROBE_DOWN_INTERVAL_MS
        } else {
            PROBE_INTERVAL_MS
        };
        member.ping_at_ms = now_ms + least_ms.max(2 * member.round_trip_ms);
        member.is_silent = true;
        // An answer on a far link comes after the next ping.
        member.pings.retain(|(_, sent_ms)| now_ms - sent_ms < 2 * PROBE_ROUND_TRIP_MAX_MS);
        member.pings.push_back((nonce, now_ms));
        effects.push(Effect::Send { to: node, message: ProbeMessage::Ping { nonce } });
    }

    fn nonce(&mut self) -> u32 {
        let nonce = self.next_nonce;
        self.next_nonce = nonce.wrapping_add(1);
        nonce
    }
}

impl Member {
    fn new(incarnation: u64, is_full: bool, now_ms: u64) -> Self {
        Self {
            incarnation,
            is_full,
            verdict: Verdict::Unheard,
            verdict_since_ms: now_ms,
            returned_at_ms: None,
            heard_at_ms: None,
            ping_at_ms: now_ms,
            is_silent: false,
            pings: VecDeque::new(),
            round_trip_ms: 0,
            check: None,
            checked_at_ms: now_ms,
        }
    }
}

impl Rumour {
    /// Notifies the members that have not acknowledged, if that is due.
    fn tell(&mut self, now_ms: u64, effects: &mut Vec<Effect>) {
        if now_ms < self.next_at_ms || self.left == 0 {
            return;
        }
        self.left -= 1;
        self.next_at_ms = now_ms + PROBE_INTERVAL_MS;
        effects.extend(
            self.untold.iter().map(|to| Effect::Send { to: *to, message: self.message.clone() }),
        );
    }

    fn is_of(&self, noted: u64) -> bool {
        match self.message {
            ProbeMessage::Down { incarnation, .. } | ProbeMessage::Alive { incarnation, .. } => {
                incarnation == noted
            }
            _ => false,
        }
    }
}
