//! Plugs port checks into a node.

use fipple_base::Error;
use fipple_base::tasks::Tasks;
use fipple_base::topic::Topic;

use super::{Inbox, Reachability};
use crate::runtime::feature::{Feature, Inboxes, Startup};

#[derive(Default)]
pub(crate) struct ReachabilityFeature {
    inbox: Inbox,
}

impl Feature for ReachabilityFeature {
    fn listen(&self, inboxes: &mut Inboxes) {
        inboxes.subscribe(Topic::Managed, &self.inbox, Inbox::receive);
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let Tasks { host, cluster, .. } = node.tasks;
        let catalog = node.pbx.catalog.clone();
        let service = Reachability::new(host.clone(), cluster.clone(), catalog, self.inbox);
        node.tasks.start("port checks", service.clone(), Reachability::serve);
        node.check(service.clone());
        node.provide(service);
        Ok(())
    }
}
