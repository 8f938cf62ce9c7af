//! When nothing has been disturbed for a while, REST answers, and does not blame the server.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_emulator::Time;

use super::disturbances::Disturbances;
use super::{Checker, Finding, Verdict};
use crate::engine::{Place, Purpose, RestAnswer};
use crate::scenario::Fault;

/// How long after a disturbance everything may take to find its place again.
const SETTLED: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(super) struct RestAnswers {
    disturbances: Disturbances,
    /// The nodes whose disks have been full, and until when.
    full_until: BTreeMap<Place, Time>,
}

impl Checker for RestAnswers {
    fn invariant(&self) -> &'static str {
        "REST answers"
    }

    fn faulted(&mut self, at: Time, fault: &Fault, begins: bool) {
        self.disturbances.faulted(at, fault, begins);
        if let Fault::FullDisk { place } = fault {
            self.full_until.insert(*place, if begins { Time(u64::MAX) } else { at });
        }
    }

    fn answered(&mut self, answer: &RestAnswer) -> Verdict {
        if matches!(answer.purpose, Purpose::Originate(_) | Purpose::Credit(_)) {
            // It fails with the phone, or with a switch that is gone for good.
            return Ok(());
        }
        let node = Place::Node(answer.node);
        let is_full = self.full_until.get(&node).is_some_and(|until| answer.asked <= *until);
        // A call may be over before a command comes, which is no server's fault.
        let blame = match &answer.outcome {
            Ok((status, _)) if *status < 500 => return Ok(()),
            // A node must not accept a message that it cannot store.
            Ok((503, _)) if is_full && matches!(answer.purpose, Purpose::Text(_)) => return Ok(()),
            Ok((status, body)) => format!("status {status}: {}", String::from_utf8_lossy(body)),
            Err(why) => why.clone(),
        };
        // Nodes that have only just started may not have attached yet.
        if answer.asked < Time(0) + SETTLED || !self.disturbances.quiet_for(SETTLED, answer.asked) {
            return Ok(());
        }
        Err(Finding::new(format!("a request to {node} failed ({:?}): {blame}", answer.purpose)))
    }
}
