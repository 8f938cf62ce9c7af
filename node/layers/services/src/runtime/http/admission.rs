//! Gives each request a place before anybody reads its body.

use std::sync::Arc;

use axum::extract::{Extension, Request, State};
use axum::middleware::Next;
use axum::response::Response;
use fipple_base::fair_share::Who;
use fipple_cluster::planted::Planted;

use super::admin_key::TOKEN_HEADER;
use super::capacity::API_TURN_TIMEOUT;
use super::outcome::Failure;
use super::server::Peer;
use super::slot::{Slot, wait};
use crate::runtime::state::ApiState;

/// The paths that need no place. Their answers are short and come at once, and a monitor of a
/// busy node must not take it for dead.
const FREE: [&str; 2] = ["/health", "/ready"];

/// The layer around all routes.
pub async fn admit(
    State(state): State<Arc<ApiState>>,
    Extension(peer): Extension<Peer>,
    Extension(slot): Extension<Slot>,
    request: Request,
    next: Next,
) -> Result<Response, Failure> {
    if !FREE.contains(&request.uri().path()) {
        let who = who(&state, peer, &request);
        slot.hold(wait(&state.places.requests, who, API_TURN_TIMEOUT).await?);
    }
    Ok(next.run(request).await)
}

/// Who sends a request, as far as its headers prove it. An account is only known later.
fn who(state: &ApiState, peer: Peer, request: &Request) -> Who {
    if state.host.bugs().has(Planted::NoReserve) {
        return Who::Operator;
    }
    let token = request.headers().get(TOKEN_HEADER);
    if token.is_some_and(|token| state.admin_key.matches(token.as_bytes())) {
        Who::Operator
    } else if request.uri().path() == "/fetch" && state.phones.switch(request.headers()).is_some() {
        Who::Switch
    } else {
        Who::at(peer.address.ip())
    }
}
