//! A customer's web server that receives webhooks. It fails occasionally, as real ones do.

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use fipple::net::Network;
use fipple_emulator::Time;
use http_body_util::{BodyExt, Empty};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::Value;

use crate::clock;
use crate::network::HostNetwork;

/// The server's port.
pub(crate) const WEB_PORT: u16 = 80;

/// The port of a second server, which accepts connections and never answers.
pub(crate) const HANGING_PORT: u16 = 81;

/// One in this many requests about calls fails, starting with the first.
const FAILS_EACH: usize = 5;

/// An event that the server has accepted or refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Heard {
    /// When it came.
    pub(crate) at: Time,
    /// The leg or the document that it is about.
    pub(crate) subject: String,
    pub(crate) is_accepted: bool,
}

/// The events that the server has got.
pub(super) type Received = Arc<Mutex<Vec<Heard>>>;

/// Serves until the machine is switched off.
pub(super) async fn serve(network: Arc<HostNetwork>, address: IpAddr, received: Received) {
    let Ok(mut listener) = network.listen_tcp(SocketAddr::new(address, WEB_PORT)).await else {
        return;
    };
    let requests = Arc::new(Mutex::new(0));
    while let Ok((stream, _)) = listener.accept().await {
        let requests = requests.clone();
        let received = received.clone();
        let service =
            service_fn(move |request| answer(request, requests.clone(), received.clone()));
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
    }
}

/// Reads whatever comes until the client gives up.
pub(super) async fn hang(network: Arc<HostNetwork>, address: IpAddr) {
    let Ok(mut listener) = network.listen_tcp(SocketAddr::new(address, HANGING_PORT)).await else {
        return;
    };
    while let Ok((mut stream, _)) = listener.accept().await {
        tokio::spawn(async move { tokio::io::copy(&mut stream, &mut tokio::io::sink()).await });
    }
}

async fn answer(
    request: Request<Incoming>,
    requests: Arc<Mutex<usize>>,
    received: Received,
) -> Result<Response<Empty<Bytes>>, Infallible> {
    let mut response = Response::new(Empty::new());
    let body = request.into_body().collect().await.map(|body| body.to_bytes());
    let event: Value = serde_json::from_slice(&body.unwrap_or_default()).unwrap_or_default();
    let mut requests = requests.lock().unwrap_or_else(PoisonError::into_inner);
    let leg = event["call_id"].as_str();
    *requests += usize::from(leg.is_some());
    let subject = leg.or(event["id"].as_str()).map(str::to_owned);
    let is_accepted = subject.is_some() && (leg.is_none() || *requests % FAILS_EACH != 1);
    let heard = subject.map(|subject| Heard { at: clock::now(), subject, is_accepted });
    received.lock().unwrap_or_else(PoisonError::into_inner).extend(heard);
    if !is_accepted {
        *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
    }
    Ok(response)
}
