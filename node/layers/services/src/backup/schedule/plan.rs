//! Decides which job is due, whose turn it is, and which snapshots have expired. Pure.

use fipple_cluster::is_dated;

use super::stored::{
    Attempt, Failed, Job, Listed, Report, Requests, Saved, Schedule, Timing, Verified,
};
use super::{DAY_MS, HOUR_MS, MINUTE_MS};

/// How long a job may run. The next backup reuses what this one has uploaded.
pub(super) const JOB_MAX_MS: u64 = DAY_MS;

/// A node retries after a minute, and doubles the pause up to this.
const RETRY_MAX_MS: u64 = HOUR_MS;

/// Whether a result can be dated like this. One from a clock that ran ahead would otherwise
/// suspend backups until that date.
pub(super) fn is_plausible(at_ms: u64, now_ms: u64) -> bool {
    at_ms <= now_ms + HOUR_MS
}

impl Timing {
    pub(super) fn interval_ms(&self) -> u64 {
        self.every_hours.max(1).saturating_mul(HOUR_MS)
    }

    /// `at` in milliseconds after midnight.
    pub(super) fn offset_ms(&self) -> Option<u64> {
        let (hour, minute) = self.at.split_once(':')?;
        let (hour, minute): (u64, u64) = (hour.parse().ok()?, minute.parse().ok()?);
        (hour < 24 && minute < 60).then(|| hour * HOUR_MS + minute * MINUTE_MS)
    }

    /// When a backup was last due.
    pub(super) fn latest_ms(&self, now_ms: u64) -> u64 {
        now_ms - now_ms.saturating_sub(self.offset_ms().unwrap_or_default()) % self.interval_ms()
    }

    /// The IDs of the snapshots to delete. The newest one stays, and so does the newest complete
    /// one. Snapshots dated after the confirmed time count as neither.
    pub(super) fn expired(&self, snapshots: &[Listed], confirmed_ms: u64) -> Vec<String> {
        let past = snapshots.iter().filter(|it| is_dated(it.taken_at_ms));
        let past = past.filter(|it| is_plausible(it.taken_at_ms, confirmed_ms));
        let newest = past.clone().map(|it| it.taken_at_ms).max();
        let complete = past.clone().filter(|it| it.is_complete).map(|it| it.taken_at_ms).max();
        let limit_ms = confirmed_ms.saturating_sub(self.keep_days.saturating_mul(DAY_MS));
        past.filter(|it| it.taken_at_ms < limit_ms)
            .filter(|it| ![newest, complete].contains(&Some(it.taken_at_ms)))
            .map(|it| it.id.clone())
            .collect()
    }
}

pub(super) struct Plan {
    pub(super) schedule: Schedule,
    pub(super) requests: Requests,
    pub(super) reports: Vec<Report>,
    /// The nodes that may run a job, best first.
    pub(super) nodes: Vec<String>,
    pub(super) now_ms: u64,
}

impl Plan {
    pub(super) fn report_of(&self, node: &str) -> Option<&Report> {
        self.reports.iter().find(|report| report.node == node)
    }

    fn applies(&self, attempt: &Attempt) -> bool {
        attempt.target == self.schedule.target && is_plausible(attempt.started_at_ms, self.now_ms)
    }

    /// The latest backup to the schedule's target.
    pub(super) fn saved(&self) -> Option<&Saved> {
        let all = self.reports.iter().filter_map(|report| report.saved.as_ref());
        all.filter(|it| self.applies(&it.attempt)).max_by_key(|it| (it.attempt.request, it.at_ms))
    }

    pub(super) fn verified(&self) -> Option<&Verified> {
        let all = self.reports.iter().filter_map(|report| report.verified.as_ref());
        all.filter(|it| self.applies(&it.attempt)).max_by_key(|it| it.attempt.request)
    }

    pub(super) fn due(&self) -> Option<Job> {
        let is_current = |Saved { attempt, summary, .. }: &Saved| {
            let can_improve = !summary.is_complete() && self.nodes.len() > attempt.live_nodes;
            !can_improve
                && attempt.request >= self.requests.backup
                && attempt.started_at_ms >= self.schedule.timing.latest_ms(self.now_ms)
        };
        if !self.saved().is_some_and(is_current) {
            return Some(Job::Backup);
        }
        let verified = self.reports.iter().filter_map(|report| report.verified.as_ref());
        let served = verified.map(|it| it.attempt.request).max().unwrap_or_default();
        (served < self.requests.verify).then_some(Job::Verify)
    }

    /// The live node that is at work.
    pub(super) fn running(&self) -> Option<(&str, Job)> {
        self.nodes.iter().find_map(|node| {
            let attempt = self.report_of(node)?.running.as_ref()?;
            let is_recent = attempt.started_at_ms.abs_diff(self.now_ms) < JOB_MAX_MS;
            is_recent.then_some((node.as_str(), attempt.job))
        })
    }

    /// How a node has failed at the job that is due.
    pub(super) fn failure_of(&self, node: &str) -> Option<&Failed> {
        let failed = self.report_of(node)?.failed.as_ref()?;
        let is_open = self.due() == Some(failed.attempt.job)
            && self.applies(&failed.attempt)
            && self.saved().is_none_or(|saved| {
                saved.attempt.started_at_ms < failed.at_ms
                    || failed.attempt.job == Job::Verify
                    || saved.attempt.request < failed.attempt.request
            });
        is_open.then_some(failed)
    }

    /// The failure after which a node is waiting to retry. A new request ends the wait.
    pub(super) fn backoff_of(&self, node: &str) -> Option<&Failed> {
        self.failure_of(node).filter(|Failed { attempt, at_ms, count, .. }| {
            let pause_ms = 2_u64.saturating_pow(count.saturating_sub(1)).saturating_mul(MINUTE_MS);
            attempt.request == self.requests.of(attempt.job)
                && self.now_ms.abs_diff(*at_ms) < pause_ms.min(RETRY_MAX_MS)
        })
    }

    /// The job that a node should start, and how many nodes are ahead of it.
    pub(super) fn turn_of(&self, node: &str) -> Option<(Job, usize)> {
        let job = self.due().filter(|_| self.running().is_none())?;
        let mut ready = self.nodes.iter().filter(|it| self.backoff_of(it).is_none());
        Some((job, ready.position(|it| it == node)?))
    }
}
