//! Each message that a caller has left is in the mailbox once, with its recording, however many
//! nodes have died while he spoke or afterwards.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;
use fipple_emulator::ledger::CallRecord;

use super::{Checker, Finding, Rest, Verdict};
use crate::engine::{Place, Seen};
use crate::office::MAILBOX_FOLDER;

/// How long a message can take from the hangup to the mailbox: the switch writes the call's record,
/// a node that has just attached fetches it and the recording, and another node stores a copy.
const DELIVERY: Duration = Duration::from_secs(30);

/// A caller who hangs up earlier may have left no message.
const SPOKEN: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct MessagesAreStoredOnce {
    /// Calls that were on a switch when it died, which writes no record of them.
    crashed: BTreeSet<String>,
}

/// The names of the messages that were left in a call: the switch's files have them too.
fn messages(call: &CallRecord) -> impl Iterator<Item = String> {
    let recorded = call.executions.iter().filter(|one| {
        let ended = one.ended.or(call.ended);
        one.application == "record" && ended.is_some_and(|ended| one.started + SPOKEN <= ended)
    });
    let files = recorded.filter_map(|one| one.argument.split(' ').next());
    let files = files.filter(|file| file.contains(MAILBOX_FOLDER));
    files.filter_map(|file| {
        Some(format!("message-{}", file.rsplit('/').next()?.strip_suffix(".wav")?))
    })
}

impl Checker for MessagesAreStoredOnce {
    fn invariant(&self) -> &'static str {
        "messages are stored once"
    }

    fn happened(&mut self, _: &Seen<'_>, entry: &Entry) -> Verdict {
        if let Entry::HungUp { uuid, cause: "CRASH", .. } = entry {
            self.crashed.insert(uuid.to_string());
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        for number in 0..rest.world.switch_count() {
            let Some(switch) = rest.world.switch(number) else { continue };
            let Some(started) = rest.world.switch_started(number) else { continue };
            for call in switch.ledger().calls() {
                let ended = call.ended.filter(|_| !self.crashed.contains(&*call.uuid));
                // A switch's own time counts from its start.
                let is_due = ended.map(|ended| Time(started.0 + ended.0)).is_some_and(|ended| {
                    ended.max(rest.quiet_since) + DELIVERY <= rest.world.now()
                });
                for message in messages(call).filter(|_| is_due) {
                    for (node, documents) in &rest.office {
                        let Some(documents) = documents else { continue };
                        // A node could have stored it under another name that begins like this.
                        let stored = documents.iter().filter(|entry| {
                            let rest = entry.document.strip_prefix(&message);
                            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
                        });
                        let stored: Vec<_> = stored.map(|entry| entry.fields()).collect();
                        let is_right = matches!(&stored[..], [one] if one.contains_key("sound"));
                        if !is_right {
                            return Err(Finding::new(format!(
                                "call {} on {} left {message}, but {} has {stored:?}",
                                call.uuid,
                                Place::Switch(number),
                                Place::Node(*node)
                            )));
                        }
                    }
                }
            }
        }
        Ok(())
    }
}
