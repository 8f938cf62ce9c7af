//! Places one short call of each kind through the nodes, and keeps its CDRs as a sample for `week`.

use std::time::Duration;

use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::{Switch, SwitchHandle, Uuid};
use fipple_model::SwitchCdr;
use futures_util::future::try_join_all;
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::callers::{self, Call, customer};
use super::emulated::EmulatedSwitch;
use super::office::{CALL_MAX, Employee};
use super::show::{DEMO_START_TIMEOUT, LOOK_EVERY};
use crate::Error;

/// How long a phone rings, and people talk. Some times in a CDR are whole seconds, and `week` must
/// be able to tell which phase they belong to.
const PHASE: Duration = Duration::from_millis(1_100);

/// The calls, and the percentage of the week that each stands for if it is answered.
const CALLS: [(Call, usize); 15] = [
    (Call::Ivr('1'), 21),
    (Call::Ivr('2'), 12),
    (Call::Ivr('2'), 12),
    (Call::Ivr('2'), 12),
    (Call::Ivr('2'), 12),
    (Call::Direct(102), 6),
    (Call::Direct(106), 4),
    (Call::Direct(107), 4),
    (Call::Direct(108), 4),
    (Call::Internal(101, 107), 4),
    (Call::Internal(106, 102), 4),
    (Call::Internal(108, 106), 3),
    (Call::Outbound(101), 4),
    (Call::Outbound(102), 4),
    (Call::Outbound(108), 4),
];

/// Nobody answers 108, and Support has only three agents.
const UNANSWERED_CALLS: usize = 2;
const UNANSWERED_PERCENT: usize = 3;

/// A call that has ended. Its customer is `customer(0)`.
pub(super) struct Sample {
    /// The UUID and the CDR of each leg.
    pub(super) legs: Vec<(String, String)>,
    pub(super) percent: usize,
    /// In Unix milliseconds, like the next two.
    pub(super) began_ms: u64,
    /// When the called party answered.
    pub(super) answered_ms: Option<u64>,
    /// When the first party hung up.
    pub(super) ended_ms: u64,
}

/// The nodes never get the CDRs of these calls. Afterward, the phones must register again.
pub(super) async fn record(
    switch: &EmulatedSwitch,
    staff: &[Employee],
) -> Result<Vec<Sample>, Error> {
    let late = |_| Error::Demo("timed out placing the office's sample calls".into());
    let recorded = timeout(DEMO_START_TIMEOUT, play(&switch.handle, staff)).await;
    recorded.map_err(late)?.map_err(|error| switch.failed(&error))
}

async fn play(
    switch: &SwitchHandle,
    staff: &[Employee],
) -> Result<Vec<Sample>, fipple_emulator::Error> {
    callers::register(switch, staff).await?;
    let hurried = |step: &Step| match step.act {
        Act::Answers => Step::new(PHASE, Act::Answers),
        _ => step.clone(),
    };
    for Employee { phone, habits, .. } in staff {
        switch.set_habits(&phone.address(), habits.iter().map(hurried).collect()).await?;
    }
    switch.with(Switch::hold_records).await?;
    let place = |(call, _)| callers::place(switch, staff, call, customer(0), CALL_MAX);
    let callers = try_join_all(CALLS.map(place)).await?;
    let answers = |switch: &mut Switch| {
        switch.ledger().calls().filter(|leg| leg.outbound && leg.answered.is_some()).count()
    };
    while switch.with(answers).await? < CALLS.len() - UNANSWERED_CALLS {
        sleep(LOOK_EVERY).await;
    }
    sleep(PHASE).await;
    // All at once, so that no agent becomes free for the caller who waits.
    let all = callers.clone();
    let hang_up = move |switch: &mut Switch| {
        for uuid in &all {
            let _has_ended = switch.caller_hangup(switch.now(), uuid);
        }
    };
    switch.with(hang_up).await?;
    while switch.counts().await?.channels > 0 {
        sleep(LOOK_EVERY).await;
    }
    let cdrs = switch.with(Switch::take_held_records).await?;
    Ok(callers.iter().zip(CALLS).map(|(uuid, (_, percent))| sample(uuid, percent, &cdrs)).collect())
}

fn sample(caller: &Uuid, percent: usize, cdrs: &[(String, String)]) -> Sample {
    let legs = Vec::new();
    let mut sample =
        Sample { legs, percent, began_ms: u64::MAX, answered_ms: None, ended_ms: u64::MAX };
    for (uuid, text) in cdrs.iter().filter(|(_, text)| text.contains(&**caller)) {
        let cdr: Value = serde_json::from_str(text).unwrap_or_default();
        let variables = SwitchCdr::of(&cdr).variables();
        let is_callee = variables.direction() == "outbound" && variables.answered_us() > 0;
        sample.began_ms = sample.began_ms.min(variables.created_us() / 1_000);
        if is_callee {
            sample.answered_ms = Some(variables.answered_us() / 1_000);
        }
        if let Some(ended_us) = variables.ended_us().filter(|_| is_callee || **uuid == **caller) {
            sample.ended_ms = sample.ended_ms.min(ended_us / 1_000);
        }
        // Without these two, a node computes the durations from the times.
        let hide =
            |text: &str, name| text.replace(&format!("\"{name}\":"), &format!("\"_{name}\":"));
        sample.legs.push((uuid.clone(), hide(&hide(text, "duration"), "billsec")));
    }
    if sample.answered_ms.is_none() {
        sample.percent = UNANSWERED_PERCENT;
    }
    sample
}
