//! The rules that must never be broken. Checkers verify them from outside the nodes: after
//! everything that happens at a switch, and at the end, when nothing has been disturbed for a
//! while.
//!
//! To add a checker, write a file and add a line to [`all`].

mod bounded_queues;
mod calls_are_served;
mod calls_have_records;
mod changes_are_announced;
mod changes_count_once;
mod control;
mod directory;
mod emergency_calls;
mod epochs_rise;
mod forwards_end;
mod gates;
mod indexes_are_complete;
mod members_are_genuine;
mod messages_are_stored_once;
mod no_call_is_trapped;
mod no_ghost_calls;
mod no_lua_errors;
mod no_step_twice;
mod nobody_is_left;
mod nodes_stay_up;
mod one_controller;
mod one_home;
mod outages;
mod phones_register;
mod programs_hear_of_calls;
mod records_have_copies;
mod replicas_converge;
mod rest_answers;
mod silences;
mod somebody_pays;
mod switches_get_answers;
mod switches_return_home;
mod takeover_in_order;
mod webhooks_hear_of_calls;
mod words;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use fipple_crdt::Entry as Document;
use fipple_emulator::Time;
use fipple_emulator::journal::Entry;
use serde::{Deserialize, Serialize};

use crate::cases;
use crate::copies::{Contents, Loss, Mark};
use crate::engine::{NodeIds, NodeState, Observer, Place, RestAnswer, Seen, World};
use crate::experience;
use crate::filing::Filed;
use crate::groups::Groups;
use crate::history::{self, Event, Kind, Switches};
use crate::scenario::{Fault, Scenario};
use crate::situations::Reached;
use control::{Control, SharedControl};
use silences::Silences;

pub(crate) use gates::gate_holder;
pub(crate) use phones_register::RULE as PHONES_REGISTER;

/// Verifies one rule.
pub(crate) trait Checker {
    /// The name of the rule. Scripts search for it.
    fn invariant(&self) -> &'static str;

    /// Something happened at a switch.
    fn happened(&mut self, _seen: &Seen<'_>, _entry: &Entry) -> Verdict {
        Ok(())
    }

    /// A node answered a REST request, or failed to.
    fn answered(&mut self, _answer: &RestAnswer) -> Verdict {
        Ok(())
    }

    /// The state of a node, once a second.
    fn sampled(&mut self, _sample: &Sample) -> Verdict {
        Ok(())
    }

    /// The state of the whole cluster, once a second.
    fn looked(&mut self, _world: &World) -> Verdict {
        Ok(())
    }

    /// The end of the run, when nothing has changed for a while. It is called again for as long as
    /// it counts a case as [`cases::NOT_DUE`].
    fn at_rest(&mut self, _rest: &Rest<'_>) -> Verdict {
        Ok(())
    }

    /// After that, a node has listed all channels.
    fn listed(&mut self, _: &World, _: &Groups, _node: usize, _listing: &Listing) -> Verdict {
        Ok(())
    }
}

/// All checkers.
fn all(control: &SharedControl) -> Vec<Box<dyn Checker>> {
    vec![
        Box::new(no_lua_errors::NoLuaErrors),
        Box::new(one_controller::OneController::default()),
        Box::new(no_step_twice::NoStepTwice::new(control.clone())),
        Box::new(epochs_rise::EpochsRise::default()),
        Box::new(takeover_in_order::TakeoverInOrder::default()),
        Box::new(rest_answers::RestAnswers::new(control.clone())),
        Box::new(bounded_queues::BoundedQueues),
        Box::new(nodes_stay_up::NodesStayUp::default()),
        Box::new(members_are_genuine::MembersAreGenuine),
        Box::new(no_call_is_trapped::NoCallIsTrapped::new(control.clone())),
        Box::new(Silences::new(no_call_is_trapped::NEXT_STEP, control.clone())),
        Box::new(Silences::new(no_call_is_trapped::SILENCE, control.clone())),
        Box::new(no_ghost_calls::NoGhostCalls),
        Box::new(calls_are_served::CallsAreServed::new(control.clone())),
        Box::new(replicas_converge::ReplicasConverge),
        Box::new(changes_count_once::ChangesCountOnce::new(control.clone())),
        Box::new(messages_are_stored_once::MessagesAreStoredOnce::new(control.clone())),
        Box::new(emergency_calls::EmergencyCalls::new(control.clone())),
        Box::new(phones_register::PhonesRegister::new(control.clone())),
        Box::new(programs_hear_of_calls::ProgramsHearOfCalls::new(control.clone())),
        Box::new(somebody_pays::SomebodyPays),
        Box::new(forwards_end::ForwardsEnd::default()),
        Box::new(Silences::new(nobody_is_left::RULE, control.clone())),
        Box::new(indexes_are_complete::IndexesAreComplete),
        Box::new(webhooks_hear_of_calls::WebhooksHearOfCalls::new(control.clone())),
        Box::new(changes_are_announced::ChangesAreAnnounced(control.clone())),
        Box::new(calls_have_records::CallsHaveRecords::new(control.clone())),
        Box::new(records_have_copies::RecordsHaveCopies(control.clone())),
        Box::new(switches_get_answers::SwitchesGetAnswers(control.clone())),
        Box::new(one_home::OneHome),
        Box::new(switches_return_home::SwitchesReturnHome::new(control.clone())),
    ]
}

/// `Ok` if the rule was kept.
pub(crate) type Verdict = Result<(), Finding>;

/// The rule was broken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Finding {
    /// What was seen.
    pub(crate) what: String,
}

impl Finding {
    pub(crate) fn new(what: String) -> Self {
        Self { what }
    }
}

/// The state of a node.
pub(crate) struct Sample {
    pub(crate) at: Time,
    pub(crate) node: usize,
    pub(crate) state: NodeState,
    /// The number of other nodes.
    pub(crate) peers: usize,
    /// Requests to other nodes without an answer yet. `None` if the node is not working.
    pub(crate) requests_in_flight: Option<u64>,
    /// The IDs and names of the members that the node knows.
    pub(crate) members: Vec<(String, String)>,
    /// The true IDs of all nodes.
    pub(crate) node_ids: NodeIds,
    /// The names of the nodes that are starting.
    pub(crate) starting: Vec<String>,
    /// The names and legs of the events that a program at this node has heard in the last second.
    pub(crate) heard: Vec<(String, String)>,
}

/// The state of everything at the end.
pub(crate) struct Rest<'a> {
    pub(crate) world: &'a World,
    /// When the last fault ended, or a permanent one began.
    pub(crate) quiet_since: Time,
    pub(crate) groups: &'a Groups,
    pub(crate) replicas: Replicas,
    /// The disks of the nodes that are in no group.
    pub(crate) stranded: BTreeMap<usize, Contents>,
    /// The disks that were destroyed or wiped.
    pub(crate) losses: &'a [Loss],
    /// The last number that each node has acknowledged as written.
    pub(crate) acknowledged: &'a BTreeMap<usize, u64>,
    /// What nodes have acknowledged to the people who file documents.
    pub(crate) writes: Vec<Filed>,
    /// The numbers of the nodes in the second zone, from 1.
    pub(crate) far: &'a [usize],
    /// The documents that an account with a working webhook has created: at which node, and when.
    pub(crate) changes: &'a BTreeMap<String, (usize, Time)>,
}

impl Deref for Rest<'_> {
    type Target = Replicas;

    fn deref(&self) -> &Replicas {
        &self.replicas
    }
}

impl Rest<'_> {
    /// The office at the full members that must have a document: those of each group
    /// that has it, or all if none does.
    fn office_with(&self, name: &str) -> impl Iterator<Item = &(usize, Option<Vec<Document>>)> {
        let holders = self.office.iter().filter(|(_, documents)| {
            documents.iter().flatten().any(|entry| entry.document.starts_with(name))
        });
        let groups: Vec<_> = holders.filter_map(|it| self.groups.with(Place::Node(it.0))).collect();
        self.office.iter().filter(move |(node, _)| {
            groups.is_empty() || groups.iter().any(|group| group.nodes.contains(node))
        })
    }

    /// The nodes outside all groups whose disks have the CDR of a leg.
    fn stranded_copies(&self, uuid: &str) -> impl Iterator<Item = usize> {
        let mark = Mark::cdr(uuid);
        self.stranded.iter().filter(move |(_, disk)| disk.has(&mark)).map(|(node, _)| *node)
    }
}

/// What the nodes of all groups have.
pub(crate) struct Replicas {
    /// Each node's documents of the cluster's own database.
    pub(crate) documents: Vec<(usize, Option<Vec<Document>>)>,
    /// The documents that users have written, as each full member has them.
    pub(crate) filed: Vec<(usize, Option<Vec<Document>>)>,
    /// The documents of the office, as each full member has them.
    pub(crate) office: Vec<(usize, Option<Vec<Document>>)>,
    /// The records of the office's legs, as each node has them.
    pub(crate) recorded: Vec<(usize, Vec<Recorded>)>,
    /// The same legs as each node's search finds them.
    pub(crate) indexed: BTreeMap<usize, Vec<String>>,
}

/// A record of a leg.
pub(crate) struct Recorded {
    pub(crate) uuid: String,
    /// When the node stored it.
    pub(crate) at: Time,
}

/// The channels that a node lists.
pub(crate) struct Listing {
    /// When it was asked.
    pub(crate) asked: Time,
    /// When it answered.
    pub(crate) at: Time,
    /// The channels by UUID, or the reason why the node cannot list them.
    pub(crate) channels: Result<BTreeMap<String, Listed>, String>,
    /// What it says about each member that has not answered it.
    pub(crate) unanswered: Vec<String>,
}

/// A channel as REST lists it.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Listed {
    pub(crate) uuid: String,
    pub(crate) switch: String,
    pub(crate) owner: Option<String>,
    #[serde(default)]
    pub(crate) state: String,
}

/// A rule that was broken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    /// The name of the rule.
    pub invariant: String,
    /// When it was broken, in microseconds from the start.
    pub at_us: u64,
    /// What was seen.
    pub what: String,
}

/// All checkers of a run.
pub(crate) struct Checks {
    checkers: Vec<Box<dyn Checker>>,
    /// The indexes of those that have judged the end of the run.
    decided: BTreeSet<usize>,
    found_at_rest: Option<(&'static str, Time, Finding)>,
    control: SharedControl,
    violation: Option<Violation>,
    switches: Switches,
    pub(crate) reached: Reached,
}

impl Checks {
    pub(crate) fn new(scenario: &Scenario) -> Self {
        let control = SharedControl::new(Control::new(scenario).into());
        let checkers = all(&control);
        checkers.iter().for_each(|checker| cases::declare(checker.invariant()));
        let (switches, reached) = Default::default();
        Self {
            checkers,
            decided: BTreeSet::new(),
            found_at_rest: None,
            control,
            violation: None,
            switches,
            reached,
        }
    }

    /// The first rule that was broken.
    pub(crate) fn violation(&self) -> Option<&Violation> {
        self.violation.as_ref()
    }

    /// Notes that a rule was broken.
    pub(crate) fn violated(&mut self, invariant: &str, at: Time, what: String) {
        if self.violation.is_none() {
            let text = format!("Broken: {invariant}. {what}");
            history::note(Event::new(Kind::Broken, Place::Client, invariant, text).at(at));
            self.violation = Some(Violation { invariant: invariant.to_owned(), at_us: at.0, what });
        }
    }

    pub(crate) fn faulted(&mut self, world: &World, fault: &Fault, begins: bool) {
        experience::faulted(world.now(), fault, begins);
        let mut control = self.control.borrow_mut();
        control.faulted(world.now(), fault, begins);
        control.looked(world);
        self.reached.faulted(world);
    }

    pub(crate) fn answered(&mut self, answer: &RestAnswer) {
        self.each(answer.at, |checker| checker.answered(answer));
    }

    pub(crate) fn sampled(&mut self, sample: &Sample) {
        self.each(sample.at, |checker| checker.sampled(sample));
    }

    pub(crate) fn looked(&mut self, world: &World) {
        self.control.borrow_mut().looked(world);
        self.each(world.now(), |checker| checker.looked(world));
    }

    /// Returns a rule that has cases whose deadlines have not passed.
    pub(crate) fn at_rest(&mut self, rest: &Rest<'_>) -> Option<&'static str> {
        let mut undecided = None;
        for index in 0..self.checkers.len() {
            if self.decided.contains(&index) {
                continue;
            }
            let rule = self.checkers[index].invariant();
            match cases::decide(|| self.checkers[index].at_rest(rest)) {
                Ok(true) => drop(self.decided.insert(index)),
                Ok(false) => undecided = Some(rule),
                Err(finding) => {
                    self.decided.insert(index);
                    self.found_at_rest.get_or_insert((rule, rest.world.now(), finding));
                }
            }
        }
        undecided
    }

    /// Reports what [`Self::at_rest`] has found, unless a more specific rule was broken too.
    pub(crate) fn conclude(&mut self) {
        if let Some((rule, at, finding)) = self.found_at_rest.take() {
            self.violated(rule, at, finding.what);
        }
    }

    pub(crate) fn listed(
        &mut self,
        world: &World,
        groups: &Groups,
        node: usize,
        listing: &Listing,
    ) {
        self.each(world.now(), |checker| checker.listed(world, groups, node, listing));
    }

    fn each(&mut self, at: Time, mut check: impl FnMut(&mut dyn Checker) -> Verdict) {
        for place in 0..self.checkers.len() {
            if let Err(finding) = check(&mut *self.checkers[place]) {
                self.violated(self.checkers[place].invariant(), at, finding.what);
            }
        }
    }
}

impl Observer for Checks {
    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) {
        self.switches.happened(seen, entry);
        self.reached.happened(seen, entry);
        self.control.borrow_mut().happened(seen, entry);
        self.each(seen.at, |checker| checker.happened(seen, entry));
    }
}
