//! Bugs that the simulator plants here, to test its checkers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use fipple_cluster::net::Locked;
use fipple_cluster::planted::{Bugs, Planted};
use fipple_protocol::call::Place;
use fipple_protocol::peer::{CallEvent, CallEventKind, CallSnapshot, Response, StepResult};

/// Bugs of the owner of calls.
pub(super) struct CallBugs {
    bugs: Bugs,
    /// Calls that another node has brought to where they are.
    taken_over: Mutex<BTreeSet<String>>,
    /// Where calls were in their callflows when their last steps were decided.
    before: Mutex<BTreeMap<String, Place>>,
    /// Calls with a running step that this node has adopted.
    adopted: Mutex<BTreeSet<String>>,
}

impl CallBugs {
    pub(super) fn new(bugs: Bugs) -> Self {
        let (taken_over, before, adopted) = Default::default();
        Self { bugs, taken_over, before, adopted }
    }

    /// This node becomes the owner of a call.
    pub(super) fn take(&self, snapshot: &CallSnapshot, is_new: impl FnOnce() -> bool) {
        if self.bugs.has(Planted::FinalAdoption) && snapshot.running.is_some() {
            self.adopted.locked().insert(snapshot.channel.uuid.clone());
        }
        if self.bugs.has(Planted::LosesCursor) && snapshot.channel.done > 0 && is_new() {
            self.taken_over.locked().insert(snapshot.channel.uuid.clone());
        }
    }

    /// Where this node believes that a call is in its callflow.
    pub(super) fn place(&self, call: &str, place: Option<Place>) -> Option<Place> {
        let place = place.filter(|_| !self.taken_over.locked().remove(call));
        if !self.bugs.has(Planted::DecidesTwice) {
            return place;
        }
        let before = self.before.locked().insert(call.to_owned(), place.clone()?);
        before.filter(|_| place.as_ref().is_some_and(|place| place.step == 2)).or(place)
    }

    /// Whether the node ignores that the channel has refused an adopted step.
    pub(super) fn ignores_event(&self, event: &CallEvent) -> bool {
        match &event.kind {
            CallEventKind::Step { result: StepResult::Done, .. } => {
                self.adopted.locked().remove(&event.call);
                false
            }
            CallEventKind::Step { .. } => self.adopted.locked().contains(&event.call),
            _ => false,
        }
    }

    /// Whether the node ignores that the channel does not run an adopted step.
    pub(super) fn ignores_response(&self, response: &Response) -> bool {
        let Response::Snapshot(Some(snapshot)) = response else { return false };
        snapshot.running.is_none() && self.adopted.locked().contains(&snapshot.channel.uuid)
    }
}
