//! Which switches the cluster has, and where they take SIP.
//!
//! The list is `stored` in documents, so it includes machines that are down or cut off. Which node
//! controls a switch at the moment is in the members' facts instead.

pub mod choices;
mod claims;
mod control;
pub(crate) mod observed;
mod pair;
pub mod preference;
mod served;
pub mod stored;
mod switches;

use std::sync::Arc;
use std::time::Duration;

pub use control::{Control, examples};
use fipple_base::Error;
use fipple_cluster::Cluster;
use fipple_store::documents::{CLUSTER_DATABASE, Documents};
pub use pair::{PairClaim, PairMachine};
use stored::{Announced, Stored};
pub use switches::{Listed, Origin, Sip, Switches};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::barriers::{Barriers, Stage};

/// The shortest time between two updates, so that an import of many documents makes few.
const UPDATE_PAUSE: Duration = Duration::from_millis(100);

/// The pause after the documents could not be read or written.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// How long a request waits for an update, which takes milliseconds.
const KNOWN_WAIT: Duration = Duration::from_secs(1);

/// Cloning is cheap: clones share their state.
#[derive(Clone)]
pub struct Catalog {
    documents: Documents,
    /// The switches in this node's settings.
    own: watch::Sender<Vec<Announced>>,
    all: watch::Sender<Arc<Switches>>,
    /// False before the first update, and while the node is fetching its documents.
    is_known: watch::Sender<bool>,
    /// Every synchronizer reads the catalog, so it passes each barrier first.
    pub(crate) barriers: Barriers,
}

impl Catalog {
    pub(crate) fn new(documents: Documents, own: Vec<Announced>) -> Self {
        let own = watch::Sender::new(own);
        Self {
            documents,
            own,
            all: watch::Sender::default(),
            is_known: watch::Sender::default(),
            barriers: Barriers::default(),
        }
    }

    /// The switches at this moment.
    pub fn now(&self) -> Arc<Switches> {
        self.all.borrow().clone()
    }

    /// The same for an answer in which a missing switch does not exist.
    ///
    /// # Errors
    /// If this node is still fetching its documents.
    pub async fn known(&self) -> Result<Arc<Switches>, Error> {
        let mut is_known = self.is_known.subscribe();
        let is_late = timeout(KNOWN_WAIT, is_known.wait_for(|is_known| *is_known)).await.is_err();
        if is_late { Err(Error::CatchingUp) } else { Ok(self.now()) }
    }

    /// Waits for the update with a change that was just stored, so that the next request sees it.
    pub async fn wait_until(&self, has_change: impl Fn(&Switches) -> bool + Send + Sync) {
        let mut all = self.watch();
        // The change is stored even if the update is late.
        let _is_late = timeout(KNOWN_WAIT, all.wait_for(|all| has_change(all))).await.is_err();
    }

    /// The switches that members name in their facts, for an operator whose node does not know the
    /// others yet. None if it does.
    pub fn provisional(&self, cluster: &Cluster) -> Option<Arc<Switches>> {
        let named = || Arc::new(Switches::of(claims::all(cluster, &Stored::default())));
        (!*self.is_known.borrow()).then(named)
    }

    /// The switches, now and whenever they change.
    pub fn watch(&self) -> watch::Receiver<Arc<Switches>> {
        self.all.subscribe()
    }

    /// Whether a switch may have an account's phones, trunks and credit. An edge's switch has only
    /// the accounts of its zone, also while a full member controls it.
    pub fn may_serve(&self, switch: &str, account: &str) -> bool {
        let edge = self.all.borrow().get(switch).map(|switch| switch.edge);
        match edge {
            Some(Some(edge)) => self.documents.may_report(edge, account, ""),
            Some(None) => true,
            None => self.own.borrow().iter().any(|own| own.name == switch),
        }
    }

    /// Whether a switch is known not to serve an account. Unlike `!may_serve`, this is false on a
    /// node that is starting or is fetching its documents.
    pub fn excludes(&self, switch: &str, account: &str) -> bool {
        let edge = self.all.borrow().get(switch).and_then(|switch| switch.edge);
        edge.is_some_and(|edge| self.documents.denies_report(edge, account))
    }

    /// Tells the cluster where one of this node's own switches takes SIP.
    pub fn announce(&self, switch: &str, sip: &Sip) {
        self.own.send_if_modified(|own| {
            let outdated = own.iter_mut().find(|own| own.name == switch && own.sip != *sip);
            outdated.map(|own| own.sip = sip.clone()).is_some()
        });
    }

    /// Tells the cluster about this machine's half of a pair.
    pub fn announce_pair(&self, switch: &str, claim: PairClaim) {
        self.own.send_if_modified(|own| {
            let own = own.iter_mut().find(|own| own.name == switch);
            own.is_some_and(|own| own.pair.replace(claim) != own.pair)
        });
    }

    /// Follows the documents and the members, until it is canceled.
    pub(crate) async fn run(self, cluster: Cluster) {
        let (mut members, mut registry) = (cluster.members(), cluster.registry());
        let (mut own, mut changes) = (self.own.subscribe(), self.documents.changed());
        let (mut stored, mut count) = (Stored::default(), None);
        let mut progress = self.barriers.follow(Stage::Catalog, "");
        loop {
            progress.begin();
            let mut is_known = true;
            if self.documents.has_changed(CLUSTER_DATABASE, &mut count)
                && let Err(error) = self.refresh(&cluster, &mut stored).await
            {
                tracing::debug!(%error, "cannot update the list of switches");
                count = None;
                is_known = !matches!(error, Error::CatchingUp);
            }
            // The members' facts alone lack switches, and the tie lines to those would be removed.
            if is_known {
                let mut all = Switches::of(claims::all(&cluster, &stored));
                all.choices.clone_from(&stored.choices);
                all.add_observations(&stored.observed, &registry.borrow());
                let all = Arc::new(all);
                self.all.send_if_modified(|known| std::mem::replace(known, all) != *known);
            }
            self.is_known.send_replace(is_known);
            progress.finish(count.is_some());
            // This pause also limits how often barriers cause a pass of all synchronizers.
            sleep(UPDATE_PAUSE).await;
            tokio::select! {
                biased;
                Ok(()) = own.changed() => count = None,
                Ok(()) = registry.changed() => count = None,
                () = sleep(RETRY_PAUSE), if count.is_none() => {}
                Ok(()) = members.changed() => {}
                _ = changes.changed() => {}
                () = progress.raised() => {}
            }
        }
    }

    async fn refresh(&self, cluster: &Cluster, stored: &mut Stored) -> Result<(), Error> {
        let registry = cluster.registry().borrow().clone();
        *stored = Stored::read(&self.documents, &registry).await?;
        let own = self.own.borrow().clone();
        stored.announce(&self.documents, cluster.local(), own).await
    }
}
