//! The empty twin of `simulated.rs`.

use fipple_protocol::NodeId;

use super::Planted;
use crate::net::Host;

/// The bugs that are planted in a node: none.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bugs {}

impl Host {
    /// The bugs that are planted in this machine's node.
    #[doc(hidden)]
    #[inline]
    pub fn bugs(&self) -> Bugs {
        Bugs {}
    }
}

impl Bugs {
    /// Whether the node has this bug.
    #[inline]
    pub fn has(self, _: Planted) -> bool {
        false
    }

    /// Logs the bug.
    #[inline]
    pub fn admit(self) {}

    pub(crate) fn passed_on(self, signed: Vec<u8>) -> Vec<u8> {
        signed
    }
}

pub(crate) fn sent<Message: ?Sized>(_: NodeId, _: &Message) {}

pub(crate) fn received<Message: ?Sized>(_: NodeId, _: &Message) {}
