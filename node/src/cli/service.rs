//! A node as a service: it reports to the service manager, and reloads its configuration.

use std::convert::Infallible;

use fipple_cluster::net::ServiceManager;
use tokio::time::sleep;

use super::logging::{LogLevel, targets};
use super::signals::ReloadSignal;
use crate::config::Config;
use crate::{Error, Node};

/// The connection to the service manager.
pub(super) struct Service {
    manager: ServiceManager,
}

impl Service {
    /// Starts to feed the service manager's watchdog, if it has one.
    ///
    /// A task of its own does this. So it stops when another task blocks the node, but not when a
    /// disk or a switch hangs, where a restart would not help.
    pub(super) fn start() -> Self {
        let watched = ServiceManager::from_environment();
        if let Some(watchdog) = watched.watchdog() {
            fipple_cluster::spawn(async move {
                loop {
                    watched.notify("WATCHDOG=1");
                    // sd_watchdog_enabled(3) advises half of the time; a busy machine needs more.
                    sleep(watchdog / 3).await;
                }
            });
        }
        Self { manager: ServiceManager::from_environment() }
    }

    /// Reports that the node answers.
    pub(super) fn ready(&self) {
        self.manager.notify("READY=1\nSTATUS=running");
    }

    /// Reports that the node hands over its calls, and will then stop.
    pub(super) fn stopping(&self) {
        self.manager.notify("STOPPING=1\nSTATUS=giving calls and switches to other nodes");
    }

    /// Reads the configuration again at each signal, for ever. The log level and the certificate of
    /// REST change at once, everything else at the next start. A wrong configuration changes
    /// nothing.
    pub(super) async fn keep_reloading(
        &self,
        mut signal: ReloadSignal,
        mut current: Config,
        read: impl Fn() -> Result<Config, Error>,
        log_level: &LogLevel,
        node: &Node,
    ) -> Infallible {
        loop {
            signal.next().await;
            let reloaded = read().and_then(|config| {
                let targets = targets(&config.log_level)?;
                node.renew_certificate(config.api_tls.as_ref())?;
                log_level.change(targets)?;
                Ok(config)
            });
            match reloaded {
                Ok(config) => {
                    let needs_restart = !current.differs_only_in_what_reloads(&config);
                    let detail = match needs_restart {
                        true => ". To apply all changes, restart the node",
                        false => "",
                    };
                    tracing::info!(
                        log_level = config.log_level,
                        "reloaded the configuration{detail}"
                    );
                    current =
                        Config { log_level: config.log_level, api_tls: config.api_tls, ..current };
                }
                Err(error) => {
                    tracing::error!("cannot reload the configuration, so nothing changed: {error}");
                }
            }
            // Reports the end of the reload. `systemctl reload` only sends SIGHUP, and does not
            // wait for this.
            self.manager.notify("READY=1");
        }
    }
}
