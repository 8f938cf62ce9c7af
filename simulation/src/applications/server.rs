//! The survey's web server. `/N` takes the answer to question N, and asks the next one.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use fipple::net::Network;
use http_body_util::{BodyExt, Full};
use hyper::Response;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;

use crate::engine::CLIENT_ADDRESS;

pub(super) const PORT: u16 = 9400;

pub(super) const QUESTIONS: usize = 4;
pub(super) const DIGITS_PER_ANSWER: usize = 3;

/// How long a response takes, so that nodes often die while they wait for one.
const DELAY: Duration = Duration::from_millis(600);

/// A request, as the server got it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Request {
    /// The question that it answers; 0 at the start of a call.
    pub(super) question: usize,
    pub(super) token: String,
    pub(super) form: String,
}

impl Request {
    /// Empty if it is missing. No parameter that the rules read needs decoding.
    pub(super) fn parameter(&self, name: &str) -> &str {
        let mut all = self.form.split('&').filter_map(|pair| pair.split_once('='));
        all.find(|(key, _)| *key == name).map_or("", |(_, value)| value)
    }

    /// The UUID of its call.
    pub(super) fn call(&self) -> String {
        fipple_audio::twilio::call_of(self.parameter("CallSid")).unwrap_or_default()
    }
}

/// The requests that have not been judged yet. Cloning is cheap.
#[derive(Clone, Default)]
pub(super) struct Inbox(Arc<Mutex<Vec<Request>>>);

impl Inbox {
    pub(super) fn take(&self) -> Vec<Request> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Serves until the run ends.
pub(super) async fn serve(network: Arc<dyn Network>, inbox: Inbox) {
    let address = SocketAddr::from((CLIENT_ADDRESS, PORT));
    let Ok(mut listener) = network.listen_tcp(address).await else { return };
    while let Ok((stream, _)) = listener.accept().await {
        let inbox = inbox.clone();
        let service = service_fn(move |request| respond(request, inbox.clone()));
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
    }
}

async fn respond(
    request: hyper::Request<Incoming>,
    inbox: Inbox,
) -> Result<Response<Full<Bytes>>, Infallible> {
    let (head, body) = request.into_parts();
    // The node has died before it had sent the whole request.
    let Ok(body) = body.collect().await else { return Ok(Response::default()) };
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let token = head.headers.get("i-twilio-idempotency-token").map(|it| text(it.as_bytes()));
    let question = head.uri.path().trim_start_matches('/').parse().unwrap_or_default();
    let got = Request { question, token: token.unwrap_or_default(), form: text(&body.to_bytes()) };
    inbox.0.lock().unwrap_or_else(PoisonError::into_inner).push(got);
    tokio::time::sleep(DELAY).await;
    Ok(Response::new(format!("<Response>{}</Response>", verb(question + 1)).into()))
}

/// Every other question has a prompt, which the first digit can interrupt.
fn verb(question: usize) -> String {
    if question > QUESTIONS {
        return "<Hangup/>".to_owned();
    }
    let prompt = if question.is_multiple_of(2) { "<Pause/>" } else { "" };
    format!(r#"<Gather action="/{question}" numDigits="{DIGITS_PER_ANSWER}">{prompt}</Gather>"#)
}
