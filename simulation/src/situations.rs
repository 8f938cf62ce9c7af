//! Situations that runs should reach. A sweep that never reaches one proves nothing about it.

use std::collections::{BTreeMap, BTreeSet};

use fipple_emulator::hearing::Heard;
use fipple_emulator::journal::Entry;

use crate::engine::{NodeState, Seen, World};
use crate::flows::FALLBACK_REACHED;
use crate::office::EMERGENCY;

/// A situation, and how to recognize it after something has happened to a leg.
type Situation = (&'static str, fn(&Moment<'_>) -> bool);

const SITUATIONS: [Situation; 19] = [
    ("a takeover", |it| it.is_takeover),
    ("a takeover during a transfer", |it| {
        it.is_takeover && it.has("fipple_actor") && !matches!(it.hears(), Heard::Leg(_))
    }),
    ("a takeover while a phone rings", |it| {
        it.is_takeover && it.runs("bridge", "") && !matches!(it.hears(), Heard::Leg(_))
    }),
    ("a takeover during a conversation", |it| {
        it.is_takeover && matches!(it.hears(), Heard::Leg(_))
    }),
    ("a takeover while a caller enters digits", |it| it.is_takeover && it.runs("read", "")),
    ("a takeover during a recording", |it| it.is_takeover && it.runs("record", "")),
    ("a takeover of a prepaid call", |it| it.is_takeover && it.runs("bridge", "fipple_payers")),
    ("a takeover during a stream", |it| it.is_takeover && it.runs("lua", "fipple_stream.lua")),
    ("a takeover of a parked call", |it| it.is_takeover && it.runs("valet_park", "")),
    ("a takeover of a queued call", |it| it.is_takeover && it.runs("fifo", "")),
    ("a takeover during a conference", |it| it.is_takeover && it.runs("conference", "")),
    ("a second takeover of one call", |it| it.is_takeover && it.takeovers > 1),
    ("a step of a former owner is refused", |it| it.reports("stale")),
    ("a repeated step or command is refused", |it| it.reports("duplicate")),
    (
        "a call goes to the fallback",
        |it| matches!(it.entry, Entry::Started { argument, .. } if argument == FALLBACK_REACHED),
    ),
    ("a new call while all nodes are down", |it| it.arrives() && it.are_all_down),
    ("an emergency call while all nodes are down", |it| {
        let leg = it.seen.state.ledger().call(it.leg);
        it.arrives() && it.are_all_down && leg.is_some_and(|leg| leg.destination == EMERGENCY)
    }),
    ("a caller hangs up while all nodes are down", |it| {
        matches!(it.entry, Entry::HungUp { .. }) && it.are_all_down
    }),
    ("a step after the switch has recovered the call", |it| {
        matches!(it.entry, Entry::StepRan { .. }) && it.has("recovered")
    }),
];

/// The names of all situations.
pub fn situations() -> impl Iterator<Item = &'static str> {
    SITUATIONS.iter().map(|(name, _)| *name)
}

/// Something that has just happened to a leg.
struct Moment<'a> {
    seen: &'a Seen<'a>,
    entry: &'a Entry,
    leg: &'a str,
    /// Whether a node has raised the epoch of a call that had an owner.
    is_takeover: bool,
    takeovers: u64,
    are_all_down: bool,
}

impl Moment<'_> {
    fn has(&self, variable: &str) -> bool {
        self.seen.state.channel_variable(self.leg, variable).is_some_and(|value| !value.is_empty())
    }

    fn hears(&self) -> Heard {
        self.seen.state.hears(self.leg)
    }

    fn runs(&self, application: &str, in_argument: &str) -> bool {
        let all =
            self.seen.state.ledger().call(self.leg).into_iter().flat_map(|leg| &leg.executions);
        let mut running = all.filter(|one| one.ended.is_none());
        running.any(|one| one.application == application && one.argument.contains(in_argument))
    }

    fn reports(&self, result: &str) -> bool {
        matches!(self.entry, Entry::StepTold { verdict, .. } if verdict.result == result)
    }

    fn arrives(&self) -> bool {
        matches!(self.entry, Entry::Created { outbound: false, .. })
    }
}

/// The situations that a run has reached.
#[derive(Default)]
pub(crate) struct Reached {
    names: BTreeSet<&'static str>,
    /// The scripts that have run on any switch.
    pub(crate) scripts: BTreeSet<String>,
    /// The epoch of each living leg, and its number of takeovers.
    epochs: BTreeMap<String, (u64, u64)>,
    are_all_down: bool,
}

impl Reached {
    /// A fault has begun or ended.
    pub(crate) fn faulted(&mut self, world: &World) {
        let is_down = |node| matches!(world.node_state(node), NodeState::Off | NodeState::Ended(_));
        self.are_all_down = (0..world.node_count()).all(is_down);
    }

    pub(crate) fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) {
        let (mut is_takeover, mut takeovers) = (false, 0);
        let leg = match entry {
            Entry::EpochSet { uuid, change } => {
                let (epoch, count) = self.epochs.entry(uuid.to_string()).or_default();
                is_takeover = (1..change.epoch).contains(epoch);
                takeovers = *count + u64::from(is_takeover);
                (*epoch, *count) = (change.epoch, takeovers);
                uuid
            }
            Entry::Ended { uuid } => {
                self.epochs.remove(&**uuid);
                uuid
            }
            Entry::Created { uuid, .. }
            | Entry::Started { uuid, .. }
            | Entry::StepRan { uuid, .. }
            | Entry::StepTold { uuid, .. }
            | Entry::HungUp { uuid, .. } => uuid,
            Entry::ScriptRan { name } => {
                self.scripts.insert(name.clone());
                return;
            }
            _ => return,
        };
        let are_all_down = self.are_all_down;
        let moment = Moment { seen, entry, leg, is_takeover, takeovers, are_all_down };
        let reached = SITUATIONS.iter().filter(|(_, is_reached)| is_reached(&moment));
        self.names.extend(reached.map(|(name, _)| name));
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.names.iter().map(ToString::to_string).collect()
    }
}
