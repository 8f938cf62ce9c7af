//! The documents about backups. Each node writes a report of its own, so merges mix nothing up.

use fipple_base::Error;
use fipple_base::message::{Codes, Message};
use fipple_cluster::Role;
use fipple_cluster::net::Locked;
use fipple_crdt::{Edit, Write};
pub(super) use fipple_rest::operator::BackupSnapshot as Listed;
use fipple_store::documents::{CLUSTER_DATABASE, OPERATORS_DATABASE, TYPE_INDEX, document_of};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Scheduler;
use crate::backup::{Snapshot, Summary};

const SCHEDULE: &str = "backup";
const REQUESTS: &str = "backup.requests";

/// The type of the nodes' reports, and the prefix of their names.
const REPORT: &str = "backup.report";

/// When backups run, and how long snapshots are kept.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Timing {
    pub(crate) every_hours: u64,
    /// `HH:MM` in UTC.
    pub(crate) at: String,
    pub(crate) keep_days: u64,
}

impl Default for Timing {
    fn default() -> Self {
        Self { every_hours: 24, at: "02:00".to_owned(), keep_days: 30 }
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Schedule {
    pub(super) target: String,
    pub(super) timing: Timing,
    pub(super) access_key: String,
    /// The access key's secret, sealed.
    pub(super) secret: Option<Value>,
    /// The recovery key, sealed.
    pub(super) private_key: Value,
    pub(super) recovery_key_id: String,
    /// The node that tested the target.
    pub(super) node: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Job {
    Backup,
    Verify,
}

impl Job {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Backup => "backup",
            Self::Verify => "verify",
        }
    }
}

/// How often the operator has asked for each job. Counters work whatever the clocks say.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Requests {
    pub(super) backup: u64,
    pub(super) verify: u64,
}

impl Requests {
    pub(super) fn of(self, job: Job) -> u64 {
        match job {
            Job::Backup => self.backup,
            Job::Verify => self.verify,
        }
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Attempt {
    pub(super) job: Job,
    pub(super) target: String,
    /// The job's counter in [`Requests`] at the start.
    pub(super) request: u64,
    pub(super) started_at_ms: u64,
    /// How many full members were alive then.
    pub(super) live_nodes: usize,
}

/// What a node is doing, and its latest results.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Report {
    pub(super) node: String,
    pub(super) running: Option<Attempt>,
    pub(super) failed: Option<Failed>,
    pub(super) saved: Option<Saved>,
    pub(super) verified: Option<Verified>,
}

impl Report {
    pub(super) fn fail(&mut self, attempt: Attempt, at_ms: u64, problem: Message) {
        let count = self.failed.as_ref().map_or(0, |before| before.count) + 1;
        self.failed = Some(Failed {
            attempt,
            at_ms,
            problem: problem.value,
            codes: Some(problem.codes),
            count,
        });
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Failed {
    pub(super) attempt: Attempt,
    pub(super) at_ms: u64,
    pub(super) problem: String,
    pub(super) codes: Option<Codes>,
    /// Failures in a row.
    pub(super) count: u32,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Saved {
    pub(super) attempt: Attempt,
    pub(super) at_ms: u64,
    pub(super) summary: Summary,
    /// Newest first. Other nodes may be unable to list the target.
    pub(super) snapshots: Vec<Listed>,
    pub(super) pruning_problem: Option<String>,
    pub(super) pruning_codes: Option<Codes>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Verified {
    pub(super) attempt: Attempt,
    pub(super) at_ms: u64,
    pub(super) problem: Option<String>,
}

impl From<&Snapshot> for Listed {
    fn from(snapshot: &Snapshot) -> Self {
        Self {
            id: snapshot.id.clone(),
            taken_at_ms: snapshot.taken_at_ms,
            added_bytes: snapshot.added_bytes,
            is_complete: snapshot.summary.is_complete(),
        }
    }
}

/// A backup that a command has made. It is noted in the member's document, which no restore
/// carries into another cluster.
#[derive(Serialize, Deserialize)]
pub(super) struct Manual {
    pub(super) at_ms: u64,
    pub(super) summary: Summary,
}

impl Scheduler {
    async fn read<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, Error> {
        let Some(entry) = self.documents.get(OPERATORS_DATABASE, name).await? else {
            return Ok(None);
        };
        // A document that was edited by hand counts as missing, so that it can be set up again.
        Ok(serde_json::from_str(&entry.json).ok())
    }

    pub(super) async fn schedule(&self) -> Result<Option<Schedule>, Error> {
        self.read(SCHEDULE).await
    }

    pub(super) async fn write_schedule(&self, schedule: &Schedule) -> Result<(), Error> {
        // Unconditional: the operator asks for it.
        self.documents.put(OPERATORS_DATABASE, SCHEDULE, json!(schedule)).await
    }

    /// Ends scheduled backups. The snapshots stay.
    pub async fn turn_off(&self) -> Result<(), Error> {
        if self.documents.get(OPERATORS_DATABASE, SCHEDULE).await?.is_some() {
            // Unconditional: the operator asks for it.
            self.documents.write(Write::new(OPERATORS_DATABASE, SCHEDULE, Edit::Delete)).await?;
        }
        Ok(())
    }

    pub(super) async fn unseal(&self, sealed: Option<&Value>) -> Result<String, Error> {
        let Some(sealed) = sealed else { return Ok(String::new()) };
        let secret = self.documents.open_secret(OPERATORS_DATABASE, sealed).await?;
        Ok(secret.ok_or(Error::SecretsLocked)?.as_str().unwrap_or_default().to_owned())
    }

    pub(super) async fn requests(&self) -> Result<Requests, Error> {
        Ok(self.read(REQUESTS).await?.unwrap_or_default())
    }

    /// Has some node run a job now.
    pub async fn request(&self, job: Job) -> Result<(), Error> {
        if self.schedule().await?.is_none() {
            return Err(Error::Usage(
                "no backups are scheduled: see `fipple backup schedule`".into(),
            ));
        }
        let count = |current: Option<&fipple_model::Fields>| {
            let known = current.and_then(|fields| Requests::deserialize(fields).ok());
            let mut requests = known.unwrap_or_default();
            match job {
                Job::Backup => requests.backup += 1,
                Job::Verify => requests.verify += 1,
            }
            let fields = json!(requests).as_object()?.clone();
            Some(if current.is_some() { Edit::Replace(fields) } else { Edit::Create(fields) })
        };
        self.documents.update(OPERATORS_DATABASE, REQUESTS, &count).await.map(drop)
    }

    /// Those of former members too: their backups still exist.
    pub(super) async fn reports(&self) -> Result<Vec<Report>, Error> {
        let unstored = self.unstored.locked().clone();
        let found = self.documents.find_all(OPERATORS_DATABASE, TYPE_INDEX, REPORT).await?;
        let mut reports: Vec<Report> =
            found.iter().filter_map(|entry| serde_json::from_str(&entry.json).ok()).collect();
        if let Some(own) = unstored {
            reports.retain(|report| report.node != own.node);
            reports.push(own);
        }
        Ok(reports)
    }

    pub(super) async fn publish(&self, report: Report) {
        *self.unstored.locked() = Some(report);
        self.store_report().await;
    }

    pub(super) async fn store_report(&self) {
        let Some(report) = self.unstored.locked().clone() else { return };
        let (name, mut fields) = (format!("{REPORT}.{}", report.node), json!(report));
        fields[TYPE_INDEX] = REPORT.into();
        // Unconditional: only this node writes its report.
        match self.documents.put(OPERATORS_DATABASE, &name, fields).await {
            Ok(()) => *self.unstored.locked() = None,
            Err(error) => tracing::debug!(%error, "cannot store the backup's result, retrying"),
        }
    }

    pub async fn note_manual(&self, summary: Summary) -> Result<(), Error> {
        let manual = Manual { at_ms: self.cluster.agreed_ms(), summary };
        self.documents.set_own_field("manual_backup", json!(manual)).await
    }

    /// The latest one of each full member.
    pub(super) async fn manual_backups(&self) -> Result<Vec<(String, Manual)>, Error> {
        #[derive(Deserialize)]
        struct Member {
            manual_backup: Manual,
        }
        let members = self.cluster.members().borrow().clone();
        let mut found = Vec::new();
        for member in members.all.values() {
            if member.role == Role::Full
                && let Some(entry) =
                    self.documents.get(CLUSTER_DATABASE, &document_of(member.id)).await?
                && let Ok(Member { manual_backup }) = serde_json::from_str(&entry.json)
            {
                found.push((member.id.to_string(), manual_backup));
            }
        }
        Ok(found)
    }
}
