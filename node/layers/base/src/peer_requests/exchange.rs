//! Everything about requests that needs no types. It is compiled once.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::Cluster;
use fipple_cluster::net::Locked;
use fipple_protocol::NodeId;
use futures_util::future::BoxFuture;
use futures_util::{StreamExt, stream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use super::envelope::Layout;
use super::questions::{ANSWER_TIMEOUT, Questions, ask_within};
use crate::topic::Topic;

/// Carries messages to peers.
pub trait Transport: Send + Sync {
    /// Sends without waiting. Returns whether the message is on its way.
    fn transmit(&self, to: NodeId, message: Vec<u8>, is_urgent: bool) -> bool;

    /// The same for a protocol with [`Options::is_transfer`].
    fn transfer(&self, to: NodeId, message: Vec<u8>) -> bool {
        self.transmit(to, message, false)
    }

    /// See [`Cluster::transfer_time`].
    fn transfer_time(&self, _peer: NodeId) -> Duration {
        Duration::ZERO
    }
}

impl Transport for Cluster {
    fn transmit(&self, to: NodeId, message: Vec<u8>, is_urgent: bool) -> bool {
        match is_urgent {
            true => self.send_urgent(to, message).is_ok(),
            false => self.send_document(to, &message).is_ok(),
        }
    }

    fn transfer(&self, to: NodeId, message: Vec<u8>) -> bool {
        self.send_transfer(to, message).is_ok()
    }

    fn transfer_time(&self, peer: NodeId) -> Duration {
        Cluster::transfer_time(self, peer)
    }
}

/// How a protocol's messages travel, and its limits.
pub struct Options {
    /// None among the messages about documents, which have no topic's byte.
    pub topic: Option<Topic>,
    /// Follows the topic's byte, where a protocol has to stay apart from others of its topic.
    pub mark: &'static str,
    /// Whether messages overtake what is queued: see [`Cluster::send_urgent`].
    pub is_urgent: bool,
    /// Whether messages can be large. Those yield to all others, and may arrive out of order. The
    /// timeout does not run while they make progress: see [`Cluster::transfer_time`].
    pub is_transfer: bool,
    pub timeout: Duration,
    /// The timeout for a peer that has answered too late before, if that is any longer.
    pub slow_timeout: Duration,
    /// Larger messages are dropped.
    pub request_max_bytes: usize,
    pub response_max_bytes: usize,
    /// Requests of peers that are answered at a time.
    pub answering_max: usize,
    /// Requests that wait for their turn. More are dropped, and their senders time out.
    pub waiting_max: usize,
}

impl Options {
    pub const fn new(topic: Topic, answering_max: usize) -> Self {
        Self { topic: Some(topic), ..Self::without_topic(answering_max) }
    }

    pub const fn without_topic(answering_max: usize) -> Self {
        Self {
            topic: None,
            mark: "",
            is_urgent: false,
            is_transfer: false,
            timeout: ANSWER_TIMEOUT,
            slow_timeout: Duration::ZERO,
            // The transport has a limit of its own.
            request_max_bytes: usize::MAX,
            response_max_bytes: usize::MAX,
            answering_max,
            waiting_max: 0,
        }
    }

    /// What comes before each envelope.
    pub(super) fn prefix(&self) -> Vec<u8> {
        self.topic.map(|topic| topic as u8).into_iter().chain(self.mark.bytes()).collect()
    }

    pub(super) fn message(&self, layout: Layout, number: u64, body: &[u8]) -> Vec<u8> {
        let mut message = self.prefix();
        layout.seal(number, body, &mut message);
        message
    }
}

/// A peer's request that has not been answered. It counts against the limits until it is dropped.
pub struct Ticket {
    pub(super) from: NodeId,
    pub(super) number: u64,
    _slot: OwnedSemaphorePermit,
}

/// A request, with its body.
type Incoming = (Ticket, Vec<u8>);

/// Answers the request with this body.
pub(super) type Handler<'a> = Box<dyn Fn(Ticket, Vec<u8>) -> BoxFuture<'a, ()> + Send + 'a>;

pub(super) struct Exchange {
    options: &'static Options,
    request: Layout,
    response: Layout,
    questions: Mutex<Questions<Vec<u8>>>,
    slots: Arc<Semaphore>,
    /// None unless this node serves the protocol.
    queue: Mutex<Option<mpsc::Sender<Incoming>>>,
}

impl Exchange {
    pub(super) fn new(options: &'static Options, request: Layout, response: Layout) -> Arc<Self> {
        let mut questions = Questions::for_slow_links(options.slow_timeout);
        questions.timeout = options.timeout;
        Arc::new(Self {
            options,
            request,
            response,
            questions: Mutex::new(questions),
            slots: Arc::new(Semaphore::new(options.answering_max + options.waiting_max)),
            queue: Mutex::default(),
        })
    }

    /// The body of the response; none if none came in time. `body` is given the request's number.
    pub(super) fn ask<'a>(
        &'a self,
        transport: &'a dyn Transport,
        to: NodeId,
        patience: Option<Duration>,
        body: &'a (dyn Fn(u64) -> Vec<u8> + Sync),
    ) -> BoxFuture<'a, Option<Vec<u8>>> {
        let send = move |number| {
            let message = self.options.message(self.request, number, &body(number));
            self.send(transport, to, message)
        };
        let progress = move || match self.options.is_transfer {
            true => transport.transfer_time(to),
            false => Duration::ZERO,
        };
        Box::pin(async move { ask_within(&self.questions, to, patience, &progress, send).await })
    }

    fn send(&self, transport: &dyn Transport, to: NodeId, message: Vec<u8>) -> bool {
        match self.options.is_transfer {
            true => transport.transfer(to, message),
            false => transport.transmit(to, message, self.options.is_urgent),
        }
    }

    pub(super) fn covers(&self, message: &[u8]) -> bool {
        self.unmarked(message)
            .is_some_and(|message| self.request.covers(message) || self.response.covers(message))
    }

    fn unmarked<'a>(&self, message: &'a [u8]) -> Option<&'a [u8]> {
        message.strip_prefix(self.options.mark.as_bytes())
    }

    /// Hands a response to the task that waits for it. Returns a request, if there is room for it.
    pub(super) fn accept(&self, from: NodeId, message: &[u8]) -> Option<Incoming> {
        if !self.covers(message) {
            return None;
        }
        let message = self.unmarked(message)?;
        if message.len() <= self.options.response_max_bytes
            && let Some((number, body)) = self.response.open(message)
        {
            self.questions.locked().answered(from, number, body);
            return None;
        }
        let is_small = message.len() <= self.options.request_max_bytes;
        let Some((number, body)) = self.request.open(message).filter(|_| is_small) else {
            self.warn_of_damage(from);
            return None;
        };
        let slot = self.slots.clone().try_acquire_owned().ok()?;
        Some((Ticket { from, number, _slot: slot }, body))
    }

    pub(super) fn receive(&self, from: NodeId, message: &[u8]) {
        if let Some(request) = self.accept(from, message)
            && let Some(queue) = &*self.queue.locked()
        {
            // It has room for all tickets, so this fails only if serving has ended.
            let _unserved = queue.try_send(request);
        }
    }

    pub(super) fn serve<'a>(&self, handler: Handler<'a>) -> BoxFuture<'a, ()> {
        let Options { answering_max, waiting_max, .. } = *self.options;
        let (queue, mut requests) = mpsc::channel(answering_max + waiting_max);
        *self.queue.locked() = Some(queue);
        let requests = stream::poll_fn(move |context| requests.poll_recv(context));
        let answer = move |(ticket, body)| handler(ticket, body);
        Box::pin(requests.for_each_concurrent(answering_max, answer))
    }

    pub(super) fn respond(&self, transport: &dyn Transport, ticket: Ticket, body: &[u8]) {
        let message = self.options.message(self.response, ticket.number, body);
        // A peer that gets no response times out.
        self.send(transport, ticket.from, message);
    }

    pub(super) fn warn_of_damage(&self, from: NodeId) {
        let topic = self.options.topic.map(tracing::field::debug);
        tracing::warn!(%from, topic, "received a malformed message");
    }

    pub(super) fn is_silent(&self, node: NodeId) -> bool {
        self.questions.locked().is_silent(node)
    }

    pub(super) fn excuse(&self, node: NodeId) {
        self.questions.locked().excuse(node);
    }

    pub(super) fn set_timeout(&self, timeout: Duration) {
        self.questions.locked().timeout = timeout;
    }
}
