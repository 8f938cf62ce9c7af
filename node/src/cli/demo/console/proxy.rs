//! Passes requests to a running node, as a load balancer in front of a real cluster would. It adds
//! no credentials and changes no header, so the node's own access checks apply.

use axum::body::Body;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::http_client::send_once;
use fipple_cluster::net::Host;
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
            match timeout(CLIENT_ANSWER_TIMEOUT, send_once(stream, request)).await {
                Ok(Ok(response)) => return response.map(Body::new),
                _ if head.method == Method::GET => {}
                // The node may have made the change before it died.
                _ => break,
            }
        }
        (StatusCode::BAD_GATEWAY, "No node of the demo has answered.\n").into_response()
    }
}
