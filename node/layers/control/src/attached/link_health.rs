//! Finds out whether this node's link to a switch is lossy, and whether another node's is better.
//!
//! TCP hides a lost packet as a late reply. A switch that is short of CPU time replies late too,
//! above all on its attached node's busy connection. So a late read of the gate only prompts a
//! probe, which every node makes alike, on an idle connection:
//!
//! 1. The attached node's probe finds its link lossy, and it publishes that.
//! 2. The other nodes probe theirs. One without a single late reply publishes that it is clean.
//! 3. The attached node probes again, because the trouble may have ended for everybody. If its link
//!    is still lossy, it releases the gate.
//!
//! No node takes a gate for having the better link, so the switch stays where it has moved.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_cluster::{LinkHealth, SwitchTrouble};
use tokio::time::{Instant, sleep_until};

use super::switch::Switch;
use crate::switch::connection::Traffic;

/// A reply that needed a retransmission takes at least this long: Linux's `TCP_RTO_MIN`.
const LATE: Duration = Duration::from_millis(200);

/// A probe's round trips, and the least time between two. With 5% loss, one in 170 probes has no
/// late reply.
const ROUND_TRIPS: u32 = 50;
const SPACING: Duration = Duration::from_millis(50);

/// So many late replies make a link lossy, which takes about 8% loss.
const LOSSY_FROM: u32 = 8;

/// It stays so until a probe has no more than these. The gap keeps a marginal link from flapping.
const RECOVERED_UP_TO: u32 = 3;

/// The pause between two probes, so that they add little to a link that is congested.
const PAUSE: Duration = Duration::from_secs(3);

/// How long a late read of the gate is remembered: three reads.
const LATE_REMEMBERED: Duration = Duration::from_secs(6);

/// How long a link counts as clean: longer than the next probe takes.
const CLEAN_FOR: Duration = Duration::from_secs(12);

/// What decides whether a probe is of use.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Situation {
    /// This node is attached, and another one could take over.
    pub(super) could_hand_over: bool,
    /// A node that could take over reports a clean link.
    pub(super) has_clean_successor: bool,
    /// Another node is attached, and reports a lossy link.
    pub(super) is_holder_lossy: bool,
}

/// What this node knows about its link to one switch. It outlasts connections, as lossy links end
/// them.
#[derive(Debug, Default)]
pub(super) struct LinkMonitor(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    health: Option<LinkHealth>,
    late_at: Option<Instant>,
    probed_at: Option<Instant>,
    /// The link was lossy during a probe that began after another node had found its own clean.
    is_worse: bool,
}

fn is_within(at: Option<Instant>, period: Duration) -> bool {
    at.is_some_and(|at| at.elapsed() < period)
}

impl LinkMonitor {
    /// What this node publishes.
    pub(super) fn health(&self) -> Option<LinkHealth> {
        let state = self.0.locked();
        let is_recent = is_within(state.probed_at, CLEAN_FOR);
        state.health.filter(|health| *health == LinkHealth::Lossy || is_recent)
    }

    /// Notes how long a command about the gate took, or was waited for.
    pub(super) fn note_reply(&self, took: Duration) {
        if took >= LATE {
            self.0.locked().late_at = Some(Instant::now());
        }
    }

    /// Forgets everything. A switch that hangs or dies looks like a lossy link.
    pub(super) fn reset(&self) {
        *self.0.locked() = State::default();
    }

    /// Whether this node should leave the switch to another.
    pub(super) fn gives_way(&self, situation: Situation) -> bool {
        let mut state = self.0.locked();
        state.is_worse &= situation.has_clean_successor;
        state.is_worse
    }

    /// Whether a probe is due. A healthy cluster makes none.
    pub(super) fn needs_probe(&self, situation: Situation) -> bool {
        let state = self.0.locked();
        let was_late = is_within(state.late_at, LATE_REMEMBERED);
        let has_cause = match state.health {
            Some(LinkHealth::Lossy) => {
                !was_late || situation.could_hand_over && situation.has_clean_successor
            }
            _ => situation.is_holder_lossy || situation.could_hand_over && was_late,
        };
        has_cause && !is_within(state.probed_at, PAUSE)
    }

    /// Notes the late replies of a probe that began in this situation.
    fn note_probe(&self, late: u32, situation: Situation) {
        let mut state = self.0.locked();
        let was_lossy = state.health == Some(LinkHealth::Lossy);
        state.health = if late >= LOSSY_FROM || was_lossy && late > RECOVERED_UP_TO {
            Some(LinkHealth::Lossy)
        } else {
            (late == 0 && situation.is_holder_lossy).then_some(LinkHealth::Clean)
        };
        state.is_worse = late >= LOSSY_FROM && situation.has_clean_successor;
        state.probed_at = Some(Instant::now());
    }
}

/// Probes the link, and notes the result in the switch's monitor.
pub(super) async fn probe(switch: Arc<Switch>, situation: Situation) {
    let Some(late) = count_late_replies(&switch).await else {
        switch.link.0.locked().probed_at = Some(Instant::now());
        return;
    };
    let was_lossy = switch.link.health() == Some(LinkHealth::Lossy);
    switch.link.note_probe(late, situation);
    let text = match (was_lossy, switch.link.health() == Some(LinkHealth::Lossy)) {
        (false, true) => "this node's link to the switch is lossy or slow",
        (true, false) => "this node's link to the switch has recovered",
        _ => return,
    };
    switch.note_gate(text);
    tracing::info!(switch = switch.config.name, "{text}");
}

/// None if the switch refuses the connection, which says nothing about the link.
async fn count_late_replies(switch: &Switch) -> Option<u32> {
    // With counters of its own, or its late replies would lengthen the others' timeouts.
    let connection = match switch.connect_with(Traffic::default(), Box::new(|_| {})).await {
        Ok(connection) => connection,
        Err(loss) => return (loss.trouble == SwitchTrouble::Silent).then_some(LOSSY_FROM),
    };
    let mut late = 0;
    for _ in 0..ROUND_TRIPS {
        let sent = Instant::now();
        if connection.api("global_getvar core_uuid").await.is_err() {
            return Some(LOSSY_FROM);
        }
        late += u32::from(sent.elapsed() >= LATE);
        if late == LOSSY_FROM {
            break;
        }
        sleep_until(sent + SPACING).await;
    }
    Some(late)
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const HOLDER: Situation =
        Situation { could_hand_over: true, has_clean_successor: false, is_holder_lossy: false };
    const RELIEVED: Situation = Situation { has_clean_successor: true, ..HOLDER };

    #[tokio::test(start_paused = true)]
    async fn a_holder_gives_way_only_if_it_is_lossy_after_another_was_clean() {
        let monitor = LinkMonitor::default();
        monitor.note_reply(LATE / 2);
        assert!(!monitor.needs_probe(HOLDER));
        monitor.note_reply(LATE);
        assert!(monitor.needs_probe(HOLDER) && !monitor.needs_probe(Situation::default()));
        monitor.note_probe(LOSSY_FROM, HOLDER);
        assert_eq!(monitor.health(), Some(LinkHealth::Lossy));
        assert!(!monitor.gives_way(RELIEVED) && !monitor.needs_probe(RELIEVED));
        sleep(PAUSE).await;
        assert!(monitor.needs_probe(RELIEVED) && !monitor.needs_probe(HOLDER));
        monitor.note_probe(LOSSY_FROM, RELIEVED);
        assert!(monitor.gives_way(RELIEVED));
        assert!(!monitor.gives_way(HOLDER) && !monitor.gives_way(RELIEVED));
    }

    #[tokio::test(start_paused = true)]
    async fn lossy_lasts_until_a_good_probe_and_clean_expires() {
        let monitor = LinkMonitor::default();
        let standby = Situation { is_holder_lossy: true, ..Situation::default() };
        for (late, health) in [
            (LOSSY_FROM - 1, None),
            (LOSSY_FROM, Some(LinkHealth::Lossy)),
            (RECOVERED_UP_TO + 1, Some(LinkHealth::Lossy)),
            (RECOVERED_UP_TO, None),
            (0, Some(LinkHealth::Clean)),
        ] {
            monitor.note_probe(late, standby);
            assert_eq!(monitor.health(), health, "{late}");
        }
        sleep(CLEAN_FOR).await;
        assert_eq!(monitor.health(), None);
    }
}
