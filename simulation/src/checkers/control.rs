//! Which nodes each call depends on, and for how long a fault of theirs may hold it up.
//!
//! A step travels from the call's owner to the node that holds the gate, and on to the switch. Only
//! a fault on that path excuses a delay, and only until a takeover should have bypassed it. Owners
//! and gate holders are read from the switches, never from the nodes.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use fipple::limits::{
    OWNER_ANSWER_MS, OWNER_MISSED_MAX, OWNERS_ASKED_MS, SWITCH_REPLY_LONGEST_MS,
    SWITCH_REPLY_TIMEOUT_MS, TAKEOVER_WORST_MS,
};
use fipple_emulator::journal::Entry;
use fipple_emulator::{Switch, Time};
use fipple_protocol::call::Flow;

use super::gate_holder;
use super::outages::{Outages, Period, before};
use crate::engine::{NodeIds, NodeState, Place, Seen, World};
use crate::scenario::{Fault, Scenario};

/// How long a step may take to arrive over a healthy path: enough for the owner to time out and ask
/// again twice, after 2 s each.
const STEP: Duration = Duration::from_secs(4);

/// How soon a waiting caller hears something, as docs/operator/failover.md promises.
const COMFORT: Duration = Duration::from_secs(3);

/// From this loss on, a gate holder is sure to notice its bad link. It then hands over in this
/// time, if a node with a good link can hear of it.
const PLAINLY_LOSSY_PPM: u32 = 200_000;
const HANDOVER: Duration = Duration::from_secs(30);

/// How long the takeover from a dead or frozen node takes, as docs/operator/failover.md promises.
const TAKEOVER: Duration = Duration::from_secs(3);

/// How long a takeover takes if the gate holder lives but has lost the switch, or if a second fault
/// delays its successor.
const SLOW_TAKEOVER: Duration = Duration::from_millis(TAKEOVER_WORST_MS);

/// How long the gate holder takes to give up on an owner that lives but is unreachable.
const OWNER_LOST: Duration =
    Duration::from_millis(OWNER_MISSED_MAX as u64 * OWNERS_ASKED_MS + OWNER_ANSWER_MS);

/// How much longer a node waits for a switch after a slow reply, and for how long it does so.
const LONGER_TIMEOUT: Duration =
    Duration::from_millis(SWITCH_REPLY_LONGEST_MS - SWITCH_REPLY_TIMEOUT_MS);
const SLOW_REPLY_REMEMBERED: Duration = Duration::from_secs(60);

/// How long after a repair two nodes may still be out of touch: retransmissions and new connection
/// attempts have backed off meanwhile.
pub(super) const RECONNECTED: Duration = Duration::from_secs(15);

/// The switch's own work for a takeover, at normal speed. `slow_switch` multiplies it.
const SWITCH_WORK: Duration = Duration::from_millis(50);

/// The packets and the script commands, one after the other, between a takeover and the next step.
const PACKETS: u64 = 20;
const SCRIPT_COMMANDS: u64 = 200;

/// [`super::Checks`] updates it before the checkers read it.
pub(super) type SharedControl = Rc<RefCell<Control>>;

/// A time in which a fault may hold up calls.
#[derive(Clone, Copy)]
pub(super) struct Delay {
    pub(super) from: Time,
    pub(super) until: Time,
    pub(super) reason: &'static str,
}

/// The nodes that have had a role, each with the time when it got it.
#[derive(Default)]
struct Succession(Vec<(Option<usize>, Time)>);

impl Succession {
    fn current(&self) -> Option<usize> {
        self.0.last()?.0
    }

    /// Returns whether this is a change.
    fn set(&mut self, node: Option<usize>, at: Time) -> bool {
        let is_new = node != self.current();
        self.0.extend(is_new.then_some((node, at)));
        is_new
    }

    /// Those of a period, each with its term.
    fn during(&self, (from, to): Period) -> impl Iterator<Item = (usize, Period)> {
        let ends = self.0.iter().skip(1).map(|(_, since)| *since).chain([to]);
        let terms = self.0.iter().zip(ends).filter_map(|(&(it, at), end)| Some((it?, (at, end))));
        terms.filter(move |(_, (since, end))| *since <= to && *end >= from)
    }
}

#[derive(Default)]
struct SwitchControl {
    holders: Succession,
    /// The nodes that run and have a good link to the switch.
    able: Vec<usize>,
    /// Why no takeover can help at the moment.
    blocked: Option<&'static str>,
    /// Since when the gate holder has had a plainly lossy link, and a node to hand over to.
    lossy_since: Option<Time>,
    /// These affect all calls.
    delays: Vec<Delay>,
    /// The gate holder is an edge without a full member. These affect the accounts that it lacks.
    isolations: Vec<Delay>,
}

#[derive(Default)]
struct Leg {
    switch: usize,
    owners: Succession,
    has_callflow: bool,
    /// Edges keep no account but the office.
    is_of_other_account: bool,
    /// Its steps come from a web server on the clients' machine.
    has_application: bool,
}

/// The control paths of all calls of a run.
pub(super) struct Control {
    pub(super) outages: Outages,
    /// The nodes that each switch asks about phones.
    pub(super) directories: Vec<Vec<usize>>,
    pub(super) edges_without_office: Vec<usize>,
    /// When each node was last seen starting.
    pub(super) starting: Vec<Time>,
    nodes: usize,
    switches: Vec<SwitchControl>,
    legs: BTreeMap<String, Leg>,
    /// [`STEP`] on this scenario's network and switches.
    step: Duration,
    /// [`COMFORT`] with this scenario's script pauses.
    pub(super) comfort_limit: Duration,
    /// Whether a link without a fault can pass a node's probe, which tolerates no late reply.
    has_clean_links: bool,
}

/// The leg whose state an entry changes.
pub(super) fn leg_of(entry: &Entry) -> Option<&str> {
    match entry {
        Entry::Created { uuid, .. }
        | Entry::Answered { uuid }
        | Entry::Hears { uuid }
        | Entry::Started { uuid, .. }
        | Entry::Completed { uuid, .. }
        | Entry::StepRan { uuid, .. }
        | Entry::StepTold { uuid, .. }
        | Entry::EpochSet { uuid, .. }
        | Entry::HungUp { uuid, .. }
        | Entry::Ended { uuid } => Some(uuid),
        _ => None,
    }
}

/// The loss on a link while it has the fault `bad_link`: that of the latest, if it has several.
fn loss_ppm(outages: &Outages, one: Place, other: Place, now: Time) -> Option<u32> {
    let present = outages.during((now, now)).filter(|it| it.ended.is_none());
    let losses = present.filter_map(|it| match &it.fault {
        Fault::BadLink { quality, .. } if it.fault.degrades(one, other) => Some(quality.loss_ppm),
        _ => None,
    });
    losses.last()
}

impl Control {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let edges = scenario.edges.iter().filter(|_| !scenario.edges_keep_office);
        // Each percent of packet loss gets a second for retransmissions.
        let pauses_ms = SCRIPT_COMMANDS * scenario.script_pause_ms;
        let slower_ms = PACKETS * scenario.network.latency_max_ms
            + pauses_ms
            + u64::from(scenario.network.loss_ppm) / 10;
        Self {
            outages: Outages::new(scenario),
            directories: (0..scenario.switches).map(|it| scenario.directory_nodes(it)).collect(),
            edges_without_office: edges.map(|number| number - 1).collect(),
            starting: vec![Time(0); scenario.nodes],
            nodes: scenario.nodes,
            switches: (0..scenario.switches).map(|_| SwitchControl::default()).collect(),
            legs: BTreeMap::new(),
            step: STEP + Duration::from_millis(slower_ms),
            comfort_limit: COMFORT + Duration::from_millis(pauses_ms),
            has_clean_links: scenario.network.loss_ppm <= 1_000
                && scenario.network.latency_max_ms < 100,
        }
    }

    pub(super) fn faulted(&mut self, now: Time, fault: &Fault, begins: bool) {
        self.outages.faulted(now, fault, begins);
        for number in 0..self.switches.len() {
            let SwitchControl { holders, able, .. } = &self.switches[number];
            let matters = match holders.current().filter(|holder| able.contains(holder)) {
                Some(holder) => fault.disturbs(Place::Node(holder), Place::Switch(number)),
                None => self.delays_successor(fault, number),
            };
            if matters {
                self.allow_takeover(number, now);
            }
        }
    }

    /// Is called once a second, and after each fault and repair.
    pub(super) fn looked(&mut self, world: &World) {
        let now = world.now();
        for node in (0..self.nodes).filter(|it| world.node_state(*it) == NodeState::Starting) {
            self.starting[node] = now;
        }
        let is_up = |node: usize| world.node_state(node) == NodeState::Up;
        for number in 0..self.switches.len() {
            let (outages, place) = (&self.outages, Place::Switch(number));
            let reaches =
                |node, to| is_up(node) && !outages.has(|it| it.disturbs(Place::Node(node), to));
            let control = &mut self.switches[number];
            let routed = (0..self.nodes).filter(|node| world.has_route(*node, number));
            control.able = routed.filter(|node| reaches(*node, place)).collect();
            let holder = control.holders.current();
            if let Some(edge) = holder.filter(|it| !outages.full_members.contains(it))
                && !outages.full_members.iter().any(|full| reaches(*full, Place::Node(edge)))
            {
                let reason = "edge cut off";
                control.isolations.push(Delay { from: now, until: now + RECONNECTED, reason });
            }
            let holder_loss_ppm =
                holder.and_then(|it| loss_ppm(outages, Place::Node(it), place, now));
            let can_hand_over = self.has_clean_links
                && !outages
                    .has(|it| matches!(it, Fault::SlowSwitch { .. } | Fault::FullDisk { .. }))
                && holder.is_some_and(|holder| {
                    let hears_of_it =
                        |it: &usize| !outages.has(|f| outages.separates(f, *it, holder));
                    control.able.iter().any(hears_of_it)
                });
            let must_hand_over = can_hand_over && holder_loss_ppm >= Some(PLAINLY_LOSSY_PPM);
            control.lossy_since = must_hand_over.then(|| control.lossy_since.unwrap_or(now));
            let is_overdue = control.lossy_since.is_some_and(|since| now > since + HANDOVER);
            let blocked = match control.able.is_empty() || world.switch(number).is_none() {
                true => Some("no node in reach"),
                false => (holder_loss_ppm.is_some() && !is_overdue).then_some("bad link"),
            };
            if let Some(reason) = std::mem::replace(&mut control.blocked, blocked).or(blocked) {
                control.delays.push(Delay { from: now, until: now + SLOW_TAKEOVER, reason });
            }
            let Some(switch) = world.switch(number) else { continue };
            for uuid in switch.living_channels() {
                self.note_owner((number, switch), uuid, world.node_ids(), now);
            }
        }
    }

    pub(super) fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) {
        if let Some(uuid) = leg_of(entry) {
            self.note_owner((seen.switch, seen.state), uuid, seen.node_ids, seen.at);
        }
        if matches!(entry, Entry::Command { .. } | Entry::HungUp { .. }) {
            let holder = gate_holder(seen.state).and_then(|id| seen.node_ids.get(&id).copied());
            self.note_holder(seen.switch, holder, seen.at);
        }
    }

    fn note_owner(&mut self, at: (usize, &Switch), uuid: &str, ids: &NodeIds, now: Time) {
        let (leg, (number, switch)) = (self.legs.entry(uuid.to_owned()).or_default(), at);
        leg.switch = number;
        leg.has_callflow |= switch.channel_variable(uuid, "fipple_flow") == Some(Flow::ACCOUNT);
        let account = switch.channel_variable(uuid, "fipple_account").unwrap_or_default();
        leg.is_of_other_account |= !["", "office"].contains(&account);
        leg.has_application |= account == crate::applications::ACCOUNT;
        if let Some(id) = switch.channel_variable(uuid, "fipple_owner") {
            leg.owners.set(ids.get(id).copied(), now);
        }
    }

    fn note_holder(&mut self, switch: usize, holder: Option<usize>, now: Time) {
        let control = &mut self.switches[switch];
        if !control.holders.set(holder, now) {
            return;
        }
        if holder.is_some_and(|holder| control.able.contains(&holder)) {
            // All that is left of the takeover is to read the calls and give them owners.
            control.delays.iter_mut().for_each(|it| it.until = it.until.min(now + TAKEOVER));
            control.blocked = None;
        } else {
            self.allow_takeover(switch, now);
        }
    }

    /// Whether a fault can delay the choice of a switch's next gate holder.
    fn delays_successor(&self, fault: &Fault, switch: usize) -> bool {
        (0..self.nodes).any(|node| {
            fault.disturbs(Place::Node(node), Place::Switch(switch))
                || fault.hampers_disk(node)
                || self.outages.hides_member(fault, node)
        })
    }

    /// Excuses a switch's calls for the length of a takeover, if a recent fault explains one.
    fn allow_takeover(&mut self, switch: usize, now: Time) {
        let recent = self.outages.during((before(now, RECONNECTED), now)).map(|it| &it.fault);
        let recent: Vec<_> = recent.filter(|fault| self.delays_successor(fault, switch)).collect();
        let (length, reason) = match recent[..] {
            [] => return,
            [fault] if (0..self.nodes).any(|node| fault.stops(Place::Node(node))) => {
                (TAKEOVER, "attached node down")
            }
            _ if self.has_seemed_slow(switch, now) => (SLOW_TAKEOVER + LONGER_TIMEOUT, "bad link"),
            _ => (SLOW_TAKEOVER, "slow takeover"),
        };
        self.switches[switch].delays.push(Delay { from: now, until: now + length, reason });
    }

    /// Whether the gate holder may have had a slow reply lately.
    fn has_seemed_slow(&self, switch: usize, now: Time) -> bool {
        let Some(holder) = self.switches[switch].holders.current() else { return false };
        let (place, period) = (Place::Node(holder), (before(now, SLOW_REPLY_REMEMBERED), now));
        self.slowness(switch, period) > 0
            || self.outages.during(period).any(|it| {
                let is_late = it.fault.degrades(place, Place::Switch(switch))
                    || it.fault == Fault::Pause { place };
                let has_replies = matches!(it.fault, Fault::BadLink { .. })
                    || it.ended.is_some_and(|ended| ended < now);
                is_late && has_replies
            })
    }

    /// How many times slower than usual a switch was in a period; 0 if it was not.
    pub(super) fn slowness(&self, switch: usize, period: Period) -> u32 {
        let factors = self.outages.during(period).filter_map(|outage| match outage.fault {
            Fault::SlowSwitch { place, times } if place == Place::Switch(switch) => Some(times),
            _ => None,
        });
        factors.max().unwrap_or(0)
    }

    /// Whether a switch was down or frozen in a period.
    pub(super) fn was_stopped(&self, switch: usize, period: Period) -> bool {
        self.outages.any(period, |fault| fault.stops(Place::Switch(switch)))
    }

    /// How long a step may take in a period, beyond any [`Delay`].
    pub(super) fn step_limit(&self, switch: usize, period: Period) -> Duration {
        self.step + SWITCH_WORK * self.slowness(switch, period)
    }

    /// The nodes that held a switch's gate in a period.
    pub(super) fn holders(&self, switch: usize, period: Period) -> impl Iterator<Item = usize> {
        self.switches[switch].holders.during(period).map(|(node, _)| node)
    }

    /// Whether a switch's gate changed hands in a period.
    pub(super) fn has_changed_hands(&self, switch: usize, (from, to): Period) -> bool {
        self.switches[switch].holders.0.iter().any(|(_, at)| (from..=to).contains(at))
    }

    /// Whether a fault may have kept a switch without a working gate holder in a period.
    pub(super) fn was_unattended(&self, switch: usize, (from, to): Period) -> bool {
        self.switches[switch].delays.iter().any(|it| it.from <= to && it.until >= from)
    }

    /// Whether a fault may have kept a node from hearing of some switch in a period.
    pub(super) fn is_any_switch_hidden(&self, node: usize, period: Period) -> bool {
        let is_apart = |to| self.outages.any(period, |it| self.outages.separates(it, node, to));
        (0..self.switches.len()).any(|it| {
            self.was_unattended(it, period)
                || self.slowness(it, period) > 0
                || self.holders(it, period).any(is_apart)
        })
    }

    /// The switch of a leg.
    pub(super) fn switch_of(&self, uuid: &str) -> Option<usize> {
        self.legs.get(uuid).map(|leg| leg.switch)
    }

    /// Whether a leg has had an owner whose disk was full, or had just been.
    pub(super) fn had_full_owner(&self, uuid: &str, now: Time) -> bool {
        let mut owners =
            self.legs.get(uuid).into_iter().flat_map(|it| it.owners.during((Time(0), now)));
        owners.any(|(node, (since, end))| {
            let full = Fault::FullDisk { place: Place::Node(node) };
            self.outages.any((before(since, RECONNECTED), end), |it| *it == full)
        })
    }

    /// Whether, in a period, a fault affected a leg's owners, its gate holders, the node `via`, or
    /// a link of the path. The death of the switch itself does not count.
    pub(super) fn was_path_hit(&self, uuid: &str, via: Option<usize>, period: Period) -> bool {
        let Some(leg) = self.legs.get(uuid) else { return false };
        let holders = || self.holders(leg.switch, period);
        let owners = leg.owners.during(period).map(|(node, _)| node);
        let nodes: Vec<_> = owners.chain(holders()).chain(via).collect();
        self.outages.any(period, |fault| {
            let is_apart = |one| nodes.iter().any(|to| self.outages.separates(fault, one, *to));
            nodes.iter().copied().any(is_apart)
                || holders().any(|it| fault.degrades(Place::Node(it), Place::Switch(leg.switch)))
        })
    }

    /// The times in a period when no node could be expected to take a leg.
    pub(super) fn switch_delays(&self, uuid: &str, (from, to): Period) -> Vec<Delay> {
        let Some(leg) = self.legs.get(uuid) else { return Vec::new() };
        let control = &self.switches[leg.switch];
        let needs_full_member =
            leg.has_callflow && (leg.is_of_other_account || !self.edges_without_office.is_empty());
        let all = control.isolations.iter().filter(|_| needs_full_member).chain(&control.delays);
        all.filter(|it| it.from <= to && it.until >= from).copied().collect()
    }

    /// The times when a leg's owners of a period could not be expected to send steps.
    fn owner_delays(&self, leg: &Leg, period: Period) -> Vec<Delay> {
        let mut delays = Vec::new();
        for (owner, owned) in leg.owners.during(period) {
            for (holder, held) in self.switches[leg.switch].holders.during(period) {
                let (since, end) = (owned.0.max(held.0), owned.1.min(held.1));
                let outages = self.outages.during((before(since, RECONNECTED), end));
                for outage in outages.filter(|_| since <= end) {
                    let (fault, from) = (&outage.fault, outage.began.max(since));
                    let repaired = outage.ended.unwrap_or(end).min(end).max(from);
                    let (until, reason) = match fault {
                        // Callflows read and write documents.
                        Fault::SlowDisk { .. } if leg.has_callflow && fault.hampers_disk(owner) => {
                            (repaired, "slow disk")
                        }
                        _ if leg.has_application
                            && fault.degrades(Place::Node(owner), Place::Client)
                            && !self.outages.separates(fault, owner, holder) =>
                        {
                            (repaired + RECONNECTED, "application cut off")
                        }
                        _ if !self.outages.separates(fault, owner, holder) => continue,
                        _ if fault.stops(Place::Node(owner)) => (from + TAKEOVER, "owner down"),
                        _ if fault.stops(Place::Node(holder)) => {
                            (from + TAKEOVER, "attached node down")
                        }
                        Fault::BadLink { .. } => (repaired + OWNER_LOST, "bad link"),
                        _ => (from + OWNER_LOST, "owner cut off"),
                    };
                    delays.push(Delay { from, until, reason });
                }
            }
        }
        delays
    }

    /// Of the delays that affect a leg in a period, the one that ends last.
    pub(super) fn last_delay(&self, uuid: &str, period: Period) -> Option<Delay> {
        let own = self.owner_delays(self.legs.get(uuid)?, period);
        let all = own.into_iter().chain(self.switch_delays(uuid, period));
        all.filter(|it| it.until >= period.0).max_by_key(|it| it.until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FAULT: Time = Time(20_000_000);

    /// Until when a lasting fault excuses a call on fs1 that node2 owns, while node1 is attached.
    fn excused_until(fault: &Fault) -> Option<Time> {
        let mut control = Control::new(&Scenario::default());
        control.switches[0].able = vec![0, 1, 2];
        control.note_holder(0, Some(0), Time(0));
        control.legs.entry("u".to_owned()).or_default().owners.set(Some(1), Time(0));
        control.faulted(FAULT, fault, true);
        control.last_delay("u", (FAULT, Time(200_000_000))).map(|delay| delay.until)
    }

    #[test]
    fn only_a_fault_on_the_path_excuses_a_call_and_only_for_a_takeover() {
        let [attached, owner, third] = [0, 1, 2].map(Place::Node);
        let cut = |from, to| Fault::CutOneWay { from, to };
        for (fault, length) in [
            (Fault::Kill { place: attached }, Some(TAKEOVER)),
            (Fault::Pause { place: owner }, Some(TAKEOVER)),
            (cut(owner, attached), Some(OWNER_LOST)),
            (cut(attached, Place::Switch(0)), Some(SLOW_TAKEOVER)),
            (Fault::Kill { place: third }, None),
            (Fault::Kill { place: Place::Switch(1) }, None),
            (cut(owner, third), None),
            (cut(owner, Place::Switch(0)), None),
        ] {
            assert_eq!(excused_until(&fault), length.map(|it| FAULT + it), "{fault}");
        }
    }
}
