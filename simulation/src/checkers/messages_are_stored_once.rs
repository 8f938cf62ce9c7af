//! Each message that a caller has left is in the mailbox once, with its recording, however many
//! nodes have died while he spoke or afterwards.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;
use fipple_emulator::ledger::CallRecord;

use super::control::SharedControl;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::copies::Contents;
use crate::engine::{Place, Seen};
use crate::experience;
use crate::groups::CUT_OFF;
use crate::office::MAILBOX_FOLDER;
use crate::scenario::Fault;

/// How long a message can take from the hangup to the mailbox: the switch writes the call's record,
/// a node that has just attached fetches it and the recording, and another node stores a copy.
const DELIVERY: Duration = Duration::from_secs(30);

/// A caller who hangs up earlier may have left no message.
const SPOKEN: Duration = Duration::from_secs(1);

pub(super) struct MessagesAreStoredOnce {
    /// Calls that were on a switch when it died, which writes no record of them.
    crashed: BTreeSet<String>,
    left: Vec<Message>,
    /// The names of those that the callers' experience has counted.
    reported: BTreeSet<String>,
    control: SharedControl,
}

/// A message whose call has ended.
struct Message {
    name: String,
    call: String,
    switch: usize,
    ended: Time,
}

impl MessagesAreStoredOnce {
    pub(super) fn new(control: SharedControl) -> Self {
        Self { crashed: BTreeSet::new(), left: Vec::new(), reported: BTreeSet::new(), control }
    }

    /// Why a message may be missing from the mailbox.
    fn excuse(&self, message: &Message, rest: &Rest<'_>) -> Option<&'static str> {
        let (control, switch) = (self.control.borrow(), Place::Switch(message.switch));
        let (outages, delivery) = (&control.outages, (message.ended, message.ended + DELIVERY));
        let is_delayed = control.was_unattended(message.switch, delivery)
            || control.slowness(message.switch, delivery) > 0
            || outages.any(delivery, |it| outages.affects_storage(it));
        let due = if is_delayed { delivery.1.max(rest.quiet_since + DELIVERY) } else { delivery.1 };
        let destroys = |fault: &Fault| *fault == Fault::Destroy { place: switch };
        let has_it = |disk: &Contents| disk.documents.contains(&message.name);
        // The switch keeps a message until two nodes have it.
        let is_stranded = rest.stranded.values().filter(|disk| has_it(disk)).count() > 1;
        if self.crashed.contains(&message.call) {
            Some("switch crashed")
        } else if outages.any((message.ended, due), destroys) {
            Some("switch lost its disk")
        } else if !rest.groups.can_store(switch) || is_stranded {
            Some(CUT_OFF)
        } else {
            (due > rest.world.now()).then_some(cases::NOT_DUE)
        }
    }
}

/// Whether a node of another group has a message with its audio. This one may have heard of the
/// message just before they were separated.
fn is_whole_beyond(node: Place, name: &str, rest: &Rest<'_>) -> bool {
    let Some(group) = rest.groups.with(node) else { return false };
    let others = rest.office.iter().filter(|(other, _)| !group.nodes.contains(other));
    let mut entries = others.flat_map(|(_, documents)| documents.iter().flatten());
    entries.any(|entry| entry.document == name && entry.fields().contains_key("sound"))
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

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        match entry {
            Entry::HungUp { uuid, cause: "CRASH", .. } => {
                self.crashed.insert(uuid.to_string());
            }
            Entry::Ended { uuid } => {
                for name in seen.state.ledger().call(uuid).into_iter().flat_map(messages) {
                    // A call that was recovered ends twice.
                    if self.left.iter().any(|message| message.name == name) {
                        continue;
                    }
                    let (call, switch, ended) = (uuid.to_string(), seen.switch, seen.at);
                    self.left.push(Message { name, call, switch, ended });
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        for message @ Message { name, call, switch, .. } in &self.left {
            let wrong = rest.office_with(name).find_map(|(node, documents)| {
                // A node could have stored it under another name that begins like this.
                let stored = documents.as_ref()?.iter().filter(|entry| {
                    let rest = entry.document.strip_prefix(name);
                    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
                });
                let stored: Vec<_> = stored.map(|entry| entry.fields()).collect();
                let is_right = matches!(&stored[..], [one] if one.contains_key("sound"));
                (!is_right).then_some((Place::Node(*node), stored))
            });
            // Nothing excuses a duplicate.
            let missing = wrong.as_ref().filter(|(_, stored)| stored.len() < 2);
            let is_elsewhere = missing.is_some_and(|(node, _)| is_whole_beyond(*node, name, rest));
            let excuse = match is_elsewhere {
                true => Some(CUT_OFF),
                false => missing.and_then(|_| self.excuse(message, rest)),
            };
            cases::count(self.invariant(), excuse);
            if excuse != Some(cases::NOT_DUE) && self.reported.insert(name.clone()) {
                experience::count_message(experience::Message {
                    switch: Some(*switch),
                    left: message.ended,
                    is_lost: missing.is_some() && !is_elsewhere,
                });
            }
            if let (Some((node, stored)), None) = (wrong, excuse) {
                let switch = Place::Switch(*switch);
                return Err(Finding::new(format!(
                    "call {call} on {switch} left {name}, but {node} has {stored:?}"
                )));
            }
        }
        Ok(())
    }
}
