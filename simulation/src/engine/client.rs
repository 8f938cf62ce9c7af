//! A machine whose programs use the nodes' REST API like any client: with HTTP over TCP.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use fipple::net::Network;
use fipple_determinism::Stream;
use fipple_emulator::Time;
use http_body_util::{BodyExt, Full, Limited};
use hyper::Request;
use hyper::http::request::Builder;
use hyper_util::rt::TokioIo;
use tokio::io::AsyncWriteExt;
use tokio::time::{sleep, timeout};

use super::CLIENT_ADDRESS;
use super::runtime::{ClockError, RuntimeHost};
use super::web_server::{Heard, Received, hang, serve};
use crate::clock;
use crate::error::Error;
use crate::network::{Fabric, HostId, HostNetwork};
use std::time::Duration;

/// How long a simulated REST client waits for an answer: longer than any command may take in a
/// node.
pub(crate) const REST_TIMEOUT: Duration = Duration::from_secs(30);

/// The longest answer that a simulated REST client reads: a listing of more channels than a
/// simulation has.
pub(crate) const REST_ANSWER_MAX_BYTES: usize = 16 << 20;

/// A request for a node's REST.
#[derive(Debug, Clone)]
pub struct RestRequest {
    /// `GET`, `POST` and so on.
    pub method: &'static str,
    /// The request's path.
    pub path: String,
    /// The request's body, if any.
    pub body: Option<String>,
    /// The request's purpose, which is copied to the answer.
    pub purpose: Purpose,
}

/// What a request is for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Purpose {
    /// A command for the call with this uuid.
    Command(String),
    /// A document that the callers of a program need.
    Streams,
    /// A list of all channels.
    List,
    /// A document of the office, by its index in the list of documents.
    SetUp(usize),
    /// A request to originate a call, with this `Idempotency-Key`.
    Originate(String),
    /// A directory lookup of a phone, with the name and the password of the first switch.
    Fetch,
    /// A request about prepaid credit, by its number in the customer's list.
    Credit(usize),
    /// A text message with this text.
    Text(String),
}

/// The result of a request.
#[derive(Debug, Clone)]
pub struct RestAnswer {
    /// When the result arrived.
    pub at: Time,
    /// When the request was sent.
    pub asked: Time,
    /// The node that was asked, by its number.
    pub node: usize,
    /// The request's purpose.
    pub purpose: Purpose,
    /// Status and body, or why there is none.
    pub outcome: Result<(u16, Bytes), String>,
}

/// The clients' machine.
pub(super) struct ClientHost {
    running: RuntimeHost,
    network: Arc<HostNetwork>,
    answers: Arc<Mutex<VecDeque<RestAnswer>>>,
    received: Received,
}

impl ClientHost {
    pub(super) fn start(fabric: &Fabric, id: HostId, seed: u64, now: Time) -> Result<Self, Error> {
        let libc = Stream::new(seed, "client.libc");
        let clock = ClockError::default();
        let mut running = RuntimeHost::start(fabric, id, "client", now, clock, libc)?;
        let network = Arc::new(HostNetwork { fabric: fabric.clone(), host: id });
        let received = Received::default();
        let serving = serve(network.clone(), CLIENT_ADDRESS.into(), received.clone());
        running.enter(|runtime| runtime.spawn(serving));
        running.enter(|runtime| runtime.spawn(hang(network.clone(), CLIENT_ADDRESS.into())));
        Ok(Self { running, network, answers: Arc::default(), received })
    }

    pub(super) fn run(&mut self, until: Time) {
        self.running.run(until);
    }

    pub(super) fn spawn<Work>(&mut self, start: impl FnOnce(Arc<dyn Network>) -> Work)
    where
        Work: Future<Output = ()> + Send + 'static,
    {
        let work = start(self.network.clone());
        self.running.enter(|runtime| runtime.spawn(work));
    }

    /// Sends a request to a node's REST API; [`Self::next_answer`] returns the result.
    pub(super) fn send(
        &mut self,
        node: usize,
        address: SocketAddr,
        key: String,
        request: RestRequest,
    ) {
        let (network, answers) = (self.network.clone(), self.answers.clone());
        self.running.enter(|runtime| {
            runtime.spawn(async move {
                let asked = clock::now();
                let RestRequest { method, path, body, purpose } = request;
                let head = match &purpose {
                    Purpose::Fetch => Credentials::Switch.request(method, &path),
                    Purpose::Originate(id) => Credentials::Admin(&key)
                        .request(method, &path)
                        .header("idempotency-key", id),
                    _ => Credentials::Admin(&key).request(method, &path),
                };
                let outcome =
                    exchange(&network, address, head, body.unwrap_or_default().into()).await;
                lock(&answers).push_back(RestAnswer {
                    at: clock::now(),
                    asked,
                    node,
                    purpose,
                    outcome,
                });
            })
        });
    }

    /// Keeps this many connections open, each with a request whose body never arrives.
    pub(super) fn flood(&mut self, address: SocketAddr, connections: u64) {
        const HEAD: &[u8] = b"PUT /v2/user_auth HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\n\r\n";
        for _ in 0..connections {
            let network = self.network.clone();
            let hold = async move {
                loop {
                    if let Ok(mut stream) = network.connect_tcp(address).await
                        && stream.write_all(HEAD).await.is_ok()
                    {
                        let _closed = tokio::io::copy(&mut stream, &mut tokio::io::sink()).await;
                    }
                    sleep(Duration::from_millis(100)).await;
                }
            };
            self.running.enter(|runtime| runtime.spawn(hold));
        }
    }

    /// The events that the web server has received.
    pub(super) fn heard(&self) -> Vec<Heard> {
        lock(&self.received).clone()
    }

    pub(super) fn next_answer(&self) -> Option<RestAnswer> {
        lock(&self.answers).pop_front()
    }
}

/// Who sends a request.
pub(super) enum Credentials<'a> {
    Admin(&'a str),
    /// The first switch.
    Switch,
}

impl Credentials<'_> {
    pub(super) fn request(&self, method: &str, path: &str) -> Builder {
        let head = Request::builder().method(method).uri(path);
        match self {
            Self::Admin(key) => head.header(fipple::api::TOKEN_HEADER, *key),
            // fs1:ClueCon
            Self::Switch => head.header("authorization", "Basic ZnMxOkNsdWVDb24="),
        }
    }
}

/// Returns the status and the body of the response, or why there is none.
pub(super) async fn exchange(
    network: &HostNetwork,
    address: SocketAddr,
    head: Builder,
    body: Bytes,
) -> Result<(u16, Bytes), String> {
    let head = head.header("host", address.to_string()).header("content-type", "application/json");
    let http = head.body(Full::new(body)).map_err(|error| error.to_string())?;
    let outcome = timeout(REST_TIMEOUT, round_trip(network, address, http)).await;
    outcome.unwrap_or_else(|_| Err("no answer in time".to_owned()))
}

async fn round_trip(
    network: &HostNetwork,
    address: SocketAddr,
    http: Request<Full<Bytes>>,
) -> Result<(u16, Bytes), String> {
    let stream = network.connect_tcp(address).await.map_err(|error| error.to_string())?;
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream))
        .await
        .map_err(|error| error.to_string())?;
    let driver = tokio::spawn(connection);
    let answer = sender.send_request(http).await.map_err(|error| error.to_string())?;
    let status = answer.status().as_u16();
    let body = Limited::new(answer.into_body(), REST_ANSWER_MAX_BYTES).collect().await;
    let body = body.map_err(|error| error.to_string())?.to_bytes();
    drop(sender);
    // The connection ends when its sender is dropped; its result does not matter.
    let _ = driver.await;
    Ok((status, body))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
