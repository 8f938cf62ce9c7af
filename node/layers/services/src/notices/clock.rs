//! A clock that cannot be relied on.

use fipple_base::message;
use fipple_cluster::Doubt;

use super::Notice;

/// For how long a node may wait for its peers unreported. Their absence has its own notice, and
/// retention is counted in days.
const UNWITNESSED_MS: u64 = 86_400_000;

/// How long a router that has just started may take to reach a full member.
const CONNECTING_MS: u64 = 30_000;

pub(super) fn unconfirmed(name: &str, doubt: Doubt) -> Option<Notice> {
    let title = match doubt {
        Doubt::Unwitnessed { uptime_ms } if uptime_ms < UNWITNESSED_MS => return None,
        Doubt::Unset => message!("The clock of node {0} is not set", name),
        Doubt::Jumped { .. } => message!("The clock of node {0} has jumped", name),
        Doubt::Disputed | Doubt::Unwitnessed { .. } => {
            message!("Too few full members confirm the clock of node {0}", name)
        }
    };
    Some(Notice::new(
        "clock_unconfirmed",
        title,
        "The node deletes nothing by age, so CDRs and recordings outlast their retention period.",
        "Run `fipple clock` on its machine, which shows its time and what to do.",
    ))
}

/// A router has no battery, so it boots with the time at which it lost power.
pub(super) fn uncertain(name: &str, doubt: Doubt) -> Option<Notice> {
    if matches!(doubt, Doubt::Unwitnessed { uptime_ms } if uptime_ms < CONNECTING_MS) {
        return None;
    }
    Some(Notice::new(
        "clock_uncertain",
        message!("The time of node {0} is uncertain", name),
        "No full member has told it the time since it started. Unless NTP has set its clock, \
         opening hours and the times of calls are wrong.",
        "Restore its link. Until then, compare `date` on the router with a watch, and set it.",
    ))
}
