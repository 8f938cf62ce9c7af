//! A node's part in its cluster, and the seam between fipple and the machine ([`net`]).
//!
//! From the bottom up: `identity` is a node's key, and `registry` records the membership. `tls` and
//! `endpoint` make connections, `trust` authorises them, and `peers` keeps one to each node.
//! `connection` carries requests, events and probes, through a `relay` for nodes that cannot be
//! dialled. Non-members use the `door`, and `strangers` limits what they may cost. Each node
//! publishes signed `facts` about itself, probes detect failures, and `membership` combines both
//! into the list of [`Members`] that the rest of the node uses.

mod advertised;
mod allowance;
mod authority;
mod clocks;
mod compat;
mod confirmed;
mod connection;
pub mod counters;
mod door;
mod endpoint;
mod error;
mod facts;
mod founding;
mod frames;
#[cfg(any(test, fuzzing))]
pub mod fuzzing;
mod gossip;
mod handshake;
mod identity;
mod inbox;
pub mod keeper;
pub mod limits;
mod members;
mod membership;
mod metrics;
mod naming;
pub mod net;
mod newcomer;
#[cfg(any(test, feature = "planted"))]
pub mod next;
mod paths;
mod peers;
#[doc(hidden)]
pub mod planted;
mod registry;
mod relay;
mod remedy;
pub mod request_id;
mod requests;
mod saved_file;
mod scrape;
mod seeds;
mod shared;
mod storage;
mod strangers;
mod streams;
mod table;
mod task;
#[cfg(test)]
mod tests;
mod time;
mod tls;
mod token;
mod transfers;
mod trust;
mod upkeep;
mod versions;
mod view;
mod watchdog;

use std::collections::BTreeMap;
use std::net::{Ipv6Addr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use fipple_protocol::NodeId;
use fipple_protocol::call::CALLFLOW_FORMAT;
use fipple_protocol::peer::{CallEvent, Refusal, Request, Response};
use futures_util::future::BoxFuture;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use confirmed::Confirmation;
use endpoint::Endpoint;
use facts::{Facts, check_text};
use gossip::Gossip;
use inbox::Inbox;
use membership::{Membership, Parts, Publication};
use net::{Host, Locked};
use peers::Peers;
use relay::socket::RELAY_QUEUE_PACKETS;
use time::Time;
use trust::Trust;

pub use clocks::{CLOCK_TOLERANCE_MS, is_off};
pub use compat::{
    APPLICATIONS_FORMAT, AUDIO_FILES_FORMAT, CALLER_ID_FORMAT, DOCUMENT_FORMAT, LOG_FORMAT,
    OFFICES_FORMAT, PERMANENT_AGENTS_FORMAT, REPAIR_FORMAT, SIP_SETTINGS_FORMAT, SPEECH_FORMAT,
    TRANSCRIPTION_FORMAT, TWILIO_FORMAT,
};
pub use confirmed::{Doubt, is_dated, is_late};
pub use error::{Error, FileError};
pub use founding::{found, issue_token, let_in, read_registry, tokens, withdraw_token};
pub use identity::Identity;
pub use identity::node_id;
pub use members::{
    Link, LinkHealth, Load, Member, MemberState, Members, REPAIR_DELAY, SwitchFact, SwitchLink,
    SwitchTrouble,
};
pub use metrics::Metrics;
pub use naming::IfTaken;
pub use newcomer::{Joined, Newcomer};
pub use paths::{Path, Paths};
pub use registry::{Enrolled, Exclusion, Registry, Role, Standing};
pub use remedy::Remedy;
pub use scrape::Scrape;
pub use shared::Shared;
pub use storage::{Storage, prefer, prefer_storing};
pub use task::{boxed, spawn};
pub use time::EARLIEST_UNIX_MS;
pub use tls::crypto_provider;
pub use token::{InvalidToken, IssuedToken, JoinToken, Terms};
pub use watchdog::Watchdog;

/// Most registry statements waiting to be merged. Dropped ones are resent.
pub const STATEMENT_QUEUE: usize = 64;

/// How long a node that stops waits until its peers know.
pub const QUIC_CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Probes that wait for the members' task, and other signals from connections: some seconds of
/// probes in the largest cluster.
pub const SIGNAL_QUEUE: usize = 1_024;

/// How a node takes part in its cluster.
#[derive(Clone, Debug)]
pub struct ClusterConfig {
    /// The node's name, for people.
    pub name: String,
    /// Where its QUIC listens.
    pub listen: SocketAddr,
    /// Where others reach it, `host:port`, if that is not where it listens. A full member that
    /// listens on every address of its machine and has none set here takes the one that the first
    /// peer sees; an edge that has none set here is reached through full members.
    pub advertise: Option<String>,
    /// Nodes to ask for the cluster, `host:port`. One that answers is enough; the very first node
    /// has none.
    pub seeds: Vec<String>,
    /// The node's zone.
    pub zone: String,
    /// Its capacity relative to the others, at least 1.
    pub weight: u16,
    /// Where its REST listens as others reach it, `host:port`.
    pub api_address: Option<String>,
    /// Whether it can send webhooks and emails.
    pub is_sender: bool,
    /// Whether it can look after prepaid credit, text messages and faxes.
    pub is_steward: bool,
    /// Where it carries the sound of streams, if it does.
    pub stream_address: Option<SocketAddr>,
}

impl Default for ClusterConfig {
    fn default() -> Self {
        Self {
            name: String::new(),
            listen: SocketAddr::from((Ipv6Addr::UNSPECIFIED, 7400)),
            advertise: None,
            seeds: Vec::new(),
            zone: DEFAULT_ZONE.into(),
            weight: 1,
            api_address: None,
            is_sender: false,
            is_steward: false,
            stream_address: None,
        }
    }
}

/// The zone of a node that has none configured.
pub const DEFAULT_ZONE: &str = "default";

/// What the rest of the node does for the cluster.
#[async_trait]
pub trait Handler: Send + Sync + 'static {
    /// Carries out a request of another member (or of this node).
    async fn request(&self, from: NodeId, request: Request) -> Response;
    /// Takes an event of a call that this node owns. Must not block.
    fn event(&self, from: NodeId, event: CallEvent);
    /// Takes a message of the replication of documents. Must not block. A node that keeps none
    /// ignores it.
    fn document(&self, _from: NodeId, _message: &[u8]) {}
    /// Whether the cluster has a switch with this name.
    fn has_switch(&self, _name: &str) -> bool {
        false
    }
    /// Whether a zone has members or data. An edge joins such a zone only if its token names it.
    fn is_zone_in_use(&self, _zone: &str) -> bool {
        false
    }
}

/// This node's place in the cluster. Cloning is cheap and yields the same place.
#[derive(Clone)]
pub struct Cluster {
    inner: Shared<Inner>,
}

struct Inner {
    local: NodeId,
    address: SocketAddr,
    peers: Arc<Peers>,
    handler: Arc<dyn Handler>,
    metrics: Arc<Metrics>,
    members: watch::Receiver<Arc<Members>>,
    publication: watch::Sender<Publication>,
    tasks: Mutex<JoinSet<()>>,
    watchdog: Watchdog,
}

impl Cluster {
    /// Starts the node's part in its cluster: it listens, and looks for its seeds, until it is shut
    /// down.
    ///
    /// # Errors
    /// If a setting is wrong, the address is taken, or the data directory cannot be written.
    /// Nothing runs then.
    pub fn start(
        host: Host,
        config: ClusterConfig,
        identity: Identity,
        handler: Arc<dyn Handler>,
    ) -> BoxFuture<'static, Result<Self, Error>> {
        // An `async fn` is compiled by the crate that awaits it, and so are the tasks that it
        // spawns. These must be optimized, and `fipple` is not.
        boxed(Self::start_tasks(host, config, identity, handler))
    }

    async fn start_tasks(
        host: Host,
        config: ClusterConfig,
        identity: Identity,
        handler: Arc<dyn Handler>,
    ) -> Result<Self, Error> {
        for (setting, text) in [("name", &config.name), ("zone", &config.zone)] {
            check_text(setting, text)?;
        }
        check_text("api", config.api_address.as_deref().unwrap_or_default())?;
        let advertised = match &config.advertise {
            Some(name) => advertised::resolve(&*host.network, name).await,
            None => None,
        };
        let identity = Arc::new(identity);
        let confirmation = Confirmation::load(&host);
        let (started_at_ms, time) = Time::start(&host)?;
        let trust = Arc::new(Trust::load(&host, time.clone(), identity.clone())?);
        check_own_standing(&trust, &config.zone)?;
        let role = trust
            .registry()
            .borrow()
            .member(identity.id())
            .map_or(Role::Full, |member| member.role);
        let (tunnel, tunnel_ends) = relay::tunnel(identity.id());
        let endpoint = Endpoint::bind(
            host.clone(),
            time,
            identity.clone(),
            trust.clone(),
            config.listen,
            tunnel,
        )?;
        let address = endpoint.address()?;
        let lan = host.network.default_address();
        let whereabouts = relay::whereabouts(identity.id(), role, advertised, address, lan);
        let own =
            own_facts(&config, whereabouts, started_at_ms, endpoint.certificate_expires_at_ms());

        let metrics = Arc::new(Metrics::default());
        let (probe_sender, probes) = mpsc::channel(SIGNAL_QUEUE);
        let (signal_sender, signals) = mpsc::channel(SIGNAL_QUEUE);
        let (statement_sender, statements) = mpsc::channel(STATEMENT_QUEUE);
        let (relayed_sender, relayed) = mpsc::channel(RELAY_QUEUE_PACKETS);
        let inbox = Arc::new(Inbox {
            handler: handler.clone(),
            probes: probe_sender,
            signals: signal_sender,
            statements: statement_sender,
            relayed: relayed_sender,
        });
        let peers =
            Peers::new(endpoint, trust, host.random.clone(), inbox, metrics.clone(), confirmation);
        let registry = peers.trust().registry().borrow().clone();
        let first =
            view::members(identity.id(), &own, &facts::FactBook::default(), &registry, |_| None);
        metrics.count_members(&first, registry.members().count());
        let (members_sender, members) = watch::channel(Arc::new(first));
        let (publication, publication_receiver) = watch::channel(Publication::default());
        let local = identity.id();
        let gossip = Gossip::start(local).await?;
        let membership = Membership::new(Parts {
            identity,
            peers: peers.clone(),
            metrics: metrics.clone(),
            own,
            publication: publication_receiver,
            members: members_sender,
            gossip,
        });

        let (mut tasks, watchdog) = (JoinSet::new(), Watchdog::default());
        let relay = relay::run(peers.clone(), tunnel_ends, relayed);
        tasks.spawn(boxed(watchdog.clone().vital("connections", peers.clone().accept())));
        tasks.spawn(boxed(watchdog.clone().vital("relay", relay)));
        tasks.spawn(boxed(watchdog.clone().vital("membership", membership.run(probes, signals))));
        let remembered = seeds::recall(&host)?;
        let upkeep = upkeep::run(peers.clone(), statements, remembered.clone());
        tasks.spawn(boxed(watchdog.clone().vital("registry", upkeep)));
        if let Some(name) = config.advertise.filter(|_| advertised.is_none()) {
            tasks.spawn(boxed(advertised::wait_for(
                name,
                host.network.clone(),
                publication.clone(),
            )));
        }
        for seed in config.seeds.into_iter().chain(remembered) {
            tasks.spawn(boxed(seeds::dial_seed(seed, host.network.clone(), peers.clone())));
        }
        tracing::info!(node = %local, %address, "the node listens for other nodes");
        let tasks = Mutex::new(tasks);
        let inner = Inner {
            local,
            address,
            peers,
            handler,
            metrics,
            members,
            publication,
            tasks,
            watchdog,
        };
        Ok(Self { inner: Shared::new(inner) })
    }

    /// This node.
    pub fn local(&self) -> NodeId {
        self.inner.local
    }

    /// Where this node's QUIC listens, with the port that the system chose if 0 was asked for.
    pub fn address(&self) -> SocketAddr {
        self.inner.address
    }

    /// What is counted here.
    pub fn metrics(&self) -> &Metrics {
        &self.inner.metrics
    }

    /// Watches the long tasks of this node.
    pub fn watchdog(&self) -> Watchdog {
        self.inner.watchdog.clone()
    }

    /// The members, now and whenever they change.
    pub fn members(&self) -> watch::Receiver<Arc<Members>> {
        self.inner.members.clone()
    }

    /// Asks a node (this one included: then the handler is called directly) and waits at most
    /// `deadline`. Time-outs, full queues and broken connections come back as `Response::Refused`.
    pub async fn request(&self, to: NodeId, request: Request, deadline: Duration) -> Response {
        let timed_out = || {
            Response::Refused(Refusal::TimedOut {
                detail: format!("node {to} did not answer in time"),
            })
        };
        if to == self.inner.local {
            let answer = self.inner.handler.request(to, request);
            return timeout(deadline, answer).await.unwrap_or_else(|_| timed_out());
        }
        let begun = Instant::now();
        match timeout(deadline, self.inner.peers.connect(to)).await {
            Ok(Ok(connection)) => {
                connection.request(request, deadline.saturating_sub(begun.elapsed())).await
            }
            Ok(Err(refusal)) => Response::Refused(refusal),
            Err(_) => timed_out(),
        }
    }

    /// Sends an event towards the owner of its call without waiting (to this node itself: directly
    /// to the handler).
    ///
    /// # Errors
    /// If it could not even be queued: the caller notes the gap.
    pub fn send_event(&self, to: NodeId, event: CallEvent) -> Result<(), Refusal> {
        if to == self.inner.local {
            self.inner.handler.event(to, event);
            return Ok(());
        }
        let sent =
            self.inner.peers.connected(to).and_then(|connection| connection.send_event(&event));
        if sent.is_err() {
            self.inner.metrics.events_overflowed.inc();
        }
        sent
    }

    /// Sends a document replication message without waiting. Messages to one node arrive in order
    /// as long as the connection lasts.
    ///
    /// # Errors
    /// If it could not be queued: there is no connection, or too much waits already.
    pub fn send_document(&self, to: NodeId, message: &[u8]) -> Result<(), Refusal> {
        if to == self.inner.local {
            self.inner.handler.document(to, message);
            return Ok(());
        }
        self.inner.peers.connected(to)?.send_document(message)
    }

    /// Like [`Cluster::send_document`] to a peer, but overtakes what is queued. Releases that do
    /// not publish their [`Storage`] ignore it.
    ///
    /// # Errors
    /// If it could not be queued.
    pub fn send_urgent(&self, to: NodeId, message: Vec<u8>) -> Result<(), Refusal> {
        self.inner.peers.connected(to)?.send_urgent(message)
    }

    /// Replaces what this node tells others about its switches.
    pub fn publish_switches(&self, switches: Vec<SwitchFact>) {
        self.inner.publication.send_if_modified(|publication| {
            let changed = publication.switches != switches;
            publication.switches = switches;
            changed
        });
    }

    /// Says whether this node will leave: then others give it no new work.
    pub fn publish_leaving(&self, leaving: bool) {
        self.inner.publication.send_if_modified(|publication| {
            std::mem::replace(&mut publication.leaving, leaving) != leaving
        });
    }

    /// Tells others how busy this node is. Each change goes to all members at once, so
    /// report only coarse figures, at intervals.
    pub fn publish_load(&self, load: Load) {
        self.inner
            .publication
            .send_if_modified(|publication| std::mem::replace(&mut publication.load, load) != load);
    }

    /// How the connection to each connected member is.
    pub fn links(&self) -> BTreeMap<NodeId, Link> {
        self.inner.peers.links()
    }

    /// How far this machine's clock is ahead of the other members', in milliseconds; none until one
    /// has reported its time.
    pub fn clock_skew_ms(&self) -> Option<i64> {
        self.inner.peers.endpoint().time().skew_ms()
    }

    /// Whether a member is known to run the router build.
    pub fn is_router(&self, node: NodeId) -> bool {
        self.members().borrow().all.get(&node).is_some_and(|it| it.is_steward == Some(false))
    }

    /// How far the clock that all members use is ahead of this machine's, in milliseconds; none
    /// until another full member has reported its time.
    pub fn agreed_ahead_ms(&self) -> Option<i64> {
        self.inner.peers.agreed_ahead_ms()
    }

    /// The protocol version used with another node; none while not connected. For this node itself,
    /// the newest it supports.
    pub fn wire_version(&self, node: NodeId) -> Option<u16> {
        if node == self.inner.local {
            return Some(self.inner.peers.endpoint().versions().newest());
        }
        self.inner.peers.connection(node).map(|connection| connection.version)
    }

    /// Whether a member's release lists its switches in its document, and not only in its facts.
    pub fn announces_switches(&self, node: NodeId) -> bool {
        node == self.inner.local || self.inner.peers.takes_annexes(node)
    }

    /// Whether another machine runs with a copy of this node's data directory.
    pub fn is_copied(&self) -> bool {
        self.inner.peers.is_copied()
    }

    /// Whether a node is a full member. One that has left is not, though its requests may still
    /// arrive.
    pub fn is_full(&self, node: NodeId) -> bool {
        self.inner.peers.trust().standing(node) == Standing::Enrolled(Role::Full)
    }

    /// Who belongs to the cluster, now and whenever it changes.
    pub fn registry(&self) -> watch::Receiver<Arc<Registry>> {
        self.inner.peers.trust().registry()
    }

    /// What the operator called the cluster.
    pub fn name(&self) -> String {
        self.inner.peers.trust().cluster_name()
    }

    /// Publishes the key with which this node's operator signs. Call it on every start.
    ///
    /// # Errors
    /// If the disk cannot be written.
    pub fn state_operator(&self, admin_key: &str) -> Result<(), Error> {
        self.stated(self.inner.peers.trust().state_operator(admin_key)?)
    }

    /// Excludes a member for ever, in the operator's name: all members disconnect it and do not
    /// take it back.
    ///
    /// # Errors
    /// If the exclusion is invalid, or the disk cannot be written. In the latter case it holds as
    /// long as a node that has received it keeps running.
    pub fn exclude(&self, node: NodeId, reason: Exclusion, admin_key: &str) -> Result<(), Error> {
        self.stated(self.inner.peers.trust().exclude(node, reason, admin_key)?)
    }

    /// Leaves the cluster for ever, once a full member has taken note of it. The node has to stop
    /// then.
    ///
    /// # Errors
    /// If no full member has; the node then remains a member.
    pub async fn leave(&self) -> Result<(), Error> {
        self.inner.peers.say_farewell().await
    }

    /// Creates a new certificate authority, in the operator's name. Members adopt it within a
    /// minute, and offline ones when they reconnect.
    ///
    /// # Errors
    /// If this node has not the key of the newest authority, or the disk cannot be written.
    pub fn rotate_authority(&self, admin_key: &str) -> Result<(), Error> {
        self.stated(self.inner.peers.trust().rotate(admin_key)?)?;
        self.inner.peers.endpoint().renew()
    }

    /// The id of the authority that this node issues certificates with, as in the first part of a
    /// join token.
    ///
    /// # Errors
    /// If it has no key of any.
    pub fn authority_id(&self) -> Result<String, Error> {
        Ok(self.inner.peers.trust().authority_id()?.to_string())
    }

    fn stated(&self, merged: registry::Merged) -> Result<(), Error> {
        self.inner.peers.pass_on(&merged.news, None);
        self.inner.peers.disconnect_the_excluded();
        Ok(())
    }

    /// Stops, and tells all peers at once that this node is down. Requests under way fail.
    pub async fn shutdown(&self) {
        self.inner.tasks.locked().abort_all();
        // Peers that are gone themselves need not be waited for.
        let _some_did_not_answer = timeout(QUIC_CLOSE_TIMEOUT, self.inner.peers.shut_down()).await;
    }
}

#[cfg(any(test, feature = "planted"))]
use next::wire_versions;

/// The versions that a node speaks.
#[cfg(not(any(test, feature = "planted")))]
fn wire_versions(_: &Host) -> fipple_protocol::peer::WireVersions {
    fipple_protocol::peer::WireVersions::OURS
}

/// Checks that this node is not excluded, and is allowed in its zone.
fn check_own_standing(trust: &Trust, zone: &str) -> Result<(), Error> {
    if let Standing::Excluded(reason) = trust.standing(trust.node()) {
        return Err(Error::Excluded(reason));
    }
    let registry = trust.registry().borrow().clone();
    match registry.member(trust.node()).and_then(|member| member.zone.as_deref()) {
        Some(only) if only != zone => {
            let detail = format!(
                "this node joined for the zone {only:?}, not for {zone:?}: set the zone to \
                 {only:?}, or join again with another token"
            );
            Err(Error::Configuration { origin: "zone".into(), detail })
        }
        _ => Ok(()),
    }
}

/// A message as it is sent and kept, in CBOR.
fn encode<M: minicbor::Encode<()>>(message: &M) -> Vec<u8> {
    let mut bytes = Vec::new();
    // Writing to a Vec cannot fail.
    let _infallible = minicbor::encode(message, &mut bytes);
    bytes
}

fn own_facts(
    config: &ClusterConfig,
    (address, site_address): (Option<SocketAddr>, Option<SocketAddr>),
    started_at_ms: u64,
    certificate_expires_at_ms: u64,
) -> Facts {
    Facts {
        name: config.name.clone(),
        address: address.map(|address| address.to_string()).unwrap_or_default(),
        api_address: config.api_address.clone(),
        zone: config.zone.clone(),
        weight: config.weight.max(1),
        version: env!("CARGO_PKG_VERSION").into(),
        started_at_ms,
        incarnation: started_at_ms,
        revision: 0,
        leaving: false,
        switches: Vec::new(),
        certificate_expires_at_ms,
        load: Load::default(),
        relays: Vec::new(),
        site_address: site_address.map(|address| address.to_string()),
        call_format: Some(CALLFLOW_FORMAT),
        document_format: Some(TWILIO_FORMAT),
        log_format: Some(REPAIR_FORMAT),
        is_sender: Some(config.is_sender),
        gives_tickets: Some(true),
        is_steward: Some(config.is_steward),
        stream_address: config.stream_address.map(|address| address.to_string()),
        more_switches: Some(0),
        storage: Some(Storage::Healthy as u8),
        paths: Some(Paths::default()),
    }
}
