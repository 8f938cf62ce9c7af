//! Only one node at a time controls the calls of a switch: the one that holds its gate.
//!
//! What counts is what takes effect. Another checker covers steps and commands with an epoch: they
//! run in the current epoch of the call or not at all. This checker covers everything that no epoch
//! holds back: taking a call, raising its epoch, commands for a call in any epoch, and plain
//! `uuid_*` commands. These may only come from the node that holds the gate, with two exceptions:
//!
//! - The node held the gate when it *sent* the command, and the gate changed hands on the way.
//! - For commands only, because the script on the switch checks the gate when a call is taken or
//!   raised: another node took the gate away, but has not looked at the call yet, or no node holds
//!   the gate. The next holder sees what the command did, because it looks at the call later. A
//!   node has looked at a call once it has raised, taken or read it, and at all calls that began
//!   after it first listed the channels. A node that gave the gate back by itself must not send
//!   anything more.

use std::collections::{BTreeMap, BTreeSet};

use fipple_emulator::journal::Entry;
use fipple_emulator::{ConnectionId, Time};

use super::gates::Gates;
use super::words::{Deed, deeds};
use super::{Checker, Finding, Verdict};
use crate::cases;
use crate::engine::{Place, Seen};

#[derive(Default)]
pub(super) struct OneController {
    gates: Gates,
    /// When what is to raise the epoch of this call was first written by the node at the other end
    /// of a connection.
    written: BTreeMap<(usize, ConnectionId, String), Time>,
    /// When each living channel was born.
    born: BTreeMap<(usize, String), Time>,
    /// What the holder of each gate has looked at since it took it.
    looked: BTreeMap<usize, Looked>,
    /// Nodes that have given a gate back and not taken it since.
    gave_back: BTreeSet<(usize, usize)>,
}

/// What the holder of a gate has looked at.
#[derive(Default)]
struct Looked {
    /// When it first listed all channels.
    listed_at: Option<Time>,
    calls: BTreeSet<String>,
}

impl OneController {
    /// Something that no epoch held back has taken effect on a call.
    fn judge(
        &self,
        seen: &Seen<'_>,
        node: usize,
        call: &str,
        written_at: Time,
        what: &str,
    ) -> Verdict {
        let holder = self.gates.holder(seen.switch);
        let is_late = holder != Some(node) && self.gates.held_at(seen.switch, node, written_at);
        cases::count(self.invariant(), is_late.then_some("sent before the takeover"));
        if holder == Some(node) || is_late {
            return Ok(());
        }
        let holder = holder.map_or("no node".to_owned(), |holder| Place::Node(holder).to_string());
        let (switch, node) = (Place::Switch(seen.switch), Place::Node(node));
        Err(Finding::new(format!(
            "{node} changed call {call} on {switch} ({what}, sent at {} us), although {holder} \
             held the gate",
            written_at.0
        )))
    }

    fn has_looked(&self, switch: usize, call: &str) -> bool {
        let Some(looked) = self.looked.get(&switch) else { return false };
        let born = self.born.get(&(switch, call.to_owned()));
        let born_later =
            looked.listed_at.is_some_and(|listed| born.is_some_and(|born| *born > listed));
        born_later || looked.calls.contains(call)
    }

    fn commanded(&mut self, seen: &Seen<'_>, connection: ConnectionId, line: &str) -> Verdict {
        let Some(node) = seen.node_of(connection) else { return Ok(()) };
        let written_at = seen.written_at.unwrap_or(seen.at);
        let holds = self.gates.holder(seen.switch) == Some(node);
        for deed in deeds(line) {
            match deed {
                Deed::List if holds => {
                    let looked = self.looked.entry(seen.switch).or_default();
                    looked.listed_at.get_or_insert(seen.at);
                }
                Deed::Read(call) if holds => {
                    self.looked.entry(seen.switch).or_default().calls.insert(call.to_owned());
                }
                Deed::Claim(call) => {
                    let key = (seen.switch, connection, call.to_owned());
                    self.written.entry(key).or_insert(written_at);
                }
                Deed::TakeOver => {
                    let calls = self.born.keys().filter(|(switch, _)| *switch == seen.switch);
                    for (switch, call) in calls {
                        let key = (*switch, connection, call.clone());
                        self.written.entry(key).or_insert(written_at);
                    }
                }
                Deed::Change(call) if self.born.contains_key(&(seen.switch, call.to_owned())) => {
                    let was_taken = !self.gave_back.contains(&(seen.switch, node));
                    if holds || !was_taken || self.has_looked(seen.switch, call) {
                        self.judge(seen, node, call, written_at, line)?;
                    } else {
                        cases::excused(self.invariant(), "call not yet taken over");
                    }
                }
                Deed::List | Deed::Read(_) | Deed::Change(_) => {}
            }
        }
        Ok(())
    }

    /// The epoch of a call was set by a controller.
    fn claimed(
        &mut self,
        seen: &Seen<'_>,
        connection: ConnectionId,
        call: &str,
        epoch: u64,
    ) -> Verdict {
        let Some(node) = seen.node_of(connection) else { return Ok(()) };
        let key = (seen.switch, connection, call.to_owned());
        let written_at = self.written.remove(&key).unwrap_or(seen.at);
        self.judge(seen, node, call, written_at, &format!("set epoch {epoch}"))?;
        if self.gates.holder(seen.switch) == Some(node) {
            self.looked.entry(seen.switch).or_default().calls.insert(call.to_owned());
        }
        Ok(())
    }
}

impl Checker for OneController {
    fn invariant(&self) -> &'static str {
        "one controller a call"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        if self.gates.look(seen) {
            self.looked.remove(&seen.switch);
            if let Some(holder) = self.gates.holder(seen.switch) {
                self.gave_back.remove(&(seen.switch, holder));
            } else if let Entry::Command { connection, line } = entry
                && line.contains("hash delete_ifmatch/fipple/gate.")
            {
                let by = seen
                    .node_of(*connection)
                    .filter(|node| self.gates.last_holder(seen.switch) == Some(*node));
                self.gave_back.extend(by.map(|node| (seen.switch, node)));
            }
        }
        match entry {
            Entry::Created { uuid, .. } => {
                self.born.insert((seen.switch, uuid.to_string()), seen.at);
                Ok(())
            }
            Entry::Ended { uuid } => {
                let call = uuid.to_string();
                self.born.remove(&(seen.switch, call.clone()));
                self.written.retain(|(switch, _, of), _| (*switch, of) != (seen.switch, &call));
                Ok(())
            }
            Entry::Command { connection, line } => self.commanded(seen, *connection, line),
            Entry::EpochSet { uuid, change } => match change.connection {
                Some(connection) => self.claimed(seen, connection, uuid, change.epoch),
                None => Ok(()),
            },
            _ => Ok(()),
        }
    }
}
