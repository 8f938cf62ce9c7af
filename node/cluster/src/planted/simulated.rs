//! Planted bugs, and the messages between nodes as the simulator sees them.

use std::cell::Cell;

use fipple_protocol::NodeId;
use fipple_protocol::peer::{CallEvent, ControlMessage};

use super::Planted;
use crate::net::Host;

/// CI searches the program that ships for this text, and must not find it.
pub const MARK: &str = "fipple-with-planted-bugs";

/// The bug that is planted in a node, if any.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bugs(Option<Planted>);

impl Host {
    /// The bugs that are planted in this machine's node.
    pub fn bugs(&self) -> Bugs {
        Bugs(self.planted)
    }
}

impl Bugs {
    /// Whether the node has this bug.
    pub fn has(self, bug: Planted) -> bool {
        self.0 == Some(bug)
    }

    /// Logs the bug.
    pub fn admit(self) {
        if let Some(planted) = self.0 {
            tracing::warn!("{MARK}: {planted:?}");
        }
    }

    /// Facts as this node passes them on. If it forges them, the members get other names.
    pub(crate) fn passed_on(self, mut signed: Vec<u8>) -> Vec<u8> {
        let name = signed.windows(4).position(|bytes| bytes == b"node");
        if let Some(name) = name.filter(|_| self.has(Planted::ForgesFacts)) {
            signed[name] = b'm';
        }
        signed
    }
}

/// A message between two nodes.
#[derive(Clone, Copy, Debug)]
pub enum Message<'a> {
    /// A request, a response, or something about members.
    Control(&'a ControlMessage),
    /// An event of a call, for its owner.
    Event(&'a CallEvent),
    /// Something about documents or the log.
    Documents(&'a [u8]),
}

impl<'a> From<&'a ControlMessage> for Message<'a> {
    fn from(message: &'a ControlMessage) -> Self {
        Self::Control(message)
    }
}

impl<'a> From<&'a CallEvent> for Message<'a> {
    fn from(event: &'a CallEvent) -> Self {
        Self::Event(event)
    }
}

impl<'a> From<&'a [u8]> for Message<'a> {
    fn from(bytes: &'a [u8]) -> Self {
        Self::Documents(bytes)
    }
}

/// Functions that see each message of the nodes on one thread, with the node at the other end.
#[derive(Clone, Copy, Debug)]
pub struct Tap {
    /// Sees a message that a node sends.
    pub sent: fn(NodeId, Message<'_>),
    /// Sees a message that a node receives.
    pub received: fn(NodeId, Message<'_>),
}

thread_local! {
    static TAP: Cell<Option<Tap>> = const { Cell::new(None) };
}

/// Taps the connections of all nodes on this thread.
pub fn tap(tap: Tap) {
    TAP.set(Some(tap));
}

pub(crate) fn sent<'a>(to: NodeId, message: impl Into<Message<'a>>) {
    TAP.get().inspect(|tap| (tap.sent)(to, message.into()));
}

pub(crate) fn received<'a>(from: NodeId, message: impl Into<Message<'a>>) {
    TAP.get().inspect(|tap| (tap.received)(from, message.into()));
}
