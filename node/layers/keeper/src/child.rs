//! A process that the keeper starts, and restarts with a backoff.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use fipple_cluster::net::process::open_log;
use fipple_cluster::net::{DataDirectory, Disk};
use tokio::time::Instant;

/// The longest wait between two starts. The keeper never gives up: people need their phones.
const BACKOFF_MAX_S: u64 = 15;

/// The size at which a log is rotated. A router's are on its flash.
pub(super) const LOG_MAX_BYTES: u64 = if super::IS_ROUTER { 64 << 10 } else { 10 << 20 };

#[derive(Default)]
pub(super) struct Child {
    process: Option<std::process::Child>,
    started: Option<Instant>,
    /// How often it has been started since it last responded.
    pub(super) attempts: u32,
    /// How the last of those attempts ended.
    pub(super) failure: Option<String>,
}

impl Child {
    /// Whether the process that this keeper started is alive. It may not hold its lock yet.
    pub(super) fn is_alive(&mut self) -> bool {
        if let Some(Ok(Some(status))) = self.process.as_mut().map(|it| it.try_wait()) {
            self.failure = (self.attempts > 0).then(|| status.to_string());
            self.process = None;
        }
        self.process.is_some()
    }

    pub(super) fn may_start(&self) -> bool {
        let backoff = Duration::from_secs((2 * u64::from(self.attempts)).min(BACKOFF_MAX_S));
        self.started.is_none_or(|started| started.elapsed() >= backoff)
    }

    /// Its own process group keeps the signals for the keeper's group away from it.
    pub(super) fn start(&mut self, command: &mut Command) {
        (self.started, self.attempts) = (Some(Instant::now()), self.attempts.saturating_add(1));
        match command.stdin(Stdio::null()).process_group(0).spawn() {
            Ok(process) => {
                tracing::info!(pid = process.id(), "started {}", command.get_program().display());
                self.process = Some(process);
            }
            Err(error) => {
                self.failure = Some(format!("{}: {error}", command.get_program().display()));
            }
        }
    }

    pub(super) fn responded(&mut self) {
        (self.attempts, self.failure) = (0, None);
    }
}

/// Rotates a log that has grown too long, and keeps one earlier file. It is truncated in place,
/// because its writers keep it open, and even if the copy fails, because the disk may be full.
pub(super) fn rotate(directory: &Path, name: &str) -> io::Result<()> {
    let path = directory.join(name);
    if !path.metadata().is_ok_and(|log| log.len() > LOG_MAX_BYTES) {
        return Ok(());
    }
    let disk = DataDirectory::open(directory)?;
    let copied = disk.replace(&format!("{name}.1"), &disk.read(name)?.unwrap_or_default());
    open_log(&path)?.set_len(0).and(copied)
}

/// The last line of a log that `is_wanted`.
pub(super) fn last_line(
    directory: &Path,
    name: &str,
    is_wanted: fn(&str) -> bool,
) -> Option<String> {
    /// The reason for an exit is at the end. Anything earlier is from another run.
    const LINES: usize = 20;
    let log = DataDirectory::open(directory).ok()?.read(name).ok()??;
    let lines = log.rsplit(|byte| *byte == b'\n').take(LINES).map(String::from_utf8_lossy);
    lines.map(|line| line.trim().to_owned()).find(|line| is_wanted(line))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn a_long_log_is_rotated_under_its_writer() {
        let directory = tempfile::tempdir().unwrap();
        let size = |name| directory.path().join(name).metadata().unwrap().len();
        let mut writer = open_log(&directory.path().join("log")).unwrap();
        writer.set_len(LOG_MAX_BYTES + 1).unwrap();
        rotate(directory.path(), "log").unwrap();
        writer.write_all(b"next\n").unwrap();
        rotate(directory.path(), "log").unwrap();
        assert_eq!((size("log"), size("log.1")), (5, LOG_MAX_BYTES + 1));
    }
}
