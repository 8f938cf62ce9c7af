//! Backs up, prunes and verifies.

use std::time::Duration;

use fipple_base::Error;
use fipple_base::message::Coded;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::Scheduler;
use super::plan::{JOB_MAX_MS, Plan};
use super::setup::{unmounted, with_sandbox_advice};
use super::stored::{Attempt, Job, Listed, Report, Saved, Schedule, Verified};
use crate::backup::target::{self, Credentials};
use crate::backup::{RecoveryKey, Repository, Snapshot};

/// How many snapshots a report lists: a month of daily ones, in 4 KB.
const LISTED_MAX: usize = 31;

impl Scheduler {
    /// Runs a job on the thread for backups. Dropping the future cancels it.
    pub(super) async fn run_job(&self, job: Job, plan: Plan, report: Report) {
        let (scheduler, (mut running, ended)) = (self.clone(), oneshot::channel::<()>());
        self.host.store_thread.back_up(Box::pin(async move {
            tokio::select! {
                biased;
                () = running.closed() => {}
                () = scheduler.work(job, &plan, report) => {}
            }
        }));
        // Nothing is sent. After a panic, the next round finds the job unfinished.
        let _ = ended.await;
    }

    async fn work(&self, job: Job, plan: &Plan, mut report: Report) {
        let attempt = Attempt {
            job,
            target: plan.schedule.target.clone(),
            request: plan.requests.of(job),
            started_at_ms: plan.now_ms,
            live_nodes: plan.nodes.len(),
        };
        self.publish(Report { running: Some(attempt.clone()), ..report.clone() }).await;
        let work = async {
            let mut repository = self.open(&plan.schedule).await?;
            repository.is_suspect = plan.verified().is_some_and(|it| it.problem.is_some());
            match job {
                Job::Backup => report.saved = Some(self.save(&repository, &attempt).await?),
                Job::Verify => report.verified = Some(self.verify(&repository, &attempt).await?),
            }
            Ok(())
        };
        let result = timeout(Duration::from_millis(JOB_MAX_MS), work).await;
        match result.unwrap_or_else(|_| {
            Err(Coded::<Error>::from(Error::Usage("it took more than a day".to_owned())))
        }) {
            Ok(()) => report.failed = None,
            Err(error) => {
                let problem = with_sandbox_advice(&error, &attempt.target);
                tracing::warn!(?job, problem = problem.value, "a backup job has failed");
                report.fail(attempt, self.cluster.agreed_ms(), problem);
            }
        }
        self.publish(report).await;
    }

    /// Never creates a repository: an empty target is a disk that is not mounted.
    async fn open(&self, schedule: &Schedule) -> Result<Repository, Coded<Error>> {
        let secret = self.unseal(schedule.secret.as_ref()).await?;
        let credentials = Credentials { access_key: schedule.access_key.clone(), secret };
        let store = target::open(&schedule.target, &credentials, &self.host)?;
        if !target::is_claimed(&*store, &self.origin().0).await? {
            return Err(unmounted(&schedule.target));
        }
        Ok(Repository::open(store, &self.recovery_key(schedule).await?, &self.host).await?)
    }

    pub(super) async fn recovery_key(&self, schedule: &Schedule) -> Result<RecoveryKey, Error> {
        let text = self.unseal(Some(&schedule.private_key)).await?;
        RecoveryKey::parse(&text).ok_or(Error::SecretsLocked)
    }

    async fn save(&self, repository: &Repository, attempt: &Attempt) -> Result<Saved, Error> {
        let snapshot = repository.save(&mut self.engine.gather().await?).await;
        // Also after a failure: the target may be full.
        let pruned = self.prune(repository, &attempt.target, snapshot.is_ok()).await;
        let snapshot = snapshot?;
        tracing::info!(snapshot = %snapshot.id, summary = %snapshot.summary, "saved a backup");
        let snapshots = repository.snapshots().await?;
        Ok(Saved {
            attempt: attempt.clone(),
            at_ms: self.cluster.agreed_ms(),
            summary: snapshot.summary,
            snapshots: snapshots.iter().rev().take(LISTED_MAX).map(Listed::from).collect(),
            pruning_codes: pruned.as_ref().err().map(|error| error.message().codes),
            pruning_problem: pruned.err().map(|error| error.to_string()),
        })
    }

    async fn prune(
        &self,
        repository: &Repository,
        target: &str,
        has_saved: bool,
    ) -> Result<(), Error> {
        // The operator may have changed it while the backup ran.
        let schedule = self.schedule().await?.filter(|schedule| schedule.target == target);
        let (Some(schedule), Some(now_ms)) = (schedule, self.cluster.confirmed_ms()) else {
            return Ok(());
        };
        let snapshots = repository.snapshots().await?;
        let listed: Vec<_> = snapshots.iter().map(Listed::from).collect();
        let expired = schedule.timing.expired(&listed, now_ms);
        for snapshot in &snapshots {
            if expired.contains(&snapshot.id) {
                repository.forget(snapshot).await?;
            }
        }
        // Otherwise the next attempt can reuse what a failed one has uploaded.
        if has_saved || !expired.is_empty() {
            repository.sweep().await?;
        }
        Ok(())
    }

    async fn verify(&self, repository: &Repository, attempt: &Attempt) -> Result<Verified, Error> {
        // By its ID, because `snapshots` skips one whose manifest is damaged.
        let problem = match repository.ids().await?.pop() {
            Some(id) => match repository.verify(&Snapshot { id, ..Snapshot::default() }).await {
                Err(Error::Damaged { detail, .. }) => Some(detail),
                verified => verified.map(|_| None)?,
            },
            None => Some("the target has no snapshots".to_owned()),
        };
        Ok(Verified { attempt: attempt.clone(), at_ms: self.cluster.agreed_ms(), problem })
    }
}
