//! A backup that is missing, overdue, incomplete or failing.

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::message::Coded;
use fipple_rest::operator::BackupHealth;

use super::Scheduler;
use crate::runtime::health::{HealthCheck, Notice};

#[async_trait]
impl HealthCheck for Scheduler {
    async fn in_cluster(&self) -> Result<Vec<Notice>, Error> {
        let Ok(Coded { value: status, codes }) = self.status().await else { return Ok(Vec::new()) };
        let at_risk = "If the machines are lost, so is everything that no backup has.";
        let (key, effect, remedy) = match status.health {
            BackupHealth::Ok | BackupHealth::NotYet | BackupHealth::Other => return Ok(Vec::new()),
            BackupHealth::Missing => {
                ("missing", at_risk, "Schedule backups with `fipple backup schedule`.")
            }
            BackupHealth::Overdue => {
                ("overdue", at_risk, "Back up now, and check `fipple backup status`.")
            }
            BackupHealth::Incomplete => {
                ("incomplete", at_risk, "Start the machines that are down, and back up again.")
            }
            BackupHealth::Failing => {
                ("failing", at_risk, "Fix the cause, and run `fipple backup run`.")
            }
            BackupHealth::Damaged => (
                "damaged",
                "A restore from it may fail.",
                "Check the target's disk, and run `fipple backup run --verify`.",
            ),
            BackupHealth::Unpruned => (
                "unpruned",
                "The target fills up, and keeps data for longer than intended.",
                "Fix the cause, and run `fipple backup run`.",
            ),
        };
        let notice = |title| Notice::new(format!("backup/{key}"), title, effect, remedy);
        Ok(Vec::from_iter(status.problem.map(|value| Coded { value, codes }).map(notice)))
    }
}
