//! Plugs certificates into a node. The API starts the `listener`, once it has a router.

use std::sync::{Arc, Mutex};

use fipple_base::Error;
use fipple_base::tasks::Tasks;

use super::Https;
use super::switches::SwitchCertificates;
use super::trunks::TrunkCertificates;
use crate::runtime::feature::{Feature, Inboxes, Startup};
use crate::runtime::http::route::Route;

pub(crate) struct HttpsFeature;

impl Feature for HttpsFeature {
    fn routes(&self) -> Vec<Route> {
        super::routes::routes()
    }

    fn listen(&self, inboxes: &mut Inboxes) {
        let pbx = &inboxes.pbx;
        pbx.calls.add_service(Arc::new(TrunkCertificates {
            host: inboxes.host.clone(),
            documents: pbx.store.documents.clone(),
            carriers: pbx.carriers.clone(),
        }));
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let Tasks { host, cluster, .. } = node.tasks;
        let https = Https::new(host.clone(), node.pbx.store.documents.clone(), cluster.clone());
        node.tasks.start("https", https.clone(), Https::run);
        node.check(https.clone());
        node.check(SwitchCertificates {
            host: host.clone(),
            https: https.clone(),
            health: node.lookups.health.clone(),
            stewards: node.service()?,
            log: node.pbx.store.log.clone(),
            due: Mutex::default(),
        });
        node.provide(https);
        Ok(())
    }
}
