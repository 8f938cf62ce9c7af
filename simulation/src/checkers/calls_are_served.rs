//! Each call goes through its whole flow: every step once and in order, whatever happens to nodes
//! and links, and however late.
//!
//! A call that is cut short, because its caller hangs up, its switch crashes or it goes to the
//! fallback, must have run the right steps until then. "No call is trapped" judges how long it had
//! waited, and whether the fallback was justified.

use std::collections::{BTreeMap, BTreeSet};

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;
use fipple_emulator::ledger::{CallRecord, HungUpBy};
use fipple_protocol::call::{parse_step_application, parse_step_uuid};

use super::control::SharedControl;
use super::directory::{self, Requests};
use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::engine::{Place, Seen};
use crate::flows::{has_fallen_back, steps_by_number};
use crate::office::{EMERGENCY, EXTENSIONS, FEATURE_CODES, REALM};

pub(super) struct CallsAreServed {
    control: SharedControl,
    /// The applications of each number's flow.
    flows: BTreeMap<String, Vec<String>>,
    /// Calls that were on a switch when it died. Some come back, and have forgotten how far they
    /// were.
    crashed: BTreeSet<String>,
    /// Calls of phones that somebody has answered.
    connected: BTreeSet<String>,
    requests: Requests,
    /// Calls that rang a phone which could not ring, and why.
    unrung: BTreeMap<String, &'static str>,
}

/// How long after the last fault every switch has a node, all nodes have met, and takeovers are
/// over.
const SETTLED_US: u64 = 30_000_000;

/// How long a flow of the workload takes at most, and some more.
const FLOW_US: u64 = 20_000_000;

impl Checker for CallsAreServed {
    fn invariant(&self) -> &'static str {
        "calls are served"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        if let Some(request) = self.requests.follow(seen, entry)
            && request.is_refused()
            && request.number.as_ref().is_some_and(|number| number != EMERGENCY)
        {
            return request.judge_refusal(&self.control.borrow(), self.invariant());
        }
        match entry {
            Entry::Answered { uuid } => {
                // The legs that a call dials name it.
                let call = seen.state.channel_variable(uuid, "fipple_call");
                self.connected.extend(call.map(str::to_owned));
            }
            Entry::Started { uuid, application, argument, .. } if application == "bridge" => {
                let reason = called_phones(argument).find_map(|it| self.why_unrung(seen, it));
                self.unrung.extend(reason.map(|reason| (uuid.to_string(), reason)));
            }
            Entry::Ended { uuid } => {
                let Some(call) = seen.state.ledger().call(uuid) else { return Ok(()) };
                self.judge(seen.switch, call, true, seen.at)?;
                self.crashed.extend((call.cause == "CRASH").then(|| uuid.to_string()));
            }
            _ => {}
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        for number in 0..rest.world.switch_count() {
            let Some(switch) = rest.world.switch(number) else { continue };
            let Some(started) = rest.world.switch_started(number) else { continue };
            for call in switch.ledger().calls().filter(|call| call.ended.is_none()) {
                // A switch's own time counts from its start.
                let since = Time(started.0 + call.created.0).max(rest.quiet_since);
                let had_time = rest.world.now().micros_since(since) >= SETTLED_US + FLOW_US;
                self.judge(number, call, had_time, rest.world.now())?;
            }
        }
        Ok(())
    }
}

impl CallsAreServed {
    pub(super) fn new(control: SharedControl) -> Self {
        let (crashed, connected, requests, unrung) = Default::default();
        Self { control, flows: steps_by_number(), crashed, connected, requests, unrung }
    }

    fn judge(&self, switch: usize, call: &CallRecord, is_over: bool, now: Time) -> Verdict {
        let flow = self.flows.get(&call.destination);
        let flow = flow.map(|flow| flow.iter().map(|step| (step.as_str(), "")).collect());
        let extension = EXTENSIONS.iter().find(|it| it.number == call.destination);
        let is_connected = self.connected.contains(&*call.uuid);
        let flow = flow.or(extension.map(|it| until_connected(it.steps, is_connected)));
        let Some(flow) = flow.filter(|_| !call.outbound) else { return Ok(()) };
        let Err(what) = check(&flow, call) else {
            cases::judged(self.invariant());
            return Ok(());
        };
        let excuse = if self.crashed.contains(&*call.uuid) {
            Some("recovered")
        } else if let [ran @ .., (_, "hangup", "NORMAL_TEMPORARY_FAILURE")] = &steps_of(call)[..] {
            // A feature code must not confirm a change that the owner cannot store.
            let is_full = FEATURE_CODES.contains(&&*call.destination)
                && self.control.borrow().had_full_owner(&call.uuid, now);
            (is_full && begins_with(&flow, ran)).then_some("disk full")
        } else {
            cut_short(call, is_over).filter(|_| begins_with(&flow, &steps_of(call)))
        };
        let excuse = excuse.or_else(|| self.unrung.get(&*call.uuid).copied());
        cases::count(self.invariant(), excuse);
        let finding = || format!("call {} on {}: {what}", call.uuid, Place::Switch(switch));
        excuse.map(drop).ok_or_else(|| Finding::new(finding()))
    }

    /// Why a phone cannot ring now. "Phones can register" judges both reasons.
    fn why_unrung(&self, seen: &Seen<'_>, phone: &str) -> Option<&'static str> {
        if !seen.state.is_phone_registered(phone) {
            Some("phone not registered")
        } else if seen.state.has_copy_of(phone) {
            None
        } else {
            directory::why_unknown(&self.control.borrow(), seen.switch, (seen.at, seen.at))
        }
    }
}

/// The office's phones in a dial string.
fn called_phones(dial_string: &str) -> impl Iterator<Item = &str> {
    let addresses = dial_string.split("user/").skip(1).filter_map(|rest| rest.split_once('@'));
    addresses.filter(|(_, rest)| rest.starts_with(REALM)).map(|(phone, _)| phone)
}

/// Why a call need not have reached the end of its flow.
fn cut_short(call: &CallRecord, is_over: bool) -> Option<&'static str> {
    if has_fallen_back(call) {
        Some("fallback")
    } else if call.cause == "CRASH" {
        Some("switch crashed")
    } else if call.hung_up_by == Some(HungUpBy::Remote) {
        Some("caller hung up")
    } else {
        (!is_over).then_some(cases::NOT_DUE)
    }
}

/// The steps of an extension. A call that somebody has answered ends with that.
fn until_connected<'a>(
    steps: &[(&'a str, &'a str)],
    is_connected: bool,
) -> Vec<(&'a str, &'a str)> {
    let bridge = steps.iter().position(|(application, _)| *application == "bridge");
    let length = bridge.filter(|_| is_connected).map_or(steps.len(), |place| place + 1);
    steps.iter().take(length).copied().collect()
}

/// The number, application and argument of each step that ran. A call that came back to its
/// extension started again.
fn steps_of(call: &CallRecord) -> Vec<(u32, &str, &str)> {
    let mut steps: Vec<(u32, &str, &str)> = call
        .executions
        .iter()
        .filter_map(|execution| {
            let name = execution.application_uuid.as_str();
            let application = execution.application.as_str();
            let carried = ["lua", "execute_extension"].contains(&application);
            let unfenced =
                || parse_step_uuid(&call.uuid, name).filter(|_| !carried).map(|(step, _)| step);
            let step = parse_step_application(&call.uuid, name).or_else(unfenced)?;
            Some((step, application, execution.argument.as_str()))
        })
        .collect();
    let last_flow = steps.iter().rposition(|(step, ..)| *step == 1).unwrap_or_default();
    steps.split_off(last_flow)
}

/// Whether these are the first steps of a flow, by their applications and what their arguments must
/// contain.
fn begins_with(flow: &[(&str, &str)], ran: &[(u32, &str, &str)]) -> bool {
    let mut pairs = ran.iter().zip((1..).zip(flow));
    let fits = pairs.all(|((step, application, argument), (number, (expected, part)))| {
        *step == number && application == expected && argument.contains(part)
    });
    // An extension that only transfers lists the steps of its target.
    fits && ran.len() <= flow.len() || matches!(ran, [(1, "transfer", _)]) && flow.len() > 1
}

/// Checks that a call has run its whole flow.
fn check(flow: &[(&str, &str)], call: &CallRecord) -> Result<(), String> {
    let (ran, expected) = (steps_of(call), Vec::from_iter((1..).zip(flow)));
    if ran.len() == flow.len() && begins_with(flow, &ran) {
        return Ok(());
    }
    let end = if call.ended.is_some() {
        format!("ended with {}", call.cause)
    } else {
        "is still active".to_owned()
    };
    Err(format!("it ran the steps {ran:?} instead of {expected:?}, and {end}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use fipple_emulator::ledger::Execution;

    fn call(ran: &[(&str, &str)]) -> CallRecord {
        let executions = ran.iter().map(|(application, name)| Execution {
            application: (*application).to_owned(),
            argument: String::new(),
            application_uuid: (*name).to_owned(),
            started: Time(0),
            ended: None,
            connection: None,
        });
        CallRecord {
            uuid: "u".into(),
            outbound: false,
            caller: String::new(),
            destination: String::new(),
            created: Time(0),
            answered: None,
            executions: executions.collect(),
            executions_dropped: 0,
            ended: None,
            cause: "",
            hung_up_by: None,
        }
    }

    #[test]
    fn each_step_runs_once_and_none_is_left_out() {
        let flow = ["answer", "playback", "hangup"].map(|application| (application, ""));
        let all = [
            ("lua", "u-1-4"),
            ("answer", "u-1"),
            ("park", ""),
            ("playback", "u-2"),
            ("hangup", "u-3"),
        ];
        assert_eq!(check(&flow, &call(&all)), Ok(()));
        let unfenced = [("answer", "u-1-4"), ("playback", "u-2-4"), ("hangup", "u-3-5")];
        assert_eq!(check(&flow, &call(&unfenced)), Ok(()));
        let back = [&[("answer", "u-1"), ("playback", "u-2")], &all[1..]].concat();
        assert_eq!(check(&flow, &call(&back)), Ok(()));
        for wrong in [&all[..4], &[all[1], all[4]], &[all[1], all[3], all[3], all[4]], &[]] {
            assert!(check(&flow, &call(wrong)).is_err(), "{wrong:?}");
        }
        let other_sound = [flow[0], ("playback", "goodbye.wav"), flow[2]];
        assert!(check(&other_sound, &call(&all)).is_err());
    }

    #[test]
    fn only_the_legs_of_a_dial_string_are_called_phones() {
        let legs = "{from=201@office.example}user/302@office.example,[a=b]user/301@office.example";
        assert_eq!(called_phones(legs).collect::<Vec<_>>(), ["302", "301"]);
    }

    #[test]
    fn a_call_that_is_answered_ends_there() {
        let steps = [("bridge", "user/301@"), ("answer", ""), ("hangup", "")];
        assert_eq!(until_connected(&steps, true), steps[..1]);
        assert_eq!(until_connected(&steps, false), steps);
        assert_eq!(until_connected(&steps[1..], true), steps[1..]);
    }
}
