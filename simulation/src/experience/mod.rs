//! What callers experienced: how each call attempt ended, how long the caller heard nothing, and
//! which messages were lost.
//!
//! It follows from what happens at the switches, so it works for any workload and any account. A
//! switch that is down sees no attempt, so workloads call through [`dial`] and [`dial_from`].
//!
//! Like the history, the recording belongs to the thread of the run: [`start`] it, step the world,
//! and [`finish`] it. [`Log::experience`] then sums it up by site and by fault.

mod attempt;
mod log;
mod recorder;
mod tally;

use std::cell::RefCell;

use fipple_emulator::journal::Entry;
use fipple_emulator::registrar::Phone;
use fipple_emulator::{InboundCall, RequestId, Time, Uuid};

use crate::engine::{Seen, World};
use crate::scenario::Fault;
use recorder::Recorder;

pub use attempt::{Attempt, CallOutcome};
pub use log::{Log, Message};
pub use tally::{CallerTally, Experience, FaultTally};

const SWITCH_DOWN: &str = "the switch is down";

thread_local! {
    static RECORDER: RefCell<Option<Recorder>> = const { RefCell::new(None) };
}

fn with(act: impl FnOnce(&mut Recorder)) {
    RECORDER.with_borrow_mut(|recorder| recorder.as_mut().map(act));
}

/// Starts to record the run on this thread.
pub(crate) fn start() {
    RECORDER.set(Some(Recorder::default()));
}

/// Ends the recording. Calls in progress count as they stand.
pub(crate) fn finish(now: Time) -> Log {
    RECORDER.take().unwrap_or_default().finish(now)
}

/// Something happened at a switch. The engine calls this.
pub(crate) fn happened(seen: &Seen<'_>, entry: &Entry) {
    with(|recorder| recorder.happened(seen, entry));
}

/// The world has taken a step. The engine calls this.
pub(crate) fn stepped(world: &World) {
    with(|recorder| recorder.listen(world));
}

/// A fault begins or ends.
pub(crate) fn faulted(now: Time, fault: &Fault, begins: bool) {
    with(|recorder| recorder.log.faulted(now, fault, begins));
}

/// Counts a voicemail or a text message, once it is known whether it has arrived.
pub(crate) fn count_message(message: Message) {
    with(|recorder| recorder.log.messages.push(message));
}

/// A call arrives from a carrier. Returns its leg, unless the switch is down or takes no calls.
pub(crate) fn dial(world: &mut World, switch: usize, call: &InboundCall) -> Option<Uuid> {
    let cause = match world.act(switch, |switch, now| switch.inbound_call(now, call)) {
        Some(Ok(uuid)) => return Some(uuid),
        Some(Err(error)) => error.to_string(),
        None => SWITCH_DOWN.to_owned(),
    };
    let attempt =
        Attempt::new(switch, world.now(), &call.caller_id_number, &call.destination_number);
    with(|recorder| recorder.log.attempts.push(attempt.refused(world.now(), cause)));
    None
}

/// A phone calls. Returns its request, unless the switch is down.
pub(crate) fn dial_from(
    world: &mut World,
    switch: usize,
    phone: &Phone,
    call: InboundCall,
) -> Option<RequestId> {
    let attempt = Attempt::of_phone(switch, world.now(), &phone.user, &call.destination_number);
    let request = world.act(switch, |switch, now| switch.call_from(now, phone, call));
    if request.is_none() {
        let refused = attempt.refused(world.now(), SWITCH_DOWN.to_owned());
        with(|recorder| recorder.log.attempts.push(refused));
    }
    request
}
