//! A client that listens at any full member hears each leg begin, answer and end.
//!
//! An event may be lost only in a takeover of its switch, or to a fault between the attached node
//! and the client's. The client must then get a `missed` by the time that switch's events resume.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;

use super::control::{Control, RECONNECTED, SharedControl};
use super::outages::before;
use super::{Checker, Finding, Rest, Sample, Verdict};
use crate::cases::{self, NOT_DUE};
use crate::engine::{NodeState, Place, Seen};
use crate::groups::CUT_OFF;

const RULE: &str = "programs hear of calls";

/// How long the other nodes need to learn that somebody listens.
const BEGINNING: Duration = Duration::from_secs(10);

/// How long an event or a notice can take after the last fault.
const DELIVERY: Duration = Duration::from_secs(30);

/// Clients are read once a second, and events can overtake each other.
const SAMPLED: Duration = Duration::from_secs(2);

/// An event's name, and its leg.
type Event = (String, String);

pub(super) struct ProgramsHearOfCalls {
    control: SharedControl,
    /// The switch and the time of each event.
    events: BTreeMap<Event, (usize, Time)>,
    /// Legs with the same UUID on two switches: both sides of a partition have placed the call.
    twins: BTreeSet<String>,
    clients: Vec<Client>,
}

/// A client, from one start of its node to the next.
#[derive(Default)]
struct Client {
    node: usize,
    since: Time,
    /// When its node was last seen working.
    until: Time,
    heard: BTreeMap<Event, Time>,
    /// When it was told that events are missing.
    notices: Vec<Time>,
}

/// Whether a switch may have had no node to read an event.
fn is_in_takeover(control: &Control, switch: usize, at: Time) -> bool {
    let step = control.step_limit(switch, (before(at, RECONNECTED), at));
    let around = (before(at, step), at + step);
    control.was_unattended(switch, around) || control.has_changed_hands(switch, around)
}

impl ProgramsHearOfCalls {
    pub(super) fn new(control: SharedControl) -> Self {
        Self { control, events: BTreeMap::new(), twins: BTreeSet::new(), clients: Vec::new() }
    }

    /// Why a client may lack an event, or why it must not. `steady` has the switch, the time and
    /// the arrival of the events that it has heard outside takeovers.
    fn excuse(
        &self,
        client: &Client,
        steady: &[(usize, Time, Time)],
        (switch, at): (usize, Time),
        rest: &Rest<'_>,
    ) -> Result<&'static str, &'static str> {
        let control = self.control.borrow();
        let arrival = at + control.step_limit(switch, (at, at));
        let is_listening = client.until + SAMPLED > rest.world.now();
        let too_early = if is_listening { NOT_DUE } else { "stopped listening" };
        if arrival > client.until {
            return Ok(too_early);
        }
        let period = (before(at, RECONNECTED + BEGINNING), arrival);
        let is_apart = control.holders(switch, (at, arrival)).any(|holder| {
            control.outages.any(period, |it| control.outages.separates(it, holder, client.node))
        });
        let reason = match is_in_takeover(&control, switch, at) {
            true => "takeover",
            false if is_apart => "nodes cut off",
            false => return Err("no fault was in its way"),
        };
        let later = steady.iter().filter(|(of, fired, _)| *of == switch && *fired > at + SAMPLED);
        let resumed = later.map(|(.., heard)| *heard + SAMPLED).min();
        let due = resumed.unwrap_or(at.max(rest.quiet_since) + DELIVERY);
        let group = rest.groups.with(Place::Node(client.node));
        if client.notices.iter().any(|notice| (before(at, SAMPLED)..=due).contains(notice)) {
            Ok(reason)
        } else if resumed.is_none() && group.is_none_or(|it| !it.switches.contains(&switch)) {
            Ok(CUT_OFF)
        } else if due > client.until {
            Ok(too_early)
        } else {
            Err("it was not told of the gap in time")
        }
    }

    fn judge(&self, client: &Client, rest: &Rest<'_>) -> Verdict {
        let steady = client.heard.iter().filter_map(|(event, heard)| {
            let (switch, at) =
                *self.events.get(event).filter(|_| !self.twins.contains(&event.1))?;
            (!is_in_takeover(&self.control.borrow(), switch, at)).then_some((switch, at, *heard))
        });
        let steady: Vec<_> = steady.collect();
        let listened = client.since + BEGINNING..=client.until;
        for (event, &(switch, at)) in self.events.iter().filter(|it| listened.contains(&it.1.1)) {
            let excuse = (!client.heard.contains_key(event))
                .then(|| self.excuse(client, &steady, (switch, at), rest));
            cases::count(RULE, excuse.and_then(Result::ok));
            if let (Some(Err(why)), (name, leg)) = (excuse, event) {
                return Err(Finding::new(format!(
                    "a client at {} did not get the {name} of leg {leg} on {} at {:.1} s: {why}",
                    Place::Node(client.node),
                    Place::Switch(switch),
                    at.0 as f64 / 1e6
                )));
            }
        }
        Ok(())
    }
}

impl Checker for ProgramsHearOfCalls {
    fn invariant(&self) -> &'static str {
        RULE
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        let (name, leg) = match entry {
            Entry::Created { uuid, .. } => ("channel_create", uuid),
            Entry::Answered { uuid } => ("channel_answer", uuid),
            // A switch that dies sends nothing, so these legs need a notice.
            Entry::HungUp { uuid, .. } => ("channel_destroy", uuid),
            _ => return Ok(()),
        };
        // A leg that is recovered after a crash has its events a second time.
        let event = self.events.entry((name.to_owned(), leg.to_string()));
        if event.or_insert((seen.switch, seen.at)).0 != seen.switch {
            self.twins.insert(leg.to_string());
        }
        Ok(())
    }

    fn sampled(&mut self, sample: &Sample) -> Verdict {
        let Sample { node, at, .. } = *sample;
        // An edge only hears of its own switches.
        if !self.control.borrow().outages.full_members.contains(&node) {
            return Ok(());
        }
        if sample.heard.iter().any(|(name, _)| name == "begins") {
            self.clients.push(Client { node, since: at, ..Client::default() });
        }
        let Some(client) = self.clients.iter_mut().rfind(|it| it.node == node) else {
            return Ok(());
        };
        if sample.state == NodeState::Up {
            client.until = at;
        }
        for event in &sample.heard {
            if event.0 == "missed" {
                client.notices.push(at);
            } else {
                client.heard.entry(event.clone()).or_insert(at);
            }
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        self.clients.iter().try_for_each(|client| self.judge(client, rest))
    }
}
