//! Plugs managed switches into a node.

use fipple_base::Error;
use fipple_base::topic::Topic;
use fipple_pbx::Pbx;
use fipple_store::Store;

use super::certificates::Certificates;
use super::folder::NodeApi;
use super::{LocalSwitch, RemoteSwitches, emergency};
use crate::reachability::Reachability;
use crate::runtime::feature::{Feature, Inboxes, Startup};
use crate::runtime::http::published::PublishedApi;
use crate::runtime::http::route::Route;

pub(crate) struct ManagedFeature {
    /// The switch that has a keeper on this machine.
    local: Option<LocalSwitch>,
    remote: RemoteSwitches,
}

impl ManagedFeature {
    pub(crate) fn new(local: Option<LocalSwitch>) -> Self {
        Self { local, remote: RemoteSwitches::default() }
    }
}

impl Feature for ManagedFeature {
    fn routes(&self) -> Vec<Route> {
        let declared = [
            super::routes::settings::routes(),
            #[cfg(feature = "server")]
            super::routes::moving::routes(),
            #[cfg(feature = "server")]
            super::routes::sip_traces::routes(),
        ];
        declared.into_iter().flatten().collect()
    }

    fn listen(&self, inboxes: &mut Inboxes) {
        inboxes.subscribe(Topic::Managed, &self.remote, RemoteSwitches::receive);
        inboxes.services.provide(self.remote.clone());
        if let Some(local) = &self.local {
            inboxes.services.provide(local.clone());
            #[cfg(feature = "server")]
            inboxes.services.provide(super::live_audio::folder_of(local));
        }
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let Some(local) = self.local else { return Ok(()) };
        let tasks = node.tasks;
        let Pbx { store: Store { documents, retention, .. }, calls, catalog, .. } = node.pbx;
        let parts = (local.clone(), catalog.clone(), retention.clone());
        tasks.start("terms", parts, |(local, catalog, rules)| local.announce_terms(catalog, rules));
        tasks.start_with_cluster("keeper's pass", local.clone(), LocalSwitch::brief_keeper);
        let parts = (local.name.clone(), documents.clone(), catalog.clone(), calls.clone());
        tasks.start("emergency settings", parts, |(switch, documents, catalog, calls)| {
            emergency::inherit(switch, documents, catalog, calls)
        });
        let parts = (self.remote, tasks.host.clone(), local.clone());
        tasks.start_with_cluster("switch status", parts, |(remote, host, local), cluster| {
            remote.serve(host, cluster, local)
        });
        let shared = (documents.clone(), catalog.clone(), tasks.cluster.clone());
        let parts = (local.clone(), shared, Certificates::of(node)?, tasks.host.clone());
        tasks.start("managed switch", parts, |(local, shared, certificates, host)| {
            let api = move || PublishedApi::read(&host).ok()?.map(NodeApi::from);
            local.run(shared, certificates, api)
        });
        let parts = (node.service::<Reachability>()?, local.clone());
        tasks.start("own ports", parts, |(reachability, local)| {
            reachability.watch(move || local.for_port_checks())
        });
        node.check(local);
        Ok(())
    }
}
