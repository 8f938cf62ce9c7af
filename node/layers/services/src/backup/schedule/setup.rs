//! Sets up the schedule, or changes it.

use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use fipple_base::message::{Coded, Message};
use fipple_base::{Error, message};
pub use fipple_rest::administration::BackupSetup as Setup;
use tokio::time::timeout;

use super::Scheduler;
use super::stored::{Job, Schedule, Timing};
use crate::backup::target::{self, Credentials, is_folder};
use crate::backup::{RecoveryKey, Repository};

/// The operator is waiting for the result.
const TEST_TIMEOUT: Duration = Duration::from_secs(45);

/// The object with which a target is tested.
const PROBE: &str = "probe";

fn require(holds: bool, problem: &str) -> Result<(), Error> {
    if holds { Ok(()) } else { Err(Error::Usage(problem.to_owned())) }
}

/// Whether the node runs as a systemd service like the packaged one.
fn is_sandboxed() -> bool {
    std::env::var_os("STATE_DIRECTORY").is_some()
}

/// An error's message, with the fix if the service's sandbox is the likely cause.
pub(super) fn with_sandbox_advice(error: &Coded<Error>, target: &str) -> Message {
    let mut message = error.message();
    message.codes.include(&error.codes);
    let denials = [ErrorKind::ReadOnlyFilesystem, ErrorKind::PermissionDenied];
    let is_denied =
        matches!(&error.value, Error::Io { source, .. } if denials.contains(&source.kind()));
    if !(is_denied && is_folder(target) && is_sandboxed()) {
        return message;
    }
    message!(
        "{0}. Give the folder to the user fipple, add `ReadWritePaths=-{1}` below \
         [Service] with `systemctl edit fipple`, and restart the service",
        message,
        target
    )
}

pub(super) fn unmounted(target: &str) -> Coded<Error> {
    message!(
        "{0} has no backups of this cluster. Mount it or, if it has been emptied, turn the \
         schedule off and set it up again",
        target
    )
    .map(Error::Usage)
}

fn check_folder(folder: &Path) -> Result<(), Error> {
    require(folder.is_absolute(), "the target must be an absolute path or an s3:// URL")?;
    let is_hidden = ["/tmp", "/var/tmp", "/home", "/root"].iter().any(|it| folder.starts_with(it));
    require(
        !(is_hidden && is_sandboxed()),
        "systemd hides temporary and home folders from the node: choose another folder",
    )
}

fn check_timing(timing: &Timing) -> Result<(), Error> {
    let hours = timing.every_hours;
    require(
        (1..=168).contains(&hours) && (24_u64.is_multiple_of(hours) || hours.is_multiple_of(24)),
        "the interval must be 1, 2, 3, 4, 6, 8 or 12 hours, or whole days up to a week",
    )?;
    require(timing.offset_ms().is_some(), "the time must be between 00:00 and 23:59")?;
    require(timing.keep_days > 0, "snapshots must be kept for at least a day")
}

impl Scheduler {
    /// Tests the target, stores the schedule and starts a backup. After an error, the previous
    /// schedule still applies.
    pub async fn set_up(&self, setup: Setup) -> Result<(), Coded<Error>> {
        let before = self.schedule().await?;
        let key = self.choose_key(&setup, before.as_ref()).await?;
        let before = before.unwrap_or_default();
        let timing = Timing {
            every_hours: setup.every_hours.unwrap_or(before.timing.every_hours),
            at: setup.at.unwrap_or(before.timing.at),
            keep_days: setup.keep_days.unwrap_or(before.timing.keep_days),
        };
        check_timing(&timing)?;
        let is_same_access = [&setup.target, &setup.access_key, &setup.secret, &setup.recovery_key]
            .iter()
            .all(|field| field.is_none());
        // Any node can change the timing, even one that does not reach the folder.
        if is_same_access && !setup.take_over {
            return Ok(self.write_schedule(&Schedule { timing, ..before }).await?);
        }
        let target = setup.target.unwrap_or_else(|| before.target.clone());
        let credentials = if is_folder(&target) {
            check_folder(Path::new(&target))?;
            Credentials::default()
        } else {
            let secret = match setup.secret {
                Some(secret) => secret,
                // No other server gets requests that are signed with the stored secret.
                None if target == before.target => self.unseal(before.secret.as_ref()).await?,
                None => String::new(),
            };
            Credentials { access_key: setup.access_key.unwrap_or(before.access_key), secret }
        };
        timeout(TEST_TIMEOUT, self.claim(&target, &credentials, &key, setup.take_over))
            .await
            .map_err(|_| Error::Usage("the target does not answer".to_owned()))?
            .map_err(|error| with_sandbox_advice(&error, &target).map(Error::Usage))?;
        let Credentials { access_key, secret } = credentials;
        let schedule = Schedule {
            target,
            timing,
            access_key,
            secret: (!secret.is_empty()).then(|| secret.into()),
            private_key: key.text().into(),
            recovery_key_id: key.id(),
            node: self.cluster.local().to_string(),
        };
        // The very first backup is due without a request.
        let is_first = self.reports().await?.is_empty();
        self.write_schedule(&schedule).await?;
        if is_first { Ok(()) } else { Ok(self.request(Job::Backup).await?) }
    }

    async fn choose_key(
        &self,
        setup: &Setup,
        before: Option<&Schedule>,
    ) -> Result<RecoveryKey, Error> {
        let problem = match (&setup.recovery_key, before) {
            (None, Some(before)) => return self.recovery_key(before).await,
            (Some(text), _) if setup.recovery_key_saved => match RecoveryKey::parse(text) {
                Some(key) => return Ok(key),
                None => "this is not a recovery key: check it for typos",
            },
            _ => "save the recovery key first: without it, no backup can be restored",
        };
        Err(Error::Usage(problem.to_owned()))
    }

    /// Opens or creates the repository, tries each kind of access, and marks it as this cluster's.
    async fn claim(
        &self,
        target: &str,
        credentials: &Credentials,
        key: &RecoveryKey,
        take_over: bool,
    ) -> Result<(), Coded<Error>> {
        let (store, (cluster, _)) = (target::open(target, credentials, &self.host)?, self.origin());
        if !take_over {
            target::is_claimed(&*store, &cluster).await?;
        }
        let is_in_use = self.schedule().await?.is_some_and(|it| it.target == target);
        if is_in_use && is_folder(target) && !Repository::exists(&*store).await? {
            return Err(unmounted(target));
        }
        Repository::create(store.clone(), key, &self.host).await?.snapshots().await?;
        store.put(PROBE, PROBE.into()).await?;
        let is_intact = store.get(PROBE).await?.is_some_and(|read| read == PROBE.as_bytes());
        require(is_intact, "the target does not return what was written to it")?;
        store.remove(PROBE).await?;
        Ok(target::claim(&*store, &cluster).await?)
    }
}
