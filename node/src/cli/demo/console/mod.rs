//! The address of the demo's console. It belongs to the demo's own process, so it outlives every
//! node. Requests under `/demo` are the visitor's `controls`, or scripted calls. The `proxy` passes
//! all others to a running node.

pub(super) mod controls;
mod proxy;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::header::{HOST, ORIGIN};
use controls::Order;
use fipple_cluster::net::{Host, Listener};
use fipple_rest::operator::Invitation;
use fipple_rest::read;
use fipple_services::runtime::http::server::API_ACCEPT_RETRY;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use proxy::Proxy;
use serde_json::json;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::emulated::EmulatedSwitch;
use super::nodes::Nodes;
use super::scripted::stage::Stage;
use crate::Error;
use crate::cli::terminal::client::Client;

/// Open connections. A browser has six, and each needs a second file descriptor toward a node.
const CONNECTIONS_MAX: usize = 100;

/// Nobody types the password, so it can be far too long to guess.
const PASSWORD_LENGTH: usize = 24;

/// The console's port, before it serves. The switch needs its address first.
pub(super) struct Port {
    pub(super) address: SocketAddr,
    listener: Box<dyn Listener>,
}

/// The console, which closes when this is dropped.
pub(super) struct Console {
    /// What the visitor wants done to the nodes.
    pub(super) orders: mpsc::Receiver<Order>,
    pub(super) address: SocketAddr,
    pub(super) stage: Arc<Stage>,
    proxy: Proxy,
    _server: JoinSet<()>,
}

impl Port {
    /// Opens a loopback port that the system chooses.
    pub(super) async fn open(host: &Host) -> Result<Self, Error> {
        let failed = || Error::io("open a port for the demo's console");
        let listener =
            host.network.listen_tcp((Ipv4Addr::LOCALHOST, 0).into()).await.map_err(failed())?;
        Ok(Self { address: listener.local_address().map_err(failed())?, listener })
    }

    /// Starts to serve. The visitor's calls arrive at the first switch.
    pub(super) fn serve(self, host: &Host, nodes: &Nodes, switches: &[EmulatedSwitch]) -> Console {
        let proxy = Proxy { host: host.clone(), nodes: nodes.watch() };
        // Further orders wait in their connections.
        let (sender, orders) = mpsc::channel(1);
        let switches = Vec::from_iter(switches.iter().map(|switch| switch.handle.clone()));
        let controls = controls::router(proxy.clone(), switches[0].clone(), sender.clone());
        let stage = Stage::new(host.clone(), switches, nodes.watch(), sender);
        let router = controls.merge(stage.clone().router());
        let mut server = JoinSet::new();
        server.spawn(accept(self.listener, router));
        Console { orders, address: self.address, stage, proxy, _server: server }
    }
}

impl Console {
    /// Creates the operator `demo`, and returns the link that logs in with its password.
    pub(super) async fn invite(&self, client: &Client) -> Result<String, Error> {
        let Invitation { code, .. } =
            read(&client.post("/v2/operators/invitation", json!({})).await?)?;
        let password = fipple_base::passwords::password(&*self.proxy.host.random, PASSWORD_LENGTH)?;
        let login = json!({ "data": { "name": "demo", "password": password, "code": code } });
        let origin = format!("http://{}", self.address);
        let failed = |why: String| Error::Demo(format!("cannot create the console's login: {why}"));
        let request = Request::put("/v2/session")
            .header(HOST, self.address.to_string())
            .header(ORIGIN, &origin)
            .body(Body::from(login.to_string()))
            .map_err(|error| failed(error.to_string()))?;
        match self.proxy.forward(request).await.status() {
            StatusCode::CREATED => Ok(format!("{origin}/#demo={password}")),
            status => Err(failed(status.to_string())),
        }
    }
}

async fn accept(mut listener: Box<dyn Listener>, router: Router) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            biased;
            Some(_ended) = connections.join_next() => {}
            accepted = listener.accept(), if connections.len() < CONNECTIONS_MAX => {
                let Ok((stream, _peer)) = accepted else {
                    sleep(API_ACCEPT_RETRY).await;
                    continue;
                };
                let service = TowerToHyperService::new(router.clone());
                // With a timer, hyper closes idle connections.
                let mut http = http1::Builder::new();
                http.timer(TokioTimer::new());
                let connection = http.serve_connection(TokioIo::new(stream), service);
                connections.spawn(connection.with_upgrades());
            }
        }
    }
}
