//! The keeper's requests to a node. They need no admin key, which the keeper may not read.

use std::error::Error;
use std::time::Duration;

use bytes::Bytes;
use fipple_base::address::reachable;
use fipple_base::http_client::send_once;
use fipple_base::pinned;
use fipple_cluster::net::Host;
use fipple_services::managed::folder::NodeApi;
use hyper::header::HOST;
use hyper::http::request::Builder;
use tokio::time::timeout;

/// A node needs milliseconds. A call waits for this, as with `xml_curl.conf.xml`.
pub(super) const TIMEOUT: Duration = Duration::from_secs(2);

/// The most that mod_xml_scgi accepts.
const RESPONSE_MAX_BYTES: usize = 1 << 20;

pub(super) enum Failure {
    Timeout,
    Other,
}

/// The body of a successful response.
pub(super) async fn send(
    host: &Host,
    node: &NodeApi,
    request: Builder,
    body: Vec<u8>,
) -> Result<Bytes, Failure> {
    let response = timeout(TIMEOUT, exchange(host, node, request, body)).await;
    response.map_err(|_| Failure::Timeout)?.map_err(|error| {
        tracing::debug!(%error, node = %node.address, "a request to the node failed");
        Failure::Other
    })
}

async fn exchange(
    host: &Host,
    node: &NodeApi,
    request: Builder,
    body: Vec<u8>,
) -> Result<Bytes, Box<dyn Error + Send + Sync>> {
    let address = reachable(node.address);
    let mut stream = host.network.connect_tcp(address).await?;
    if let Some(certificate) = &node.certificate_pem {
        stream = pinned::connect(stream, certificate, address.ip()).await?;
    }
    let request = request.header(HOST, address.to_string()).body(body.into())?;
    let response = send_once(stream, request).await?;
    if !response.status().is_success() {
        return Err(response.status().to_string().into());
    }
    Ok(response.into_body().read(RESPONSE_MAX_BYTES).await?)
}
