//! What a callflow changes in a document, it changes once: a phone that has switched do not disturb
//! on has it on in the end, however many nodes have decided the call's steps.

use std::collections::{BTreeMap, BTreeSet};

use fipple_emulator::journal::Entry;
use serde_json::Value;

use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::engine::{Place, Seen};
use crate::office::{TOGGLE, device_of};

#[derive(Default)]
pub(super) struct ChangesCountOnce {
    /// Calls that were on a switch when it died. Afterwards, the switch has them as they were when
    /// they were answered, and their callflows begin again there.
    crashed: BTreeSet<String>,
    /// The switch and the phone of each call whose caller was told of the change.
    told: BTreeMap<String, (usize, String)>,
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
                self.told
                    .extend(call.map(|it| (uuid.to_string(), (seen.switch, it.caller.clone()))));
            }
            _ => {}
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        for (uuid, (switch, phone)) in &self.told {
            if self.crashed.contains(uuid) {
                cases::excused(self.invariant(), "switch crashed");
                continue;
            }
            cases::judged(self.invariant());
            let device = device_of(phone);
            for (node, documents) in &rest.office {
                let Some(documents) = documents else { continue };
                let found = documents.iter().find(|entry| entry.document == device);
                let fields = found.map(|entry| entry.fields()).unwrap_or_default();
                let is_on = fields.get("do_not_disturb").and_then(|one| one.get("enabled"));
                if is_on != Some(&Value::Bool(true)) {
                    return Err(Finding::new(format!(
                        "call {uuid} on {} switched do not disturb on, but {} has {is_on:?}",
                        Place::Switch(*switch),
                        Place::Node(*node)
                    )));
                }
            }
        }
        Ok(())
    }
}
