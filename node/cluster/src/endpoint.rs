//! The QUIC endpoint: one UDP socket on which the node dials and is dialled.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard};

use fipple_protocol::peer::WireVersions;
use quinn::{
    ClientConfig, Connecting, EndpointConfig, IdleTimeout, ServerConfig, TokioRuntime,
    TransportConfig, VarInt,
};
use quinn_proto::HashedConnectionIdGenerator;
use ring::{hkdf, hmac};

use super::handshake::{Bounded, Negotiated};
use super::identity::Identity;
use super::registry::Role;
use super::relay::{TunnelSocket, node_at};
use super::time::Time;
use super::tls::{self, Shown, server_name};
use super::trust::Trust;
use super::wire_versions;
use crate::Error;
use crate::door::DOOR_ASK_MAX_BYTES;
use crate::handshake::QUIC_HANDSHAKE_MAX_BYTES;
use crate::net::{Host, Locked};
use crate::relay::halves::QUIC_PACKET_BYTES;
use crate::trust::CERTIFICATE_RENEWAL_BEFORE_END;
use std::time::Duration;

/// Silence on a connection after which a packet is sent. It keeps the mappings of NAT open, which
/// home routers close after 30 s, and bounds how long two nodes of a large cluster go without
/// contact.
pub const QUIC_KEEP_ALIVE: Duration = Duration::from_millis(7_500);

/// Silence after which a connection is dead: 8 times the longest interval between contacts, so that
/// a loss of several keep-alives in a row costs no handshake. Probes find dead nodes long before.
pub const QUIC_IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The round trip assumed before the first is measured. QUIC repeats a lost first packet after
/// three of these: at its own assumption of 333 ms a lost packet would cost a handshake a whole
/// second.
pub const QUIC_INITIAL_RTT: Duration = Duration::from_millis(100);

/// A packet counts as lost if a later one has arrived, and it is this many round trips old. With
/// QUIC's 9/8, jitter looks like loss, and the congestion window stays at its minimum.
const LOSS_ROUND_TRIPS: f32 = 1.5;

/// It also does if this many later ones have arrived. QUIC's 3 would be every reordered burst.
const LOSS_REORDERED_PACKETS: u32 = 64;

/// Bytes a peer may have under way to us on one stream: 100 Mbit/s at 80 ms.
pub const QUIC_STREAM_WINDOW_BYTES: u32 = 1024 * 1024;

/// Bytes a peer may have under way to us in all, and we to it: one full stream never holds up the
/// others.
pub const QUIC_CONNECTION_WINDOW_BYTES: u32 = 4 * 1024 * 1024;

/// The same for a peer that has not yet proved its membership: one request at the door.
pub const QUIC_STRANGER_WINDOW_BYTES: u32 = DOOR_ASK_MAX_BYTES as u32;

/// Streams that such a peer may open: one, for its request. Each extra stream could be sent in
/// fragments that have to be buffered.
pub const QUIC_STRANGER_STREAMS: u32 = 1;

/// Bytes of datagrams that wait to be read or sent, per connection: some 50 packets that are
/// relayed. Older ones are dropped.
pub const QUIC_DATAGRAM_BUFFER_BYTES: usize = 64 * 1024;

/// Streams a peer may have open to us: seven long-lived ones, and those that later versions may
/// have.
pub const QUIC_STREAMS: u32 = 24;

/// Handshakes of strangers that may wait at once. Members dial each once; 128 is the largest
/// cluster.
pub const QUIC_INCOMING: usize = 128;

/// Bytes kept of each waiting handshake: a client's first flight is two packets.
pub const QUIC_INCOMING_BUFFER_BYTES: u64 = 8 * 1024;

/// The node's end of all its connections.
pub(super) struct Endpoint {
    quic: quinn::Endpoint,
    /// For those who are reached through others: see `relay`.
    tunnel: quinn::Endpoint,
    current: Mutex<Current>,
    host: Host,
    time: Time,
    identity: Arc<Identity>,
    trust: Arc<Trust>,
    versions: WireVersions,
}

/// What depends on the certificate in use.
struct Current {
    members: ClientConfig,
    door: ClientConfig,
    /// When the certificate ends, in Unix milliseconds.
    expires_ms: u64,
}

impl Endpoint {
    /// Binds the socket.
    pub(super) fn bind(
        host: Host,
        time: Time,
        identity: Arc<Identity>,
        trust: Arc<Trust>,
        listen: SocketAddr,
        tunnel: Arc<TunnelSocket>,
    ) -> Result<Self, Error> {
        let (shown, expires_ms) = trust.shown()?;
        let listening = || format!("listen on {listen}/udp");
        let socket = host.network.bind_udp(listen).map_err(Error::io(listening()))?;
        let versions = wire_versions(&host);
        let server = server_config(&time, &identity, &shown, versions)?;
        let [quic, tunnel] = [socket, tunnel].map(|socket| {
            let (config, server) = (endpoint_config(&host, &identity)?, Some(server.clone()));
            quinn::Endpoint::new_with_abstract_socket(
                config,
                server,
                socket,
                Arc::new(TokioRuntime),
            )
            .map_err(Error::io(listening()))
        });
        let (quic, tunnel) = (quic?, tunnel?);
        let current = Mutex::new(Current::new(&shown, expires_ms, versions)?);
        Ok(Self { quic, tunnel, current, host, time, identity, trust, versions })
    }

    /// The versions that the node speaks with members.
    pub(super) fn versions(&self) -> WireVersions {
        self.versions
    }

    /// The machine.
    pub(super) fn host(&self) -> &Host {
        &self.host
    }

    /// The time of day, as certificates see it.
    pub(super) fn time(&self) -> &Time {
        &self.time
    }

    /// Where it listens.
    pub(super) fn address(&self) -> Result<SocketAddr, Error> {
        self.quic.local_addr().map_err(Error::io("get the UDP socket's address"))
    }

    /// Begins a connection to another member.
    pub(super) fn dial(&self, address: SocketAddr) -> Result<Connecting, quinn::ConnectError> {
        let config = self.current().members.clone();
        self.towards(address).connect_with(config, address, server_name(Role::Full))
    }

    /// Begins a connection to another node's door.
    pub(super) fn dial_the_door(
        &self,
        address: SocketAddr,
    ) -> Result<Connecting, quinn::ConnectError> {
        let config = self.current().door.clone();
        self.towards(address).connect_with(config, address, server_name(Role::Full))
    }

    /// The next node that dials; none once the endpoint is closed.
    pub(super) async fn accept(&self) -> Option<quinn::Incoming> {
        tokio::select! {
            biased;
            incoming = self.quic.accept() => incoming,
            incoming = self.tunnel.accept() => incoming,
        }
    }

    fn towards(&self, address: SocketAddr) -> &quinn::Endpoint {
        if node_at(address).is_some() { &self.tunnel } else { &self.quic }
    }

    /// Ends every connection and takes no more.
    pub(super) fn close(&self, code: VarInt, reason: &[u8]) {
        self.tunnel.close(code, reason);
        self.quic.close(code, reason);
    }

    /// Connections and handshakes that QUIC still tracks, except relayed ones. A closed connection
    /// is kept for three probe timeouts, so that the close can be retransmitted.
    pub(super) fn open_connections(&self) -> usize {
        self.quic.open_connections()
    }

    /// Whether two thirds of the certificate's life are over.
    pub(super) fn is_certificate_old(&self) -> bool {
        let before_end_ms = CERTIFICATE_RENEWAL_BEFORE_END.as_millis() as u64;
        self.time.by_others_ms().saturating_add(before_end_ms) >= self.certificate_expires_at_ms()
    }

    /// When the node's certificate expires, in Unix milliseconds.
    pub(super) fn certificate_expires_at_ms(&self) -> u64 {
        self.current().expires_ms
    }

    /// Uses the newest certificate for new connections. Existing ones keep theirs.
    pub(super) fn renew(&self) -> Result<(), Error> {
        let (shown, expires_ms) = self.trust.shown()?;
        let server = server_config(&self.time, &self.identity, &shown, self.versions)?;
        self.tunnel.set_server_config(Some(server.clone()));
        self.quic.set_server_config(Some(server));
        *self.current() = Current::new(&shown, expires_ms, self.versions)?;
        tracing::info!(expires_ms, "the node now uses a new certificate");
        Ok(())
    }

    fn current(&self) -> MutexGuard<'_, Current> {
        self.current.locked()
    }
}

impl Current {
    fn new(shown: &Shown, expires_ms: u64, versions: WireVersions) -> Result<Self, Error> {
        let members = client_config(shown, tls::members(versions))?;
        let door = client_config(shown, vec![tls::DOOR.to_vec()])?;
        Ok(Self { members, door, expires_ms })
    }
}

/// The keys follow from the node's own: after a restart the node still recognises its old
/// connections' packets, and resets them, so that its peers notice at once rather than after the
/// idle time-out.
fn endpoint_config(host: &Host, identity: &Identity) -> Result<EndpointConfig, Error> {
    let reset_key =
        hmac::Key::new(hmac::HMAC_SHA256, &identity.derive_secret("fipple/1 stateless reset"));
    let [a, b, c, d, e, f, g, h, ..] = identity.derive_secret("fipple/1 connection id");
    let connection_id_key = u64::from_le_bytes([a, b, c, d, e, f, g, h]);
    let mut seed = [0; 32];
    host.random.fill(&mut seed).map_err(Error::io("generate a random seed"))?;
    let mut config = EndpointConfig::new(Arc::new(reset_key));
    config
        .cid_generator(move || Box::new(HashedConnectionIdGenerator::from_key(connection_id_key)));
    config.rng_seed(Some(seed));
    Ok(config)
}

fn server_config(
    time: &Time,
    identity: &Identity,
    shown: &Shown,
    versions: WireVersions,
) -> Result<ServerConfig, Error> {
    let token_key = identity.derive_secret("fipple/1 retry token");
    let token_key = hkdf::Salt::new(hkdf::HKDF_SHA256, &[]).extract(&token_key);
    let tls = Bounded(Arc::new(tls::server_config(shown, versions)?));
    let mut config = ServerConfig::new(Arc::new(tls), Arc::new(token_key));
    config
        .transport_config(Arc::new(transport_config()))
        .time_source(Arc::new(time.clone()))
        // A router's NAT gives its site a new port now and then: that should not cost a handshake.
        // The path is validated first, and who it is was settled by the handshake.
        .migration(true)
        .max_incoming(QUIC_INCOMING)
        .incoming_buffer_size(QUIC_INCOMING_BUFFER_BYTES)
        .incoming_buffer_size_total(QUIC_INCOMING_BUFFER_BYTES * QUIC_INCOMING as u64);
    Ok(config)
}

/// A socket on a free port that can dial this address, and accepts nothing.
pub(super) fn dialing_endpoint(host: &Host, to: SocketAddr) -> Result<quinn::Endpoint, Error> {
    let any: IpAddr =
        if to.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let unusable = || Error::io("open a UDP socket");
    let socket = host.network.bind_udp(SocketAddr::new(any, 0)).map_err(unusable())?;
    let mut seed = [0; 32];
    host.random.fill(&mut seed).map_err(Error::io("generate a random seed"))?;
    let mut config = EndpointConfig::default();
    config.rng_seed(Some(seed));
    let endpoint =
        quinn::Endpoint::new_with_abstract_socket(config, None, socket, Arc::new(TokioRuntime));
    endpoint.map_err(unusable())
}

/// What is needed to dial, and speak one of these.
pub(super) fn client_config(shown: &Shown, protocols: Vec<Vec<u8>>) -> Result<ClientConfig, Error> {
    let mut config =
        ClientConfig::new(Arc::new(Bounded(Arc::new(tls::client_config(shown, protocols)?))));
    config.transport_config(Arc::new(transport_config()));
    Ok(config)
}

/// Raises a connection's limits once the peer is known to be a member.
pub(super) fn make_room(quic: &quinn::Connection) {
    if let Some(negotiated) = Negotiated::of(quic) {
        negotiated.lift_bounds();
    }
    quic.set_receive_window(VarInt::from_u32(QUIC_CONNECTION_WINDOW_BYTES));
    quic.set_max_concurrent_uni_streams(VarInt::from_u32(QUIC_STREAMS));
}

/// The limits for a peer that has proved nothing yet: see [`make_room`].
pub(super) fn transport_config() -> TransportConfig {
    let mut config = TransportConfig::default();
    config
        .max_idle_timeout(IdleTimeout::try_from(QUIC_IDLE_TIMEOUT).ok())
        .keep_alive_interval(Some(QUIC_KEEP_ALIVE))
        .max_concurrent_uni_streams(VarInt::from_u32(QUIC_STRANGER_STREAMS))
        .max_concurrent_bidi_streams(VarInt::from_u32(0))
        .stream_receive_window(VarInt::from_u32(QUIC_STREAM_WINDOW_BYTES))
        .receive_window(VarInt::from_u32(QUIC_STRANGER_WINDOW_BYTES))
        .send_window(u64::from(QUIC_CONNECTION_WINDOW_BYTES))
        .crypto_buffer_size(QUIC_HANDSHAKE_MAX_BYTES)
        .datagram_receive_buffer_size(Some(QUIC_DATAGRAM_BUFFER_BYTES))
        .datagram_send_buffer_size(QUIC_DATAGRAM_BUFFER_BYTES)
        .initial_rtt(QUIC_INITIAL_RTT)
        .time_threshold(LOSS_ROUND_TRIPS)
        .packet_threshold(LOSS_REORDERED_PACKETS)
        .congestion_controller_factory(Arc::new(crate::transfers::Factory))
        .initial_mtu(QUIC_PACKET_BYTES)
        .mtu_discovery_config(None);
    config
}
