//! The node's side of the managed switch on its machine.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Map, Value, json};
use tokio::sync::watch;
use tokio::time::sleep;

use super::document;
use super::folder::{Certificate, Desired, Folder, Machine, NodeApi, Process};
use super::problem::Problem;
use super::report::{Report, Status};
use super::settings::Settings;
use crate::Error;
use crate::catalog::Catalog;
use crate::cluster::Cluster;
use crate::cluster::keeper::PASS_FILE;
use crate::documents::Documents;
use crate::https::Https;
use crate::net::process::Lock;

/// How often the settings and the certificate are compared with what the keeper has. It takes a
/// document and two small files.
const SYNC_INTERVAL: Duration = Duration::from_millis(500);

/// Cloning is cheap: clones share their state.
#[derive(Clone)]
pub(crate) struct LocalSwitch {
    pub(crate) name: String,
    folder: Folder,
    /// Why the keeper does not have the latest settings.
    problem: watch::Sender<Option<Problem>>,
    /// Shows the keeper that the node is running. A second node fails at its database.
    _lock: Arc<Option<Lock>>,
}

impl LocalSwitch {
    /// None unless `fipple up` has run in this data directory.
    pub(crate) fn open(data_dir: &Path) -> Result<Option<Self>, Error> {
        let folder = Folder::of_node(data_dir);
        let Some(Machine { name, .. }) = folder.read()? else { return Ok(None) };
        let _lock = Arc::new(folder.lock(Process::Node)?);
        Ok(Some(Self { name, folder, problem: watch::Sender::default(), _lock }))
    }

    /// What the keeper reports, with the problems that only the node can see.
    pub(crate) fn status(&self) -> Status {
        let absent = || Status { problems: vec![Problem::no_keeper()], ..Status::default() };
        let mut status = Report::current(&self.folder).map_or_else(absent, |report| report.status);
        status.problems.extend(self.problem.borrow().clone());
        status
    }

    /// Keeps the keeper's pass up to date, until it is canceled. If that fails, a notice says that
    /// no node stands by.
    pub(crate) async fn brief_keeper(self, cluster: Cluster) {
        loop {
            let pass = cluster.keeper_pass().map_err(Error::from);
            if let Err(error) = pass.and_then(|pass| self.folder.put_bytes(PASS_FILE, &pass)) {
                tracing::debug!(%error, "cannot give the keeper its pass");
            }
            sleep(SYNC_INTERVAL).await;
        }
    }

    /// Whether these settings are still on their way into the switch.
    pub(crate) fn is_applying(&self, settings: &Settings) -> bool {
        let is_behind = |report: Report| report.settings.as_ref() != Some(settings);
        self.problem.borrow().is_none() && Report::current(&self.folder).is_some_and(is_behind)
    }

    /// Passes each change on to the keeper, until it is canceled. `api` says where REST listens.
    pub(crate) async fn run(
        self,
        documents: Documents,
        catalog: Catalog,
        https: Https,
        api: impl Fn() -> Option<NodeApi>,
    ) {
        loop {
            let synced = self.sync(&documents, &https, api()).await;
            self.problem.send_replace(synced.err().map(Problem::not_applied));
            if let Some(sip) = Report::current(&self.folder).and_then(|report| report.sip()) {
                catalog.announce(&self.name, &sip);
            }
            sleep(SYNC_INTERVAL).await;
        }
    }

    async fn sync(
        &self,
        documents: &Documents,
        https: &Https,
        api: Option<NodeApi>,
    ) -> Result<(), Error> {
        let previous: Option<Desired> = self.folder.read().ok().flatten();
        let Some(chosen) = document::effective(documents, &self.name).await? else {
            // Before the first start, `fipple up` is about to write the document. Later, deleting
            // it must not cost the switch its addresses and its emergency gateway.
            let Some(previous) = previous else { return Ok(()) };
            return document::change(documents, &self.name, customized(&previous.settings)).await;
        };
        let mut desired = previous.unwrap_or_default();
        desired.nodes = api.map_or(desired.nodes, |api| vec![api]);
        if let Some(certificate) = https.for_switch().await {
            desired.certificate = certificate.map(|(name, pem)| Certificate { name, pem });
        }
        // `fipple docs put` and merges bypass validation. The certificate is renewed regardless.
        let checked = Settings::default().with(&chosen).map(|valid| desired.settings = valid);
        self.folder.write(&desired)?;
        checked.map_err(|it| Error::Configuration { origin: it.field, detail: it.why })
    }
}

/// The settings that differ from their defaults.
fn customized(settings: &Settings) -> Map<String, Value> {
    let defaults = json!(Settings::default());
    let mut fields = json!(settings).as_object().cloned().unwrap_or_default();
    fields.retain(|name, value| *value != defaults[name]);
    fields
}
