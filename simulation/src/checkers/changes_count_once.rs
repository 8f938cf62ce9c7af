//! What a callflow changes in a document, it changes once: a phone that has switched do not disturb
//! on has it on in the end, however many nodes have decided the call's steps.

use std::collections::{BTreeMap, BTreeSet};

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;
use serde_json::Value;

use super::control::SharedControl;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::engine::{Place, Seen};
use crate::groups::CUT_OFF;
use crate::office::{TOGGLE, device_of};

pub(super) struct ChangesCountOnce {
    control: SharedControl,
    /// Calls that were on a switch when it died. Afterwards, the switch has them as they were when
    /// they were answered, and their callflows begin again there.
    crashed: BTreeSet<String>,
    /// The calls whose callers were told of the change.
    told: BTreeMap<String, Change>,
}

struct Change {
    switch: usize,
    phone: String,
    /// The call's owner, which has stored the change.
    node: usize,
    at: Time,
}

impl ChangesCountOnce {
    pub(super) fn new(control: SharedControl) -> Self {
        Self { control, crashed: BTreeSet::new(), told: BTreeMap::new() }
    }
}

impl Checker for ChangesCountOnce {
    fn invariant(&self) -> &'static str {
        "changes count once"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        match entry {
            Entry::HungUp { uuid, cause: "CRASH", .. } => {
                self.crashed.insert(uuid.to_string());
            }
            // The change comes before the step that tells the caller of it.
            Entry::Started { uuid, application, argument, .. }
                if application == "playback" && argument.contains("ivr-dnd") =>
            {
                let call = seen.state.ledger().call(uuid).filter(|it| it.destination == TOGGLE);
                let owner = seen.state.channel_variable(uuid, "fipple_owner");
                if let Some((call, &node)) = call.zip(owner.and_then(|id| seen.node_ids.get(id))) {
                    let phone = call.caller.clone();
                    let change = Change { switch: seen.switch, phone, node, at: seen.at };
                    self.told.insert(uuid.to_string(), change);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        for (uuid, change) in &self.told {
            if self.crashed.contains(uuid) {
                cases::excused(self.invariant(), "switch crashed");
                continue;
            }
            let group = rest.groups.with(Place::Node(change.node));
            let Some(group) = group.filter(|group| !group.full_members.is_empty()) else {
                cases::excused(self.invariant(), CUT_OFF);
                continue;
            };
            let device = device_of(&change.phone);
            let mut replicas = rest.office.iter().filter(|(node, _)| group.nodes.contains(node));
            let wrong = replicas.find_map(|(node, documents)| {
                let found = documents.as_ref()?.iter().find(|entry| entry.document == device);
                let fields = found.map(|entry| entry.fields()).unwrap_or_default();
                let is_on = fields.get("do_not_disturb").and_then(|one| one.get("enabled"));
                (is_on != Some(&Value::Bool(true))).then(|| (*node, is_on.cloned()))
            });
            // Only a change that is missing can have been lost, not one that was undone.
            let is_lost = matches!(wrong, Some((_, None)))
                && self.control.borrow().outages.has_lost_store(change.node, change.at);
            cases::count(self.invariant(), is_lost.then_some("only copy destroyed"));
            if let Some((node, is_on)) = wrong.filter(|_| !is_lost) {
                return Err(Finding::new(format!(
                    "call {uuid} on {} switched do not disturb on, but {} has {is_on:?}",
                    Place::Switch(change.switch),
                    Place::Node(node)
                )));
            }
        }
        Ok(())
    }
}
