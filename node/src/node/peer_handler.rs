//! Hands what other nodes send to the module that it concerns.

use async_trait::async_trait;
use fipple_base::topic::Topic;
use fipple_cluster::Handler;
use fipple_pbx::Pbx;
use fipple_protocol::NodeId;
use fipple_protocol::peer::{CallEvent, Request, Response};
use fipple_services::Inboxes;

pub(super) struct PeerHandler {
    pub(super) pbx: Pbx,
    pub(super) services: Inboxes,
}

#[async_trait]
impl Handler for PeerHandler {
    async fn request(&self, from: NodeId, request: Request) -> Response {
        self.pbx.calls.request(from, request).await
    }

    fn event(&self, from: NodeId, event: CallEvent) {
        self.pbx.calls.event(from, event);
    }

    fn document(&self, from: NodeId, message: &[u8]) {
        match Topic::split(message) {
            Some((Topic::Events, rest)) => self.pbx.events.receive(from, rest),
            Some((Topic::Log, rest)) => self.pbx.store.log.receive(from, rest),
            Some((Topic::Lookups, rest)) => {
                self.pbx.lookup_inbox.receive(from, rest);
                self.pbx.propagation.receive(from, rest);
            }
            Some((Topic::Pivots, rest)) => self.pbx.router.relay().receive(from, rest),
            Some((Topic::Sounds, rest)) => self.pbx.sounds.receive(from, rest),
            Some((topic, rest)) => self.services.receive(topic, from, rest),
            None => self.pbx.store.documents.receive(from, message),
        }
    }

    fn has_switch(&self, name: &str) -> bool {
        self.pbx.catalog.now().get(name).is_some()
    }

    fn is_zone_in_use(&self, zone: &str) -> bool {
        self.pbx.store.documents.is_zone_in_use(zone)
    }
}
