//! Callers take the survey. Each is asked every question once, and each answer reaches the server
//! in that question's request.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::far_end::Act;
use fipple_emulator::ledger::CallRecord;
use fipple_emulator::{InboundCall, Switch, Time};

use super::server::{DIGITS_PER_ANSWER, QUESTIONS, Request};
use super::{DID, GATEWAY};
use crate::cases;
use crate::engine::{Place, World};
use crate::experience;
use crate::flows::has_fallen_back;
use crate::scenario::Fault;

pub(super) const RULE: &str = "no digit is lost";

/// The longest pause before a digit, in milliseconds: it can outlast the prompt, but not the
/// timeout.
const PAUSE_MAX_MS: u64 = 1_200;

#[derive(Default)]
struct Caller {
    switch: usize,
    core_uuid: String,
    /// All digits so far.
    entered: String,
    next_digit: Option<Time>,
    /// The questions whose answers the server has.
    delivered: BTreeSet<usize>,
    is_judged: bool,
    has_crashed: bool,
    /// The owners that have lost the application. Their requests may time out after the repair.
    cut_off_owners: BTreeSet<usize>,
    /// Whether such an owner has had the switch within reach, so that no other took over.
    was_cut_off: bool,
}

impl Caller {
    /// None until it is complete. Questions count from 1.
    fn answer(&self, question: usize) -> Option<&str> {
        self.entered.get(question.checked_sub(1)? * DIGITS_PER_ANSWER..question * DIGITS_PER_ANSWER)
    }

    /// Judges a call that has ended or gone to the fallback.
    fn judge(&mut self, call: &CallRecord) -> Result<(), String> {
        self.is_judged = true;
        let Some(missing) = (1..=QUESTIONS).find(|it| !self.delivered.contains(it)) else {
            cases::judged(RULE);
            return Ok(());
        };
        // "No call is trapped" judges whether a fallback was justified.
        let excuse = has_fallen_back(call).then_some("fallback");
        if let Some(excuse) = excuse.or(self.was_cut_off.then_some("application cut off")) {
            cases::excused(RULE, excuse);
            return Ok(());
        }
        let (uuid, cause, entered) = (&call.uuid, call.cause, &self.entered);
        Err(format!(
            "call {uuid} entered {entered:?}, and ended with {cause} without answer {missing}"
        ))
    }
}

pub(super) struct Survey {
    draw: Stream,
    pub(super) calls: u64,
    /// By UUID.
    callers: BTreeMap<String, Caller>,
}

impl Survey {
    pub(super) fn new(seed: u64) -> Self {
        Self { draw: Stream::new(seed, "survey"), calls: 0, callers: BTreeMap::new() }
    }

    pub(super) fn call(&mut self, world: &mut World) {
        let switch = self.draw.in_range(0..=world.switch_count() as u64 - 1) as usize;
        let call = InboundCall {
            context: "public".into(),
            variables: vec![("sip_gateway".into(), GATEWAY.into())],
            ..InboundCall::new("+13125550111", DID)
        };
        if let Some(uuid) = experience::dial(world, switch, &call) {
            self.calls += 1;
            let core_uuid = world.switch(switch).map_or("", Switch::core_uuid).to_owned();
            self.callers
                .insert(uuid.to_string(), Caller { switch, core_uuid, ..Caller::default() });
        }
    }

    pub(super) fn has_crashed(&self, call: &str) -> bool {
        self.callers.get(call).is_some_and(|caller| caller.has_crashed)
    }

    pub(super) fn received(&mut self, request: &Request) -> Result<(), String> {
        let (call, question, got) = (request.call(), request.question, request.parameter("Digits"));
        let caller = self.callers.get_mut(&call).ok_or(format!("{request:?} is about no call"))?;
        let entered = if question == 0 { Some("") } else { caller.answer(question) };
        if entered != Some(got) {
            return Err(format!(
                "call {call} answered question {question} with {entered:?}, but the server got \
                 {got:?}"
            ));
        }
        caller.delivered.insert(question);
        Ok(())
    }

    /// Callers answer each question that has begun, whatever happens to nodes meanwhile.
    pub(super) fn act(&mut self, world: &mut World, faults: &[Fault]) -> Result<(), String> {
        let now = world.now();
        for (uuid, caller) in self.callers.iter_mut().filter(|(_, caller)| !caller.is_judged) {
            let switch =
                world.switch(caller.switch).filter(|it| it.core_uuid() == caller.core_uuid);
            let Some(switch) = switch else {
                cases::excused(RULE, "switch crashed");
                caller.is_judged = true;
                caller.has_crashed = true;
                continue;
            };
            let call = switch.ledger().call(uuid);
            let call = call.ok_or_else(|| format!("the switch has lost call {uuid}"))?;
            let owner = switch.channel_variable(uuid, "fipple_owner");
            if let Some(owner) = owner.and_then(|id| world.node_ids().get(id)) {
                let is_cut = |to| faults.iter().any(|it| it.degrades(Place::Node(*owner), to));
                caller.cut_off_owners.extend(is_cut(Place::Client).then_some(*owner));
                caller.was_cut_off |=
                    caller.cut_off_owners.contains(owner) && !is_cut(Place::Switch(caller.switch));
            }
            let asked = call.executions.iter().filter(|it| it.application == "read").count();
            if asked > QUESTIONS {
                return Err(format!("call {uuid} is asked a question again"));
            } else if call.ended.is_some() || has_fallen_back(call) {
                caller.judge(call)?;
            } else if caller.entered.len() < asked * DIGITS_PER_ANSWER {
                let pause = || now + Duration::from_millis(self.draw.in_range(0..=PAUSE_MAX_MS));
                if now >= *caller.next_digit.get_or_insert_with(pause) {
                    let digit = self.draw.in_range(0..=9).to_string();
                    caller.entered.push_str(&digit);
                    caller.next_digit = None;
                    let press = Act::Presses(digit);
                    world.act(caller.switch, |switch, now| switch.far_end_does(now, uuid, press));
                }
            }
        }
        Ok(())
    }

    pub(super) fn at_rest(&self) -> Result<(), String> {
        let open = self.callers.iter().find(|(_, caller)| !caller.is_judged);
        open.map_or(Ok(()), |(uuid, _)| Err(format!("call {uuid} has never finished the survey")))
    }
}
