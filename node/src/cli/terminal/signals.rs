//! The signals that ask a program to stop, or to read its configuration again.

#[cfg(unix)]
use tokio::signal::unix::{Signal, SignalKind, signal};
#[cfg(windows)]
use tokio::signal::windows::{
    CtrlBreak, CtrlC, CtrlClose, CtrlShutdown, ctrl_break, ctrl_c, ctrl_close, ctrl_shutdown,
};

use crate::Error;

/// SIGTERM and SIGINT, or their counterparts on Windows.
pub(crate) struct StopSignals {
    #[cfg(unix)]
    terminate: Signal,
    #[cfg(unix)]
    interrupt: Signal,
    #[cfg(windows)]
    interrupt: CtrlC,
    #[cfg(windows)]
    terminate: CtrlBreak,
    #[cfg(windows)]
    close: CtrlClose,
    #[cfg(windows)]
    shutdown: CtrlShutdown,
}

#[cfg(unix)]
impl StopSignals {
    /// From now on the signals no longer end the process.
    pub(crate) fn listen() -> Result<Self, Error> {
        let listen = |kind| signal(kind).map_err(Error::io("listen for signals"));
        Ok(Self {
            terminate: listen(SignalKind::terminate())?,
            interrupt: listen(SignalKind::interrupt())?,
        })
    }

    /// The next signal.
    pub(crate) async fn next(&mut self) {
        tokio::select! {
            biased;
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}

#[cfg(windows)]
impl StopSignals {
    /// From now on Ctrl-C and Ctrl-Break no longer end the process. If its window is closed or the
    /// machine shuts down, Windows still ends it after some seconds.
    pub(crate) fn listen() -> Result<Self, Error> {
        let failed = || Error::io("listen for Ctrl-C");
        Ok(Self {
            interrupt: ctrl_c().map_err(failed())?,
            terminate: ctrl_break().map_err(failed())?,
            close: ctrl_close().map_err(failed())?,
            shutdown: ctrl_shutdown().map_err(failed())?,
        })
    }

    /// The next signal.
    pub(crate) async fn next(&mut self) {
        tokio::select! {
            biased;
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            _ = self.close.recv() => {}
            _ = self.shutdown.recv() => {}
        }
    }
}

/// SIGHUP, if the system has it.
pub(crate) struct ReloadSignal {
    #[cfg(unix)]
    hangup: Signal,
}

impl ReloadSignal {
    /// From now on the signal no longer ends the process.
    #[cfg(unix)]
    pub(crate) fn listen() -> Result<Self, Error> {
        Ok(Self { hangup: signal(SignalKind::hangup()).map_err(Error::io("listen for signals"))? })
    }

    /// The next signal.
    #[cfg(unix)]
    pub(crate) async fn next(&mut self) {
        self.hangup.recv().await;
    }

    /// There is no such signal here.
    #[cfg(not(unix))]
    pub(crate) fn listen() -> Result<Self, Error> {
        Ok(Self {})
    }

    /// Waits for ever.
    #[cfg(not(unix))]
    pub(crate) async fn next(&mut self) {
        std::future::pending().await
    }
}
