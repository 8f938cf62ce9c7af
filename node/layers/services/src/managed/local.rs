//! The node's side of the managed switch on its machine.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::Cluster;
use fipple_cluster::keeper::PASS_FILE;
use fipple_cluster::net::Host;
use fipple_pbx::catalog::{Catalog, PairClaim, PairMachine, choices};
use fipple_store::documents::Documents;
use fipple_store::retention::Retention;
use serde_json::{Map, Value};
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

use super::certificates::Certificates;
use super::diagnostics::{Answer, Query};
use super::document::{self, Place};
use super::folder::{Desired, Folder, Machine, NodeApi, Process, Removed};
use super::pair::{Corrections, Role};
use super::problem::Problem;
use super::report::{Profile, Report, Status};
use super::settings::Settings;
use super::{first_settings, router};
use crate::reachability::OwnSwitch;

/// How often the settings and the certificate are compared with what the keeper has. It takes a
/// document and two small files.
const SYNC_INTERVAL: Duration = Duration::from_millis(500);

/// How often the node looks for a takeover by its keeper. Callers in menus and queues wait for it.
const TERM_INTERVAL: Duration = Duration::from_millis(50);

/// How often it looks for corrections. They follow only a long split.
const CORRECTION_INTERVAL: Duration = Duration::from_secs(5);

/// Cloning is cheap: clones share their state.
#[derive(Clone)]
pub struct LocalSwitch {
    pub name: String,
    /// The address that it shares with another machine.
    pub(crate) pair: Option<Ipv4Addr>,
    pub(crate) folder: Folder,
    /// Whether full members supply its prompts.
    pub(super) needs_prompts: bool,
    /// Why some of those are missing.
    pub(super) prompt_problem: watch::Sender<Option<Problem>>,
    /// Why the keeper does not have the latest settings.
    problem: watch::Sender<Option<Problem>>,
    is_set_up: watch::Sender<bool>,
    pub(super) removal: Arc<Notify>,
}

impl LocalSwitch {
    pub(super) fn new(machine: Machine, folder: Folder) -> Self {
        Self {
            needs_prompts: machine.has_supplied_prompts(&folder),
            name: machine.name,
            pair: machine.pair,
            folder,
            prompt_problem: watch::Sender::default(),
            problem: watch::Sender::default(),
            is_set_up: watch::Sender::default(),
            removal: Arc::default(),
        }
    }

    pub fn place(&self, cluster: &Cluster) -> Place<'_> {
        let node = cluster.local();
        if cluster.is_full(node) { Place::Named(&self.name) } else { Place::Edge(node) }
    }

    /// Whether the switch still waits for its first settings from `fipple up`.
    pub fn is_new(&self) -> bool {
        !*self.is_set_up.borrow() && matches!(self.folder.read::<Desired>(), Ok(None))
    }

    /// Saves the first settings, with which the keeper starts the switch.
    pub async fn set_up(
        &self,
        (documents, catalog, cluster): (&Documents, &Catalog, &Cluster),
        flags: Map<String, Value>,
    ) -> Result<(), Error> {
        let (switches, place) = (catalog.now(), self.place(cluster));
        let mut changes = Map::new();
        let is_second = switches.partner_of(&self.name, cluster.local()).is_some();
        // A lone node has nothing to inherit, and keeps all that a backup has restored.
        if !is_second && cluster.registry().borrow().members().count() > 1 {
            let own = switches.managed_by(cluster.local()).ok_or_else(|| {
                let name = &self.name;
                Error::Usage(format!(
                    "another switch is named {name}. Run `fipple switch remove {name}` here, and \
                     then `fipple up` with another --name"
                ))
            })?;
            changes = first_settings::changes(documents, &switches, own).await?;
        }
        if cluster.is_router(cluster.local()) {
            router::adapt(&mut changes);
        }
        changes.extend(flags);
        document::change(documents, place, changes).await?;
        if !is_second && matches!(place, Place::Named(_)) {
            // Its predecessor may have been drained before it was removed.
            choices::drain(documents, &self.name, false).await?;
        }
        self.is_set_up.send_replace(true);
        Ok(())
    }

    /// Has the keeper stop the switch for good, and the node restart without it.
    pub fn remove(&self) -> Result<(), Error> {
        if self.folder.pid(Process::Keeper)?.is_none() {
            return Err(Error::Usage("the keeper is not running: run `fipple up` first".into()));
        }
        self.folder.write(&Removed::Switch).map(|()| self.removal.notify_one())
    }

    /// What the keeper reports, with the problems that only the node can see.
    pub fn status(&self) -> Status {
        let absent = || Status { problems: vec![Problem::no_keeper()], ..Status::default() };
        let mut status = Report::current(&self.folder).map_or_else(absent, |report| report.status);
        status.problems.extend(self.problem.borrow().clone());
        status.problems.extend(self.prompt_problem.borrow().clone());
        status
    }

    /// None if the switch neither serves nor stands by. That has its own notice.
    pub(super) fn for_port_checks(&self) -> Option<OwnSwitch> {
        let status = self.status();
        let runs = |profile| status.profiles.iter().any(|listener| listener.profile == profile);
        let standby = match &status.pair {
            Some(pair) if !pair.is_active => Some(self.pair_claim()?.machine?.address.into()),
            _ if runs(Profile::Phones) && runs(Profile::Trunks) => None,
            _ => return None,
        };
        Some(OwnSwitch { standby, rtp_ports: status.rtp_ports? })
    }

    #[cfg_attr(not(feature = "server"), expect(unused_variables, reason = "nothing is captured"))]
    pub async fn ask(&self, host: &Host, query: &Query) -> Answer {
        #[cfg(feature = "server")]
        return super::diagnostics::ask(host, &self.folder, query).await;
        #[cfg(not(feature = "server"))]
        Err(fipple_rest::operator::SipGapReason::Off)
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

    /// What the cluster should know about this half of a pair.
    pub fn pair_claim(&self) -> Option<PairClaim> {
        let address = self.pair?;
        let Role { term, machine, has_standby, .. } =
            self.folder.read().ok().flatten().unwrap_or_default();
        // A dead keeper leaves its file behind, and copies nothing.
        let has_standby = has_standby && matches!(self.folder.pid(Process::Keeper), Ok(Some(_)));
        Some(PairClaim { address, term, machine, has_standby })
    }

    /// Tells the cluster of each takeover and of the CDRs that it replaces, until it is canceled.
    pub(crate) async fn announce_terms(self, catalog: Catalog, retention: Retention) {
        let terms = async {
            while let Some(claim) = self.pair_claim() {
                catalog.announce_pair(&self.name, claim);
                sleep(TERM_INTERVAL).await;
            }
        };
        let corrections = async {
            while self.pair.is_some() {
                let Corrections(all) = self.folder.read().ok().flatten().unwrap_or_default();
                for correction in all {
                    if let Err(error) = retention.supersede(&correction).await {
                        tracing::debug!(%error, "cannot publish the corrections of a takeover");
                    }
                }
                sleep(CORRECTION_INTERVAL).await;
            }
        };
        tokio::join!(terms, corrections, std::future::pending::<()>());
    }

    /// Whether these settings are still on their way into the switch.
    pub fn is_applying(&self, settings: &Settings) -> bool {
        let is_behind = |report: Report| report.settings.as_ref() != Some(settings);
        self.problem.borrow().is_none() && Report::current(&self.folder).is_some_and(is_behind)
    }

    /// Passes each change on to the keeper, until it is canceled. `api` says where REST listens.
    pub(super) async fn run(
        self,
        (documents, catalog, cluster): (Documents, Catalog, Cluster),
        certificates: Certificates,
        api: impl Fn() -> Option<NodeApi>,
    ) {
        loop {
            // A catalog that is not read yet would part the keepers.
            let _closed =
                catalog.watch().wait_for(|all| all.get(&self.name).is_some()).await.is_err();
            let partner = catalog.now().partner_of(&self.name, cluster.local()).cloned();
            let place = self.place(&cluster);
            let synced = self.sync(&documents, place, &certificates, api(), partner).await;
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
        place: Place<'_>,
        certificates: &Certificates,
        api: Option<NodeApi>,
        partner: Option<PairMachine>,
    ) -> Result<(), Error> {
        if self.is_new() {
            return Ok(());
        }
        let previous: Option<Desired> = self.folder.read().ok().flatten();
        let Some(chosen) = document::effective(documents, place).await? else {
            // Deleting the document must not cost the switch its addresses and emergency gateway.
            let kept = previous.unwrap_or_default().settings.customized();
            return document::change(documents, place, kept).await;
        };
        let mut desired = previous.unwrap_or_default();
        desired.nodes = api.map_or(desired.nodes, |api| vec![api]);
        desired.partner = partner;
        certificates.update(&mut desired.certificate).await;
        // `fipple docs put` and merges bypass validation. The certificate is renewed regardless.
        let checked = Settings::default().with(&chosen).map(|valid| desired.settings = valid);
        self.folder.write(&desired)?;
        checked.map_err(|it| Error::Configuration { origin: it.field, detail: it.why })
    }
}
