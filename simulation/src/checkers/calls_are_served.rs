//! Each call goes through its whole flow: every step once and in order, whatever happens to nodes
//! and links, and however late.
//!
//! This leaves out calls that cannot finish: the caller hung up, the switch crashed, or the call
//! went to the fallback. Another checker allows the fallback only if no node could control the call
//! for too long.

use std::collections::{BTreeMap, BTreeSet};

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;
use fipple_emulator::ledger::{CallRecord, HungUpBy};
use fipple_protocol::call::{parse_step_application, parse_step_uuid};

use super::{Checker, Finding, Rest, Verdict};
use crate::engine::{Place, Seen};
use crate::flows::{FALLBACK_REACHED, steps_by_number};
use crate::office::EXTENSIONS;

#[derive(Default)]
pub(super) struct CallsAreServed {
    /// Calls that were on a switch when it died. Some come back, and have forgotten how far they
    /// were.
    crashed: BTreeSet<(usize, String)>,
    /// Calls of phones that somebody has answered.
    connected: BTreeSet<(usize, String)>,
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
        match entry {
            Entry::HungUp { uuid, cause: "CRASH", .. } => {
                self.crashed.insert((seen.switch, uuid.to_string()));
            }
            Entry::Answered { uuid } => {
                // The legs that a call dials name it.
                let call = seen.state.channel_variable(uuid, "fipple_call");
                self.connected.extend(call.map(|call| (seen.switch, call.to_owned())));
            }
            _ => {}
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let now = rest.world.now();
        let flows = steps_by_number();
        let extensions = EXTENSIONS.iter().map(|extension| (extension.number, extension.steps));
        let extensions: BTreeMap<_, _> = extensions.collect();
        for number in 0..rest.world.switch_count() {
            let Some(switch) = rest.world.switch(number) else { continue };
            let Some(started) = rest.world.switch_started(number) else { continue };
            for call in switch.ledger().calls().filter(|call| !call.outbound) {
                let flow = flows.get(&call.destination);
                let flow = flow.map(|flow| flow.iter().map(|step| (step.as_str(), "")).collect());
                let extension = extensions.get(call.destination.as_str());
                let extension = extension.map(|steps| {
                    let is_connected = self.connected.contains(&(number, call.uuid.to_string()));
                    until_connected(steps, is_connected)
                });
                let Some(flow) = flow.or(extension) else { continue };
                // A switch's own time counts from its start.
                let created = Time(started.0 + call.created.0);
                let had_time =
                    now.micros_since(created.max(rest.quiet_since)) >= SETTLED_US + FLOW_US;
                let is_over = call.ended.is_some() || had_time;
                if is_over && !self.is_excused(number, call) {
                    check(&flow, call).map_err(|what| {
                        Finding::new(format!(
                            "call {} on {}: {what}",
                            call.uuid,
                            Place::Switch(number)
                        ))
                    })?;
                }
            }
        }
        Ok(())
    }
}

impl CallsAreServed {
    fn is_excused(&self, switch: usize, call: &CallRecord) -> bool {
        let gave_up = call.hung_up_by == Some(HungUpBy::Remote);
        let fell_back =
            call.executions.iter().any(|execution| execution.argument == FALLBACK_REACHED);
        gave_up || fell_back || self.crashed.contains(&(switch, call.uuid.to_string()))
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

/// Compares the steps that ran with the flow: their applications, and what their arguments must
/// contain. A call that came back to its extension started again.
fn check(flow: &[(&str, &str)], call: &CallRecord) -> Result<(), String> {
    let steps: Vec<(u32, &str, &str)> = call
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
    let ran = &steps[last_flow..];
    let expected: Vec<_> = (1..).zip(flow).collect();
    let mut pairs = ran.iter().zip(&expected);
    let fits = pairs.all(|((step, application, argument), (number, (expected, part)))| {
        step == number && application == expected && argument.contains(part)
    });
    if ran.len() == expected.len() && fits {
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
    fn a_call_that_is_answered_ends_there() {
        let steps = [("bridge", "user/301@"), ("answer", ""), ("hangup", "")];
        assert_eq!(until_connected(&steps, true), steps[..1]);
        assert_eq!(until_connected(&steps, false), steps);
        assert_eq!(until_connected(&steps[1..], true), steps[1..]);
    }
}
