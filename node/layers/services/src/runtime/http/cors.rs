//! Lets web pages from other origins use the API, if the operator allows them (CORS).

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE, ACCESS_CONTROL_REQUEST_METHOD, ORIGIN,
    VARY,
};
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use crate::runtime::state::ApiState;

/// The request headers that a page may send.
const REQUEST_HEADERS: &str = "authorization, content-type, idempotency-key, if-match, \
                               if-none-match, x-auth-token, x-request-id";

/// The response headers that a page may read.
const RESPONSE_HEADERS: &str = "etag, retry-after, x-request-id";

/// Whether a call button needs this path. Any page can have one.
fn is_for_call_buttons(path: &str) -> bool {
    let is_visit = path.split('/').nth(4) == Some("call_buttons") && path.ends_with("/visit");
    cfg!(feature = "server") && (is_visit || path.starts_with("/console/sip/"))
}

/// Tells browsers which origins may read responses. This protects nothing: requests are
/// authenticated with keys and tokens, and the cookie of the console counts for no other origin.
pub async fn allow(State(state): State<Arc<ApiState>>, request: Request, next: Next) -> Response {
    let is_allowed = |origin: &&HeaderValue| {
        state.cors.iter().any(|allowed| allowed == "*" || allowed.as_bytes() == origin.as_bytes())
    };
    let Some(origin) = request.headers().get(ORIGIN).filter(is_allowed).cloned() else {
        let is_public = is_for_call_buttons(request.uri().path());
        let mut response = next.run(request).await;
        if is_public {
            response
                .headers_mut()
                .insert(ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
        }
        return response;
    };
    let is_preflight = request.method() == Method::OPTIONS
        && request.headers().contains_key(ACCESS_CONTROL_REQUEST_METHOD);
    let mut response = if is_preflight {
        let rules = [
            (ACCESS_CONTROL_ALLOW_METHODS, "GET, PUT, POST, PATCH, DELETE"),
            (ACCESS_CONTROL_ALLOW_HEADERS, REQUEST_HEADERS),
            (ACCESS_CONTROL_MAX_AGE, "600"),
        ];
        (StatusCode::NO_CONTENT, rules).into_response()
    } else {
        next.run(request).await
    };
    let headers = response.headers_mut();
    headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.insert(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static(RESPONSE_HEADERS));
    headers.insert(VARY, HeaderValue::from_static("origin"));
    response
}
