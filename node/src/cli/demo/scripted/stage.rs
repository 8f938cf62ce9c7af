//! The demo's routes for scripted calls, and what their parties share. No node has these routes.

use std::convert::Infallible;
use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Json, Response};
use axum::routing::{get, post};
use fipple_api::TOKEN_HEADER;
use fipple_cluster::net::Host;
use fipple_emulator::SwitchHandle;
use futures_util::stream::unfold;
use ring::digest::{SHA256, digest};
use tokio::sync::{Mutex, Semaphore, mpsc, oneshot, watch};

use super::numbers::Numbers;
use super::party;
use super::script::Script;
use crate::Error;
use crate::cli::demo::console::controls::{Action, Order};
use crate::cli::demo::nodes::{NodeStatus, running};
use crate::cli::demo::sandbox::Sandbox;
use crate::cli::terminal::client::Client;

pub(super) const SANDBOX_PATH: &str = "/demo/sandbox";
pub(super) const SCRIPTS_PATH: &str = "/demo/scripts";

/// Scripted calls at a time. Each holds one of the port's connections, which REST needs too.
const PARTIES_MAX: usize = 32;

/// Lines that wait for a slow command, after which its party waits too.
const REPORTS_MAX: usize = 256;

pub(in crate::cli::demo) struct Stage {
    pub(super) host: Host,
    /// The office is on the first.
    pub(super) switches: Vec<SwitchHandle>,
    pub(super) nodes: watch::Receiver<Vec<NodeStatus>>,
    pub(super) numbers: Mutex<Numbers>,
    /// Set once the office is open.
    pub(in crate::cli::demo) sandbox: OnceLock<Sandbox>,
    orders: mpsc::Sender<Order>,
    slots: Arc<Semaphore>,
}

impl Stage {
    pub(in crate::cli::demo) fn new(
        host: Host,
        switches: Vec<SwitchHandle>,
        nodes: watch::Receiver<Vec<NodeStatus>>,
        orders: mpsc::Sender<Order>,
    ) -> Arc<Self> {
        let (numbers, sandbox) = (Mutex::default(), OnceLock::new());
        let slots = Arc::new(Semaphore::new(PARTIES_MAX));
        Arc::new(Self { host, switches, nodes, numbers, sandbox, orders, slots })
    }

    pub(in crate::cli::demo) fn router(self: Arc<Self>) -> Router {
        Router::new()
            .route(SANDBOX_PATH, get(show))
            .route(SCRIPTS_PATH, post(play))
            .with_state(self)
    }

    /// The REST of the node that has run longest.
    pub(super) fn client(&self) -> Result<Client, Error> {
        let first = running(&self.nodes).into_iter().next();
        first.map(|node| node.client).ok_or(Error::Demo("no node is running".into()))
    }

    /// Has the demo's main loop kill or restart a node.
    pub(super) async fn order(&self, node: &str, action: Action) -> Result<(), Error> {
        let ending = || Error::Demo("the demo is ending".into());
        let (done, outcome) = oneshot::channel();
        let order = Order { node: node.to_owned(), action, done };
        self.orders.send(order).await.map_err(|_| ending())?;
        outcome.await.map_err(|_| ending())?
    }

    /// The sandbox, if the request has its API key. A web page cannot set that header.
    fn admit(&self, headers: &HeaderMap) -> Result<&Sandbox, (StatusCode, &'static str)> {
        let given = digest(&SHA256, headers.get(TOKEN_HEADER).map_or(&[], |it| it.as_bytes()));
        let has_key =
            |it: &&Sandbox| digest(&SHA256, it.api_key.as_bytes()).as_ref() == given.as_ref();
        let refusal = (StatusCode::UNAUTHORIZED, "this is not the demo's API key");
        self.sandbox.get().filter(has_key).ok_or(refusal)
    }
}

/// `GET /demo/sandbox`
async fn show(State(stage): State<Arc<Stage>>, headers: HeaderMap) -> Response {
    stage.admit(&headers).map(Json).into_response()
}

/// `POST /demo/scripts` responds with a line for each report, as it happens.
async fn play(
    State(stage): State<Arc<Stage>>,
    headers: HeaderMap,
    Json(script): Json<Script>,
) -> Response {
    let sandbox = match stage.admit(&headers) {
        Ok(sandbox) => sandbox.clone(),
        Err(refusal) => return refusal.into_response(),
    };
    let Ok(slot) = stage.slots.clone().try_acquire_owned() else {
        let why = format!("the demo already has {PARTIES_MAX} scripted calls");
        return (StatusCode::TOO_MANY_REQUESTS, why).into_response();
    };
    let (reports, receiver) = mpsc::channel(REPORTS_MAX);
    // A task of its own, so that the party hangs up if the command is interrupted.
    tokio::spawn(async move {
        Box::pin(party::play(&stage, &sandbox, script, reports)).await;
        drop(slot);
    });
    let lines = unfold(receiver, |mut receiver| async move {
        let line = serde_json::to_string(&receiver.recv().await?).ok()? + "\n";
        Some((Ok::<_, Infallible>(line), receiver))
    });
    Body::from_stream(lines).into_response()
}
