//! Carries the requests of the ACME library over the node's own network.

use std::error::Error;
use std::sync::Arc;

use bytes::Bytes;
use fipple_base::external::{connect, encrypt};
use fipple_base::http_client::{Body, send_once};
use fipple_cluster::net::Network;
use futures_util::future::BoxFuture;
use http_body_util::Limited;
use hyper::Request;
use hyper::header::{HOST, USER_AGENT};
use instant_acme::{BodyWrapper, BytesResponse, HttpClient};

/// The longest answer, in bytes. A chain of certificates has a few thousand.
const ANSWER_MAX_BYTES: usize = 64 * 1024;

pub(super) struct Client(pub(super) Arc<dyn Network>);

impl HttpClient for Client {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> BoxFuture<'static, Result<BytesResponse, instant_acme::Error>> {
        let network = self.0.clone();
        Box::pin(async move { send(&*network, request).await.map_err(instant_acme::Error::Other) })
    }
}

/// Each request has a connection of its own: an order has about ten, every two months.
async fn send(
    network: &dyn Network,
    mut request: Request<BodyWrapper<Bytes>>,
) -> Result<BytesResponse, Box<dyn Error + Send + Sync>> {
    let uri = request.uri().clone();
    let server = uri.authority().ok_or("the URL names no server")?;
    let port = server.port_u16().unwrap_or(443);
    let (stream, _) = connect(network, &format!("{}:{port}", server.host())).await?;
    let stream = encrypt(stream, server.host().trim_matches(['[', ']'])).await?;
    *request.uri_mut() = uri.path_and_query().map_or("/", |path| path.as_str()).parse()?;
    request.headers_mut().insert(HOST, server.as_str().parse()?);
    request
        .headers_mut()
        .insert(USER_AGENT, concat!("fipple/", env!("CARGO_PKG_VERSION")).parse()?);
    let response = send_once(stream, request.map(Body::new)).await?;
    Ok(response.map(|body| Limited::new(body, ANSWER_MAX_BYTES)).into())
}
