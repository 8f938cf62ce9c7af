//! Bugs that the simulator plants here, to test its checkers.

use fipple_cluster::planted::Planted;
use fipple_store::journal::Progress;

use crate::runtime::outbox::Outbox;

/// Where a node resumes the deliveries to a receiver.
pub(super) fn progress(outbox: &Outbox, progress: Option<Progress>) -> Option<Progress> {
    if !outbox.host.bugs().has(Planted::BeginsAtPresent) {
        return progress;
    }
    let (members, present) = (outbox.cluster.members(), outbox.log.now_ms() * 1_000);
    let position = members.borrow().all.keys().map(|node| (node.to_string(), present)).collect();
    Some(Progress { position, ..progress.unwrap_or_default() })
}
