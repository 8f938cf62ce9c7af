//! Plugs notices into a node.

use std::sync::Arc;

use fipple_base::Error;

use super::Notices;
use super::scripts::ScriptWatch;
use crate::runtime::feature::{Feature, Inboxes, Startup};
use crate::runtime::health::HealthCheck;
use crate::runtime::http::route::Route;

/// Has each attached switch test its scripts.
pub(crate) struct SelfTestFeature;

impl Feature for SelfTestFeature {
    fn listen(&self, inboxes: &mut Inboxes) {
        let scripts = Arc::new(ScriptWatch::new(inboxes.host.clock.clone()));
        inboxes.pbx.calls.add_service(scripts.clone());
        inboxes.services.provide(scripts as Arc<dyn HealthCheck>);
    }
}

/// Starts last, because it asks the other features' health checks.
pub(crate) struct NoticesFeature;

impl Feature for NoticesFeature {
    fn routes(&self) -> Vec<Route> {
        super::routes::routes()
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let pbx = node.pbx;
        node.check(pbx.outages.clone());
        node.check(pbx.sounds.clone());
        node.check(pbx.sounds.outages().clone());
        let checks: Vec<Arc<dyn HealthCheck>> = node.services.all().cloned().collect();
        let notices = Notices::new(node);
        node.tasks
            .start("notices", (notices.clone(), checks), |(notices, checks)| notices.run(checks));
        #[cfg(feature = "server")]
        {
            let exporter = super::metrics::Exporter::default();
            node.metrics.register_collector(Box::new(exporter.clone()));
            let parts = (exporter, notices.clone());
            node.tasks.start("metrics", parts, |(exporter, notices)| exporter.run(notices));
        }
        node.provide(notices);
        Ok(())
    }
}
