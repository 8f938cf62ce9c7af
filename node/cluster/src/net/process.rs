//! Processes that outlive the one that started them.
//!
//! Such a process holds a lock on a file, and others find it by that lock. Unlike a number in a PID
//! file, a lock cannot be stale.

#![expect(clippy::disallowed_methods, reason = "this is the seam")]

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::Duration;

use rustix::fs::{FlockOperation, OFlags, fcntl_lock};
use rustix::io::Errno;
use rustix::process::{Flock, FlockType, Pid, Signal, fcntl_getlk, geteuid, kill_process, setsid};
use tokio::time::{sleep, timeout};

/// How often a lock is checked while its holder exits.
const EXIT_POLL: Duration = Duration::from_millis(50);

/// How long a process may outlive SIGKILL. After that it is stuck in the kernel.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

/// This process's lock on a file. POSIX drops it when the process closes any descriptor of that
/// file, so the holder must not call [`holder`] on it.
#[derive(Debug)]
pub struct Lock {
    _file: File,
}

impl Lock {
    /// Locks the file; none if another process holds it.
    ///
    /// # Errors
    /// If the file cannot be opened.
    pub fn take(path: &Path) -> io::Result<Option<Self>> {
        let file = open_log(path)?;
        match fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => Ok(Some(Self { _file: file })),
            Err(Errno::AGAIN | Errno::ACCESS) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }
}

/// Opens a file for appending. A new one belongs to the directory's owner, and the directory's
/// group may use it too.
///
/// # Errors
/// If it cannot be opened, or is a symbolic link.
pub fn open_log(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.read(true).append(true).custom_flags(OFlags::NOFOLLOW.bits().cast_signed());
    match options.clone().create_new(true).mode(0o600).open(path) {
        Ok(file) => super::disk::share(&file, path.parent().unwrap_or(path)).map(|()| file),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => options.open(path),
        Err(error) => Err(error),
    }
}

/// The ID of the process that holds the lock on a file; 0 if it is in another PID namespace.
///
/// # Errors
/// If the file exists, but cannot be opened.
pub fn holder(path: &Path) -> io::Result<Option<i32>> {
    let file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let lock = fcntl_getlk(&file, &Flock::from(FlockType::WriteLock))?;
    Ok(lock.map(|lock| Pid::as_raw(lock.pid)))
}

/// Ends the holder of a lock: with SIGTERM, and after `grace` with SIGKILL. Without grace, it gets
/// no chance to act on SIGTERM. False if there is none.
///
/// # Errors
/// If it cannot be signaled, or does not exit.
pub async fn stop(path: &Path, grace: Duration) -> io::Result<bool> {
    let Some(id) = holder(path)? else { return Ok(false) };
    let elsewhere = || io::Error::other("it runs in another container");
    let pid = Pid::from_raw(id.max(0)).ok_or_else(elsewhere)?;
    let signals = [(Signal::TERM, grace), (Signal::KILL, KILL_TIMEOUT)];
    for (signal, wait) in signals.into_iter().filter(|(_, wait)| !wait.is_zero()) {
        match kill_process(pid, signal) {
            Ok(()) | Err(Errno::SRCH) => {}
            Err(error) => return Err(error.into()),
        }
        let exit = async {
            while holder(path)? == Some(id) {
                sleep(EXIT_POLL).await;
            }
            Ok(true)
        };
        if let Ok(exited) = timeout(wait, exit).await {
            return exited;
        }
    }
    Err(io::Error::other(format!("process {id} does not exit")))
}

/// Whether Linux has a process with this ID and name that has not exited.
pub fn is_named(pid: u32, name: &str) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.strip_prefix(&format!("{pid} ({name}) ")).is_some_and(|state| !state.starts_with('Z'))
}

/// Sends SIGTERM to a process that holds no lock, if it [`is_named`] so. Returns whether it is.
pub fn terminate(pid: u32, name: &str) -> bool {
    let found = Pid::from_raw(pid.cast_signed().max(0)).filter(|_| is_named(pid, name));
    found.is_some_and(|pid| kill_process(pid, Signal::TERM).is_ok())
}

/// Leaves the terminal's session, so that a logout does not end this process. A shell's own job
/// cannot do that, and stays.
pub fn detach() {
    let _ = setsid();
}

/// The effective user ID of this process.
pub fn user_id() -> u32 {
    geteuid().as_raw()
}
