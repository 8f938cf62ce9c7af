//! Observers of switches, and the view that they get.

use std::net::IpAddr;

use fipple_emulator::journal::Entry;
use fipple_emulator::{ConnectionId, Switch, Time};

use super::NodeIds;
use super::switch_host::SwitchHost;

/// Is notified of everything that happens at the switches, right after it happens.
pub trait Observer {
    /// Something happened at a switch.
    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry);
}

/// An observer that ignores everything.
impl Observer for () {
    fn happened(&mut self, _: &Seen<'_>, _: &Entry) {}
}

/// A switch right after something happened there.
pub struct Seen<'a> {
    /// The world's time.
    pub at: Time,
    /// The switch's number.
    pub switch: usize,
    /// For a command, the time when its controller wrote it; `None` for other entries.
    pub written_at: Option<Time>,
    /// The switch itself.
    pub state: &'a Switch,
    pub(super) host: &'a SwitchHost,
    pub(super) addresses: &'a [IpAddr],
    pub(crate) node_ids: &'a NodeIds,
}

impl Seen<'_> {
    /// The number of the node at the other end of a connection.
    pub fn node_of(&self, connection: ConnectionId) -> Option<usize> {
        let address = self.host.controller(connection)?;
        self.addresses.iter().position(|node| *node == address)
    }
}
