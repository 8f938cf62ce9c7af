//! What the simulator needs inside a node: planted bugs, and a program that listens to events.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use fipple_protocol::call::Place;
use fipple_protocol::peer::{
    CallEvent, CallEventKind, CallSnapshot, Refusal, Response, StepResult,
};
use futures_util::FutureExt;
use serde_json::Value;
use tokio::time::timeout;

use crate::attached::reach::OwnerReach;
use crate::events::{Events, Filter, Listening, LiveEvent};

pub(crate) use fipple_cluster::planted::admit;
pub use fipple_cluster::planted::{MARK, Planted};

/// How long an impatient node takes for a takeover at most.
const IMPATIENCE: Duration = Duration::from_secs(2);

/// Gives up a takeover that takes long, if that is planted.
pub(crate) async fn hurry<T>(
    planted: Option<Planted>,
    takeover: impl Future<Output = Result<T, Refusal>>,
) -> Result<T, Refusal> {
    if planted != Some(Planted::TakesOverImpatiently) {
        return takeover.await;
    }
    let too_late = |_| Refusal::TimedOut { detail: "the takeover takes too long".to_owned() };
    timeout(IMPATIENCE, takeover).await.map_err(too_late)?
}

/// Which owners a node believes to reach.
pub(crate) fn believed(planted: Option<Planted>, reach: &OwnerReach) -> &OwnerReach {
    static EVERYBODY: OwnerReach = OwnerReach::new();
    if planted == Some(Planted::IgnoresReach) { &EVERYBODY } else { reach }
}

/// A program that listens to the events of all calls.
pub(crate) struct Program {
    events: Events,
    listening: Mutex<Option<Listening>>,
}

impl Program {
    pub(crate) fn new(events: Events) -> Self {
        Self { events, listening: Mutex::default() }
    }

    /// What it has heard since the last time: first of all that it begins.
    pub(crate) fn heard(&self) -> Vec<(String, String)> {
        let mut listening = self.listening.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(listening) = listening.as_mut() else {
            *listening = Some(self.events.listen(Filter::default()));
            return vec![("begins".to_owned(), String::new())];
        };
        let next = || listening.next().now_or_never().flatten();
        let leg = |event: &LiveEvent| {
            let fields: Value = serde_json::from_str(&event.text).unwrap_or_default();
            fields["leg_id"].as_str().unwrap_or_default().to_owned()
        };
        std::iter::from_fn(next).map(|event| (event.name.clone(), leg(&event))).collect()
    }
}

/// Bugs in what decides the steps of callflows.
pub(crate) struct CallflowBugs {
    bug: Option<Planted>,
    /// Calls that another node has brought to where they are.
    taken_over: Mutex<BTreeSet<String>>,
    /// Where calls were in their callflows when their last steps were decided.
    before: Mutex<BTreeMap<String, Place>>,
}

impl CallflowBugs {
    pub(crate) fn new(bug: Option<Planted>) -> Self {
        Self { bug, taken_over: Mutex::default(), before: Mutex::default() }
    }

    /// This node gets a call.
    pub(crate) fn take(&self, snapshot: &CallSnapshot) {
        if self.bug == Some(Planted::LosesCursor) && snapshot.channel.done > 0 {
            let mut calls = self.taken_over.lock().unwrap_or_else(PoisonError::into_inner);
            calls.insert(snapshot.channel.uuid.clone());
        }
    }

    /// Where a call is in its callflow, as this node believes.
    pub(crate) fn place(&self, call: &str, place: Option<Place>) -> Option<Place> {
        let mut calls = self.taken_over.lock().unwrap_or_else(PoisonError::into_inner);
        let place = place.filter(|_| !calls.remove(call));
        if self.bug != Some(Planted::DecidesTwice) {
            return place;
        }
        let mut before = self.before.lock().unwrap_or_else(PoisonError::into_inner);
        let before = before.insert(call.to_owned(), place.clone()?);
        before.filter(|_| place.as_ref().is_some_and(|place| place.step == 2)).or(place)
    }
}

/// The calls of which a step was adopted, for a node that takes adoptions for final.
#[derive(Default)]
pub(crate) struct FinalAdoptions {
    calls: Mutex<BTreeSet<String>>,
}

impl FinalAdoptions {
    /// A call was taken over.
    pub(crate) fn take(&self, snapshot: &CallSnapshot) {
        if snapshot.running.is_some() {
            self.calls
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .insert(snapshot.channel.uuid.clone());
        }
    }

    /// Whether an event is passed over: the channel says that it has refused a step.
    pub(crate) fn passes_over(&self, event: &CallEvent) -> bool {
        let mut calls = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        match &event.kind {
            CallEventKind::Step { result: StepResult::Done, .. } => {
                calls.remove(&event.call);
                false
            }
            CallEventKind::Step { .. } => calls.contains(&event.call),
            _ => false,
        }
    }

    /// Whether an answer is passed over: the channel runs no step.
    pub(crate) fn disbelieves(&self, response: &Response) -> bool {
        let Response::Snapshot(Some(snapshot)) = response else { return false };
        let calls = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        snapshot.running.is_none() && calls.contains(&snapshot.channel.uuid)
    }
}
