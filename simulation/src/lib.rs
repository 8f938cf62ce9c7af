//! Whole fipple clusters that exist only in memory: the real node, on machines, clocks, disks and a
//! network that one seed decides.
//!
//! [`World`] is the engine, with machines that can be killed, cut off and set to the wrong time.

mod agenda;
mod applications;
mod archive;
mod cases;
mod checkers;
mod clock;
mod copies;
mod disk;
mod ending;
mod engine;
mod error;
mod experience;
mod explain;
mod faults;
mod filing;
mod flows;
mod groups;
mod history;
mod liveness;
mod log;
mod long_history;
mod machine;
mod neighbours;
mod network;
mod office;
mod outsiders;
mod pair;
mod panics;
mod planted;
mod prepaid;
mod rehearsal;
mod replacements;
mod rules;
mod run;
mod scenario;
mod shrink;
mod situations;
mod speed;
mod streams;
mod trace;
mod trunks;
mod workload;

use std::thread::Builder;

pub use archive::Tally;
pub use cases::{Cases, RuleCases};
pub use checkers::Violation;
pub use clock::EPOCH;
pub use engine::{NODES_MAX, SWITCHES_MAX};
pub use engine::{NodeState, Observer, Place, Purpose, RestAnswer, RestRequest, Seen, World};
pub use error::Error;
pub use experience::{Attempt, CallOutcome, CallerTally, Experience, FaultTally, Log, Message};
pub use explain::Explanation;
pub use fipple_emulator::Time;
pub use liveness::{
    ClusterFigures, ClusterPlan, Idle, KnownEverywhere, ProberFigures, ProberPlan, measure_cluster,
    measure_probers,
};
pub use log::log_to_stderr;
pub use network::{LinkQuality, UdpTraffic};
pub use pair::{CdrLoss, Overspend, PairBug, PairPlan, PairReport, PairViolation, play_pair};
pub use rehearsal::{
    Finding, Interruption, OutageReport, Rehearsal, Site, Sources, System, explain_rehearsal,
    rehearse,
};
pub use rules::Rule;
pub use run::{Report, explain, run};
pub use scenario::{
    Applications, Archive, ClockSetting, Fault, Neighbours, PlantedBug, Prepaid, Scenario, Streams,
    TimedFault, Workload,
};
pub use shrink::{scenario_size, shrink};
pub use situations::situations;
pub use speed::{Speed, measure_speed};
pub use trace::Trace;
pub use trunks::Trunks;
pub use workload::Outcomes;

/// The stack of the simulation's thread: debug builds of deep futures need more than the default 2
/// MiB.
pub(crate) const STACK_BYTES: usize = 64 << 20;

/// Runs a simulation on a thread of its own. Libraries seed hash maps once a thread, so that a
/// thread on which anything ran before the seed decided would not give the same run twice.
///
/// # Panics
/// If the simulation does.
#[expect(clippy::disallowed_methods, reason = "the simulator is what threads are hidden from")]
pub fn simulate<R: Send + 'static>(simulation: impl FnOnce() -> R + Send + 'static) -> R {
    let thread = Builder::new().name("simulation".into()).stack_size(STACK_BYTES).spawn(simulation);
    match thread.map(std::thread::JoinHandle::join) {
        Ok(Ok(result)) => result,
        Ok(Err(panic)) => std::panic::resume_unwind(panic),
        Err(error) => panic!("no thread for a simulation: {error}"),
    }
}
