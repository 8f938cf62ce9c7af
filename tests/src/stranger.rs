//! Somebody who dials a node and keeps to no rules: QUIC by hand, a packet at a time.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use rcgen::{CertificateParams, KeyPair, PKCS_ED25519};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::ring::cipher_suite::TLS13_AES_128_GCM_SHA256;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName, UnixTime};
use rustls::quic::{ClientConnection, DirectionalKeys, KeyChange, Keys, Space, Version};
use rustls::{ClientConfig, DigitallySignedStruct, Error, Side, SignatureScheme};

/// The smallest datagram that may begin a connection (RFC 9000 section 14.1).
const FIRST_DATAGRAM_BYTES: usize = 1_200;

/// How often a stranger says hello.
const TRIES: u32 = 3;

/// What a packet is encrypted with, and so how far the handshake is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Keys that anybody can compute.
    Initial,
    /// Both ends have shown a Diffie-Hellman key.
    Handshake,
    /// The handshake is over.
    Data,
}

/// What a stranger shows of itself.
#[derive(Clone)]
pub struct Disguise(Arc<ClientConfig>);

impl Disguise {
    /// A certificate over a key of its own, which is good for nothing, with this many bytes of
    /// others behind it.
    pub fn new(protocol: &str, chain_bytes: usize) -> Self {
        let key = KeyPair::generate_for(&PKCS_ED25519).expect("a key can be made");
        let certificate = CertificateParams::default().self_signed(&key).expect("a key signs");
        let mut chain = vec![CertificateDer::from(certificate)];
        chain.extend((chain_bytes > 0).then(|| CertificateDer::from(vec![0x30; chain_bytes])));
        let key = PrivatePkcs8KeyDer::from(key.serialize_der()).into();
        let config =
            ClientConfig::builder_with_provider(Arc::new(fipple_cluster::crypto_provider()))
                .with_protocol_versions(&[&rustls::version::TLS13])
                .expect("TLS 1.3 is there")
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(Credulous))
                .with_client_auth_cert(chain, key);
        let mut config = config.expect("the key is the certificate's");
        config.alpn_protocols = vec![protocol.as_bytes().to_vec()];
        Self(Arc::new(config))
    }
}

/// A connection to a node, as far as it gets.
pub struct Stranger {
    socket: UdpSocket,
    tls: ClientConnection,
    keys: [Option<Keys>; 3],
    packets: [u64; 3],
    /// What TLS wants to say, and at which level.
    unsent: Vec<(Level, Vec<u8>)>,
    heard: [Heard; 3],
    own_id: [u8; 8],
    node_id: Vec<u8>,
    /// What shows that the address is its own.
    token: Vec<u8>,
    hello: Vec<u8>,
    refused: bool,
}

#[derive(Default)]
struct Heard {
    next: u64,
    pieces: BTreeMap<u64, Vec<u8>>,
}

impl Stranger {
    /// Somebody at this address, who has not said anything yet, and waits so long for an answer
    /// that may never come.
    ///
    /// # Panics
    /// If the machine has no such address.
    pub fn new(from: IpAddr, node: SocketAddr, disguise: &Disguise, patience: Duration) -> Self {
        let socket = UdpSocket::bind((from, 0)).expect("loopback has a free port");
        socket.connect(node).expect("loopback reaches loopback");
        socket.set_read_timeout(Some(patience)).expect("a socket has time-outs");
        // A node tells connections apart by what they are called first.
        static STRANGERS: AtomicU32 = AtomicU32::new(0);
        let number = u64::from(STRANGERS.fetch_add(1, Ordering::Relaxed)) << 32
            | u64::from(std::process::id());
        let own_id = number.to_be_bytes();
        let name = ServerName::try_from("full.fipple").expect("it is a name");
        let parameters = transport_parameters(&own_id);
        let tls = ClientConnection::new(disguise.0.clone(), Version::V1, name, parameters);
        let mut stranger = Self {
            socket,
            tls: tls.expect("TLS begins"),
            keys: [const { None }; 3],
            packets: [0; 3],
            unsent: Vec::new(),
            heard: Default::default(),
            own_id,
            node_id: [own_id, [9; 8]].concat(),
            token: Vec::new(),
            hello: Vec::new(),
            refused: false,
        };
        stranger.keys[0] = Some(initial_keys(&stranger.node_id));
        stranger.advance(Level::Initial);
        stranger.hello = stranger.unsent.remove(0).1;
        stranger
    }

    /// The first packet, as it can be sent again and again.
    pub fn first_datagram(&mut self) -> Vec<u8> {
        let hello = crypto(0, &self.hello);
        self.seal(Level::Initial, hello)
    }

    /// Sends bytes as they are.
    pub fn send_raw(&self, datagram: &[u8]) {
        let _lost_like_any_other = self.socket.send(datagram);
    }

    /// Begins a handshake.
    pub fn say_hello(&mut self) {
        let datagram = self.first_datagram();
        self.send_raw(&datagram);
    }

    /// Goes on with the handshake up to a level. Whether it got there.
    pub fn reach(&mut self, level: Level) -> bool {
        self.say_hello();
        let mut tries = TRIES;
        while self.keys[level as usize].is_none() {
            if self.refused {
                return false;
            }
            if !self.listen() {
                // The hello was lost, or its answer.
                tries -= 1;
                if tries == 0 {
                    return false;
                }
                self.say_hello();
            }
        }
        if level == Level::Data {
            for (level, said) in std::mem::take(&mut self.unsent) {
                for (index, piece) in said.chunks(1_000).enumerate() {
                    self.send(level, crypto(1_000 * index as u64, piece));
                }
            }
        }
        true
    }

    /// Sends a packet with these frames.
    pub fn send(&mut self, level: Level, frames: Vec<u8>) {
        let datagram = self.seal(level, frames);
        self.send_raw(&datagram);
    }

    /// Ends the connection, so that the node can forget it.
    pub fn leave(mut self) {
        let level = [Level::Data, Level::Handshake, Level::Initial];
        let level = level.into_iter().find(|level| self.keys[*level as usize].is_some());
        let close: &[u8] =
            if level == Some(Level::Data) { &[0x1d, 0, 0] } else { &[0x1c, 0, 0, 0] };
        self.send(level.unwrap_or(Level::Initial), close.to_vec());
    }

    fn seal(&mut self, level: Level, mut payload: Vec<u8>) -> Vec<u8> {
        let number = self.packets[level as usize];
        self.packets[level as usize] += 1;
        let mut header = match level {
            Level::Data => [&[0x43], &self.node_id[..]].concat(),
            Level::Initial | Level::Handshake => {
                let first = if level == Level::Initial { 0xc3 } else { 0xe3 };
                let node_id = [&[self.node_id.len() as u8], &self.node_id[..]].concat();
                [&[first, 0, 0, 0, 1], &node_id[..], &[8], &self.own_id].concat()
            }
        };
        if level == Level::Initial {
            write_number(&mut header, self.token.len() as u64);
            header.extend(&self.token);
            payload.resize(payload.len().max(FIRST_DATAGRAM_BYTES - header.len() - 22), 0);
        }
        payload.resize(payload.len().max(4), 0);
        if level != Level::Data {
            // Packet number and tag count; two bytes are enough for any of ours.
            header.extend((0x4000 | (payload.len() + 20) as u16).to_be_bytes());
        }
        let number_at = header.len();
        header.extend((number as u32).to_be_bytes());
        let keys = &self.keys[level as usize].as_ref().expect("the level was reached").local;
        let tag = keys
            .packet
            .encrypt_in_place(number, &header, &mut payload)
            .expect("it is short enough");
        let mut packet = [&header[..], &payload, tag.as_ref()].concat();
        protect(keys, &mut packet, number_at, true);
        packet
    }

    /// Takes a datagram. Whether there was one.
    fn listen(&mut self) -> bool {
        let mut buffer = [0; 2_048];
        let Ok(length) = self.socket.recv(&mut buffer) else { return false };
        let mut rest = &mut buffer[..length];
        while let Some(taken) = self.open(rest) {
            rest = &mut rest[taken..];
        }
        true
    }

    /// Takes a packet; how long it was, if another may follow.
    fn open(&mut self, packet: &mut [u8]) -> Option<usize> {
        let level = match packet.first()? & 0xf0 {
            0xc0 => Level::Initial,
            0xe0 => Level::Handshake,
            0xf0 => {
                self.take_token(packet);
                return None;
            }
            // Nothing that comes when the handshake is over is of interest.
            _ => return None,
        };
        let mut reader = Reader { bytes: packet, at: 5 };
        let own_id_bytes = reader.byte()?;
        reader.take(usize::from(own_id_bytes))?;
        let node_id_bytes = reader.byte()?;
        let node_id = reader.take(usize::from(node_id_bytes))?.to_vec();
        if level == Level::Initial {
            let token_bytes = reader.number()?;
            reader.take(token_bytes as usize)?;
        }
        let length = reader.number()? as usize;
        let number_at = reader.at;
        let end = number_at + length;
        let keys = self.keys[level as usize].as_ref().map(|keys| &keys.remote);
        let Some(keys) = keys.filter(|_| end <= packet.len()) else {
            return Some(end.min(packet.len()));
        };
        protect(keys, packet, number_at, false);
        let number_bytes = usize::from(packet[0] & 3) + 1;
        let (header, payload) = packet[..end].split_at_mut(number_at + number_bytes);
        let number =
            header[number_at..].iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
        if let Ok(frames) = keys.packet.decrypt_in_place(number, header, payload) {
            let frames = frames.to_vec();
            self.node_id = node_id;
            self.read(level, &frames);
            self.advance(level);
        }
        Some(end)
    }

    /// The node wants to see first that the address is this one's own (RFC 9000 section 8.1.2).
    fn take_token(&mut self, packet: &[u8]) {
        let mut reader = Reader { bytes: packet, at: 5 };
        let node_id = (|| {
            let own_id_bytes = reader.byte()?;
            reader.take(usize::from(own_id_bytes))?;
            let node_id_bytes = reader.byte()?;
            Some(reader.take(usize::from(node_id_bytes))?.to_vec())
        })();
        let (Some(node_id), true) = (node_id, self.token.is_empty()) else { return };
        self.token = packet[reader.at..packet.len() - 16].to_vec();
        self.keys[0] = Some(initial_keys(&node_id));
        self.node_id = node_id;
        self.say_hello();
    }

    fn read(&mut self, level: Level, frames: &[u8]) {
        let mut reader = Reader { bytes: frames, at: 0 };
        while let Some(kind) = reader.byte() {
            let read = match kind {
                0 | 1 => Some(()),
                2 | 3 => reader.skip_acknowledgement(kind == 3),
                6 => reader.number().and_then(|offset| {
                    let length = reader.number()?;
                    let piece = reader.take(length as usize)?.to_vec();
                    self.heard[level as usize].pieces.insert(offset, piece);
                    Some(())
                }),
                0x1c | 0x1d => {
                    self.refused = true;
                    None
                }
                _ => None,
            };
            if read.is_none() {
                break;
            }
        }
        let heard = &mut self.heard[level as usize];
        while let Some(piece) = heard.pieces.remove(&heard.next) {
            heard.next += piece.len() as u64;
            let space = [Space::Initial, Space::Handshake, Space::ApplicationData][level as usize];
            self.refused |= self.tls.read_hs_in_space(&piece, space).is_err();
        }
    }

    /// Lets TLS speak and change its keys.
    fn advance(&mut self, mut level: Level) {
        loop {
            let mut said = Vec::new();
            let change = self.tls.write_hs(&mut said);
            let is_done = said.is_empty() && change.is_none();
            if !said.is_empty() {
                self.unsent.push((level, said));
            }
            match change {
                Some(KeyChange::Handshake { keys }) => {
                    self.keys[1] = Some(keys);
                    level = Level::Handshake;
                }
                Some(KeyChange::OneRtt { keys, .. }) => self.keys[2] = Some(keys),
                None if is_done => return,
                None => {}
            }
        }
    }
}

/// A piece of the handshake.
pub fn crypto(offset: u64, piece: &[u8]) -> Vec<u8> {
    frame(&[6], &[offset], piece)
}

/// A piece of the first stream.
pub fn stream(offset: u64, piece: &[u8]) -> Vec<u8> {
    frame(&[0x0e], &[2, offset], piece)
}

/// A datagram.
pub fn datagram(content: &[u8]) -> Vec<u8> {
    frame(&[0x31], &[], content)
}

fn frame(kind: &[u8], numbers: &[u64], content: &[u8]) -> Vec<u8> {
    let mut frame = kind.to_vec();
    numbers.iter().for_each(|number| write_number(&mut frame, *number));
    write_number(&mut frame, content.len() as u64);
    frame.extend(content);
    frame
}

/// Puts on or takes off what hides a packet's number (RFC 9001 section 5.4).
fn protect(keys: &DirectionalKeys, packet: &mut [u8], number_at: usize, on: bool) {
    let (header, rest) = packet.split_at_mut(number_at + 4);
    let (first, header) = header.split_at_mut(1);
    let (sample, number) = (&rest[..keys.header.sample_len()], &mut header[number_at - 1..]);
    let done = match on {
        true => keys.header.encrypt_in_place(sample, &mut first[0], number),
        false => keys.header.decrypt_in_place(sample, &mut first[0], number),
    };
    done.expect("the sample is as long as it has to be");
}

fn initial_keys(node_id: &[u8]) -> Keys {
    let suite = TLS13_AES_128_GCM_SHA256.tls13().and_then(|suite| suite.quic_suite());
    suite.expect("QUIC begins with this suite").keys(node_id, Side::Client, Version::V1)
}

/// The least that a node wants to know (RFC 9000 section 18.2).
fn transport_parameters(own_id: &[u8]) -> Vec<u8> {
    let mut parameters = vec![0x0f, own_id.len() as u8];
    parameters.extend(own_id);
    for (id, value) in [(0x04, 1 << 20), (0x07, 1 << 20), (0x09, 8), (0x20, 65_535)] {
        let mut encoded = Vec::new();
        write_number(&mut encoded, value);
        parameters.extend([id, encoded.len() as u8]);
        parameters.extend(encoded);
    }
    parameters
}

fn write_number(out: &mut Vec<u8>, number: u64) {
    match number {
        0..0x40 => out.push(number as u8),
        0x40..0x4000 => out.extend((0x4000 | number as u16).to_be_bytes()),
        _ => out.extend((0x8000_0000 | number as u32).to_be_bytes()),
    }
}

struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let taken = self.bytes.get(self.at..self.at + length)?;
        self.at += length;
        Some(taken)
    }

    fn byte(&mut self) -> Option<u8> {
        self.take(1).map(|byte| byte[0])
    }

    fn number(&mut self) -> Option<u64> {
        let first = self.byte()?;
        let rest = self.take((1 << (first >> 6)) - 1)?;
        Some(
            rest.iter()
                .fold(u64::from(first & 0x3f), |number, byte| number << 8 | u64::from(*byte)),
        )
    }

    fn skip_acknowledgement(&mut self, with_ecn: bool) -> Option<()> {
        self.number()?;
        self.number()?;
        let ranges = self.number()?;
        let numbers = 1 + 2 * ranges + if with_ecn { 3 } else { 0 };
        (0..numbers).try_for_each(|_| self.number().map(drop))
    }
}

/// Believes everybody.
#[derive(Debug)]
struct Credulous;

impl ServerCertVerifier for Credulous {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }
}
