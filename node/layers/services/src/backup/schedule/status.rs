//! The state of backups, as REST, notices and metrics show it.

use fipple_base::message::{Coded, Codes, Message};
use fipple_base::{Error, message};
use fipple_rest::operator::{BackupHealth, BackupSchedule, BackupStatus, LastBackup};

use super::plan::{Plan, is_plausible};
use super::stored::Job;
use super::{DAY_MS, HOUR_MS, Scheduler, TURN};

/// How long a new cluster goes without a notice: the operator is still setting it up.
const GRACE_MS: u64 = DAY_MS;

/// How much longer than its interval a schedule may go without a backup.
const LATE_MS: u64 = 6 * HOUR_MS;

/// How old the last backup may be without a schedule: enough for a weekly cron job.
const MANUAL_MAX_MS: u64 = 8 * DAY_MS;

type Problem = (BackupHealth, Message);

impl Scheduler {
    pub async fn status(&self) -> Result<Coded<BackupStatus>, Error> {
        let (plan, now_ms) = (self.plan().await?, self.cluster.agreed_ms());
        let (last, (cluster_id, founded_ms)) = (self.last(now_ms).await?, self.origin());
        let max_age_ms =
            plan.as_ref().map_or(MANUAL_MAX_MS, |it| it.schedule.timing.interval_ms() + LATE_MS);
        let problem = plan
            .as_ref()
            .and_then(|plan| self.failure(plan).or_else(|| damage(plan)))
            .or_else(|| match &last {
                Some(last) => shortcoming(last, now_ms, max_age_ms),
                None => (now_ms > founded_ms + GRACE_MS)
                    .then(|| (BackupHealth::Missing, "This cluster has no backup".into())),
            })
            .or_else(|| {
                let saved = plan.as_ref()?.saved()?;
                let problem =
                    Message::stored(saved.pruning_problem.as_ref()?, saved.pruning_codes.clone());
                Some((
                    BackupHealth::Unpruned,
                    message!("Old snapshots cannot be deleted: {0}", problem),
                ))
            });
        let (health, problem) = problem.unzip();
        let mut codes = Codes::default();
        let problem = problem.map(|problem: Message| problem.into_part(&mut codes));
        let health =
            health.unwrap_or(if last.is_some() { BackupHealth::Ok } else { BackupHealth::NotYet });
        let status = BackupStatus { cluster_id, health, problem, last, ..BackupStatus::default() };
        let Some(plan) = plan else { return Ok(Coded { value: status, codes }) };
        let timing = plan.schedule.timing.clone();
        let value = BackupStatus {
            job: current_job(&plan).map(|job| job.word().to_owned()),
            running_on: plan.running().map(|(node, _)| self.name_of(node)),
            verified_at_ms: plan.verified().filter(|it| it.problem.is_none()).map(|it| it.at_ms),
            snapshots: plan.saved().map(|saved| saved.snapshots.clone()).unwrap_or_default(),
            schedule: Some(BackupSchedule {
                next_at_ms: timing.latest_ms(now_ms) + timing.interval_ms(),
                every_hours: timing.every_hours,
                at: timing.at,
                keep_days: timing.keep_days,
                target: plan.schedule.target,
                access_key: plan.schedule.access_key,
                recovery_key_id: plan.schedule.recovery_key_id,
            }),
            ..status
        };
        Ok(Coded { value, codes })
    }

    async fn last(&self, now_ms: u64) -> Result<Option<LastBackup>, Error> {
        let (reports, manual) = (self.reports().await?, self.manual_backups().await?);
        let scheduled = reports.into_iter().filter_map(|report| {
            let (saved, node) = (report.saved?, self.name_of(&report.node));
            Some(LastBackup { at_ms: saved.at_ms, node, is_manual: false, summary: saved.summary })
        });
        let manual = manual.into_iter().map(|(node, it)| LastBackup {
            at_ms: it.at_ms,
            node: self.name_of(&node),
            is_manual: true,
            summary: it.summary,
        });
        let all = scheduled.chain(manual).filter(|last| is_plausible(last.at_ms, now_ms));
        Ok(all.max_by_key(|last| last.at_ms))
    }

    /// That of the best node: the others may just lack the folder.
    fn failure(&self, plan: &Plan) -> Option<Problem> {
        let (node, failed) = plan.nodes.iter().find_map(|it| Some((it, plan.failure_of(it)?)))?;
        let (node, problem) =
            (self.name_of(node), Message::stored(&failed.problem, failed.codes.clone()));
        Some((BackupHealth::Failing, message!("Backups fail on node {0}: {1}", node, problem)))
    }

    fn name_of(&self, node: &str) -> String {
        let members = self.cluster.members().borrow().clone();
        let member = node.parse().ok().and_then(|id| members.all.get(&id));
        member.map_or(node, |member| &member.name).to_owned()
    }
}

fn damage(plan: &Plan) -> Option<Problem> {
    let problem = plan.verified()?.problem.as_ref()?;
    Some((
        BackupHealth::Damaged,
        message!("The backup failed verification: {0}", Message::plain(problem)),
    ))
}

fn shortcoming(last: &LastBackup, now_ms: u64, max_age_ms: u64) -> Option<Problem> {
    let age_ms = now_ms.saturating_sub(last.at_ms);
    if age_ms > max_age_ms {
        let title = match age_ms / DAY_MS {
            0 | 1 => message!("The last backup is {0} hours old", age_ms / HOUR_MS),
            days => message!("The last backup is {0} days old", days),
        };
        return Some((BackupHealth::Overdue, title));
    }
    let omission = last.summary.omissions.iter().chain(&last.summary.damage).next()?;
    Some((
        BackupHealth::Incomplete,
        message!("The last backup is incomplete: {0}", Message::plain(omission)),
    ))
}

/// None once each node has failed, or has let its turn pass.
fn current_job(plan: &Plan) -> Option<Job> {
    let failed: Vec<_> = plan.nodes.iter().filter_map(|node| plan.backoff_of(node)).collect();
    let turns_ms = (plan.nodes.len() - failed.len()) as u64 * TURN.as_millis() as u64;
    let latest_ms = failed.iter().map(|failed| failed.at_ms).max();
    let is_hopeful = latest_ms.is_none_or(|at_ms| plan.now_ms.abs_diff(at_ms) < turns_ms);
    plan.running().map(|(_, job)| job).or(plan.due().filter(|_| is_hopeful))
}
