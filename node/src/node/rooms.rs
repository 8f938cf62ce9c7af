//! Hands what other nodes send to the module that it concerns.

use async_trait::async_trait;
use fipple_protocol::NodeId;
use fipple_protocol::peer::{CallEvent, Request, Response};

use crate::base::topic::Topic;
use crate::cluster::Handler;
use crate::control::calls::Calls;
use crate::pbx::catalog::Catalog;
use crate::pbx::directory_lookups::LookupInbox;
use crate::pbx::events::Events;
use crate::pbx::media::Sounds;
#[cfg(feature = "stewards")]
use crate::services::sms::Inbox;
use crate::store::documents::Documents;
use crate::store::journal::Log;

pub(super) struct Rooms {
    #[cfg(managed)]
    pub(super) remote_switches: crate::services::managed::RemoteSwitches,
    pub(super) catalog: Catalog,
    #[cfg(feature = "server")]
    pub(super) machines: crate::services::backup::machines::Machines,
    pub(super) calls: Calls,
    pub(super) documents: Documents,
    pub(super) log: Log,
    pub(super) lookups: LookupInbox,
    pub(super) sounds: Sounds,
    pub(super) events: Events,
    #[cfg(feature = "stewards")]
    pub(super) inbox: Inbox,
}

#[async_trait]
impl Handler for Rooms {
    async fn request(&self, from: NodeId, request: Request) -> Response {
        self.calls.request(from, request).await
    }

    fn event(&self, from: NodeId, event: CallEvent) {
        self.calls.event(from, event);
    }

    fn document(&self, from: NodeId, message: &[u8]) {
        match Topic::split(message) {
            Some((Topic::Events, rest)) => self.events.receive(from, rest),
            Some((Topic::Log, rest)) => self.log.receive(from, rest),
            Some((Topic::Lookups, rest)) => self.lookups.receive(from, rest),
            Some((Topic::Sounds, rest)) => self.sounds.receive(from, rest),
            #[cfg(feature = "stewards")]
            Some((Topic::Texts, rest)) => self.inbox.receive(from, rest),
            #[cfg(not(feature = "stewards"))]
            Some((Topic::Texts, _)) => {}
            #[cfg(managed)]
            Some((Topic::Managed, rest)) => self.remote_switches.receive(from, rest),
            #[cfg(not(managed))]
            Some((Topic::Managed, _)) => {}
            #[cfg(feature = "server")]
            Some((Topic::Backup, rest)) => self.machines.receive(from, rest),
            #[cfg(not(feature = "server"))]
            Some((Topic::Backup, _)) => {}
            None => self.documents.receive(from, message),
        }
    }

    fn has_switch(&self, name: &str) -> bool {
        self.catalog.now().get(name).is_some()
    }

    fn is_zone_in_use(&self, zone: &str) -> bool {
        self.documents.is_zone_in_use(zone)
    }
}
