//! Moves a member's connection to a relay when its direct path fails, and back.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::NodeId;
use tokio::time::Instant;

use super::address::{address_of, node_at};
use super::silence::Silence;
use crate::paths::Path;
use crate::peers::Peers;

/// The pause between two attempts to replace a relayed connection by a direct one. The attempts
/// take turns, because each costs 8 KB, and between two NATs they fail for ever.
pub const DIRECT_RETRY: Duration = Duration::from_secs(5);

/// What is needed to choose between a direct path and a relay.
#[derive(Default)]
pub(crate) struct Fallback {
    silence: Silence,
    retried_at: Option<Instant>,
}

impl Fallback {
    /// Looks at the path to a member once a second, and returns its state. If the member is alive,
    /// a path that has failed is replaced.
    pub(crate) fn check(&mut self, peers: &Arc<Peers>, node: NodeId, is_alive: bool) -> Path {
        let Some(connection) = peers.connection(node) else {
            self.silence.forget(node);
            if is_alive {
                peers.dial_node(node);
            }
            return Path::Blocked;
        };
        match (self.silence.has_lasted(&connection), connection.is_relayed()) {
            (false, false) => Path::Direct,
            (false, true) => Path::Relayed,
            (true, false) if peers.has_relay_to(node) => {
                // QUIC would wait for a minute. A new connection replaces this one at both ends.
                peers.dial_again(address_of(node));
                Path::Blocked
            }
            (true, _) => Path::Blocked,
        }
    }

    pub(crate) fn forget(&mut self, node: NodeId) {
        self.silence.forget(node);
    }

    /// Dials the members that are relayed: at once the first time, and then in turn.
    pub(crate) fn return_to_direct(&mut self, peers: &Arc<Peers>) {
        let mut longest_ago: Option<(Instant, SocketAddr)> = None;
        for (node, _) in peers.connected_peers().iter().filter(|(_, at)| node_at(*at).is_some()) {
            let stated = peers.address_of(*node).filter(|address| node_at(*address).is_none());
            let Some(address) = stated else { continue };
            let failed = peers.lock().failed_dial(address).map(|dial| (dial.retry_at, address));
            match failed {
                Some(failed) => longest_ago = longest_ago.into_iter().chain([failed]).min(),
                None => peers.dial_again(address),
            }
        }
        let now = Instant::now();
        if let Some((_, address)) = longest_ago.filter(|(retry_at, _)| *retry_at <= now)
            && self.retried_at.is_none_or(|at| now - at >= DIRECT_RETRY)
        {
            self.retried_at = Some(now);
            peers.dial_again(address);
        }
    }
}
