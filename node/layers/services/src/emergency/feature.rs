//! Plugs emergency alerts and notices into a node.

use std::sync::Arc;

use fipple_base::Error;

use super::alerts::Alerts;
use super::readiness::Readiness;
use crate::notices::Notices;
use crate::runtime::feature::{Feature, Inboxes, Startup};
use crate::runtime::http::route::Route;

pub(crate) struct EmergencyFeature;

impl Feature for EmergencyFeature {
    fn routes(&self) -> Vec<Route> {
        super::routes::routes()
    }

    fn listen(&self, inboxes: &mut Inboxes) {
        let pbx = &inboxes.pbx;
        let stores = (pbx.store.documents.clone(), pbx.catalog.clone());
        let alerts =
            Alerts::new(stores, pbx.store.log.clone(), pbx.events.clone(), pbx.announcer.clone());
        pbx.calls.add_service(Arc::new(alerts.clone()));
        inboxes.services.provide(alerts);
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let readiness = Readiness { notices: Notices::new(node) };
        node.check(readiness.clone());
        node.provide(readiness);
        Ok(())
    }
}
