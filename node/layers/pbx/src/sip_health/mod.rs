//! Whether SIP works on each switch. A working Event Socket does not prove that.
//!
//! The attached node runs the `monitor`: it reads the switch's `setup`, and watches its SIP
//! `profiles`, its `phones` and its public `address`. It stores a `report` in the switch's hash,
//! where every node can read it. Nothing here runs per call.

mod address;
mod monitor;
mod phones;
mod profiles;
mod report;
mod setup;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::Cluster;
use fipple_cluster::net::Locked;
use fipple_control::calls::Calls;
use fipple_protocol::{Inert, NodeId};
use futures_util::future::join_all;
pub(crate) use monitor::Monitor;
pub(crate) use phones::Unreachable;
pub use report::{Report, StaleAddress};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

/// How long a report is reused. `/ready` needs no key, and must not be a way to load the switches.
const MAX_AGE: Duration = Duration::from_secs(2);

/// The same for callers that only need the switch's settings.
const SETTINGS_MAX_AGE: Duration = Duration::from_secs(60);

/// How long a request waits for a new report before it uses the previous one. A frozen switch must
/// not hold up the page that shows it.
const WAIT: Duration = Duration::from_millis(300);

/// How long a switch may take to reply. It normally takes milliseconds.
const REPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// Reads the reports of all switches. Clones share one cache, with one entry per switch.
#[derive(Clone)]
pub struct Health {
    cluster: Cluster,
    calls: Calls,
    cache: Arc<Mutex<BTreeMap<String, Cached>>>,
}

#[derive(Default)]
struct Cached {
    requested_at: Option<Instant>,
    report: Option<Report>,
}

impl Health {
    pub(crate) fn new(cluster: Cluster, calls: Calls) -> Self {
        Self { cluster, calls, cache: Arc::default() }
    }

    /// The reports by switch. A switch has none while it is detached, or attached to a node of an
    /// earlier release.
    pub async fn reports(&self) -> BTreeMap<String, Report> {
        let attached = self.attached();
        let refreshes: Vec<_> =
            attached.keys().filter_map(|switch| self.refresh(switch, MAX_AGE)).collect();
        let _late = timeout(WAIT, join_all(refreshes)).await;
        let reports = attached.into_keys().map(|switch| (self.cached(&switch), switch));
        reports.filter_map(|(report, switch)| Some((switch, report?))).collect()
    }

    /// The last known report of a switch. Never waits.
    pub(crate) fn last_report(&self, switch: &str) -> Option<Report> {
        let report = self.cached(switch);
        self.refresh(switch, if report.is_some() { SETTINGS_MAX_AGE } else { MAX_AGE });
        report
    }

    /// The phones that a switch cannot reach; none if the switch does not reply.
    pub async fn unreachable(&self, switch: &str, report: &Report) -> Unreachable {
        if report.unreachable_phones == 0 {
            return Unreachable::new();
        }
        let reply = self.run(switch, phones::list_command()).await;
        phones::parse_list(&reply.unwrap_or_default())
    }

    fn attached(&self) -> BTreeMap<String, NodeId> {
        let members = self.cluster.members().borrow().clone();
        members.attachments().map(|(member, fact)| (fact.name.clone(), member.id)).collect()
    }

    fn cached(&self, switch: &str) -> Option<Report> {
        self.cache.locked().get(switch)?.report.clone()
    }

    /// Requests a new report in the background, unless one was requested within `max_age`.
    fn refresh(&self, switch: &str, max_age: Duration) -> Option<JoinHandle<()>> {
        let mut cache = self.cache.locked();
        let cached = cache.entry(switch.to_owned()).or_default();
        if cached.requested_at.is_some_and(|at| at.elapsed() < max_age) {
            return None;
        }
        let node = *self.attached().get(switch)?;
        cached.requested_at = Some(Instant::now());
        let (health, switch) = (self.clone(), switch.to_owned());
        Some(fipple_cluster::spawn(async move {
            if let Some(reply) = health.run(&switch, Report::read_command(node)).await {
                health.cache.locked().entry(switch).or_default().report = Report::parse(&reply);
            }
        }))
    }

    /// Runs a command on a switch; none if it does not reply.
    pub async fn run(&self, switch: &str, command: Inert) -> Option<String> {
        let (calls, switch) = (self.calls.clone(), switch.to_owned());
        let work = async move { calls.ask_switch(&switch, command).await };
        timeout(REPLY_TIMEOUT, self.calls.on_control_thread(work)).await.ok()?.ok()
    }
}
