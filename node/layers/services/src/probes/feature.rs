//! Plugs probes into a node.

use fipple_base::Error;
use fipple_pbx::Pbx;

use super::Probes;
use crate::runtime::feature::{Feature, Startup};
use crate::runtime::http::route::Route;

pub(crate) struct ProbesFeature;

impl Feature for ProbesFeature {
    fn routes(&self) -> Vec<Route> {
        super::routes::routes()
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let Pbx { store, router, routes, .. } = node.pbx;
        let stewards = node.service()?;
        let probes = Probes::new(store.log.clone(), stewards, router.clone(), routes.clone());
        node.tasks.start("probes", probes.clone(), Probes::run);
        node.metrics.register_collector(Box::new(probes.latest.clone()));
        node.check(probes.clone());
        node.provide(probes);
        Ok(())
    }
}
