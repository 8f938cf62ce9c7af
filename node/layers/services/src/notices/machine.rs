//! What a node finds wrong with itself.

use std::sync::Arc;
use std::time::Duration;

use fipple_base::message;
use fipple_base::message::Message;
use fipple_cluster::is_off;
use fipple_cluster::net::Room;

use super::{Notice, Notices, clock};
use crate::runtime::health::HealthCheck;

/// How long before a certificate ends the node warns. By then no full member has renewed it for
/// eight hours.
pub const CERTIFICATE_WARNING_BEFORE_END: Duration = Duration::from_secs(48 * 3600);

/// For how long a task that had to start again is reported.
const RESTART_REPORTED: Duration = Duration::from_secs(24 * 3600);

/// A disk with more room than this is not reported, however large it is: the records of some
/// millions of calls fit.
const ENOUGH_BYTES: u64 = 10_000_000_000;

impl Notices {
    pub(super) fn about_machine(&self, checks: &[Arc<dyn HealthCheck>]) -> Vec<Notice> {
        let (members, id) = (self.cluster.members().borrow().clone(), self.cluster.local());
        let Some(own) = members.all.get(&id) else { return Vec::new() };
        let name = &own.name;
        let mut found = Vec::from_iter(self.host.disk.room().and_then(|room| disk(name, room)));
        if let Some(skew_ms) = self.cluster.clock_skew_ms().filter(|skew_ms| is_off(*skew_ms)) {
            found.push(Notice::new(
                "clock",
                message!("The clock of node {0} is off by {1} s", name, skew_ms.abs() / 1_000),
                "Opening hours and the times in records can be wrong.",
                "Set the clock of its machine, and let NTP keep it.",
            ));
        }
        let doubt = self.cluster.confirmed_time().err();
        found.extend(doubt.and_then(|doubt| clock::unconfirmed(name, doubt)));
        if self.cluster.is_router(id)
            && !self.cluster.is_full(id)
            && self.cluster.agreed_ahead_ms().is_none()
        {
            found.extend(doubt.and_then(|doubt| clock::uncertain(name, doubt)));
        }
        let warned_ms = self.log.now_ms() + CERTIFICATE_WARNING_BEFORE_END.as_millis() as u64;
        if own.certificate_expires_at_ms < warned_ms {
            found.push(Notice::new(
                "certificate",
                message!("No full member renews the certificate of node {0}", name),
                "Nobody notices yet. When it ends, the other nodes stop talking to this one.",
                "Check that the node can reach a full member: `fipple members` on its machine.",
            ));
        }
        found.extend(self.about_guessing());
        if self.cluster.is_copied() {
            let copied = Notice::new(
                "copied",
                message!("Two machines run with the data directory of node {0}", name),
                "Both keep losing their connections, and their calls stall.",
                "Stop one of them, delete its data directory, and let it join as a new node. \
                 Then restart the other, which clears this notice.",
            );
            found.push(copied.critical());
        }
        for task in self.cluster.watchdog().restarted_within(RESTART_REPORTED) {
            found.push(Notice::new(
                format!("task_failed/{task}"),
                message!("The task {0} of node {1} has failed, and was started again", task, name),
                "Its work was delayed, and stops if the task keeps failing.",
                "This is a bug. Run `fipple support` on that machine, and report it.",
            ));
        }
        for (switch, problem) in self.records.problems() {
            found.push(Notice::new(
                format!("records/{switch}"),
                message!(
                    "Node {0} cannot collect the records of switch {1}: {2}",
                    name,
                    switch,
                    Message::plain(&problem)
                ),
                "Call records, stories and new voicemail wait on the switch, and fill its disk.",
                message!("Mend the cause. `fipple switch check {0}` examines the switch.", switch),
            ));
        }
        found.extend(self.about_switch_load());
        found.extend(checks.iter().flat_map(|check| check.on_node(name)));
        found
    }

    pub(super) fn about_switch_load(&self) -> Vec<Notice> {
        let mut found = Vec::new();
        for (switch, shortage) in self.calls.busy_switches() {
            found.push(Notice::new(
                format!("switch_busy/{switch}"),
                message!("Switch {0} is short of CPU time: {1}", switch, shortage),
                "Audio may break up, and new calls wait or go to the fallback.",
                "Stop other programs on its machine, or limit its calls: see \
                 docs/operator/sizing.md.",
            ));
        }
        for switch in self.calls.overloaded_switches() {
            found.push(Notice::new(
                format!("switch_overloaded/{switch}"),
                message!("Switch {0} has rejected calls in an overload", switch),
                "Excess calls got 503, and have no CDR.",
                "Give it more CPU, or spread the calls: see docs/operator/sizing.md.",
            ));
        }
        for (switch, limit) in self.calls.full_switches() {
            found.push(Notice::new(
                format!("switch_full/{switch}"),
                message!("Switch {0} has reached its limit of {1} call legs", switch, limit),
                "While it is full, new calls get 503.",
                "If it has CPU time to spare, raise max-sessions: see docs/operator/sizing.md.",
            ));
        }
        found
    }
}

fn disk(node: &str, Room { free_bytes, total_bytes }: Room) -> Option<Notice> {
    let percent = free_bytes.saturating_mul(100).checked_div(total_bytes)?;
    let notice = Notice::new(
        "disk",
        message!(
            "The disk of node {0} has {1} % free ({2} MB)",
            node,
            percent,
            free_bytes / 1_000_000
        ),
        "When it is full, the node takes no changes, CDRs or voicemail. A switch with its \
         databases on that disk refuses new calls.",
        "Make room on the disk with its data directory, or lower `record_days`.",
    );
    match percent {
        _ if free_bytes > ENOUGH_BYTES => None,
        0..2 => Some(notice.critical()),
        2..10 => Some(notice),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use fipple_rest::operator::Severity::{Critical, Warning};

    use super::*;

    #[test]
    fn a_disk_is_reported_before_it_is_full() {
        let severity = |(free_mb, total_mb): (u64, u64)| {
            let room = Room { free_bytes: free_mb << 20, total_bytes: total_mb << 20 };
            disk("west-1", room).map(|notice| notice.severity)
        };
        let disks = [(50, 100), (9, 100), (1, 100), (40_000, 4_000_000), (0, 0)];
        assert_eq!(disks.map(severity), [None, Some(Warning), Some(Critical), None, None]);
    }
}
