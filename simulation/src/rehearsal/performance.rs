//! One simulated run of the system, with the calls that are made in it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_callflow::schema::BranchKeys;
use fipple_emulator::Time;
use fipple_rest::account::Usage;
use fipple_store::documents::{MAILBOX_INDEX, database_of};
use serde::Deserialize;

use super::call::{Call, Dialed, Kind, NO_KEY, Outcome};
use super::caller::Caller;
use super::moments::Moment;
use super::outage::Outage;
use super::phones::PhoneId;
use super::stage::Stage;
use super::status::Prediction;
use super::system::System;
use crate::checkers::Violation;
use crate::engine::NodeState;
use crate::error::Error;
use crate::experience::{self, CallerTally, Message};
use crate::explain::Explanation;
use crate::{history, log};

/// How many calls are made at a time.
const CALLERS: usize = 12;

/// How many more phones make an internal call that has gone wrong: the first two may be the one
/// that is called and the one that it forwards to.
const OTHER_PHONES: usize = 2;

/// How long phones and trunks may take to fail over: the manual promises two minutes.
const FAILOVER: Duration = Duration::from_secs(130);

/// How long a caller waits before trying again.
const REDIAL: Duration = Duration::from_secs(3);

/// How long nodes take to collect CDRs and messages from the switches.
const COLLECTING: Duration = Duration::from_secs(20);

/// The modules that connect a caller to somebody.
const RINGING: [&str; 8] =
    ["acdc_member", "device", "dial", "intercom", "offnet", "resources", "ring_group", "user"];

/// What works without faults.
pub(super) struct Baseline {
    pub(super) calls: Vec<Dialed>,
    /// The phones that cannot register, each with its site and the SIP status.
    pub(super) refused_phones: Vec<(PhoneId, String, u16)>,
    pub(super) have_proxy: bool,
    /// The settings that point at nothing, each with the number of its office.
    pub(super) dangling: Vec<(usize, Usage)>,
    /// The name of the trunk on which each office's DIDs arrive.
    pub(super) inbound_trunks: BTreeMap<usize, String>,
    /// What `fipple status` says there. Only the first performance asks.
    pub(super) predictions: Vec<Prediction>,
}

/// The first minutes of an outage, for one kind of call.
pub(super) struct Onset {
    pub(super) attempts: Vec<Dialed>,
    /// How long after the fault a call first got through; `None` if none did.
    pub(super) works_after: Option<Duration>,
}

pub(super) struct Performance<'a> {
    stage: Stage<'a>,
}

impl<'a> Performance<'a> {
    pub(super) fn new(system: &'a System, moment: &Moment) -> Result<Self, Error> {
        let stage = Stage::new(system, moment)?;
        experience::start();
        Ok(Self { stage })
    }

    /// Dials every number, and every option of the menus that turn up. Unless this `is_first`, it
    /// dials only the numbers that may depend on the time.
    pub(super) fn explore(mut self, is_first: bool) -> Baseline {
        let predictions = if is_first { Prediction::ask(&mut self.stage) } else { Vec::new() };
        let mut next = self.first_calls();
        let system = self.stage.system;
        next.retain(|it| {
            is_first || system.offices[it.office].callflows.may_depend_on_time(&it.number)
        });
        let (emergencies, mut next): (Vec<_>, Vec<_>) =
            next.into_iter().partition(|call| call.kind == Kind::Emergency);
        let mut explored = BTreeSet::new();
        let mut calls = Vec::new();
        while !next.is_empty() {
            let mut round = self.dial(&next, |_, dialed| problem(system, dialed));
            self.try_other_phones(&mut round);
            let is_new = |it: &&Dialed| {
                explored.insert((it.call.office, it.call.site.clone(), it.steps.last().cloned()))
            };
            let menus =
                round.iter().filter(|dialed| dialed.outcome == Outcome::Menu).filter(is_new);
            next = menus.flat_map(|dialed| options(system, dialed)).collect();
            calls.extend(round);
        }
        let unanswered = unanswered(system, &calls);
        calls.extend(self.dial(&[unanswered, emergencies].concat(), |_, it| problem(system, it)));
        self.finish(&mut calls);
        let dangling = self.dangling_references();
        let inbound_trunk = |it: &usize| Some((*it, self.stage.inbound_trunk(*it)?.name.clone()));
        let phones = &self.stage.phones;
        let refused =
            phones.all.iter().filter_map(|(id, it)| Some((*id, it.site.clone(), it.refusal?)));
        Baseline {
            calls,
            refused_phones: refused.collect(),
            have_proxy: phones.have_proxy,
            dangling,
            inbound_trunks: system.dialed.iter().filter_map(inbound_trunk).collect(),
            predictions,
        }
    }

    /// Calls may get past these, as with a forward to an extension that nobody has.
    fn dangling_references(&mut self) -> Vec<(usize, Usage)> {
        let system = self.stage.system;
        let mut all = Vec::new();
        for office in system.dialed.iter().copied() {
            let path = format!("/v2/accounts/{}/dangling_references", system.offices[office].id);
            let found: Vec<Usage> = self.stage.get(0, &path).unwrap_or_default();
            all.extend(found.into_iter().map(|usage| (office, usage)));
        }
        all
    }

    /// A phone does not ring itself, not even through a forward. So an internal call that has gone
    /// wrong is made again from the next phones at the site. If there is none, a call to the
    /// caller's own phone is left out.
    fn try_other_phones(&mut self, round: &mut Vec<Dialed>) {
        let system = self.stage.system;
        round.retain(|dialed| {
            let Some(own) = suspected_phone(dialed) else { return true };
            let office = &system.offices[own.0];
            let is_about_own = |id| office.is_about(office.callflows.step(id), own.1);
            self.next_phone(own).is_some() || !dialed.steps.iter().any(is_about_own)
        });
        for _ in 0..OTHER_PHONES {
            let mut again = Vec::new();
            round.retain(|dialed| {
                let next = suspected_phone(dialed).and_then(|own| self.next_phone(own));
                again.extend(next.map(|id| Call { phone: Some(id), ..dialed.call.clone() }));
                next.is_none()
            });
            round.extend(self.dial(&again, |_, dialed| problem(system, dialed)));
        }
    }

    /// The next registered phone of the same office and site.
    fn next_phone(&self, (office, place): PhoneId) -> Option<PhoneId> {
        let phones = &self.stage.phones.all;
        let site = &phones[&(office, place)].site;
        let mut later = phones.range((office, place + 1)..(office + 1, 0));
        later.find(|(_, phone)| phone.site == *site && phone.refusal.is_none()).map(|(id, _)| *id)
    }

    /// Repeats calls once everything has failed over that can.
    pub(super) fn repeat(mut self, outage: &Outage, expected: &[Dialed]) -> Vec<Dialed> {
        self.stage.break_down(outage);
        self.stage.wait(FAILOVER);
        // Nothing can save the calls to a DID whose own carrier is down.
        let is_doomed = |call: &Call| {
            let trunk =
                self.stage.inbound_trunk(call.office).filter(|_| call.kind == Kind::Inbound);
            trunk.is_some_and(|trunk| *outage == Outage::Carrier(trunk.name.clone()))
        };
        let expected = Vec::from_iter(expected.iter().filter(|dialed| !is_doomed(&dialed.call)));
        let calls = Vec::from_iter(expected.iter().map(|dialed| dialed.call.clone()));
        let mut calls = self.dial(&calls, |place, dialed| difference(expected[place], dialed));
        self.finish(&mut calls);
        calls
    }

    /// Dials each of these calls from the moment of the fault, until it gets through.
    pub(super) fn onset(mut self, outage: &Outage, probes: &[Dialed]) -> Vec<Onset> {
        self.stage.break_down(outage);
        let began = self.stage.world.now();
        let mut onsets = Vec::from_iter(
            probes.iter().map(|_| Onset { attempts: Vec::new(), works_after: None }),
        );
        let mut callers: BTreeMap<usize, Caller> = BTreeMap::new();
        let mut due: BTreeMap<usize, Time> = (0..probes.len()).map(|it| (it, began)).collect();
        while !callers.is_empty() || !due.is_empty() {
            self.stage.tick();
            let now = self.stage.world.now();
            for (place, _) in Vec::from_iter(due.extract_if(.., |_, at| *at <= now)) {
                callers.insert(place, Caller::dial(&mut self.stage, probes[place].call.clone()));
            }
            callers.retain(|place, caller| {
                let Some(dialed) = caller.act(&mut self.stage) else { return true };
                // After an emergency call, the callback number rings the phone that dialed.
                let is_callback =
                    dialed.call.kind == Kind::Inbound && dialed.outcome == Outcome::Phone;
                if is_callback || dialed.outcome.is_like(&probes[*place].outcome) {
                    onsets[*place].works_after =
                        Some(Duration::from_micros(now.micros_since(began)));
                } else if now < began + FAILOVER {
                    due.insert(*place, now + REDIAL);
                }
                onsets[*place].attempts.push(dialed);
                false
            });
        }
        self.count(onsets.iter_mut().flat_map(|onset| &mut onset.attempts));
        onsets
    }

    /// Makes one call, and records all that happens meanwhile.
    pub(super) fn replay(mut self, outage: Option<&Outage>, call: Call) -> Explanation {
        log::subscribe(None);
        history::start(self.stage.world.node_ids());
        self.stage.narrator = Some(history::Switches::default());
        if let Some(outage) = outage {
            self.stage.break_down(outage);
            self.stage.wait(FAILOVER);
        }
        let dialed = self.dial(&[call], |_, _| None).pop();
        let world = &self.stage.world;
        let violation = dialed.map(|Dialed { call, outcome, leg, .. }| {
            let leg = leg.map(|(_, uuid)| format!(" ({uuid})")).unwrap_or_default();
            let what = format!("the call to {call}{leg} {outcome}");
            Violation { invariant: String::new(), at_us: world.now().0, what }
        });
        let machines = (world.node_ids(), world.node_count(), world.switch_count());
        Explanation::new(history::finish(), machines, violation.as_ref(), world.now().0)
    }

    /// The calls that need no knowledge of the menus.
    fn first_calls(&self) -> Vec<Call> {
        let system = self.stage.system;
        let mut calls = Vec::new();
        let call = |office, kind, phone: Option<PhoneId>, number: &str| Call {
            office,
            kind,
            phone,
            site: phone.map(|id| self.stage.phones.all[&id].site.clone()),
            number: number.to_owned(),
            keys: Vec::new(),
            is_answered: true,
        };
        for (place, office) in system.dialed.iter().map(|it| (*it, &system.offices[*it])) {
            calls.extend(office.dids().map(|did| call(place, Kind::Inbound, None, did)));
            let mut sites: BTreeMap<&str, Vec<PhoneId>> = BTreeMap::new();
            for (id, phone) in self.stage.phones.all.range((place, 0)..(place + 1, 0)) {
                sites.entry(&phone.site).or_default().push(*id);
            }
            for phones in sites.values_mut() {
                // One that cannot register is reported for that.
                phones.sort_by_key(|id| self.stage.phones.all[id].refusal.is_some());
                let first = phones.first().copied();
                for number in &office.numbers {
                    calls.push(call(place, Kind::Internal, first, number));
                }
                let outside = office.outside_number();
                calls.extend(outside.map(|it| call(place, Kind::Outbound, first, &it)));
                let mut gateways = BTreeSet::new();
                let differs =
                    |id: &&PhoneId| gateways.insert(&office.phones[id.1].emergency_gateway);
                for id in phones.iter().filter(differs) {
                    calls.push(call(place, Kind::Emergency, Some(*id), office.emergency_number()));
                }
            }
        }
        calls
    }

    /// Makes the calls, and lets `judge` name the problem of each, given its place in the list.
    ///
    /// Agents who miss calls are logged out, so those calls come after the answered ones. Emergency
    /// calls come last, because the callback number then rings the phone that dialed.
    fn dial(
        &mut self,
        calls: &[Call],
        judge: impl Fn(usize, &Dialed) -> Option<String>,
    ) -> Vec<Dialed> {
        let mut results = BTreeMap::new();
        for (is_emergency, is_answered) in [(false, true), (false, false), (true, true)] {
            let is_due = |(_, call): &(usize, &Call)| {
                (call.kind == Kind::Emergency, call.is_answered) == (is_emergency, is_answered)
            };
            let due = Vec::from_iter(calls.iter().enumerate().filter(is_due));
            self.stage.let_phones_answer(is_answered);
            let mut round = self.dial_together(&due, CALLERS);
            // Other calls may have been in the way: at a busy phone, or at a limit.
            let is_in_doubt = |(place, _): &&(usize, &Call)| {
                let dialed: &Dialed = &round[place];
                let is_clear = dialed.leg.is_none() || dialed.outcome == Outcome::Fallback;
                due.len() > 1 && !is_clear && !is_emergency && judge(*place, dialed).is_some()
            };
            let doubtful = Vec::from_iter(due.iter().filter(is_in_doubt).copied());
            round.extend(self.dial_together(&doubtful, 1));
            results.extend(round);
        }
        let judged =
            results.into_iter().map(|(place, it)| Dialed { problem: judge(place, &it), ..it });
        judged.collect()
    }

    fn dial_together(&mut self, calls: &[(usize, &Call)], most: usize) -> BTreeMap<usize, Dialed> {
        let mut waiting = calls.iter();
        let mut callers: Vec<(usize, Caller)> = Vec::new();
        let mut results = BTreeMap::new();
        while results.len() < calls.len() {
            if callers.len() < most
                && let Some((place, call)) = waiting.next()
            {
                callers.push((*place, Caller::dial(&mut self.stage, (*call).clone())));
            }
            self.stage.tick();
            callers.retain_mut(|(place, caller)| {
                caller.act(&mut self.stage).map(|dialed| results.insert(*place, dialed)).is_none()
            });
        }
        results
    }

    /// Adds what only the nodes know about the calls.
    fn finish(&mut self, calls: &mut [Dialed]) {
        self.stage.wait(COLLECTING);
        self.count(calls.iter_mut());
        let stored = self.stored_messages();
        for dialed in calls {
            let Some((switch, uuid)) = dialed.leg.clone() else { continue };
            if dialed.outcome == Outcome::Voicemail {
                let is_lost = !stored.contains(&*uuid);
                let message = Message { switch: Some(switch), left: Time(0), is_lost };
                dialed.tally += &CallerTally::of_message(&message);
                if is_lost {
                    dialed.problem = Some("goes to voicemail, but no node has the message".into());
                }
            }
            if dialed.problem.is_some() || self.stage.outage.is_none() {
                self.read_timeline(dialed, switch, &uuid);
            }
        }
    }

    /// Ends the recording of what callers experienced, and gives each call its part.
    fn count<'b>(&self, calls: impl Iterator<Item = &'b mut Dialed>) {
        let log = experience::finish(self.stage.world.now());
        let attempts: BTreeMap<_, _> =
            log.attempts.iter().filter_map(|it| Some((it.uuid.as_ref()?, it))).collect();
        for dialed in calls {
            let is_emergency = u64::from(dialed.call.kind == Kind::Emergency);
            let refused = CallerTally {
                attempted: 1,
                busy: 1,
                emergency_attempted: is_emergency,
                emergency_refused: is_emergency,
                ..CallerTally::default()
            };
            let attempt = dialed.leg.as_ref().and_then(|(_, uuid)| attempts.get(uuid));
            dialed.tally = attempt.map_or(refused, |attempt| CallerTally::of_call(attempt));
            dialed.tally.longest_silence_ms += dialed.delay.as_millis() as u64;
        }
    }

    /// The calls whose voicemail a running node has.
    fn stored_messages(&mut self) -> BTreeSet<String> {
        let system = self.stage.system;
        let mut calls = BTreeSet::new();
        for node in 0..self.stage.world.node_count() {
            for office in system.dialed.iter().map(|office| &system.offices[*office]) {
                let database = database_of(&office.id);
                for mailbox in office.mailboxes() {
                    let find = async |node: &fipple::Node| {
                        node.documents().find_all(&database, MAILBOX_INDEX, mailbox).await.ok()
                    };
                    for message in self.stage.world.ask(node, find).flatten().unwrap_or_default() {
                        calls.insert(fipple_model::Message(&message.fields()).call_id().to_owned());
                    }
                }
            }
        }
        calls
    }

    /// Takes the reasons from the call's timeline, which also shows steps that could not run.
    fn read_timeline(&mut self, dialed: &mut Dialed, switch: usize, uuid: &str) {
        #[derive(Deserialize)]
        struct Timeline {
            moments: Vec<Entry>,
        }
        #[derive(Deserialize)]
        struct Entry {
            kind: String,
            text: String,
            #[serde(default)]
            cause: String,
        }
        let stage = &mut self.stage;
        let mut nodes = stage.system.layout.nodes_of(switch);
        nodes.extend(0..stage.world.node_count());
        let Some(node) = nodes.into_iter().find(|it| stage.world.node_state(*it) == NodeState::Up)
        else {
            return;
        };
        let Ok(Timeline { moments }) = stage.get(node, &format!("/v2/calls/{uuid}/story")) else {
            return;
        };
        let is_skipped = |entry: &Entry| entry.kind == "skipped" && entry.cause != "disabled";
        if dialed.problem.is_none() && moments.iter().any(is_skipped) {
            dialed.problem = Some(format!("skips a step, and {}", dialed.outcome));
        }
        let is_reason =
            |it: &Entry| is_skipped(it) || ["refused", "unreached"].contains(&&*it.kind);
        if dialed.problem.is_some() {
            dialed.reasons =
                moments.into_iter().filter(is_reason).map(|entry| entry.text).collect();
            dialed.reasons.dedup();
        }
    }
}

/// The caller's phone, if it may be the reason why a call has gone wrong.
fn suspected_phone(dialed: &Dialed) -> Option<PhoneId> {
    dialed.call.phone.filter(|_| dialed.call.kind == Kind::Internal && dialed.problem.is_some())
}

/// What is wrong with a call that has met no fault.
fn problem(system: &System, dialed: &Dialed) -> Option<String> {
    let Dialed { call, outcome, steps, .. } = dialed;
    let office = &system.offices[call.office];
    let steps = steps.iter().map(|id| office.callflows.step(id));
    let mut steps = steps.rev().filter(|step| !step.settings().is_skipped());
    let ringing = steps.find(|step| RINGING.contains(&step.module.as_str()));
    match (call.kind, outcome) {
        (_, Outcome::Phone | Outcome::Outside) if call.kind != Kind::Emergency => None,
        (Kind::Emergency, Outcome::Outside) => None,
        (Kind::Emergency, _) => Some(emergency_problem(dialed)),
        // Phones that ring out leave a busy tone, unless the callflow continues.
        (_, Outcome::Refused(_)) if !call.is_answered => None,
        _ if outcome.is_failure() || call.kind == Kind::Outbound => Some(outcome.to_string()),
        _ if !call.is_answered => None,
        _ => match ringing {
            Some(step) => Some(format!("reaches nobody at {}, and {outcome}", office.label(step))),
            None => (*outcome == Outcome::Unanswered).then(|| outcome.to_string()),
        },
    }
}

fn emergency_problem(dialed: &Dialed) -> String {
    match dialed.leg {
        Some(_) => "fails, because no emergency route works".to_owned(),
        None => dialed.outcome.to_string(),
    }
}

/// How a call under a fault differs from the same call without one.
fn difference(expected: &Dialed, dialed: &Dialed) -> Option<String> {
    let Dialed { call, outcome, .. } = dialed;
    if outcome.is_like(&expected.outcome) {
        None
    } else if call.kind == Kind::Emergency {
        Some(emergency_problem(dialed))
    } else if outcome.is_failure() {
        Some(outcome.to_string())
    } else {
        Some(format!("{outcome}, where it usually {}", expected.outcome))
    }
}

/// A call for each option of the menu to which this one has come.
fn options(system: &System, dialed: &Dialed) -> Vec<Call> {
    let callflows = &system.offices[dialed.call.office].callflows;
    let branches =
        dialed.steps.last().into_iter().flat_map(|id| callflows.step(id).children.keys());
    let keys = branches.filter(|branch| *branch == NO_KEY || BranchKeys::Digits.fits(branch));
    let call = |key: &String| {
        let mut call = dialed.call.clone();
        call.keys.push(key.clone());
        call
    };
    keys.map(call).collect()
}

/// For each step that rings phones and has a step after it, one call that nobody answers. Inbound
/// calls are preferred.
fn unanswered(system: &System, answered: &[Dialed]) -> Vec<Call> {
    let mut calls = BTreeMap::new();
    for Dialed { call, steps, .. } in answered.iter().filter(|it| it.outcome == Outcome::Phone) {
        let callflows = &system.offices[call.office].callflows;
        let Some(id) = steps.last().filter(|id| !callflows.step(id).children.is_empty()) else {
            continue;
        };
        let unanswered = Call { is_answered: false, ..call.clone() };
        let known = calls.entry((call.office, id)).or_insert_with(|| unanswered.clone());
        if call.kind < known.kind {
            *known = unanswered;
        }
    }
    calls.into_values().collect()
}
