//! The switches that a node serves without having them in its settings: those from
//! `fipple switch add`, the managed switches whose keepers ask it to stand by, and that of its own
//! pair.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::keeper::KeeperLink;
use fipple_cluster::{Cluster, SwitchFact};
use fipple_control::attached::switch::Route;
use fipple_control::calls::Calls;
use fipple_control::switch::SwitchConfig;
use fipple_pbx::catalog::{Catalog, Listed, Origin, Switches, stored};
use fipple_pbx::directory::FETCH_MAX_BYTES;
use fipple_pbx::directory_lookups::Lookups;
use fipple_protocol::NodeId;
use fipple_store::documents::{CLUSTER_DATABASE, Documents};
use tokio::task::JoinSet;
use tokio::time::sleep;

/// The pause after the documents could not be read.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(crate) struct Standby {
    pub(crate) cluster: Cluster,
    pub(crate) calls: Calls,
    pub(crate) documents: Documents,
    pub(crate) catalog: Catalog,
    pub(crate) lookups: Lookups,
    /// The node's zone, if it does not keep all accounts. It then serves no other zone, because it
    /// would take the trunks and phones that it does not know off the switch.
    pub(crate) only_zone: Option<String>,
    /// This machine's half of a pair. The node uses it only while it has the latest term.
    pub(crate) paired: Option<SwitchConfig>,
}

/// By the member on whose machine they run.
type Keepers = BTreeMap<NodeId, KeeperLink>;

impl Standby {
    /// Follows the catalog and the keepers, until it is canceled.
    pub(crate) async fn run(self) {
        let (mut catalog, mut changes) = (self.catalog.watch(), self.documents.changed());
        let (mut keepers, mut tasks, mut count) = (Keepers::new(), JoinSet::new(), None);
        let mut before = self.catalog.now();
        loop {
            if self.documents.has_changed(CLUSTER_DATABASE, &mut count) {
                let (all, had) =
                    (self.catalog.now(), |all: &Switches, home| all.managed_by(home).is_some());
                // After a takeover, the old machine may be dead, and nobody should wait for it.
                let moved =
                    keepers.iter().filter(|(home, _)| had(&before, **home) && !had(&all, **home));
                moved.for_each(|(_, keeper)| keeper.close());
                before = all;
                keepers.retain(|_, keeper| keeper.is_open());
                match self.routes(&keepers).await {
                    Ok(routes) => self.calls.serve_also(routes).await,
                    Err(error) => {
                        tracing::debug!(%error, "cannot read the cluster's switches");
                        count = None;
                    }
                }
            }
            tokio::select! {
                biased;
                Some(_) = tasks.join_next() => {}
                Some(keeper) = self.cluster.accept_keeper() => {
                    if self.switch_of(&keeper).is_none() {
                        continue;
                    }
                    // The earlier connection is that of a keeper that has died.
                    keepers.insert(keeper.home(), keeper.clone()).inspect(KeeperLink::close);
                    tasks.spawn(fipple_cluster::boxed(self.clone().answer(keeper)));
                }
                Ok(()) = catalog.changed() => {}
                () = sleep(RETRY_PAUSE), if count.is_none() => {}
                _ = changes.changed() => continue,
            }
            count = None;
        }
    }

    fn can_serve(&self, switch: &Listed) -> bool {
        self.only_zone.as_ref().is_none_or(|zone| *zone == switch.zone)
    }

    /// The name of a keeper's switch, if this node can serve it.
    fn switch_of(&self, keeper: &KeeperLink) -> Option<String> {
        let all = self.catalog.now();
        let switch = all.iter().find(|switch| switch.machines().any(|it| it == keeper.home()));
        switch.filter(|it| self.can_serve(it)).map(|it| it.name.clone())
    }

    async fn routes(&self, keepers: &Keepers) -> Result<Vec<Route>, Error> {
        let (all, mut routes) = (self.catalog.now(), Vec::new());
        for switch in all.iter() {
            let own = self.paired.as_ref().filter(|own| own.name == switch.name);
            if let Some(config) = own.filter(|_| switch.home() == Some(self.cluster.local())) {
                routes.push(Route { config: config.clone(), keeper: None });
                continue;
            }
            let keeper = switch.home().and_then(|home| keepers.get(&home)).cloned();
            let (login, fallback) = match switch.origin {
                _ if !self.can_serve(switch) => continue,
                Origin::Managed(home) if keeper.is_some() => (
                    Some((SwitchFact::THROUGH_KEEPER.to_owned(), String::new())),
                    stored::fallback(&self.documents, home).await?,
                ),
                Origin::Added => (stored::login(&self.documents, &switch.name).await?, None),
                Origin::Managed(_) | Origin::Configured => continue,
            };
            let Some((address, password)) = login else { continue };
            let (name, zone) = (switch.name.clone(), switch.zone.clone());
            let fallback = fallback.unwrap_or_default();
            let config = SwitchConfig { name, zone, address, password, fallback, fence: None };
            routes.push(Route { config, keeper });
        }
        Ok(routes)
    }

    /// Answers a keeper's directory lookups for as long as it is connected.
    async fn answer(self, keeper: KeeperLink) {
        let (this, keeper) = (&self, &keeper);
        let look_up = |form: Vec<u8>| async move {
            let switch = this.switch_of(keeper)?;
            this.lookups.answer(&switch, &form).await.map(String::into_bytes)
        };
        keeper.serve(&self.cluster, FETCH_MAX_BYTES + 1, look_up).await;
    }
}
