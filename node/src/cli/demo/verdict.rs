//! Decides whether a call succeeded, from the switch's own records rather than what a node reports.

use std::time::Duration;

use fipple_emulator::ledger::{CallRecord, Execution, HungUpBy};

/// Why a call failed that has ended; `None` if it succeeded.
pub(super) fn fault(record: &CallRecord) -> Option<String> {
    if record.answered.is_none() {
        return Some("never answered".into());
    }
    if !controlled(record, "playback").any(|execution| execution.ended.is_some()) {
        return Some("no announcement was played to the end".into());
    }
    if controlled(record, "hangup").next().is_none() {
        let by = match record.hung_up_by {
            Some(HungUpBy::Remote) => "the caller",
            Some(HungUpBy::Switch) => "the switch",
            Some(HungUpBy::Controller(_)) => "a command",
            None => "something unknown",
        };
        return Some(format!("{by} ended it before the last step, with {}", record.cause));
    }
    (record.cause != "NORMAL_CLEARING").then(|| format!("ended with {}", record.cause))
}

/// How many times a step ran again.
pub(super) fn repeated_steps(record: &CallRecord) -> usize {
    ["answer", "playback", "hangup"]
        .iter()
        .map(|step| controlled(record, step).count().saturating_sub(1))
        .sum()
}

/// How long the call waited for a node to answer it.
pub(super) fn time_to_answer(record: &CallRecord) -> Option<Duration> {
    let parked = record.executions.iter().find(|execution| execution.application == "park")?;
    Some(Duration::from_micros(record.answered?.micros_since(parked.started)))
}

/// The runs of an application that a node started, and not the dialplan.
fn controlled<'a>(
    record: &'a CallRecord,
    application: &'a str,
) -> impl Iterator<Item = &'a Execution> {
    let by_controller =
        move |run: &&Execution| run.connection.is_some() && run.application == application;
    record.executions.iter().filter(by_controller)
}
