//! Plugs audio streams into a node.

use fipple_base::Error;
use fipple_base::tasks::Tasks;

use super::endpoint::{Endpoint, Port};
use crate::runtime::feature::{Feature, Startup};
use crate::runtime::outbox::Outbox;

pub(crate) struct StreamsFeature {
    /// None if this node carries no audio.
    pub(crate) port: Option<Port>,
}

impl Feature for StreamsFeature {
    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let Some(port) = self.port else { return Ok(()) };
        let Tasks { host, cluster, leaving, .. } = node.tasks;
        let work = Endpoint::new(port, Outbox::new(node), node.metrics).run(leaving.clone());
        host.store_thread.carry_sound(Box::pin(cluster.watchdog().vital("streams", work)));
        Ok(())
    }
}
