//! How members reach the managed switch of another machine: through its keeper.
//!
//! A keeper is no member, and cannot read its node's key. The node gives it a `pass`: a key of its
//! own, certified by the node's. The keeper's `uplink` dials a few members at their usual port, so
//! it needs no port itself, and works from behind a NAT. Each of them holds a `link`, on which it
//! opens tunnels to the switch and answers the keeper's questions. It also keeps the keeper's
//! `roster` current, so a revocation arrives even while the keeper's own node is dead.

mod compression;
mod link;
mod pass;
mod roster;
mod uplink;

use fipple_protocol::NodeId;

use crate::registry::{Registry, Role};

pub use compression::{Decompressed, copy_compressed};
pub use link::KeeperLink;
pub(crate) use link::Lobby;
pub use pass::PASS_FILE;
pub use uplink::{STANDBYS, Uplink};

/// What keepers and members speak.
pub(crate) const PROTOCOL: &[u8] = b"fipple-keeper/1";

/// Whether a member may control the switch on the machine of `home`. The Event Socket is as good as
/// a shell, so only signed admissions count here, not the zone that an edge claims.
fn may_control(registry: &Registry, member: NodeId, home: NodeId) -> bool {
    let (Some(guest), Some(host)) = (registry.member(member), registry.member(home)) else {
        return false;
    };
    let is_same_site = host.role == Role::Edge && host.zone.is_some() && host.zone == guest.zone;
    member != home && (guest.role == Role::Full || is_same_site)
}
