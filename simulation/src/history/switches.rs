//! What happens to the calls and the gates of the switches.

use std::collections::BTreeMap;

use fipple_emulator::ConnectionId;
use fipple_emulator::journal::Entry;
use fipple_emulator::ledger::HungUpBy;

use super::{Event, Kind, note};
use crate::engine::{Place, Seen};

/// Turns the journals of the switches into events.
#[derive(Default)]
pub(crate) struct Switches {
    /// The ID of the node that holds each switch's gate; empty for none.
    holders: BTreeMap<usize, String>,
}

impl Switches {
    pub(crate) fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) {
        let machine = Place::Switch(seen.switch);
        let gate = seen.state.hash_value("fipple", &format!("gate.{}", seen.state.core_uuid()));
        let holder = gate.and_then(|gate| gate.split('.').next()).unwrap_or_default();
        let known = self.holders.entry(seen.switch).or_default();
        if known != holder {
            holder.clone_into(known);
            let holder = if holder.is_empty() { "no node" } else { holder };
            note(
                Event::new(Kind::Gate, machine, "", format!("{holder} holds the gate")).at(seen.at),
            );
        }
        if let Some(event) = event_of(seen, entry) {
            note(event.at(seen.at));
        }
    }
}

fn event_of(seen: &Seen<'_>, entry: &Entry) -> Option<Event> {
    let event = |kind: Kind, leg: &str, name: &str, text: String| {
        Some(
            Event::new(kind, Place::Switch(seen.switch), name, format!("{leg}: {text}")).about(leg),
        )
    };
    let by = |connection: &Option<ConnectionId>| {
        let node = connection.and_then(|connection| seen.node_of(connection));
        node.map_or_else(|| "the switch".to_owned(), |node| Place::Node(node).to_string())
    };
    match entry {
        Entry::Created { uuid, outbound } => {
            let leg = seen.state.ledger().call(uuid)?;
            let caller = if *outbound { "the switch" } else { &leg.caller };
            event(Kind::Call, uuid, &leg.destination, format!("{caller} calls {}", leg.destination))
        }
        Entry::Answered { uuid } => event(Kind::Answer, uuid, "", "answered".to_owned()),
        Entry::Started { uuid, application, argument, .. } => {
            let is_routine = application == "multiset" || argument.starts_with("fipple_step.lua");
            let text = format!("starts {application} {argument}");
            Some(event(Kind::Application, uuid, application, text)?.routine_if(is_routine))
        }
        Entry::StepRan { uuid, run } => {
            let (step, epoch, sender) = (run.step, run.epoch, by(&run.connection));
            let mut text =
                format!("step {step} runs: {}, from {sender} in epoch {epoch}", run.application);
            if run.current_epoch != epoch {
                text += &format!(", while the call is in epoch {}", run.current_epoch);
            }
            event(Kind::Step, uuid, "runs", text)
        }
        Entry::CommandRan { uuid, run } => {
            let fate = if run.refused { "fails" } else { "runs" };
            let text = format!("the command {} {fate}, from {}", run.command, by(&run.connection));
            event(Kind::Step, uuid, "command", text)
        }
        Entry::StepTold { uuid, verdict } => {
            let what = match &verdict.key {
                Some(key) => format!("command {key}"),
                None => format!("step {}", verdict.step),
            };
            let text = format!("{what} of epoch {} reports: {}", verdict.epoch, verdict.result);
            event(Kind::Step, uuid, &verdict.result, text)
        }
        Entry::EpochSet { uuid, change } => {
            let text = format!("{} sets epoch {}", by(&change.connection), change.epoch);
            Some(
                event(Kind::Epoch, uuid, &change.epoch.to_string(), text)?
                    .routine_if(change.epoch == 0),
            )
        }
        Entry::HungUp { uuid, cause, by: who } => {
            let who = match who {
                HungUpBy::Controller(connection) => by(connection),
                HungUpBy::Remote => "the far end".to_owned(),
                HungUpBy::Switch => "the switch".to_owned(),
            };
            event(Kind::Hangup, uuid, cause, format!("{who} hangs up, {cause}"))
        }
        _ => None,
    }
}
