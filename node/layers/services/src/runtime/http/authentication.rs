//! Asks for the admin key, or the session of an operator, before the routes that need it.

use std::sync::Arc;

use axum::extract::{Extension, Request, State};
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::{Caller, Rejection};

use super::admin_key::TOKEN_HEADER;
use super::cookie::Browser;
use super::outcome::Failure;
use super::server::Peer;
use crate::runtime::state::ApiState;

/// The layer around all routes that need the admin key.
pub async fn require_admin_key(
    State(state): State<Arc<ApiState>>,
    Extension(peer): Extension<Peer>,
    request: Request,
    next: Next,
) -> Response {
    let token = request.headers().get(TOKEN_HEADER);
    if token.is_some_and(|token| state.admin_key.matches(token.as_bytes())) {
        return next.run(request).await;
    }
    let browser = Browser { headers: request.headers(), is_encrypted: peer.is_encrypted };
    if let Some(session) = browser.token().filter(|_| token.is_none()).map(str::to_owned) {
        return match state.accounts.authenticate(&session).await {
            Ok(Caller::Operator) => next.run(request).await,
            Ok(Caller::Member(_)) => Failure::from(Rejection::Forbidden).into_response(),
            Err(error) => Failure::from(error).into_response(),
        };
    }
    let problem = match token {
        Some(_) => "The key in X-Auth-Token is not the admin key of this node",
        None => "Not authenticated",
    };
    let message = format!(
        "{problem}. Send the node's admin key in the header X-Auth-Token. The key is in the file \
         admin.key in the node's data directory; each node has its own."
    );
    Failure::new(StatusCode::UNAUTHORIZED, "unauthorized", message).into_response()
}
