//! The service manager that started and supervises this process: systemd, if present.

use std::time::Duration;

/// Reports the process's state to the service manager (`sd_notify(3)`). Does nothing if there is
/// none.
#[derive(Debug, Default)]
pub struct ServiceManager {
    #[cfg(unix)]
    socket: Option<std::os::unix::net::UnixDatagram>,
    watchdog: Option<Duration>,
}

impl ServiceManager {
    /// The service manager named in the environment. An unreachable one is ignored, because the
    /// node can serve calls without it.
    #[cfg(unix)]
    pub fn from_environment() -> Self {
        let variable = |name| std::env::var(name).ok();
        let Some(address) = variable("NOTIFY_SOCKET") else { return Self::default() };
        let socket = connect(&address).inspect_err(|error| {
            tracing::warn!(
                %error, address,
                "cannot reach the service manager: it will not see the state of this node"
            );
        });
        // The variables are inherited: a process that the watched one started is not watched.
        let is_watched =
            variable("WATCHDOG_PID").is_none_or(|id| id == std::process::id().to_string());
        let micros =
            variable("WATCHDOG_USEC").filter(|_| is_watched).and_then(|micros| micros.parse().ok());
        Self { socket: socket.ok(), watchdog: micros.map(Duration::from_micros) }
    }

    /// This platform has no service manager to notify.
    #[cfg(not(unix))]
    pub fn from_environment() -> Self {
        Self::default()
    }

    /// How long without `WATCHDOG=1` until the process is considered hung and restarted; none if
    /// there is no watchdog.
    pub fn watchdog(&self) -> Option<Duration> {
        self.watchdog
    }

    /// Sends `state`, lines of `NAME=value`. It never blocks: a message that cannot be sent is
    /// dropped.
    pub fn notify(&self, state: &str) {
        #[cfg(unix)]
        if let Some(socket) = &self.socket
            && let Err(error) = socket.send(state.as_bytes())
        {
            tracing::debug!(%error, state, "cannot notify the service manager");
        }
        #[cfg(not(unix))]
        let _nobody = state;
    }
}

#[cfg(unix)]
fn connect(address: &str) -> std::io::Result<std::os::unix::net::UnixDatagram> {
    let socket = std::os::unix::net::UnixDatagram::unbound()?;
    socket.set_nonblocking(true)?;
    match address.strip_prefix('@') {
        None => socket.connect(address)?,
        #[cfg(target_os = "linux")]
        Some(name) => {
            use std::os::linux::net::SocketAddrExt;
            socket.connect_addr(&std::os::unix::net::SocketAddr::from_abstract_name(name)?)?;
        }
        #[cfg(not(target_os = "linux"))]
        Some(_) => return Err(std::io::ErrorKind::Unsupported.into()),
    }
    Ok(socket)
}
