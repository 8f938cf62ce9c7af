//! All connections of the node: one to each peer.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use fipple_protocol::NodeId;
use fipple_protocol::peer::{ProbeMessage, Refusal};
use minicbor::bytes::ByteVec;
use quinn_proto::TransportErrorCode;
use rustls::AlertDescription;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::confirmed::Confirmation;
use super::connection::{Close, Connection};
use super::door::{self, Answer, Ask};
use super::endpoint::{Endpoint, make_room};
use super::inbox::{Inbox, Signal};
use super::members::Link;
use super::metrics::Metrics;
use super::registry::{Role, Standing};
use super::relay;
use super::strangers::{Admission, Strangers};
use super::table::{Dial, Table};
use super::tls::{self, Peer};
use super::trust::{Distrust, Trust};
use crate::keeper::Lobby;
use crate::membership::MEMBERS;
use crate::net::{Locked, Random};
use std::time::Duration;

/// The pause between two renewal requests. It limits the rate of a node that all members refuse.
pub const RENEWAL_PAUSE: Duration = Duration::from_secs(1);

/// A handshake takes two round trips; a peer that needs longer than this counts as unreachable.
pub const QUIC_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);

/// How often a node that stops looks whether its peers know: on one network they do within some 100
/// ms.
pub const QUIC_CLOSE_TICK: Duration = Duration::from_millis(10);

/// How long a superseded duplicate connection stays open for its messages in flight.
pub const DUPLICATE_LINGER: Duration = Duration::from_secs(1);

/// How long it stays open while its transfers advance: 2 MB at 300 kbit/s.
pub const DUPLICATE_TRANSFER_MAX: Duration = Duration::from_secs(60);

/// The longest pause between dials, and so how late a healed link is noticed.
pub const DIAL_BACKOFF_MAX: Duration = Duration::from_secs(5);

/// The node's connections, and the dials that will become some.
pub(super) struct Peers {
    local: NodeId,
    endpoint: Endpoint,
    trust: Arc<Trust>,
    random: Arc<dyn Random>,
    pub(super) inbox: Arc<Inbox>,
    pub(super) lobby: Lobby,
    pub(super) confirmation: Mutex<Confirmation>,
    metrics: Arc<Metrics>,
    table: Mutex<Table>,
    strangers: Mutex<Strangers>,
    /// Held while a member is asked for a renewal, with when the next may be asked.
    renewal: tokio::sync::Mutex<Option<Instant>>,
    /// Whether another machine runs with a copy of this node's data directory.
    is_copied: AtomicBool,
    /// Marked whenever a connection comes or a dial ends.
    changes: watch::Sender<()>,
}

/// The outcome of a request to dial.
pub(super) enum Dialling {
    /// A dial is under way, perhaps since earlier.
    InFlight,
    /// None is, and why.
    Not(&'static str),
}

impl Peers {
    pub(super) fn new(
        endpoint: Endpoint,
        trust: Arc<Trust>,
        random: Arc<dyn Random>,
        inbox: Arc<Inbox>,
        metrics: Arc<Metrics>,
        confirmation: Confirmation,
    ) -> Arc<Self> {
        let local = trust.node();
        Arc::new(Self {
            local,
            endpoint,
            trust,
            random,
            inbox,
            metrics,
            lobby: Lobby::default(),
            confirmation: Mutex::new(confirmation),
            table: Mutex::default(),
            strangers: Mutex::default(),
            renewal: tokio::sync::Mutex::default(),
            is_copied: AtomicBool::new(false),
            changes: watch::Sender::new(()),
        })
    }

    pub(super) fn local(&self) -> NodeId {
        self.local
    }

    /// Notes that another machine runs as this node. Returns whether that was known.
    pub(super) fn found_copy(&self) -> bool {
        self.is_copied.swap(true, Ordering::Relaxed)
    }

    pub(super) fn is_copied(&self) -> bool {
        self.is_copied.load(Ordering::Relaxed)
    }

    pub(super) fn trust(&self) -> &Trust {
        &self.trust
    }

    pub(super) fn endpoint(&self) -> &Endpoint {
        &self.endpoint
    }

    pub(super) fn metrics(&self) -> &Metrics {
        &self.metrics
    }

    /// The connected peer after this one, in the order of their ids, and then the first again.
    pub(super) fn next_peer(&self, after: Option<NodeId>) -> Option<NodeId> {
        let table = self.lock();
        let mut later =
            table.connections.keys().filter(|node| after.is_none_or(|after| **node > after));
        later.next().or(table.connections.keys().next()).copied()
    }

    pub(super) fn set_own_address(&self, address: SocketAddr) {
        self.lock().own_address = Some(address);
    }

    /// Remembers where a member says that it is.
    pub(super) fn learn_address(&self, node: NodeId, address: SocketAddr) {
        if relay::node_at(address).is_some_and(|named| named != node) {
            // That one is another node's for ever.
            return;
        }
        let mut table = self.lock();
        if table.addresses.len() < MEMBERS || table.addresses.contains_key(&node) {
            table.addresses.insert(node, address);
        }
    }

    /// Where a member says that it is.
    pub(super) fn address_of(&self, node: NodeId) -> Option<SocketAddr> {
        self.lock().addresses.get(&node).copied()
    }

    /// Where all members are, this node first, `host:port`.
    pub(super) fn member_addresses(&self) -> Vec<String> {
        let own = self.lock().own_address.map(|address| address.to_string());
        own.into_iter().chain(self.other_addresses()).collect()
    }

    /// Where the other members are, `host:port`, of those that anybody can dial.
    pub(super) fn other_addresses(&self) -> Vec<String> {
        let table = self.lock();
        let addresses =
            table.addresses.values().filter(|address| relay::node_at(**address).is_none());
        addresses.map(SocketAddr::to_string).collect()
    }

    /// Whether nobody has told where some full member is: this node has started apart from it.
    pub(super) fn lacks_an_address(&self) -> bool {
        let registry = self.trust.registry().borrow().clone();
        let table = self.lock();
        registry.members().any(|(node, member)| {
            member.role == Role::Full && node != self.local && !table.addresses.contains_key(&node)
        })
    }

    /// Forgets where a former member was.
    pub(super) fn forget_address(&self, node: NodeId) {
        let mut table = self.lock();
        table.addresses.remove(&node);
        table.reach.remove(&node);
    }

    /// The connection to a node, if there is one now.
    pub(super) fn connection(&self, node: NodeId) -> Option<Arc<Connection>> {
        self.lock().connection(node)
    }

    /// The connection to a node, dialled if need be. The caller sets the time-out.
    pub(super) async fn connect(
        self: &Arc<Self>,
        node: NodeId,
    ) -> Result<Arc<Connection>, Refusal> {
        let mut changes = self.changes.subscribe();
        let unreachable = |why: &str| Refusal::Unreachable { node, detail: why.into() };
        // If a direct dial fails, the second one goes through a relay.
        for is_first in [true, false] {
            if let Some(connection) = self.connection(node) {
                return Ok(connection);
            }
            match self.dial_node(node) {
                Dialling::InFlight => {}
                Dialling::Not(why) if is_first => return Err(unreachable(why)),
                Dialling::Not(_) => break,
            }
            while self.connection(node).is_none() && self.lock().dial_in_flight(node) {
                changes.changed().await.map_err(|_| unreachable("this node is shutting down"))?;
            }
        }
        self.connection(node).ok_or_else(|| unreachable("it does not answer"))
    }

    /// The connection to a node. If there is none, a dial is started for the next time.
    pub(super) fn connected(self: &Arc<Self>, node: NodeId) -> Result<Arc<Connection>, Refusal> {
        self.connection(node).ok_or_else(|| {
            self.dial_node(node);
            Refusal::Unreachable { node, detail: "it is not connected".into() }
        })
    }

    /// Starts to dial an address unless it is connected, being dialled, or was dialled in vain just
    /// now.
    pub(super) fn dial_address(self: &Arc<Self>, address: SocketAddr) {
        let known = {
            let table = self.lock();
            table.own_address == Some(address) || table.connection_at(address).is_some()
        };
        if !known {
            self.dial(address);
        }
    }

    /// Whether a member is not connected, and the latest dial failed.
    pub(super) fn is_out_of_reach(&self, node: NodeId) -> bool {
        self.lock().is_out_of_reach(node)
    }

    /// Waits until no direct connection is left. The next failed dial shows that.
    pub(super) async fn isolated(&self) {
        let is_isolated = |(): &()| self.lock().connections.values().all(|it| it.is_relayed());
        let _never_closed = self.changes.subscribe().wait_for(is_isolated).await.map(drop);
    }

    /// Where connected peers are.
    pub(super) fn connected_addresses(&self) -> Vec<SocketAddr> {
        self.connected_peers().into_iter().map(|(_, address)| address).collect()
    }

    /// Which peers are connected, and where they are.
    pub(super) fn connected_peers(&self) -> Vec<(NodeId, SocketAddr)> {
        self.lock()
            .connections
            .values()
            .map(|connection| (connection.peer, connection.address))
            .collect()
    }

    /// Sends a probe, which is lost unless there is a connection; without one, a dial is started.
    pub(super) fn send_probe(self: &Arc<Self>, node: NodeId, message: &ProbeMessage) {
        match self.connection(node) {
            Some(connection) => connection.send_probe(message),
            None => drop(self.dial_node(node)),
        }
    }

    /// Ends the connection to a node that was found to be down, so that nobody waits for its
    /// answers.
    pub(super) fn disconnect(&self, node: NodeId) {
        if let Some(connection) = self.connection(node) {
            connection.close(Close::Down, "the node did not answer and counts as down");
        }
    }

    /// Accepts incoming connections until the endpoint is closed.
    pub(super) async fn accept(self: Arc<Self>) {
        while let Some(incoming) = self.endpoint.accept().await {
            match self.admit(&incoming) {
                Admission::Begin => {
                    let (address, began) = (incoming.remote_address(), Instant::now());
                    let accepted = incoming.accept();
                    self.strangers().spend(began, began.elapsed());
                    match accepted {
                        Ok(connecting) => {
                            drop(crate::spawn(self.clone().shake_hands(connecting, address)))
                        }
                        Err(error) => {
                            tracing::debug!(
                                %address, %error,
                                "cannot start a handshake with a node"
                            )
                        }
                    }
                }
                // A sender with a spoofed address never sees the retry, and costs nothing more.
                Admission::Prove => drop(incoming.retry()),
                Admission::Ignore => {
                    self.metrics.handshakes_ignored.inc();
                    incoming.ignore();
                }
            }
        }
    }

    fn admit(&self, incoming: &quinn::Incoming) -> Admission {
        let (from, is_proved) = (incoming.remote_address(), incoming.remote_address_validated());
        let (ours, is_known) = {
            let table = self.lock();
            (table.direct() + self.lobby.connected(), table.is_member_near(from))
        };
        // QUIC tracks refused connections for a while, so they count until it frees them.
        let crowd = self.endpoint.open_connections().saturating_sub(ours);
        self.strangers().admit(Instant::now(), from, is_proved, is_known, crowd)
    }

    async fn shake_hands(self: Arc<Self>, connecting: quinn::Connecting, address: SocketAddr) {
        let refused = match timeout(QUIC_HANDSHAKE_TIMEOUT, connecting).await {
            Ok(Ok(quic)) if tls::is_at_the_door(&quic) => self.open_the_door(&quic).await.err(),
            Ok(Ok(quic)) if tls::is_keeper(&quic) => self.admit_keeper(quic).err(),
            Ok(Ok(quic)) => self.up(quic, false).err(),
            Ok(Err(error)) => Some(error.to_string()),
            Err(_) => Some(format!("no answer within {QUIC_HANDSHAKE_TIMEOUT:?}")),
        };
        if let Some(why) = refused {
            tracing::debug!(%address, why, "a handshake with another node failed");
        }
    }

    /// What strangers have cost lately.
    pub(super) fn strangers(&self) -> MutexGuard<'_, Strangers> {
        self.strangers.locked()
    }

    /// Ends all connections in a way that tells peers that the node stops.
    pub(super) async fn shut_down(&self) {
        // Handshakes under way, most often with nodes that are gone, would be waited for the
        // longest.
        let connected = self.connected_addresses();
        let connected =
            connected.into_iter().filter(|address| relay::node_at(*address).is_none()).count();
        let handshakes = self.endpoint.open_connections().saturating_sub(connected);
        self.endpoint.close(Close::Shutdown.code(), b"the node is shutting down");
        while self.endpoint.open_connections() > handshakes {
            tokio::time::sleep(QUIC_CLOSE_TICK).await;
        }
    }

    // --- Dialling ---

    /// Dials an address, although the member that states it may be connected in another way.
    pub(super) fn dial_again(self: &Arc<Self>, address: SocketAddr) {
        // Two sites may use the same private address. A dial would disturb whoever has it here.
        if self.lock().connected_from(address).is_none() {
            self.dial(address);
        }
    }

    /// Dials a member at its address and, once that has failed, also through a relay.
    pub(super) fn dial_node(self: &Arc<Self>, node: NodeId) -> Dialling {
        let direct = self.dial_stated_address(node);
        let has_failed = matches!(direct, Dialling::Not(_)) || self.is_out_of_reach(node);
        if has_failed
            && self.has_relay_to(node)
            && let Dialling::InFlight = self.dial(relay::address_of(node))
        {
            return Dialling::InFlight;
        }
        direct
    }

    fn dial_stated_address(self: &Arc<Self>, node: NodeId) -> Dialling {
        let (address, other) = {
            let table = self.lock();
            let address = table.addresses.get(&node).copied();
            (address, address.and_then(|address| table.connected_from(address)))
        };
        match address {
            // It has moved or is gone.
            Some(_) if other.is_some_and(|other| other.peer != node) => {
                Dialling::Not("another node uses its address")
            }
            Some(address) => self.dial(address),
            None => Dialling::Not("its address is unknown"),
        }
    }

    pub(super) fn dial(self: &Arc<Self>, address: SocketAddr) -> Dialling {
        let now = Instant::now();
        let mut table = self.lock();
        if !table.make_room_for_dial(address, now) {
            return Dialling::Not("this node is already connecting to too many addresses");
        }
        let dial = table.dials.entry(address).or_insert_with(|| Dial::new(now));
        if !dial.in_flight && now < dial.retry_at {
            return Dialling::Not("it did not answer a moment ago");
        }
        if !dial.in_flight {
            dial.in_flight = true;
            let peers = self.clone();
            crate::spawn(async move { peers.run_dial(address).await });
        }
        Dialling::InFlight
    }

    async fn run_dial(self: Arc<Self>, address: SocketAddr) {
        let handshake = async {
            match self.endpoint.dial(address).map_err(|error| error.to_string())?.await {
                Err(error) if tls::is_unspoken(&error) => Err(self.compare_versions(address).await),
                connected => connected.map_err(|error| explain(&error)),
            }
        };
        let connected = match timeout(QUIC_HANDSHAKE_TIMEOUT, handshake).await {
            Ok(Ok(quic)) => self.up(quic, true),
            Ok(Err(error)) => Err(error),
            Err(_) => Err(format!("no answer within {QUIC_HANDSHAKE_TIMEOUT:?}")),
        };
        match connected {
            Ok(()) => drop(self.lock().dials.remove(&address)),
            Err(error) => {
                self.metrics.dials_failed.inc();
                let mut table = self.lock();
                let dial = table.dials.get_mut(&address);
                let (pause, failures) =
                    dial.map_or((None, 0), |dial| (Some(dial.fail(&*self.random)), dial.failures));
                drop(table);
                // Said once in a row of failures, which may go on for ever.
                if failures == 1 {
                    tracing::warn!(
                        %address, error,
                        "cannot connect to a node, retrying"
                    );
                } else {
                    tracing::debug!(%address, error, ?pause, "cannot connect to a node");
                }
            }
        }
        self.changes.send_replace(());
    }

    // --- Connections that come and go ---

    /// Takes in a connection whose handshake has ended, if its other end is a member.
    fn up(self: &Arc<Self>, quic: quinn::Connection, dialled: bool) -> Result<(), String> {
        let peer = match tls::peer(&quic) {
            Some(peer) if peer.id != self.local => peer,
            Some(_) => return Err(refuse(&quic, Close::Refused, "the node connected to itself")),
            None => return Err(refuse(&quic, Close::Refused, "it presented no valid certificate")),
        };
        if relay::node_at(quic.remote_address()).is_some_and(|named| named != peer.id) {
            return Err(refuse(&quic, Close::Refused, "it uses another node's address"));
        }
        if let Err(distrust) = self.trust.check(&peer) {
            self.metrics.distrusted.inc();
            let code = match distrust {
                Distrust::Excluded(_) => Close::Excluded,
                Distrust::Unknown | Distrust::Expired => Close::Unknown,
            };
            let refused = refuse(&quic, code, &distrust.to_string());
            if dialled && code == Close::Unknown {
                self.ask_for_renewal(quic.remote_address());
            }
            return Err(refused);
        }
        make_room(&quic);
        self.strangers().forgive(quic.remote_address());
        let peer = peer.id;
        self.metrics.handshakes.inc();
        let connection = Arc::new(Connection::new(quic, peer, dialled, self.metrics.clone()));
        if let Some(loser) = self.lock().add(self.local, &connection) {
            crate::spawn(self.clone().retire(loser));
        }
        // A new stream's queue is empty.
        let _has_room = connection.greet();
        // Two that meet compare at once what they know: one may have been away while a member was
        // revoked.
        self.tell(&connection, Vec::new());
        #[cfg(any(test, feature = "planted"))]
        if self.endpoint.versions() != fipple_protocol::peer::WireVersions::OURS {
            super::next::speak(connection.clone());
        }
        self.inbox.signal(Signal::Connected(peer));
        self.changes.send_replace(());
        self.count();
        crate::spawn(self.clone().run(connection));
        Ok(())
    }

    /// Closes a superseded connection once its transfers are done. Their progress counts as that of
    /// its successor, so that nobody gives up on them.
    async fn retire(self: Arc<Self>, old: Arc<Connection>) {
        let end = Instant::now() + DUPLICATE_TRANSFER_MAX;
        let mut counted = Duration::ZERO;
        loop {
            let total = old.outgoing.transfers.time();
            if let Some(successor) = self.connection(old.peer) {
                successor.outgoing.transfers.add_time(total - counted);
            }
            counted = total;
            tokio::time::sleep(DUPLICATE_LINGER).await;
            if old.outgoing.transfers.time() == counted || Instant::now() >= end {
                break;
            }
        }
        old.close(Close::Duplicate, "there is already another connection");
    }

    async fn run(self: Arc<Self>, connection: Arc<Connection>) {
        let ended = connection.run(&self.inbox).await;
        let peer = connection.peer;
        tracing::debug!(
            %peer, address = %connection.address, error = %ended,
            "a connection to a node ended"
        );
        let was_the_one = self.lock().remove(&connection);
        if let quinn::ConnectionError::ApplicationClosed(close) = &ended {
            if close.error_code == Close::Shutdown.code() && was_the_one {
                self.inbox.signal(Signal::Stopped(peer));
            }
            let codes = [Close::Unknown, Close::Excluded].map(Close::code);
            if codes.contains(&close.error_code) {
                self.ask_for_renewal(connection.address);
            }
        }
        self.count();
    }

    pub(super) fn count(&self) {
        let connected = self.connected_peers();
        self.metrics.peers_connected.set(connected.len() as u64);
        // Two members whose clocks are equally wrong would confirm each other, and reject everybody
        // who could correct them. So expiry counts once most full members' clocks are known.
        let registry = self.trust.registry().borrow().clone();
        let full = registry.members().filter(|(_, member)| member.role == Role::Full).count();
        let is_full = |node| registry.standing(node) == Standing::Enrolled(Role::Full);
        let is_met = |node| is_full(node) && self.lock().clocks.ahead_ms(node).is_some();
        let met = connected.iter().filter(|(node, _)| is_met(*node)).count();
        self.trust.judges_expiry(met > 0 && 2 * (met + usize::from(is_full(self.local))) > full);
    }

    /// How the connection to each peer is.
    pub(super) fn links(&self) -> BTreeMap<NodeId, Link> {
        let table = self.lock();
        let link = |connection: &Arc<Connection>| Link {
            round_trip: connection.round_trip(),
            clock_skew_ms: table.clocks.ahead_ms(connection.peer),
        };
        table.connections.iter().map(|(node, connection)| (*node, link(connection))).collect()
    }

    // --- Who belongs ---

    /// Sends a peer statements. With none, it sends only the digest and this node's time.
    pub(super) fn tell(&self, connection: &Connection, statements: Vec<ByteVec>) {
        let unix_ms = self.endpoint.time().clock_ms();
        // If the queue is full, the next comparison delivers them.
        let _later = connection.send_statements(self.trust.digest(), statements, unix_ms);
    }

    /// Forwards statements to all connected peers except their sender.
    pub(super) fn pass_on(&self, statements: &[Vec<u8>], from: Option<NodeId>) {
        if statements.is_empty() {
            return;
        }
        for (node, _) in self.connected_peers().into_iter().filter(|(node, _)| Some(*node) != from)
        {
            let Some(connection) = self.connection(node) else { continue };
            self.tell(&connection, statements.iter().map(|signed| signed.clone().into()).collect());
        }
    }

    /// Closes the connections to excluded nodes.
    pub(super) fn disconnect_the_excluded(&self) {
        for (node, _) in self.connected_peers() {
            if let (Standing::Excluded(why), Some(connection)) =
                (self.trust.standing(node), self.connection(node))
            {
                tracing::warn!(
                    %node, why = why.word(),
                    "disconnected a node that is no longer a member"
                );
                connection.close(Close::Excluded, "it is no longer a member");
            }
        }
    }

    /// Sends a request to the door of the node at an address.
    pub(super) async fn knock_at(
        &self,
        address: SocketAddr,
        ask: &Ask,
    ) -> Result<(Peer, Answer), String> {
        let connecting = self.endpoint.dial_the_door(address).map_err(|error| error.to_string())?;
        let quic = timeout(QUIC_HANDSHAKE_TIMEOUT, connecting).await;
        let quic = quic.map_err(|_| "no answer".to_owned())?.map_err(|error| explain(&error))?;
        let peer = tls::peer(&quic).ok_or("it presented no valid certificate")?;
        if !self.trust.may_be_told(&peer) {
            return Err(refuse(&quic, Close::Refused, "it belongs to another cluster"));
        }
        Ok((peer, door::knock(&quic, ask).await?))
    }

    /// Asks a member for what is new, and for a new certificate: it does not know this node, or the
    /// other way round. One is asked at a time, and not too often.
    pub(super) fn ask_for_renewal(self: &Arc<Self>, address: SocketAddr) {
        let peers = self.clone();
        crate::spawn(async move {
            let Ok(mut next_at) = peers.renewal.try_lock() else { return };
            if next_at.is_some_and(|next_at| Instant::now() < next_at) {
                return;
            }
            if let Err(error) = peers.renew_at(address).await {
                tracing::warn!(
                    %address, error,
                    "another node does not accept this one as a member"
                );
            }
            *next_at = Some(Instant::now() + RENEWAL_PAUSE);
        });
    }

    async fn renew_at(self: &Arc<Self>, address: SocketAddr) -> Result<(), String> {
        let credentials = self.trust.credentials(self.local).into_iter().map(Into::into).collect();
        match self.knock_at(address, &Ask::Renew { credentials }).await?.1 {
            Answer::Renewed { statements, renewal } => {
                let merged = self
                    .trust
                    .merge(&statements.iter().map(|one| one.as_slice()).collect::<Vec<_>>());
                self.pass_on(&merged.news, None);
                if let Some(renewal) = renewal {
                    self.trust.renewed(&renewal).map_err(|error| error.to_string())?;
                    self.endpoint.renew().map_err(|error| error.to_string())?;
                }
                Ok(())
            }
            Answer::Refused { why, .. } => Err(why),
            Answer::Welcome { .. } | Answer::Compared(_) => {
                Err("it sent an unexpected answer".into())
            }
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Table> {
        self.table.locked()
    }
}

/// What came of a dial, with the most likely cause where the other's certificate was refused.
fn explain(error: &quinn::ConnectionError) -> String {
    let alert = |description: AlertDescription| TransportErrorCode::crypto(description.into());
    let cause = match error {
        quinn::ConnectionError::TransportError(broken)
            if broken.code == alert(AlertDescription::UnknownCA) =>
        {
            "; it belongs to another cluster"
        }
        quinn::ConnectionError::TransportError(broken)
            if broken.code == alert(AlertDescription::CertificateExpired) =>
        {
            "; check the clocks of both machines"
        }
        _ => "",
    };
    format!("{error}{cause}")
}

pub(super) fn refuse(quic: &quinn::Connection, code: Close, why: &str) -> String {
    quic.close(code.code(), why.as_bytes());
    why.to_owned()
}
