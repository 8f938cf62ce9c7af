//! One connection to one peer: sending, and dispatching incoming messages.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use fipple_protocol::NodeId;
use fipple_protocol::peer::{
    CallEvent, ControlMessage, Exchange, FactsAge, Hello, ProbeMessage, Received, Refusal, Relayed,
    Request, Response, StreamKind, write_frame,
};
use minicbor::Encode;
use minicbor::bytes::{ByteSlice, ByteVec};
use quinn::{RecvStream, VarInt};
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::inbox::{Inbox, Signal, Stated};
use super::metrics::Metrics;
use super::relay;
use super::requests::Requests;
use super::streams::{Outgoing, ReadFailure, read, streams};
use super::tls::wire_version;
use crate::endpoint::QUIC_DATAGRAM_BUFFER_BYTES;
use crate::facts::{FACTS_ANNEX_MAX_BYTES, FACTS_SIGNED_MAX_BYTES};
use crate::membership::MEMBERS;
use crate::net::Locked;
use crate::planted;
use crate::request_id;
use crate::streams::EVENT_STREAMS;

/// Requests and answers above this go over the bulk stream, where nothing urgent waits behind them:
/// about 3 ms at 100 Mbit/s.
pub const CONTROL_MESSAGE_MAX_BYTES: usize = 32 * 1024;

/// Most concurrent requests from one peer. Further ones are refused as overloaded.
pub const REQUESTS_IN_FLIGHT: usize = 1_024;

/// Most KiB of answers queued for a peer that is not reading: two of the maximum size.
pub const UNREAD_ANSWERS_KIB: usize = 2 * fipple_protocol::limits::PEER_FRAME_MAX_BYTES / 1024;

/// Why a connection is closed, for the peer to read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Close {
    /// The node stops.
    Shutdown,
    /// There is another connection between the two.
    Duplicate,
    /// The peer broke the protocol.
    Malformed,
    /// The peer is not one to talk to.
    Refused,
    /// The peer was found to be down.
    Down,
    /// What was asked at the door is answered.
    Done,
    /// The peer is not a known member, or its certificate is too old: it may ask at the door.
    Unknown,
    /// The peer has been excluded.
    Excluded,
}

impl Close {
    pub(super) fn code(self) -> VarInt {
        VarInt::from_u32(match self {
            Self::Shutdown => 1,
            Self::Duplicate => 2,
            Self::Malformed => 3,
            Self::Refused => 4,
            Self::Down => 5,
            Self::Done => 6,
            Self::Unknown => 7,
            Self::Excluded => 8,
        })
    }
}

/// A connection to a peer whose identity TLS has proved.
pub(super) struct Connection {
    pub(super) peer: NodeId,
    /// Where the peer was when the connection was made.
    pub(super) address: SocketAddr,
    /// Whether this node dialled.
    pub(super) dialled: bool,
    pub(super) established: Instant,
    /// The version in which the two speak.
    pub(super) version: u16,
    pub(super) quic: quinn::Connection,
    pub(super) outgoing: Outgoing,
    pub(super) requests: Requests,
    /// How many streams of each kind the peer has opened.
    opened: Mutex<BTreeMap<StreamKind, u8>>,
    in_flight: Arc<Semaphore>,
    /// How many KiB of answers may still wait for the peer to read them.
    unread_kib: Semaphore,
    metrics: Arc<Metrics>,
    /// Whether messages have more fields than this version knows: see `next`.
    #[cfg(any(test, feature = "planted"))]
    pub(super) says_more: std::sync::atomic::AtomicBool,
}

impl Connection {
    pub(super) fn new(
        quic: quinn::Connection,
        peer: NodeId,
        dialled: bool,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self {
            peer,
            address: canonical(quic.remote_address()),
            dialled,
            established: Instant::now(),
            // A member connection always has a negotiated version.
            version: wire_version(&quic).unwrap_or_default(),
            outgoing: Outgoing::new(quic.clone(), metrics.clone()),
            quic,
            requests: Requests::new(peer, metrics.clone()),
            opened: Mutex::default(),
            in_flight: Arc::new(Semaphore::new(REQUESTS_IN_FLIGHT)),
            unread_kib: Semaphore::new(UNREAD_ANSWERS_KIB),
            metrics,
            #[cfg(any(test, feature = "planted"))]
            says_more: Default::default(),
        }
    }

    /// Whether the connection is still open, as far as this node knows.
    pub(super) fn is_open(&self) -> bool {
        self.quic.close_reason().is_none()
    }

    /// How long a packet takes to the peer and back, as QUIC measures it.
    pub(super) fn round_trip(&self) -> Duration {
        self.quic.rtt()
    }

    /// Whether it goes through another node.
    pub(super) fn is_relayed(&self) -> bool {
        relay::node_at(self.address).is_some()
    }

    /// Whether this is that very connection.
    pub(super) fn is(&self, other: &Self) -> bool {
        self.quic.stable_id() == other.quic.stable_id()
    }

    /// Closes the connection. Pending requests fail at once.
    pub(super) fn close(&self, why: Close, reason: &str) {
        self.quic.close(why.code(), reason.as_bytes());
        self.requests.fail();
    }

    // --- Sending ---

    /// Introduces this node.
    pub(super) fn greet(&self) -> Result<(), Refusal> {
        let hello = Hello {
            version: env!("CARGO_PKG_VERSION").into(),
            observed: (!self.is_relayed()).then(|| self.address.to_string()),
        };
        self.outgoing.try_send(StreamKind::Control, 0, frame(&ControlMessage::Hello(hello))?)
    }

    /// Tells the peer what a member says about itself.
    pub(super) fn send_facts(&self, facts: Vec<u8>) -> Result<(), Refusal> {
        self.outgoing.try_send(StreamKind::Control, 0, frame(&ControlMessage::Facts(facts.into()))?)
    }

    /// Sends the peer a digest of the facts that this node has.
    pub(super) fn send_comparison(&self, digest: u64) -> Result<(), Refusal> {
        self.outgoing.try_send(StreamKind::Control, 0, frame(&ControlMessage::Compare(digest))?)
    }

    /// Tells the peer which facts this node knows, so that it sends newer ones.
    pub(super) fn send_known(&self, ages: Vec<FactsAge>) -> Result<(), Refusal> {
        self.outgoing.try_send(StreamKind::Control, 0, frame(&ControlMessage::Known(ages))?)
    }

    /// Asks the peer and waits for its answer.
    pub(super) async fn request(&self, request: Request, deadline: Duration) -> Response {
        let pending = match self.requests.begin() {
            Ok(pending) => pending,
            Err(refusal) => return Response::Refused(refusal),
        };
        let message =
            ControlMessage::Request { id: pending.id, request, request_id: request_id::current() };
        planted::sent(self.peer, &message);
        let sent =
            frame(&message).and_then(|frame| self.outgoing.try_send(by_size(&frame), 0, frame));
        if let Err(refusal) = sent {
            return Response::Refused(refusal);
        }
        pending.answer(deadline).await
    }

    /// Queues a call's event. The events of one call arrive in their order.
    pub(super) fn send_event(&self, event: &CallEvent) -> Result<(), Refusal> {
        // Any spread will do: ids of calls are random in most of their digits.
        let sum =
            event.call.bytes().fold(0_u8, |sum, byte| sum.wrapping_mul(31).wrapping_add(byte));
        let frame = frame(event)?;
        planted::sent(self.peer, event);
        #[cfg(any(test, feature = "planted"))]
        let frame = match self.says_more.load(std::sync::atomic::Ordering::Relaxed) {
            true => super::next::with_more(frame),
            false => frame,
        };
        self.outgoing.try_send(StreamKind::CallEvents, sum % EVENT_STREAMS, frame)
    }

    /// Queues a message of the documents.
    pub(super) fn send_document(&self, message: &[u8]) -> Result<(), Refusal> {
        planted::sent(self.peer, message);
        let message: &ByteSlice = message.into();
        self.outgoing.try_send(StreamKind::Documents, 0, frame(&message)?)
    }

    /// Queues such a message ahead of the documents' stream.
    pub(super) fn send_urgent(&self, message: Vec<u8>) -> Result<(), Refusal> {
        let message = frame(&ControlMessage::Urgent(message.into()))?;
        self.outgoing.try_send(by_size(&message), 0, message)
    }

    /// Queues such a message behind everything else.
    pub(super) fn send_transfer(&self, message: Vec<u8>) -> Result<(), Refusal> {
        // Despite its name, this is how any such message travels outside the documents' stream.
        let message = ControlMessage::Urgent(message.into());
        planted::sent(self.peer, &message);
        self.outgoing.try_send_transfer(frame(&message)?)
    }

    /// Sends a probe, which may be lost.
    pub(super) fn send_probe(&self, message: &ProbeMessage) {
        let mut datagram = vec![ProbeMessage::TAG];
        // Writing to a Vec cannot fail.
        let _infallible = minicbor::encode(message, &mut datagram);
        let _may_be_lost = self.quic.send_datagram(datagram.into());
    }

    /// Sends a relayed packet, and returns whether it was sent. On a full link it is dropped, so
    /// that it does not displace this node's own traffic.
    pub(super) fn send_relayed(&self, datagram: Bytes) -> bool {
        let has_room = self.quic.datagram_send_buffer_space() >= QUIC_DATAGRAM_BUFFER_BYTES / 2;
        has_room && self.quic.send_datagram(datagram).is_ok()
    }

    /// Sends the registry's digest, any given statements, and this node's clock reading.
    pub(super) fn send_statements(
        &self,
        digest: u64,
        statements: Vec<ByteVec>,
        unix_ms: u64,
    ) -> Result<(), Refusal> {
        let message = frame(&ControlMessage::Statements { digest, statements, unix_ms })?;
        self.outgoing.try_send(by_size(&message), 0, message)
    }

    // --- Receiving ---

    /// Reads all that arrives until the connection ends, and says why it did.
    pub(super) async fn run(self: &Arc<Self>, inbox: &Arc<Inbox>) -> quinn::ConnectionError {
        let _watched = CloseOnPanic(self);
        let error = loop {
            tokio::select! {
                biased;
                stream = self.quic.accept_uni() => match stream {
                    // QUIC bounds how many there are at a time.
                    Ok(stream) => {
                        drop(crate::spawn(self.clone().read_stream(stream, inbox.clone())))
                    }
                    Err(error) => break error,
                },
                datagram = self.quic.read_datagram() => match datagram {
                    Ok(datagram) => self.take_datagram(&datagram, inbox),
                    Err(error) => break error,
                },
            }
        };
        self.requests.fail();
        error
    }

    fn take_datagram(&self, datagram: &Bytes, inbox: &Inbox) {
        match datagram.split_first() {
            Some((&ProbeMessage::TAG, message)) => match minicbor::decode(message) {
                Ok(message) => inbox.signal(Signal::Probe { from: self.peer, message }),
                Err(error) if error.is_unknown_variant() => self.pass_over(),
                Err(error) => self.malformed(&error.to_string()),
            },
            Some((&Relayed::TAG, _)) => inbox.relayed(self.peer, datagram.clone()),
            // One of a newer version.
            _ => {}
        }
    }

    async fn read_stream(self: Arc<Self>, mut stream: RecvStream, inbox: Arc<Inbox>) {
        let _watched = CloseOnPanic(&self);
        let mut kind = [0];
        if stream.read_exact(&mut kind).await.is_err() {
            return;
        }
        let read = match StreamKind::from_byte(kind[0]) {
            Some(kind) if !self.may_open(kind) => {
                return self.malformed("it opened too many streams");
            }
            Some(kind) => self.read_frames(kind, &mut stream, &inbox).await,
            // One of a newer version: the stream is given up, the connection stays.
            None => return,
        };
        if let Err(ReadFailure::Malformed(error)) = read {
            self.malformed(&error.to_string());
        }
    }

    /// Whether the peer has not opened all streams of that kind yet. Each may hold an unfinished
    /// frame.
    fn may_open(&self, kind: StreamKind) -> bool {
        let mut opened = self.opened.locked();
        let count = opened.entry(kind).or_default();
        let may_open = *count < streams(kind);
        *count += u8::from(may_open);
        may_open
    }

    async fn read_frames(
        self: &Arc<Self>,
        kind: StreamKind,
        stream: &mut RecvStream,
        inbox: &Arc<Inbox>,
    ) -> Result<(), ReadFailure> {
        let metrics = &self.metrics;
        let transfers = &self.outgoing.transfers;
        match kind {
            StreamKind::Control | StreamKind::Bulk => {
                let take = |message| match message {
                    Received::Known(message) => self.take_control(message, inbox),
                    Received::Unknown(message) => self.take_unknown(&message),
                };
                read(stream, kind, metrics, transfers, take).await
            }
            StreamKind::CallEvents => {
                let take = |event| match event {
                    Received::Known(event) => {
                        planted::received(self.peer, &event);
                        inbox.handler.event(self.peer, event);
                    }
                    Received::Unknown(_) => self.pass_over(),
                };
                read(stream, kind, metrics, transfers, take).await
            }
            StreamKind::Documents => {
                let take = |message: Received<ByteVec>| match message {
                    Received::Known(message) => {
                        planted::received(self.peer, message.as_slice());
                        inbox.handler.document(self.peer, &message);
                    }
                    Received::Unknown(_) => self.pass_over(),
                };
                read(stream, kind, metrics, transfers, take).await
            }
        }
    }

    /// Ignores a message from a later version.
    fn pass_over(&self) {
        self.metrics.messages_unknown.inc();
    }

    /// Ignores a message from a later version. If it is a request or a response, the requester gets
    /// a refusal, whichever side that is.
    fn take_unknown(&self, message: &[u8]) {
        self.pass_over();
        let refused =
            Response::Refused(Refusal::NotUnderstood { release: env!("CARGO_PKG_VERSION").into() });
        match Exchange::of(message) {
            Some(Exchange::Response(id)) => self.requests.complete(id, refused),
            Some(Exchange::Request(id)) => {
                #[cfg(any(test, feature = "planted"))]
                let refused = super::next::answer(self).unwrap_or(refused);
                let answer = frame(&ControlMessage::Response { id, response: refused });
                // If the queue is full, the peer's request times out.
                let _no_room = answer
                    .and_then(|answer| self.outgoing.try_send(StreamKind::Control, 0, answer));
            }
            None => {}
        }
    }

    fn take_control(self: &Arc<Self>, message: ControlMessage, inbox: &Arc<Inbox>) {
        planted::received(self.peer, &message);
        match message {
            ControlMessage::Hello(hello) => {
                inbox.signal(Signal::Greeted { peer: self.peer, hello })
            }
            ControlMessage::Statements { digest, statements, unix_ms } => {
                inbox.statements(Stated { by: self.peer, digest, statements, unix_ms });
            }
            ControlMessage::Facts(facts)
                if facts.len() > FACTS_SIGNED_MAX_BYTES + FACTS_ANNEX_MAX_BYTES =>
            {
                self.malformed("the facts that it sent are too long");
            }
            ControlMessage::Facts(facts) => {
                inbox.signal(Signal::Told { peer: self.peer, facts: facts.into() });
            }
            ControlMessage::Compare(digest) => {
                inbox.signal(Signal::Compared { peer: self.peer, digest })
            }
            ControlMessage::Known(ages) if ages.len() > MEMBERS => {
                self.malformed("it listed more members than a cluster can have");
            }
            ControlMessage::Known(ages) => inbox.signal(Signal::Known { peer: self.peer, ages }),
            ControlMessage::Urgent(message) => inbox.handler.document(self.peer, &message),
            ControlMessage::Response { id, response } => self.requests.complete(id, response),
            ControlMessage::Request { id, request, request_id } => {
                match self.in_flight.clone().try_acquire_owned() {
                    Ok(permit) => {
                        let (connection, inbox) = (self.clone(), inbox.clone());
                        crate::spawn(request_id::done_for(request_id, async move {
                            tracing::debug!(peer = %connection.peer, "received a request");
                            let response = inbox.handler.request(connection.peer, request).await;
                            connection.respond(id, response).await;
                            drop(permit);
                        }));
                    }
                    Err(_) => self.refuse(
                        id,
                        &format!("{REQUESTS_IN_FLIGHT} earlier requests are still in progress"),
                    ),
                }
            }
        }
    }

    /// Answers a request; it stays in flight until there is room for the answer.
    async fn respond(&self, id: u32, response: Response) {
        let answer = {
            let message = ControlMessage::Response { id, response };
            planted::sent(self.peer, &message);
            frame(&message)
        };
        let answer = answer.or_else(|refusal| {
            frame(&ControlMessage::Response { id, response: Response::Refused(refusal) })
        });
        let Ok(answer) = answer else { return };
        // Otherwise a peer that never reads could make this node buffer all its answers.
        let size_kib = u32::try_from(answer.len() / 1024).unwrap_or(u32::MAX);
        match self.unread_kib.try_acquire_many(size_kib) {
            Ok(_room) => self.outgoing.send(by_size(&answer), 0, answer).await,
            Err(_) => self.refuse(id, "the answers to earlier requests have not been read yet"),
        }
    }

    /// Refuses a request from a peer that sends too many. If the queue is full, the request times
    /// out.
    fn refuse(&self, id: u32, why: &str) {
        let refusal = Refusal::Overloaded { detail: why.to_owned() };
        let answer = frame(&ControlMessage::Response { id, response: Response::Refused(refusal) });
        let _no_room =
            answer.and_then(|answer| self.outgoing.try_send(StreamKind::Control, 0, answer));
    }

    fn malformed(&self, reason: &str) {
        tracing::warn!(peer = %self.peer, reason, "disconnected a peer that violated the protocol");
        self.metrics.malformed.inc();
        self.close(Close::Malformed, reason);
    }
}

/// Closes the connection if its reader panics, so that the peer reconnects instead of sending
/// messages that are never read.
struct CloseOnPanic<'a>(&'a Connection);

impl Drop for CloseOnPanic<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            tracing::error!(
                peer = %self.0.peer,
                "a bug in fipple kept this node from handling a message, so it disconnected the \
                 peer"
            );
            self.0.close(Close::Malformed, "the node could not handle a message");
        }
    }
}

/// The address in its usual form: a dual-stack socket reports IPv4 addresses as IPv6.
fn canonical(address: SocketAddr) -> SocketAddr {
    match address.ip().to_canonical() {
        IpAddr::V4(ip) => SocketAddr::from((ip, address.port())),
        IpAddr::V6(_) => address,
    }
}

/// Where a request or an answer goes: nothing urgent may wait behind a large one.
fn by_size(frame: &Bytes) -> StreamKind {
    if frame.len() > CONTROL_MESSAGE_MAX_BYTES { StreamKind::Bulk } else { StreamKind::Control }
}

/// A message as a frame. One that is too large comes back as a refusal.
fn frame<M: Encode<()>>(message: &M) -> Result<Bytes, Refusal> {
    let mut bytes = Vec::new();
    match write_frame(message, &mut bytes) {
        Ok(()) => Ok(bytes.into()),
        Err(error) => Err(Refusal::Overloaded { detail: error.to_string() }),
    }
}
