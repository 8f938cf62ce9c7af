//! What the visitor can do beyond the console: call as a customer, and kill and restart nodes. No
//! node has these routes.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_LENGTH, CONTENT_TYPE, TRANSFER_ENCODING};
use axum::http::{StatusCode, Uri};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Json, Response};
use axum::routing::{get, post};
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::hearing::Heard;
use fipple_emulator::{SwitchHandle, Uuid};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::{Mutex, mpsc, oneshot};

use super::proxy::Proxy;
use crate::Error;
use crate::cli::demo::callers::from_customer;
use crate::cli::demo::nodes::NodeStatus;
use crate::cli::demo::office::{CALL_MAX, MAIN_NUMBER};

/// A request for the demo's main loop, which owns the processes.
pub(in crate::cli::demo) struct Order {
    pub(in crate::cli::demo) node: String,
    pub(in crate::cli::demo) action: Action,
    pub(in crate::cli::demo) done: oneshot::Sender<Result<(), Error>>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(in crate::cli::demo) enum Action {
    Kill,
    Restart,
}

struct Controls {
    proxy: Proxy,
    switch: SwitchHandle,
    orders: mpsc::Sender<Order>,
    /// The visitor's latest call. There is one at a time, for all tabs.
    call: Mutex<Option<Uuid>>,
}

type Shared = State<Arc<Controls>>;

#[derive(Serialize)]
struct Status {
    nodes: Vec<NodeStatus>,
    call: Option<Call>,
}

#[derive(Serialize)]
struct Call {
    id: String,
    state: CallState,
}

/// What the caller would hear. It comes from the switch, so it is true whichever nodes are down.
#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum CallState {
    Dialing,
    /// A prompt, or the silence after it.
    Prompt,
    Ringing,
    Waiting,
    Talking,
    Recording,
    Ended,
}

/// Why a control cannot be used right now.
struct Refusal(String);

impl<E: std::error::Error> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self(error.to_string())
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        (StatusCode::CONFLICT, Json(json!({ "message": self.0 }))).into_response()
    }
}

pub(super) fn router(proxy: Proxy, switch: SwitchHandle, orders: mpsc::Sender<Order>) -> Router {
    let controls = Arc::new(Controls { proxy, switch, orders, call: Mutex::default() });
    Router::new()
        .route("/demo/status", get(status))
        .route("/demo/call", post(dial).delete(hang_up))
        .route("/demo/call/dtmf/{digit}", post(press))
        .route("/demo/nodes/{name}/{action}", post(order))
        .route_layer(from_fn_with_state(controls.clone(), operators_only))
        .route("/console/demo/mode.js", get(mode))
        .fallback(forward)
        .with_state(controls)
}

async fn forward(State(controls): Shared, request: Request) -> Response {
    controls.proxy.forward(request).await
}

/// Replaces the module that tells the console that it is not in the demo.
async fn mode() -> impl IntoResponse {
    let headers = [(CONTENT_TYPE, "text/javascript"), (CACHE_CONTROL, "no-store")];
    (headers, "export const isDemo = true;\n")
}

/// Asks a node for something that only operators may read, with the request's headers. Nodes accept
/// the session cookie only from the console's own pages, so other web pages are refused here too.
async fn operators_only(State(controls): Shared, request: Request, next: Next) -> Response {
    let mut check = Request::new(Body::empty());
    *check.uri_mut() = Uri::from_static("/v2/operators");
    *check.headers_mut() = request.headers().clone();
    for name in [CONTENT_LENGTH, TRANSFER_ENCODING] {
        check.headers_mut().remove(name);
    }
    let verdict = controls.proxy.forward(check).await;
    if verdict.status() == StatusCode::OK { next.run(request).await } else { verdict }
}

impl Controls {
    async fn state_of(&self, uuid: &str) -> Result<CallState, Refusal> {
        let record = self.switch.record(uuid).await?.filter(|record| record.hung_up_by.is_none());
        let Some(record) = record else { return Ok(CallState::Ended) };
        Ok(match self.switch.hears(uuid).await? {
            Heard::Silence if record.answered.is_none() => CallState::Dialing,
            Heard::Silence | Heard::File(_) => CallState::Prompt,
            Heard::Ringing => CallState::Ringing,
            Heard::Company => CallState::Waiting,
            Heard::Leg(_) => CallState::Talking,
            Heard::Attention => CallState::Recording,
        })
    }

    async fn act(&self, act: Act) -> Result<(), Refusal> {
        match &*self.call.lock().await {
            Some(uuid) if self.state_of(uuid).await? != CallState::Ended => {
                Ok(self.switch.act(uuid, act).await?)
            }
            _ => Err(Refusal("you are not on a call".into())),
        }
    }
}

/// `GET /demo/status`. The other routes respond with it too.
async fn status(State(controls): Shared) -> Result<Response, Refusal> {
    let call = match &*controls.call.lock().await {
        Some(uuid) => Some(Call { id: uuid.to_string(), state: controls.state_of(uuid).await? }),
        None => None,
    };
    let status = Status { nodes: controls.proxy.nodes.borrow().clone(), call };
    Ok(([(CACHE_CONTROL, "no-store")], Json(json!({ "data": status }))).into_response())
}

/// `POST /demo/call`
async fn dial(controls: Shared) -> Result<Response, Refusal> {
    let mut latest = controls.call.lock().await;
    if let Some(uuid) = &*latest
        && controls.state_of(uuid).await? != CallState::Ended
    {
        return Err(Refusal("you are already on a call: hang up first".into()));
    }
    let mut call = from_customer("Demo visitor", "+14155550199", MAIN_NUMBER);
    call.script.push(Step::new(CALL_MAX, Act::HangsUp));
    *latest = Some(controls.switch.inbound_call(call).await?);
    drop(latest);
    status(controls).await
}

/// `DELETE /demo/call`
async fn hang_up(controls: Shared) -> Result<Response, Refusal> {
    controls.act(Act::HangsUp).await?;
    status(controls).await
}

/// `POST /demo/call/dtmf/{digit}`
async fn press(controls: Shared, Path(digit): Path<char>) -> Result<Response, Refusal> {
    if !matches!(digit, '0'..='9' | '*' | '#') {
        return Ok((StatusCode::BAD_REQUEST, "A DTMF digit is 0 to 9, * or #.").into_response());
    }
    controls.act(Act::Presses(digit.into())).await?;
    status(controls).await
}

/// `POST /demo/nodes/{name}/kill` and `POST /demo/nodes/{name}/restart`
async fn order(
    controls: Shared,
    Path((node, action)): Path<(String, Action)>,
) -> Result<Response, Refusal> {
    let ending = || Refusal("the demo is ending".into());
    let (done, outcome) = oneshot::channel();
    controls.orders.send(Order { node, action, done }).await.map_err(|_| ending())?;
    outcome.await.map_err(|_| ending())??;
    status(controls).await
}
