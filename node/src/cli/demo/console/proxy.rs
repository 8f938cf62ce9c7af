//! Passes requests to a running node, as a load balancer in front of a real cluster would. It adds
//! no credentials and changes no header, so the node's own access checks apply.

use axum::body::Body;
use axum::extract::Request;
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use fipple_base::http_client::send_once;
use fipple_cluster::net::{BoxStream, Host};
use hyper::client::conn::http1::handshake;
use hyper::upgrade;
use hyper_util::rt::TokioIo;
use tokio::io::copy_bidirectional;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::cli::demo::nodes::{NodeStatus, running};
use crate::cli::terminal::client::CLIENT_ANSWER_TIMEOUT;

#[derive(Clone)]
pub(super) struct Proxy {
    pub(super) host: Host,
    pub(super) nodes: watch::Receiver<Vec<NodeStatus>>,
}

impl Proxy {
    pub(super) async fn forward(&self, request: Request) -> Response {
        let (head, mut body) = request.into_parts();
        for (address, _) in running(&self.nodes).into_iter().map(|node| node.client.address()) {
            let Ok(stream) = self.host.network.connect_tcp(address).await else { continue };
            let request = Request::from_parts(head.clone(), std::mem::take(&mut body));
            let answer = async {
                match head.headers.contains_key(header::UPGRADE) {
                    true => tunnel(stream, request).await.ok(),
                    false => Some(send_once(stream, request).await.ok()?.map(Body::new)),
                }
            };
            match timeout(CLIENT_ANSWER_TIMEOUT, answer).await {
                Ok(Some(response)) => return response,
                _ if head.method == Method::GET => {}
                // The node may have made the change before it died.
                _ => break,
            }
        }
        (StatusCode::BAD_GATEWAY, "No node of the demo has answered.\n").into_response()
    }
}

/// Passes on the handshake of a WebSocket, and then its bytes, until one side closes.
async fn tunnel(stream: BoxStream, mut request: Request) -> hyper::Result<Response> {
    let client = upgrade::on(&mut request);
    let (mut sender, driver) = handshake(TokioIo::new(stream)).await?;
    fipple_cluster::spawn(driver.with_upgrades());
    let mut response = sender.send_request(request).await?;
    let node = upgrade::on(&mut response);
    fipple_cluster::spawn(async move {
        if let (Ok(client), Ok(node)) = (client.await, node.await) {
            let _closed =
                copy_bidirectional(&mut TokioIo::new(client), &mut TokioIo::new(node)).await;
        }
    });
    Ok(response.map(Body::new))
}
