//! Switches that have crashed. A managed one is back before any round sees it down.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use fipple_base::message;
use fipple_cluster::net::Locked;
use fipple_cluster::{Cluster, SwitchFact, SwitchLink, SwitchTrouble};
use tokio::time::Instant;

use crate::runtime::health::{HealthCheck, Notice};

/// A crash is over, so it is a notice only until people have been told.
const SHOWN: Duration = Duration::from_secs(120);

/// So many within that time are a lasting problem.
const REPEATED: usize = 3;
const WINDOW: Duration = Duration::from_secs(3_600);

/// By switch.
#[derive(Default)]
pub(super) struct Crashes(Mutex<BTreeMap<String, History>>);

#[derive(Default)]
struct History {
    /// The run to which this node was last attached, and how it lost it.
    attached: Option<u64>,
    loss: Option<SwitchTrouble>,
    /// The latest first.
    crashes: Vec<Instant>,
}

impl History {
    fn observe(&mut self, fact: &SwitchFact) {
        if fact.link == SwitchLink::Unreachable {
            self.loss = self.loss.or(fact.trouble);
            return;
        }
        // If the run is the same, only the connection broke.
        if matches!(self.loss.take(), Some(SwitchTrouble::Crashed | SwitchTrouble::Silent))
            && self.attached.is_some_and(|run| fact.run != Some(run))
        {
            self.crashes.insert(0, Instant::now());
            self.crashes.truncate(REPEATED);
        }
        // A node detaches from a switch that hangs before it gives up the connection.
        let was_attached = self.attached == fact.run;
        self.attached = fact.run.filter(|_| was_attached || fact.link == SwitchLink::Attached);
    }

    fn notice(&self, switch: &str) -> Option<Notice> {
        let title = if self.crashes.get(REPEATED - 1).is_some_and(|at| at.elapsed() < WINDOW) {
            message!("FreeSWITCH keeps crashing or hanging on switch {0}", switch)
        } else {
            self.crashes.first().filter(|at| at.elapsed() < SHOWN)?;
            message!("FreeSWITCH crashed or hung on switch {0}, and has restarted", switch)
        };
        Some(Notice::new(
            format!("switch_crashed/{switch}"),
            title,
            "Calls were interrupted, and new ones failed until it was back.",
            "Look for the cause in FreeSWITCH's log and in `dmesg`, such as a lack of memory.",
        ))
    }
}

impl Crashes {
    /// Follows this node's links to its switches, until it is canceled.
    pub(super) async fn watch(&self, cluster: &Cluster) {
        let mut changes = cluster.members();
        loop {
            let members = changes.borrow_and_update().clone();
            if let Some(own) = members.all.get(&cluster.local()) {
                let mut all = self.0.locked();
                all.retain(|name, _| own.switches.iter().any(|it| it.name == *name));
                for fact in &own.switches {
                    all.entry(fact.name.clone()).or_default().observe(fact);
                }
            }
            if changes.changed().await.is_err() {
                return;
            }
        }
    }
}

impl HealthCheck for Crashes {
    fn on_node(&self, _: &str) -> Vec<Notice> {
        self.0.locked().iter().filter_map(|(switch, history)| history.notice(switch)).collect()
    }
}
