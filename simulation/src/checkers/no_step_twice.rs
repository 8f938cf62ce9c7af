//! No step of a flow, and no command by REST, runs twice on a call: neither by the marks and keys
//! of the channel when something begins, nor by the names of what runs there, whatever the channel
//! says of it.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use fipple_emulator::journal::Entry;
use fipple_emulator::{ConnectionId, Time};
use fipple_protocol::call::{parse_step_application, parse_step_uuid};

use super::control::SharedControl;
use super::outages::before;
use super::{Checker, Finding, Verdict};
use crate::cases;
use crate::engine::{Place, Seen};

/// The switch, the call, and what ran there.
type Key = (usize, String, What, Told);

pub(super) struct NoStepTwice {
    /// When each step or command of each call began, and by which node.
    begun: BTreeMap<Key, (Time, Option<usize>)>,
    /// When steps ended.
    done: BTreeMap<(usize, String, u32), Time>,
    /// When a call died with its switch. `sofia recover` may bring it back.
    crashed: BTreeMap<(usize, String), Time>,
    /// The calls that it has brought back, each with the time of its first crash.
    recovered: BTreeMap<(usize, String), Time>,
    control: SharedControl,
}

/// How long before a crash a step must have ended for its owner to know: longer than any event of
/// the switch takes.
const KNOWN_AFTER_US: u64 = 1_000_000;

/// How long before a crash the switch may have saved a call, with the owner that it had then.
const SAVED_BEFORE: Duration = Duration::from_secs(60);

/// How it is known that something began.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Told {
    ByMark,
    ByName,
}

/// What is to run once.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum What {
    /// A step, by its number.
    Step(u32),
    /// A command that REST took, by its idempotency key.
    Command(String),
}

impl fmt::Display for What {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Step(number) => write!(f, "step {number}"),
            Self::Command(key) => write!(f, "command {key}"),
        }
    }
}

impl NoStepTwice {
    pub(super) fn new(control: SharedControl) -> Self {
        let (begun, done, crashed, recovered) = Default::default();
        Self { begun, done, crashed, recovered, control }
    }

    fn ran(
        &mut self,
        seen: &Seen<'_>,
        uuid: &str,
        (what, told): (What, Told),
        connection: Option<ConnectionId>,
    ) -> Verdict {
        let node = connection.and_then(|connection| seen.node_of(connection));
        let key = (seen.switch, uuid.to_owned(), what.clone(), told);
        // Only its owner knows how far a recovered call had come.
        let crashed = self.recovered.get(&(seen.switch, uuid.to_owned()));
        let is_forgotten = self.begun.contains_key(&key)
            && crashed.is_some_and(|at| {
                self.control.borrow().was_path_hit(uuid, None, (before(*at, SAVED_BEFORE), seen.at))
            });
        if told == Told::ByName {
            cases::count(self.invariant(), is_forgotten.then_some("recovered without its owner"));
        }
        let first = self.begun.get(&key).copied().filter(|_| !is_forgotten);
        let Some((first, first_node)) = first else {
            self.begun.insert(key, (seen.at, node));
            return Ok(());
        };
        let switch = Place::Switch(seen.switch);
        let names = |node: Option<usize>| {
            node.map_or("no node".into(), |node| Place::Node(node).to_string())
        };
        let (first_name, name) = (names(first_node), names(node));
        Err(Finding::new(format!(
            "{what} of call {uuid} on {switch} ran twice: at {} us from {first_name}, and again \
             from {name}",
            first.0,
        )))
    }

    /// A call has come back after a crash. Steps may run again that had not ended.
    fn came_back(&mut self, seen: &Seen<'_>, uuid: &str, crashed_at: Time) {
        let switch = seen.switch;
        let is_known = |at: &Time| at.0 + KNOWN_AFTER_US < crashed_at.0;
        self.done
            .retain(|(of, call, _), at| (*of, call.as_str()) != (switch, uuid) || is_known(at));
        let done = &self.done;
        self.begun.retain(|(of, call, what, _), _| match what {
            _ if (*of, call.as_str()) != (switch, uuid) => true,
            What::Step(step) => done.contains_key(&(*of, call.clone(), *step)),
            What::Command(_) => false,
        });
        self.recovered.entry((switch, uuid.to_owned())).or_insert(crashed_at);
    }

    fn forget(&mut self, switch: usize, uuid: &str, only_steps: bool) {
        self.done.retain(|(of, call, _), _| (*of, call.as_str()) != (switch, uuid));
        self.begun.retain(|(of, call, what, _), _| {
            (*of, call.as_str()) != (switch, uuid)
                || (only_steps && matches!(what, What::Command(_)))
        });
    }
}

impl Checker for NoStepTwice {
    fn invariant(&self) -> &'static str {
        "no step twice"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        match entry {
            Entry::Started { uuid, application, application_uuid, connection, .. } => {
                match what_is(uuid, application, application_uuid) {
                    Some(what) => self.ran(seen, uuid, (what, Told::ByName), *connection),
                    None => Ok(()),
                }
            }
            Entry::StepRan { uuid, run } => {
                let step = What::Step(u32::try_from(run.step).unwrap_or(u32::MAX));
                self.ran(seen, uuid, (step, Told::ByMark), run.connection)
            }
            // What the switch refused it may be asked again.
            Entry::CommandRan { uuid, run } if !run.refused => match &run.key {
                Some(key) => {
                    self.ran(seen, uuid, (What::Command(key.clone()), Told::ByMark), run.connection)
                }
                None => Ok(()),
            },
            // The call came back to fipple's extension, and starts its flow again.
            Entry::FlowBegan { uuid } => {
                self.forget(seen.switch, uuid, true);
                Ok(())
            }
            Entry::Completed { uuid, application_uuid } => {
                if let Some(What::Step(step)) = what_is(uuid, "", application_uuid) {
                    self.done.insert((seen.switch, uuid.to_string(), step), seen.at);
                }
                Ok(())
            }
            Entry::HungUp { uuid, cause: "CRASH", .. } => {
                self.crashed.insert((seen.switch, uuid.to_string()), seen.at);
                Ok(())
            }
            Entry::Created { uuid, .. } => {
                match self.crashed.remove(&(seen.switch, uuid.to_string())) {
                    Some(crashed_at) => self.came_back(seen, uuid, crashed_at),
                    None => self.forget(seen.switch, uuid, false),
                }
                Ok(())
            }
            Entry::Ended { uuid }
                if !self.crashed.contains_key(&(seen.switch, uuid.to_string())) =>
            {
                self.forget(seen.switch, uuid, false);
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

/// What an execution is, by the name that fipple gave it: that of what a script runs, or, where no
/// script checks it, that of the command itself.
fn what_is(uuid: &str, application: &str, application_uuid: &str) -> Option<What> {
    let key = application_uuid.strip_prefix(uuid).and_then(|rest| rest.strip_prefix("-k"));
    if let Some(key) = key {
        return Some(What::Command(format!("k{key}")));
    }
    if let Some(step) = parse_step_application(uuid, application_uuid) {
        // The snippet's wrapper bears the name of what it runs.
        return (application != "execute_extension").then_some(What::Step(step));
    }
    if ["lua", "execute_extension"].contains(&application) {
        return None;
    }
    if let Some(id) = application_uuid.strip_prefix("command-") {
        return Some(What::Command(format!("k{id}")));
    }
    parse_step_uuid(uuid, application_uuid).map(|(step, _)| What::Step(step))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_runs_is_known_by_its_name() {
        let (step, command) = (Some(What::Step(3)), Some(What::Command("k0a".into())));
        for (application, name, expected) in [
            ("playback", "u-3", &step),
            ("playback", "u-3-7", &step),
            ("lua", "u-3-7", &None),
            ("playback", "u-k0a", &command),
            ("playback", "command-0a", &command),
            ("lua", "command-0a", &None),
            ("execute_extension", "u-3", &None),
            ("playback", "other-3", &None),
            ("park", "", &None),
        ] {
            assert_eq!(&what_is("u", application, name), expected, "{application} {name}");
        }
    }
}
