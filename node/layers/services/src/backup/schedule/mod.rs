//! Scheduled backups.
//!
//! The operator's schedule (`setup`) and each node's results are documents (`stored`). From these,
//! all nodes derive which job is due and whose turn it is (`plan`), and what the operator sees
//! (`status`, `metrics`). `jobs` does the work. There is no election: if two nodes start at once,
//! the repository just gets two snapshots.

mod health;
mod jobs;
mod metrics;
mod plan;
mod setup;
mod status;
mod stored;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_base::Error;
use fipple_base::duty::Duty;
use fipple_cluster::Cluster;
use fipple_cluster::net::Host;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents};
use tokio::time::{Instant, sleep};

use self::plan::Plan;
pub use self::setup::Setup;
pub use self::stored::Job;
use self::stored::Report;
use crate::backup::Engine;

/// How often a node checks whether a job is due.
const ROUND: Duration = Duration::from_secs(2);

/// How long each node has to start a job before the next one does. It may run a release or a build
/// without schedules. A node that has just started waits as long, to catch up on documents.
const TURN: Duration = Duration::from_secs(15);

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const DAY_MS: u64 = 24 * HOUR_MS;

/// Cloning is cheap: clones are the same scheduler.
#[derive(Clone)]
pub struct Scheduler {
    host: Host,
    cluster: Cluster,
    documents: Documents,
    engine: Engine,
    /// This node's report while it cannot be stored. A node with a full disk still backs up.
    unstored: Arc<Mutex<Option<Report>>>,
    pub(crate) metrics: metrics::Metrics,
}

impl Scheduler {
    pub(crate) fn new(host: Host, engine: Engine) -> Self {
        let (cluster, documents) = (engine.cluster.clone(), engine.documents.clone());
        let (unstored, metrics) = (Arc::default(), metrics::Metrics::default());
        Self { host, cluster, documents, engine, unstored, metrics }
    }

    /// Runs jobs when it is this node's turn, until it is canceled.
    pub(crate) async fn run(self) {
        futures_util::future::join(self.take_turns(), self.measure()).await;
    }

    async fn take_turns(&self) {
        if self.cluster.registry().borrow().members().count() > 1 {
            sleep(TURN).await;
        }
        let mut due_since = None;
        loop {
            if let Err(error) = self.take_turn(&mut due_since).await {
                tracing::warn!(%error, "cannot read the backup schedule, retrying");
                sleep(TURN).await;
            }
            sleep(ROUND).await;
        }
    }

    async fn take_turn(&self, due_since: &mut Option<Instant>) -> Result<(), Error> {
        let since = due_since.take().unwrap_or_else(Instant::now);
        self.store_report().await;
        let Some(plan) = self.plan().await? else { return Ok(()) };
        let own = self.cluster.local().to_string();
        let report = plan.report_of(&own).cloned();
        let mut report = report.unwrap_or_else(|| Report { node: own, ..Report::default() });
        if let Some(attempt) = report.running.take() {
            report.fail(attempt, plan.now_ms, "the run was interrupted".into());
            self.publish(report).await;
        } else if let Some((job, ahead)) = plan.turn_of(&report.node) {
            if since.elapsed() >= TURN * ahead as u32 {
                self.run_job(job, plan, report).await;
            } else {
                *due_since = Some(since);
            }
        }
        Ok(())
    }

    /// None without a schedule.
    async fn plan(&self) -> Result<Option<Plan>, Error> {
        let Some(schedule) = self.schedule().await? else { return Ok(None) };
        let (requests, reports) = (self.requests().await?, self.reports().await?);
        let nodes = self.candidates(&schedule.node);
        Ok(Some(Plan { schedule, requests, reports, nodes, now_ms: self.cluster.agreed_ms() }))
    }

    /// The live full members, best first. The preferred one is known to reach the target.
    fn candidates(&self, preferred: &str) -> Vec<String> {
        let keep_all = self.documents.replicas(ACCOUNT_DATABASE);
        let ranking = Duty::Backup { preferred }.ranking(&self.cluster, keep_all.as_ref());
        ranking.iter().map(ToString::to_string).collect()
    }

    /// The cluster's ID and when it was founded, both from its first certificate authority.
    fn origin(&self) -> (String, u64) {
        let first = self.cluster.registry().borrow().authority_ids().next();
        first.map(|(id, since_ms)| (id.to_string(), since_ms)).unwrap_or_default()
    }
}
