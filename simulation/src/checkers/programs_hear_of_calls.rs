//! A program that listens at any full member gets events for each leg, or a notice that events are
//! missing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;

use super::{Checker, Finding, Rest, Sample, Verdict};
use crate::engine::{Place, Seen};

/// How long the other nodes need to learn that somebody listens.
const BEGINNING: Duration = Duration::from_secs(10);

/// How long an event can take, also if a node has to attach to the switch first.
const DELIVERY: Duration = Duration::from_secs(30);

/// A program may learn of a gap a little before the event that is missing, once a second.
const SAMPLED: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct ProgramsHearOfCalls {
    legs: BTreeMap<String, Time>,
    programs: BTreeMap<usize, Program>,
}

/// A program, since it or its node was started last.
struct Program {
    since: Time,
    legs: BTreeSet<String>,
    /// When it was last told that events are missing.
    missed: Option<Time>,
}

impl Checker for ProgramsHearOfCalls {
    fn invariant(&self) -> &'static str {
        "programs hear of calls"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        if let Entry::Created { uuid, .. } = entry {
            self.legs.insert(uuid.to_string(), seen.at);
        }
        Ok(())
    }

    fn sampled(&mut self, sample: &Sample) -> Verdict {
        for (name, leg) in &sample.heard {
            if name == "begins" {
                let program = Program { since: sample.at, legs: BTreeSet::new(), missed: None };
                self.programs.insert(sample.node, program);
            }
            let Some(program) = self.programs.get_mut(&sample.node) else { continue };
            match name.as_str() {
                "missed" => program.missed = Some(sample.at),
                "channel_create" => drop(program.legs.insert(leg.clone())),
                _ => {}
            }
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        // An edge only hears of its own switches.
        let is_full = |node: usize| rest.office.iter().any(|(full, _)| *full == node);
        for (node, program) in self.programs.iter().filter(|(node, _)| is_full(**node)) {
            let is_told = |at: Time| program.missed.is_some_and(|missed| missed + SAMPLED >= at);
            let missing = self.legs.iter().find(|(leg, at)| {
                program.since + BEGINNING <= **at
                    && **at + DELIVERY <= rest.world.now()
                    && !program.legs.contains(*leg)
                    && !is_told(**at)
            });
            if let Some((leg, at)) = missing {
                return Err(Finding::new(format!(
                    "a program at {} did not hear of leg {leg}, which began at {:.1} s",
                    Place::Node(*node),
                    at.0 as f64 / 1e6
                )));
            }
        }
        Ok(())
    }
}
