//! Plugs retention and erasure into a node.

use fipple_base::Error;

use super::purge::Purge;
#[cfg(all(unix, feature = "server"))]
use crate::managed::LocalSwitch;
use crate::runtime::feature::{Feature, Startup};
#[cfg(feature = "server")]
use crate::runtime::http::route::Route;

pub(crate) struct RetentionFeature;

impl Feature for RetentionFeature {
    #[cfg(feature = "server")]
    fn routes(&self) -> Vec<Route> {
        let declared = [super::routes::erasures::routes(), super::routes::periods::routes()];
        declared.into_iter().flatten().collect()
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let pbx = node.pbx;
        let purge = Purge {
            cluster: node.tasks.cluster.clone(),
            documents: pbx.store.documents.clone(),
            log: pbx.store.log.clone(),
            records: pbx.records.clone(),
            sounds: pbx.sounds.clone(),
            retention: pbx.store.retention.clone(),
            #[cfg(all(unix, feature = "server"))]
            local_switch: node
                .services
                .find::<LocalSwitch>()
                .map(|local| (node.tasks.host.clone(), local.clone())),
        };
        node.tasks.start("retention", purge.clone(), Purge::run);
        node.provide(purge);
        Ok(())
    }
}
