//! TLS with limits on what an unauthenticated peer may send.
//!
//! rustls buffers a message of up to 64 KiB, such as a certificate chain, before it looks at it.
//! QUIC stores each out-of-order fragment, at 50 times its size if it is one byte. The peer has
//! proved nothing at that point, so it may send no more than a real node would until it is known to
//! be a member.

use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use bytes::BytesMut;
use quinn::crypto::rustls::{HandshakeData, QuicClientConfig, QuicServerConfig};
use quinn::crypto::{
    ClientConfig, CryptoError, ExportKeyingMaterialError, HeaderKey, KeyPair, Keys, PacketKey,
    ServerConfig, Session, UnsupportedVersion,
};
use quinn::{ConnectError, ConnectionId, Side, TransportErrorCode};
use quinn_proto::TransportError;
use quinn_proto::transport_parameters::TransportParameters;

use super::frames::Pieces;

/// The longest handshake, in bytes that the other end sends for TLS: a node's two certificates and
/// two signatures are 1.1 KB.
pub const QUIC_HANDSHAKE_MAX_BYTES: usize = 4 * 1024;

/// The pieces in which it may come, those that are sent again among them: a handshake has three,
/// and is given up after four rounds.
pub const QUIC_HANDSHAKE_PIECES: u32 = 24;

/// Stream fragments and datagrams that a peer may send before it proves its membership: twice the
/// longest request.
pub const QUIC_STRANGER_PIECES: u32 = 48;

/// The total size of the packets that carry handshake fragments, because each fragment can keep its
/// whole packet in memory. Enough for a node's handshake to arrive seven times. Streams need no
/// such limit: the door copies their fragments at once.
const HANDSHAKE_PACKETS_BYTES: usize = 10 * 1024;

/// One side's TLS configuration, with a limit on handshake size.
pub(super) struct Bounded<C>(pub(super) Arc<C>);

impl ServerConfig for Bounded<QuicServerConfig> {
    fn initial_keys(
        &self,
        version: u32,
        dst_cid: &ConnectionId,
    ) -> Result<Keys, UnsupportedVersion> {
        self.0.initial_keys(version, dst_cid)
    }

    fn retry_tag(&self, version: u32, orig_dst_cid: &ConnectionId, packet: &[u8]) -> [u8; 16] {
        self.0.retry_tag(version, orig_dst_cid, packet)
    }

    fn start_session(
        self: Arc<Self>,
        version: u32,
        params: &TransportParameters,
    ) -> Box<dyn Session> {
        bounded(self.0.clone().start_session(version, params))
    }
}

impl ClientConfig for Bounded<QuicClientConfig> {
    fn start_session(
        self: Arc<Self>,
        version: u32,
        server_name: &str,
        params: &TransportParameters,
    ) -> Result<Box<dyn Session>, ConnectError> {
        self.0.clone().start_session(version, server_name, params).map(bounded)
    }
}

fn bounded(session: Box<dyn Session>) -> Box<dyn Session> {
    Box::new(BoundedSession {
        session,
        left_bytes: QUIC_HANDSHAKE_MAX_BYTES,
        allowance: Arc::default(),
    })
}

/// What TLS tells of a connection.
pub(super) struct Negotiated {
    /// What both ends have agreed to speak.
    pub(super) protocol: Vec<u8>,
    allowance: Arc<Allowance>,
}

impl Negotiated {
    /// What was negotiated on a connection whose handshake has ended.
    pub(super) fn of(connection: &quinn::Connection) -> Option<Self> {
        connection.handshake_data()?.downcast().ok().map(|negotiated| *negotiated)
    }

    /// Lifts the limits, because the peer is a member.
    pub(super) fn lift_bounds(&self) {
        self.allowance.is_lifted.store(true, Ordering::Relaxed);
    }
}

/// What the other end may still send.
struct Allowance {
    handshake_pieces: AtomicUsize,
    other_pieces: AtomicUsize,
    handshake_bytes: AtomicUsize,
    is_lifted: AtomicBool,
}

impl Default for Allowance {
    fn default() -> Self {
        Self {
            handshake_pieces: (QUIC_HANDSHAKE_PIECES as usize).into(),
            other_pieces: (QUIC_STRANGER_PIECES as usize).into(),
            handshake_bytes: HANDSHAKE_PACKETS_BYTES.into(),
            is_lifted: AtomicBool::new(false),
        }
    }
}

impl Allowance {
    fn take(&self, packet: &mut BytesMut) -> Result<(), CryptoError> {
        if self.is_lifted.load(Ordering::Relaxed) {
            return Ok(());
        }
        let Pieces { handshake, other, bytes } = Pieces::of(packet);
        if handshake + other == 0 {
            return Ok(());
        }
        for (left, taken) in [
            (&self.handshake_pieces, handshake as usize),
            (&self.other_pieces, other as usize),
            (&self.handshake_bytes, if handshake > 0 { bytes } else { 0 }),
        ] {
            let take = |left: usize| left.checked_sub(taken);
            left.try_update(Ordering::Relaxed, Ordering::Relaxed, take).map_err(|_| CryptoError)?;
        }
        // Without the copy, QUIC would also keep the padding and the rest of the datagram.
        *packet = BytesMut::from(&packet[..bytes]);
        Ok(())
    }
}

struct BoundedSession {
    session: Box<dyn Session>,
    /// How much may still come.
    left_bytes: usize,
    allowance: Arc<Allowance>,
}

impl BoundedSession {
    fn counted(&self, key: Box<dyn PacketKey>) -> Box<dyn PacketKey> {
        Box::new(CountingKey { key, allowance: self.allowance.clone() })
    }

    fn with_counted_packets(&self, mut keys: Keys) -> Keys {
        keys.packet.remote = self.counted(keys.packet.remote);
        keys
    }
}

impl Session for BoundedSession {
    fn read_handshake(&mut self, buf: &[u8]) -> Result<bool, TransportError> {
        self.left_bytes = self.left_bytes.checked_sub(buf.len()).ok_or_else(|| TransportError {
            code: TransportErrorCode::CRYPTO_BUFFER_EXCEEDED,
            frame: None,
            reason: format!(
                "a handshake between nodes may have at most {QUIC_HANDSHAKE_MAX_BYTES} bytes"
            ),
        })?;
        self.session.read_handshake(buf)
    }

    fn initial_keys(&self, dst_cid: &ConnectionId, side: Side) -> Keys {
        self.with_counted_packets(self.session.initial_keys(dst_cid, side))
    }

    fn handshake_data(&self) -> Option<Box<dyn Any>> {
        let data = self.session.handshake_data()?.downcast::<HandshakeData>().ok()?;
        let protocol = data.protocol.unwrap_or_default();
        Some(Box::new(Negotiated { protocol, allowance: self.allowance.clone() }))
    }

    fn peer_identity(&self) -> Option<Box<dyn Any>> {
        self.session.peer_identity()
    }

    fn early_crypto(&self) -> Option<(Box<dyn HeaderKey>, Box<dyn PacketKey>)> {
        self.session.early_crypto()
    }

    fn early_data_accepted(&self) -> Option<bool> {
        self.session.early_data_accepted()
    }

    fn is_handshaking(&self) -> bool {
        self.session.is_handshaking()
    }

    fn transport_parameters(&self) -> Result<Option<TransportParameters>, TransportError> {
        self.session.transport_parameters()
    }

    fn write_handshake(&mut self, buf: &mut Vec<u8>) -> Option<Keys> {
        let keys = self.session.write_handshake(buf)?;
        Some(self.with_counted_packets(keys))
    }

    fn next_1rtt_keys(&mut self) -> Option<KeyPair<Box<dyn PacketKey>>> {
        let KeyPair { local, remote } = self.session.next_1rtt_keys()?;
        Some(KeyPair { local, remote: self.counted(remote) })
    }

    fn is_valid_retry(&self, orig_dst_cid: &ConnectionId, header: &[u8], payload: &[u8]) -> bool {
        self.session.is_valid_retry(orig_dst_cid, header, payload)
    }

    fn export_keying_material(
        &self,
        output: &mut [u8],
        label: &[u8],
        context: &[u8],
    ) -> Result<(), ExportKeyingMaterialError> {
        self.session.export_keying_material(output, label, context)
    }
}

/// Decrypts packets, and rejects those beyond the allowance as forged.
struct CountingKey {
    key: Box<dyn PacketKey>,
    allowance: Arc<Allowance>,
}

impl PacketKey for CountingKey {
    fn decrypt(
        &self,
        packet: u64,
        header: &[u8],
        payload: &mut BytesMut,
    ) -> Result<(), CryptoError> {
        self.key.decrypt(packet, header, payload)?;
        self.allowance.take(payload)
    }

    fn encrypt(&self, packet: u64, buf: &mut [u8], header_len: usize) {
        self.key.encrypt(packet, buf, header_len);
    }

    fn tag_len(&self) -> usize {
        self.key.tag_len()
    }

    fn confidentiality_limit(&self) -> u64 {
        self.key.confidentiality_limit()
    }

    fn integrity_limit(&self) -> u64 {
        self.key.integrity_limit()
    }
}
