//! Bugs that the simulator plants here, to test its checkers.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_cluster::planted::{Bugs, Planted};
use fipple_protocol::peer::Refusal;
use tokio::time::timeout;

use super::reach::OwnerReach;
use super::switch::Switch;
use crate::switch::attachment::Attachment;
use crate::switch::fence::Taken;

/// How long an impatient node waits for a takeover.
const IMPATIENCE: Duration = Duration::from_secs(2);

/// Gives up a takeover that takes long, if that is planted.
pub(super) async fn hurry<T>(
    bugs: Bugs,
    takeover: impl Future<Output = Result<T, Refusal>>,
) -> Result<T, Refusal> {
    if !bugs.has(Planted::TakesOverImpatiently) {
        return takeover.await;
    }
    let too_late = |_| Refusal::TimedOut { detail: "the takeover takes too long".to_owned() };
    timeout(IMPATIENCE, takeover).await.map_err(too_late)?
}

/// The owners that a node believes it can reach.
pub(super) fn believed(bugs: Bugs, reach: &OwnerReach) -> &OwnerReach {
    static EVERYBODY: OwnerReach = OwnerReach::new();
    if bugs.has(Planted::IgnoresReach) { &EVERYBODY } else { reach }
}

/// Raises the epochs of calls that the node has read already.
pub(super) async fn raise_late(
    switch: &Switch,
    attachment: &Attachment,
    calls: &BTreeSet<String>,
) -> Result<(), Refusal> {
    let calls: Vec<_> = calls.iter().map(String::as_str).collect();
    for (call, taken) in calls.iter().zip(attachment.raise(&calls).await?) {
        if let (Taken::Ok(epoch), Some(channel)) = (taken, switch.table().channels.get_mut(*call)) {
            channel.info.epoch = epoch;
        }
    }
    Ok(())
}
