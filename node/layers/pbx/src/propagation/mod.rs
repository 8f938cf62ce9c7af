//! Finds out when an account's changes are in force on its nodes and switches. See README.md.

#[cfg(feature = "server")]
mod waiting;

use fipple_base::Error;
use fipple_base::peer_requests::{Envelope, Options, PeerResult, Protocol, Rpc};
use fipple_base::topic::Topic;
use fipple_cluster::{Cluster, SwitchLink};
use fipple_protocol::NodeId;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents, database_of};
use minicbor::{Decode, Encode};

use crate::barriers::Stage;
use crate::catalog::Catalog;

/// Requests that are answered at a time, each with a few reads, and those that may wait. A sender
/// repeats one that is dropped.
const ANSWERING_MAX: usize = 4;
const WAITING_MAX: usize = 64;

/// About 50 bytes for each ancestor of an account.
const REQUEST_MAX_BYTES: usize = 8 * 1024;

/// Asks a member how far it is. It is repeated until the member is done.
#[derive(Encode, Decode)]
struct Request {
    #[n(0)]
    account: String,
    /// The sender's digests of the databases that the account's calls depend on.
    #[n(1)]
    digests: Vec<(String, u64)>,
    /// From the member's last response.
    #[n(2)]
    barrier: Option<u64>,
}

#[derive(Default, Encode, Decode)]
struct Response {
    /// None while the member's documents differ from the sender's.
    #[n(0)]
    barrier: Option<u64>,
    /// Whether the member routes calls by these documents.
    #[n(1)]
    is_current: bool,
    /// The switches that it is attached to, each with the stages that are not done.
    #[n(2)]
    switches: Vec<(String, Vec<String>)>,
}

static PROTOCOL: Protocol<Request, Response> = Protocol {
    // Older releases ignore what they cannot read in this topic, but warn of a new one.
    options: Options {
        mark: "propagation",
        request_max_bytes: REQUEST_MAX_BYTES,
        waiting_max: WAITING_MAX,
        ..Options::new(Topic::Lookups, ANSWERING_MAX)
    },
    request: Envelope::cbor(0),
    response: Envelope::cbor(1),
    meaning: PeerResult::Found,
};

/// Cloning is cheap: clones share their state.
#[derive(Clone)]
pub struct Propagation {
    documents: Documents,
    catalog: Catalog,
    rpc: Rpc<Request, Response>,
}

impl Propagation {
    pub(crate) fn new(documents: Documents, catalog: Catalog) -> Self {
        Self { documents, catalog, rpc: Rpc::new(&PROTOCOL) }
    }

    /// Takes a peer's message of [`Topic::Lookups`], and ignores those of other protocols.
    pub fn receive(&self, from: NodeId, message: &[u8]) {
        self.rpc.receive(from, message);
    }

    /// Answers other members until it is canceled.
    pub(crate) async fn serve(self, cluster: Cluster) {
        let this = &self;
        let cluster = &cluster;
        let serving = self.rpc.serve(cluster, move |from, request| {
            Box::pin(async move { Some(this.answer(cluster, from, &request).await) })
        });
        serving.await;
    }

    async fn answer(&self, cluster: &Cluster, from: NodeId, request: &Request) -> Response {
        let barriers = &self.catalog.barriers;
        let is_known =
            |barrier: &u64| barriers.board().account_of(*barrier) == Some(request.account.as_str());
        let barrier = match request.barrier.filter(is_known) {
            Some(barrier) => barrier,
            None => match self.has_same_documents(cluster, from, request).await {
                Ok(true) => barriers.raise(&request.account),
                Ok(false) | Err(_) => return Response::default(),
            },
        };
        let (mut response, needs_retry) = self.progress(cluster, request, barrier);
        if needs_retry {
            response.barrier = Some(barriers.raise(&request.account));
        }
        response
    }

    /// False too unless both keep the account, so an edge learns nothing about other zones.
    async fn has_same_documents(
        &self,
        cluster: &Cluster,
        from: NodeId,
        request: &Request,
    ) -> Result<bool, Error> {
        let own_database = database_of(&request.account);
        let mut has_account = false;
        for (database, digest) in &request.digests {
            if self.documents.digest(cluster, from, database).await? != Some(*digest) {
                return Ok(false);
            }
            has_account |= *database == own_database;
        }
        Ok(has_account)
    }

    /// How far the stages are, and whether one has passed the barrier without success.
    fn progress(&self, cluster: &Cluster, request: &Request, barrier: u64) -> (Response, bool) {
        let members = cluster.members().borrow().clone();
        let facts = members.all.get(&cluster.local()).map_or(&[][..], |own| &own.switches);
        let mut needs_retry = false;
        let mut is_done = |stage: Stage, switch: &str| {
            let has_passed = self.catalog.barriers.board().passed(stage, switch) >= barrier;
            let lags = self.lags(stage, switch, request);
            needs_retry |= has_passed && lags;
            has_passed && !lags
        };
        let is_current = is_done(Stage::Catalog, "");
        let mut switches = Vec::new();
        for fact in facts.iter().filter(|fact| fact.link == SwitchLink::Attached) {
            let mut pending = Vec::new();
            for (stage, name) in Stage::OF_SWITCH {
                let has_duties = stage != Stage::Trunks || is_done(Stage::TrunkDuties, "");
                if !has_duties || !is_done(stage, &fact.name) {
                    pending.push(name.to_owned());
                }
            }
            switches.push((fact.name.clone(), pending));
        }
        (Response { barrier: Some(barrier), is_current, switches }, needs_retry)
    }

    /// Whether a stage has left the account behind, or an ancestor whose trunks it uses.
    fn lags(&self, stage: Stage, switch: &str, request: &Request) -> bool {
        let lags = |account: &str| self.catalog.barriers.board().lags(stage, switch, account);
        let databases = request.digests.iter().map(|(database, _)| database);
        let mut accounts = databases.filter_map(|name| name.strip_prefix(ACCOUNT_DATABASE));
        lags(&request.account)
            || matches!(stage, Stage::Trunks | Stage::EmergencyRoutes)
                && accounts.any(|account| lags(account) && self.catalog.may_serve(switch, account))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wire_format_stays() {
        let digests = vec![("account.a".to_owned(), 5)];
        let request = Request { account: "a".to_owned(), digests, barrier: Some(3) };
        let bytes = b"Lpropagation\x82\x00\x82\x07\x83\x61a\x81\x82\x69account.a\x05\x03";
        PROTOCOL.assert_request_bytes(&request, bytes);
        let switches = vec![("fs".to_owned(), vec!["phones".to_owned()])];
        let response = Response { barrier: Some(3), is_current: true, switches };
        let bytes = b"Lpropagation\x82\x01\x82\x07\x83\x03\xf5\x81\x82\x62fs\x81\x66phones";
        PROTOCOL.assert_response_bytes(&response, bytes);
    }
}
