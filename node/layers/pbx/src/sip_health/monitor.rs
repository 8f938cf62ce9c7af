//! Runs the checks on each attached switch, and stores their report there.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use async_trait::async_trait;
use fipple_cluster::net::{Host, Locked};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::NodeId;
use fipple_protocol::esl::Event;
use fipple_protocol::peer::Refusal;
use tokio::sync::watch;
use tokio::time::sleep;

use super::{Report, address, phones, profiles};
use crate::compat::site_pings;
use crate::tie_lines::Ties;

/// The pause after the switch has failed to reply.
const RETRY_PAUSE: Duration = Duration::from_secs(10);

pub(crate) struct Monitor {
    node: NodeId,
    host: Host,
    ties: Ties,
    /// By switch.
    changes: Mutex<BTreeMap<String, phones::Changes>>,
}

impl Monitor {
    pub(crate) fn new(node: NodeId, host: Host, ties: Ties) -> Self {
        Self { node, host, ties, changes: Mutex::default() }
    }

    async fn publish(
        &self,
        api: &SwitchApi,
        mut reports: watch::Receiver<Report>,
    ) -> Result<(), Refusal> {
        let mut stored = None;
        loop {
            let report = reports.borrow_and_update().clone();
            if stored.as_ref() != Some(&report) {
                api.run(report.store_command(self.node)).await?;
                stored = Some(report);
            }
            if reports.changed().await.is_err() {
                return Ok(());
            }
        }
    }
}

#[async_trait]
impl SwitchService for Monitor {
    fn subclasses(&self) -> &'static [&'static str] {
        &phones::SUBCLASSES
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        phones::note(self.changes.locked().entry(switch.to_owned()).or_default(), event);
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let (report, mut reports) = watch::channel(Report::default());
        let take_changes = || self.changes.locked().remove(switch).unwrap_or_default();
        let others = async {
            // The empty report would pass for a healthy switch, so the profiles come first.
            let _never_closed = reports.changed().await;
            tokio::join!(
                retry(switch, || self.publish(&api, report.subscribe())),
                retry(switch, || phones::watch(&api, &*self.host.clock, &report, take_changes)),
                retry(switch, || address::watch(&api, &report)),
                profiles::revive(switch, &api, report.subscribe()),
                site_pings::watch(&self.host, &self.ties.catalog, switch, |silent| {
                    report.send_if_modified(|it| {
                        std::mem::replace(&mut it.silent_backups, silent) != it.silent_backups
                    });
                }),
                self.ties.keep(switch, &api, |all| report.send_modify(|it| it.tie_faults = all)),
            );
        };
        tokio::join!(retry(switch, || profiles::watch(&api, &report)), others);
    }
}

async fn retry<Work: Future<Output = Result<(), Refusal>>>(switch: &str, work: impl Fn() -> Work) {
    while let Err(error) = work().await {
        tracing::debug!(switch, %error, "cannot check the state of SIP, retrying");
        sleep(RETRY_PAUSE).await;
    }
}
