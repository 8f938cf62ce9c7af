//! Answers a switch's directory lookups, however they arrive.
//!
//! A node that cannot store has stale phones, so it relays each lookup to a healthy member. It does
//! not just decline, because it may be the only node that the switch can ask.

use std::time::Duration;

use fipple_base::duty::Duty;
use fipple_base::peer_requests::{Envelope, Options, PeerResult, Protocol, Rpc};
use fipple_base::topic::Topic;
use fipple_cluster::Cluster;
use fipple_protocol::NodeId;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents};
use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};

use crate::catalog::Catalog;
use crate::directory::{Directory, FETCH_MAX_BYTES};
use crate::sip_health::Health;

/// After this, a stale answer is better than none: an emergency call may be waiting.
const RELAY_TIMEOUT: Duration = Duration::from_millis(500);

/// Relayed lookups that may wait. A switch has 200 registration threads.
const QUEUE: usize = 256;

/// The response is the XML for the switch.
static PROTOCOL: Protocol<Lookup, Option<String>, String> = Protocol {
    options: Options {
        is_urgent: true,
        timeout: RELAY_TIMEOUT,
        // An oversized form arrives truncated, so twice the limit is ample.
        request_max_bytes: 2 * FETCH_MAX_BYTES,
        waiting_max: QUEUE,
        ..Options::new(Topic::Lookups, 1)
    },
    request: Envelope::cbor_nested_fields(0),
    response: Envelope::cbor(1),
    // A member that declines says nothing about the phone.
    meaning: |xml| xml.map_or(PeerResult::Unknown, PeerResult::Found),
};

#[derive(Encode, Decode)]
struct Lookup {
    #[n(0)]
    switch: String,
    #[n(1)]
    form: ByteVec,
}

/// Takes other members' messages. Clones share their state.
#[derive(Clone)]
pub struct LookupInbox(Rpc<Lookup, Option<String>, String>);

impl Default for LookupInbox {
    fn default() -> Self {
        Self(Rpc::new(&PROTOCOL))
    }
}

impl LookupInbox {
    pub fn receive(&self, from: NodeId, bytes: &[u8]) {
        self.0.receive(from, bytes);
    }
}

#[derive(Clone)]
pub struct Lookups {
    pub(crate) cluster: Cluster,
    pub(crate) documents: Documents,
    pub(crate) catalog: Catalog,
    pub directory: Directory,
    pub health: Health,
    pub(crate) inbox: LookupInbox,
}

impl Lookups {
    /// None if the switch should ask the next node.
    pub async fn answer(&self, switch: &str, form: &[u8]) -> Option<String> {
        match self.relay(switch, form).await {
            PeerResult::Found(xml) => Some(xml),
            PeerResult::Absent | PeerResult::Unknown => self.answer_locally(switch, form).await,
        }
    }

    async fn answer_locally(&self, switch: &str, form: &[u8]) -> Option<String> {
        if let Some(report) = self.health.last_report(switch) {
            self.directory.guard.configure(switch, report.logins);
        }
        self.directory.fetch(switch, form).await
    }

    async fn relay(&self, switch: &str, form: &[u8]) -> PeerResult<String> {
        let Some(to) = self.deputy(switch) else { return PeerResult::Unknown };
        let lookup = Lookup { switch: switch.to_owned(), form: form.to_vec().into() };
        self.inbox.0.ask(&self.cluster, to, &lookup).await
    }

    /// Always the same member, so that it counts all wrong passwords. None while this node can
    /// store.
    fn deputy(&self, switch: &str) -> Option<NodeId> {
        if self.cluster.can_store(self.cluster.local()) {
            return None;
        }
        let replicas = self.documents.replicas(ACCOUNT_DATABASE)?;
        Duty::Directory { switch }.ranking(&self.cluster, Some(&replicas)).first().copied()
    }

    /// Answers relayed lookups until it is canceled.
    pub(crate) async fn serve(self) {
        let lookups = &self;
        let serving = self.inbox.0.serve(&self.cluster, |from, Lookup { switch, form }| {
            Box::pin(async move {
                Some(match lookups.may_ask(from, &switch) {
                    true => lookups.answer_locally(&switch, &form).await,
                    false => None,
                })
            })
        });
        serving.await;
    }

    /// Answers contain password hashes, so an edge may ask only for the switches of its own site.
    fn may_ask(&self, member: NodeId, switch: &str) -> bool {
        let edge = self.catalog.now().get(switch).and_then(|switch| switch.edge);
        self.cluster.is_full(member)
            || edge.is_some_and(|edge| edge == member || self.cluster.can_stand_by(member, edge))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_those_of_0_3_0() {
        let lookup = Lookup { switch: "s".to_owned(), form: b"xy".to_vec().into() };
        PROTOCOL.assert_request_bytes(&lookup, b"L\x82\x00\x81\x83\x07\x61s\x42xy");
        PROTOCOL.assert_response_bytes(&Some("x".to_owned()), b"L\x82\x01\x82\x07\x61x");
        PROTOCOL.assert_response_bytes(&None, b"L\x82\x01\x81\x07");
    }
}
