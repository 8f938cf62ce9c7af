//! Requests to other nodes. The crate's README has the recipe.
//!
//! A [`Protocol`] declares the messages, and an [`Rpc`] is one node's end of it. Both only convert
//! between types and bytes: `envelope`, `exchange` and `questions` do the work.

mod envelope;
mod exchange;
mod questions;
mod result;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

pub use envelope::Envelope;
use exchange::Exchange;
pub use exchange::{Options, Ticket, Transport};
use fipple_protocol::NodeId;
use futures_util::future::BoxFuture;
pub use questions::{ANSWER_TIMEOUT, TRANSFER_WAIT_MAX};
// Public paths of 0.3.0. Use `Rpc` instead.
#[doc(hidden)]
pub use questions::{Questions, ask};
pub use result::PeerResult;

/// A kind of request, its response, and the value that the asking node gets from that.
pub struct Protocol<Request, Response, Value = Response> {
    pub options: Options,
    pub request: Envelope<Request>,
    pub response: Envelope<Response>,
    /// Says which responses mean "I have none", and which "I cannot tell".
    pub meaning: fn(Response) -> PeerResult<Value>,
}

impl<Request, Response, Value> Protocol<Request, Response, Value> {
    /// A request as it travels, from its topic's byte on.
    pub fn request_bytes(&self, number: u64, request: &Request) -> Vec<u8> {
        self.options.message(self.request.layout, number, &(self.request.encode)(request, number))
    }

    /// The same for a response.
    pub fn response_bytes(&self, number: u64, response: &Response) -> Vec<u8> {
        let body = (self.response.encode)(response, number);
        self.options.message(self.response.layout, number, &body)
    }

    /// For tests: a request with the number 7 is written as these bytes, and read from them.
    pub fn assert_request_bytes(&self, request: &Request, expected: &[u8]) {
        assert_bytes(&self.options, &self.request, request, expected);
    }

    /// The same for a response.
    pub fn assert_response_bytes(&self, response: &Response, expected: &[u8]) {
        assert_bytes(&self.options, &self.response, response, expected);
    }
}

fn assert_bytes<Body>(options: &Options, envelope: &Envelope<Body>, body: &Body, expected: &[u8]) {
    let text = |bytes: &[u8]| bytes.escape_ascii().to_string();
    let write = |number, body: &Body| {
        text(&options.message(envelope.layout, number, &(envelope.encode)(body, number)))
    };
    assert_eq!(write(7, body), text(expected));
    let opened = envelope.layout.open(&expected[options.prefix().len()..]);
    let again = opened.and_then(|(number, body)| Some(write(number, &(envelope.decode)(&body)?)));
    assert_eq!(again, Some(text(expected)), "it is read differently");
}

/// One node's end of a [`Protocol`]. Cloning is cheap: clones share their state.
pub struct Rpc<Request: 'static, Response: 'static, Value: 'static = Response> {
    protocol: &'static Protocol<Request, Response, Value>,
    exchange: Arc<Exchange>,
}

impl<Request, Response, Value> Clone for Rpc<Request, Response, Value> {
    fn clone(&self) -> Self {
        Self { protocol: self.protocol, exchange: self.exchange.clone() }
    }
}

impl<Request: Sync, Response, Value> Rpc<Request, Response, Value> {
    pub fn new(protocol: &'static Protocol<Request, Response, Value>) -> Self {
        let Protocol { options, request, response, .. } = protocol;
        Self { protocol, exchange: Exchange::new(options, request.layout, response.layout) }
    }

    /// Asks a peer, and waits for the protocol's timeout.
    pub fn ask(
        &self,
        transport: &dyn Transport,
        to: NodeId,
        request: &Request,
    ) -> impl Future<Output = PeerResult<Value>> + Send {
        self.ask_within(transport, to, request, None)
    }

    /// [`Rpc::ask`], with another timeout if one is given.
    pub async fn ask_within(
        &self,
        transport: &dyn Transport,
        to: NodeId,
        request: &Request,
        patience: Option<Duration>,
    ) -> PeerResult<Value> {
        let body = |number| (self.protocol.request.encode)(request, number);
        let Some(response) = self.exchange.ask(transport, to, patience, &body).await else {
            return PeerResult::Unknown;
        };
        let Some(response) = (self.protocol.response.decode)(&response) else {
            self.exchange.warn_of_damage(to);
            return PeerResult::Unknown;
        };
        (self.protocol.meaning)(response)
    }

    /// Takes a peer's message, after its topic's byte, without waiting. A request waits for
    /// [`Rpc::serve`]. Messages of other protocols are ignored.
    pub fn receive(&self, from: NodeId, message: &[u8]) {
        self.exchange.receive(from, message);
    }

    /// Answers requests until it is canceled. If the handler returns none, the peer gets nothing.
    pub fn serve<'a>(
        &'a self,
        transport: &'a dyn Transport,
        handler: impl Fn(NodeId, Request) -> BoxFuture<'a, Option<Response>> + Send + 'a,
    ) -> BoxFuture<'a, ()> {
        self.exchange.serve(Box::new(move |ticket, body| {
            let Some(request) = self.read_request(ticket.from, &body) else {
                return Box::pin(std::future::ready(()));
            };
            let answering = handler(ticket.from, request);
            Box::pin(async move {
                if let Some(response) = answering.await {
                    self.respond(transport, ticket, &response);
                }
            })
        }))
    }

    /// [`Rpc::receive`] for a node that answers without [`Rpc::serve`]: at once, or in a task for
    /// each request.
    pub fn accept(&self, from: NodeId, message: &[u8]) -> Option<(Ticket, Request)> {
        let (ticket, body) = self.exchange.accept(from, message)?;
        Some((ticket, self.read_request(from, &body)?))
    }

    /// Answers a request from [`Rpc::accept`].
    pub fn respond(&self, transport: &dyn Transport, ticket: Ticket, response: &Response) {
        let body = (self.protocol.response.encode)(response, ticket.number);
        self.exchange.respond(transport, ticket, &body);
    }

    fn read_request(&self, from: NodeId, body: &[u8]) -> Option<Request> {
        let request = (self.protocol.request.decode)(body);
        if request.is_none() {
            self.exchange.warn_of_damage(from);
        }
        request
    }

    /// Whether a message belongs to this protocol, for a topic that has other messages too.
    pub fn covers(&self, message: &[u8]) -> bool {
        self.exchange.covers(message)
    }

    /// Whether a peer keeps failing to answer.
    pub fn is_silent(&self, node: NodeId) -> bool {
        self.exchange.is_silent(node)
    }

    /// Forgets that a peer has not answered: it may be too old to know that request.
    pub fn excuse(&self, node: NodeId) {
        self.exchange.excuse(node);
    }

    /// For tests, which must not depend on the speed of the machine.
    pub fn set_timeout(&self, timeout: Duration) {
        self.exchange.set_timeout(timeout);
    }
}
