//! The application's process, if the command line names one.

use std::ffi::OsString;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use fipple_cluster::net::Host;
use hyper::Uri;
use tokio::time::{Instant, sleep};

use crate::Error;
use crate::cli::demo::sandbox::Sandbox;

/// How long it may take to listen: enough for a JVM on a busy CI machine.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// How long it has after SIGTERM, to write its coverage for example.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);

const POLL: Duration = Duration::from_millis(50);

pub(super) struct Application {
    name: String,
    child: Child,
}

impl Application {
    /// None without a command. Its output goes to standard error, away from the transcript.
    pub(super) fn start(words: &[OsString], sandbox: &Sandbox) -> Result<Option<Self>, Error> {
        let Some((program, arguments)) = words.split_first() else { return Ok(None) };
        let name = program.to_string_lossy().into_owned();
        let mut command = Command::new(program);
        command.args(arguments).envs(sandbox.variables());
        command.stdin(Stdio::null()).stdout(std::io::stderr());
        // So that a server behind `npm start` or a reloader stops too.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let child = command.spawn().map_err(Error::io(format!("start {name}")))?;
        Ok(Some(Self { name, child }))
    }

    /// An error if it has failed. It may exit once it has placed its call.
    pub(super) fn check(&mut self) -> Result<(), Error> {
        match self.child.try_wait() {
            Ok(Some(status)) if !status.success() => {
                Err(Error::Demo(format!("{} has failed ({status})", self.name)))
            }
            _ => Ok(()),
        }
    }

    /// Returns when it has failed.
    pub(super) async fn failure(&mut self) -> Error {
        loop {
            match self.check() {
                Ok(()) => sleep(POLL).await,
                Err(error) => return error,
            }
        }
    }

    /// Waits until the port of this URL takes connections.
    pub(super) async fn wait_for(&mut self, host: &Host, url: &str) -> Result<(), Error> {
        let uri: Uri = url.parse().unwrap_or_default();
        let port =
            uri.port_u16().unwrap_or(if uri.scheme_str() == Some("https") { 443 } else { 80 });
        let server = format!("{}:{port}", uri.host().unwrap_or_default());
        let listens = async {
            loop {
                for address in host.network.resolve(&server).await.unwrap_or_default() {
                    if host.network.connect_tcp(address).await.is_ok() {
                        return;
                    }
                }
                sleep(POLL).await;
            }
        };
        let seconds = START_TIMEOUT.as_secs();
        let late =
            Error::Demo(format!("{} does not listen at {server} after {seconds} s", self.name));
        tokio::select! {
            biased;
            error = self.failure() => Err(error),
            () = listens => Ok(()),
            () = sleep(START_TIMEOUT) => Err(late),
        }
    }

    pub(super) async fn stop(mut self) {
        self.signal(false);
        let give_up_at = Instant::now() + STOP_TIMEOUT;
        while matches!(self.child.try_wait(), Ok(None)) && Instant::now() < give_up_at {
            sleep(POLL).await;
        }
    }

    #[cfg(unix)]
    fn signal(&mut self, is_last: bool) {
        use rustix::process::{Pid, Signal, kill_process_group};
        let signal = if is_last { Signal::KILL } else { Signal::TERM };
        let _ended = kill_process_group(Pid::from_child(&self.child), signal);
    }

    #[cfg(not(unix))]
    fn signal(&mut self, _is_last: bool) {
        let _ended = self.child.kill();
    }
}

impl Drop for Application {
    fn drop(&mut self) {
        self.signal(true);
        let _reaped = self.child.wait();
    }
}
