//! REST answers without a server error, unless a fault affects a machine or a link that the request
//! needs.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_emulator::journal::Entry;

use super::control::{Control, RECONNECTED, SharedControl};
use super::outages::before;
use super::{Checker, Finding, Verdict};
use crate::cases;
use crate::engine::{Place, Purpose, RestAnswer, Seen};

/// How long a node that has started takes to meet the others.
const STARTED: Duration = Duration::from_secs(5);

pub(super) struct RestAnswers {
    control: SharedControl,
    living: BTreeSet<String>,
}

/// Whether the node was down or starting, or the client could not reach it.
pub(super) fn was_unreachable(control: &Control, answer: &RestAnswer) -> bool {
    let period = (before(answer.asked, STARTED), answer.at);
    period.0 <= control.starting[answer.node]
        || control.outages.any(period, |it| it.disturbs(Place::Node(answer.node), Place::Client))
}

impl RestAnswers {
    pub(super) fn new(control: SharedControl) -> Self {
        Self { control, living: BTreeSet::new() }
    }

    /// Why a request may have failed.
    fn excuse(&self, answer: &RestAnswer) -> Option<&'static str> {
        let (control, node) = (self.control.borrow(), answer.node);
        let (outages, period) = (&control.outages, (before(answer.asked, RECONNECTED), answer.at));
        match &answer.purpose {
            _ if was_unreachable(&control, answer) => Some("node unreachable"),
            // Any switch may get the call, or hold money. Another node may hold the request's key.
            Purpose::Originate(_) | Purpose::Credit(_) => {
                if control.is_any_switch_hidden(node, period) {
                    return Some("switch out of reach");
                }
                outages.any(period, |it| outages.affects_storage(it)).then_some("nodes cut off")
            }
            Purpose::List | Purpose::Fetch => None,
            Purpose::Command(uuid) => {
                let switch = control.switch_of(uuid)?;
                if control.was_unattended(switch, period)
                    || control.slowness(switch, period) > 0
                    || control.was_path_hit(uuid, Some(node), period)
                {
                    return Some("fault on the call's path");
                }
                // To say that a call is gone, a node has to hear from every switch.
                let is_unsure = control.is_any_switch_hidden(node, period);
                (is_unsure && !self.living.contains(uuid)).then_some("ended call")
            }
            Purpose::SetUp(_) | Purpose::Streams | Purpose::Text(_) => {
                // A node must not accept what it cannot store.
                if outages.any(period, |it| it.hampers_disk(node)) {
                    return Some("disk full or slow");
                }
                // Documents can be written on both sides of a partition.
                let needs_others = !matches!(answer.purpose, Purpose::SetUp(_));
                (needs_others && outages.any(period, |it| outages.hides_member(it, node)))
                    .then_some("nodes cut off")
            }
        }
    }
}

impl Checker for RestAnswers {
    fn invariant(&self) -> &'static str {
        "REST answers"
    }

    fn happened(&mut self, _: &Seen<'_>, entry: &Entry) -> Verdict {
        match entry {
            Entry::Created { uuid, .. } => drop(self.living.insert(uuid.to_string())),
            Entry::HungUp { uuid, .. } => drop(self.living.remove(&**uuid)),
            _ => {}
        }
        Ok(())
    }

    fn answered(&mut self, answer: &RestAnswer) -> Verdict {
        // A call may be over before a command comes, which is no server's fault.
        let blame = match &answer.outcome {
            Ok((status, _)) if *status < 500 => None,
            Ok((status, body)) => {
                Some(format!("status {status}: {}", String::from_utf8_lossy(body)))
            }
            Err(why) => Some(why.clone()),
        };
        let excuse = blame.as_ref().and_then(|_| self.excuse(answer));
        cases::count(self.invariant(), excuse);
        let (Some(blame), None) = (blame, excuse) else { return Ok(()) };
        let node = Place::Node(answer.node);
        Err(Finding::new(format!("a request to {node} failed ({:?}): {blame}", answer.purpose)))
    }
}
