//! Serves the console and REST on a second port, with the cluster's certificate, while HTTPS is on.
//! The first port stays as it is, for switches and for commands on this machine.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use fipple_base::Error;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::time::timeout;

use super::Https;
use crate::runtime::http::server::Listening;
use crate::runtime::http::tls::acceptor;
use crate::runtime::state::ApiState;

/// The protocol that a certificate authority asks for when it checks the name (RFC 8737).
const ACME: &[u8] = b"acme-tls/1";

/// The pause before the node tries again to open a port that is in use.
const RETRY_PAUSE: Duration = Duration::from_secs(10);

struct Certificates(Https);

impl std::fmt::Debug for Certificates {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Certificates")
    }
}

impl ResolvesServerCert for Certificates {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let is_authority = hello.alpn().is_some_and(|protocols| protocols.eq([ACME]));
        if is_authority { self.0.challenge() } else { self.0.certificate() }
    }
}

/// Where browsers reach the cluster, if it has a certificate.
pub fn url(state: &ApiState) -> Option<String> {
    let name = state.services.find::<Https>()?.name()?;
    Some(match state.https_address.port() {
        443 => format!("https://{name}"),
        port => format!("https://{name}:{port}"),
    })
}

/// Opens and closes the port, until the node leaves.
pub async fn run(state: Arc<ApiState>, mut router: Router) {
    let Some(https) = state.services.find::<Https>() else { return };
    if state.metrics_key.is_none() {
        router = router.layer(from_fn(hide_metrics));
    }
    let mut leaving = state.leaving.clone();
    tokio::select! {
        biased;
        _ = leaving.wait_for(|leaving| *leaving) => {}
        () = keep_serving(&state, https, router) => {}
    }
}

async fn keep_serving(state: &ApiState, https: &Https, router: Router) {
    loop {
        https.turned(true).await;
        match listen(state, https).await {
            Ok(listening) => {
                https.set_listen_problem(None);
                let server = listening.serve(&state.host, router.clone(), state.metrics.clone());
                https.turned(false).await;
                server.stop().await;
            }
            Err(error) => {
                https.set_listen_problem(Some(error.to_string()));
                if timeout(RETRY_PAUSE, https.turned(false)).await.is_ok() {
                    https.set_listen_problem(None);
                }
            }
        }
    }
}

async fn listen(state: &ApiState, https: &Https) -> Result<Listening, Error> {
    let protocols = vec![b"http/1.1".to_vec(), ACME.to_vec()];
    let tls = acceptor(Arc::new(Certificates(https.clone())), protocols)?;
    let what = format!("serve HTTPS on {}", state.https_address);
    Listening::open(&state.host, state.https_address, Some(tls), &what).await
}

/// This port is usually open to the internet.
async fn hide_metrics(request: Request, next: Next) -> Response {
    if ["/metrics", "/dispatcher"].contains(&request.uri().path()) {
        return (StatusCode::FORBIDDEN, "set metrics_key to get this here\n").into_response();
    }
    next.run(request).await
}
