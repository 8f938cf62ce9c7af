//! Gives every response its JSON form, and every request an ID.
//!
//! This happens in [`wrap`], the outermost layer, so that responses from axum itself, such as
//! "method not allowed", get the same form as those from handlers.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use fipple_base::hex::to_hex;
use fipple_cluster::net::Random;
use fipple_cluster::request_id;
use fipple_rest::{CrossbarFailureBody, FailureBody, SuccessBody};
use fipple_store::journal::time_text;
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

use super::outcome::{Failure, Gaps, Outcome, Success};
use crate::runtime::state::ApiState;

/// The header with the request's ID, in requests and responses.
const REQUEST_ID: &str = "x-request-id";

/// The ID of a request. Handlers find it among the request's extensions.
#[derive(Clone, Debug)]
pub struct RequestId(pub String);

/// The JSON of a response.
#[derive(Serialize)]
struct Envelope<'a> {
    #[serde(flatten)]
    body: Body<'a>,
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    gaps: Option<&'a Gaps>,
    #[serde(skip_serializing_if = "Option::is_none")]
    messages: Option<Value>,
    /// The message, with flags in place of headers and without requests.
    #[serde(skip_serializing_if = "Option::is_none")]
    command_line: Option<&'a str>,
    #[serde(flatten)]
    extra: Option<&'a Map<String, Value>>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Body<'a> {
    Success(SuccessBody<'a, &'a RawValue>),
    Failure(FailureBody<'a>),
    CrossbarFailure(CrossbarFailureBody<'a>),
}

/// The outermost layer: gives the request an ID, turns the outcome into JSON, counts and logs it.
pub async fn wrap(
    State(state): State<Arc<ApiState>>,
    mut request: Request,
    next: Next,
) -> Response {
    let started_at = tokio::time::Instant::now();
    let id = id_of(request.headers(), &*state.host.random);
    let (method, path) = (request.method().clone(), request.uri().path().to_owned());
    #[cfg(feature = "server")]
    let wants_codes = prefers(request.headers(), "message-codes");
    let is_command = prefers(request.headers(), "command-line");
    request.extensions_mut().insert(RequestId(id.clone()));
    let mut response = request_id::done_for(Some(id.clone()), next.run(request)).await;
    let mut failure = None;
    if let Some(outcome) = response.extensions_mut().remove::<Outcome>() {
        let headers = std::mem::take(response.headers_mut());
        #[cfg(feature = "server")]
        let messages = wants_codes.then(|| super::messages::of(&outcome));
        #[cfg(not(feature = "server"))]
        let messages = None;
        response = match &outcome {
            Outcome::Success(success) => render_success(success, &id, messages),
            Outcome::Failure(reason) => {
                failure = Some(reason.code);
                render_failure(reason, &id, messages, is_command)
            }
        };
        // axum has listed the allowed methods if it refused this one, and a login sets a cookie.
        let kept = [Some(header::ALLOW), Some(header::SET_COOKIE)];
        response.headers_mut().extend(headers.into_iter().filter(|(name, _)| kept.contains(name)));
    }
    if let Ok(value) = HeaderValue::from_str(&id) {
        response.headers_mut().insert(REQUEST_ID, value);
    }
    let status = response.status();
    state.metrics.observe(status, started_at.elapsed());
    if status.is_server_error() {
        tracing::warn!(id, %method, path, status = status.as_u16(), failure, "request failed");
    } else {
        tracing::debug!(id, %method, path, status = status.as_u16(), failure, "request");
    }
    response
}

fn prefers(headers: &HeaderMap, wanted: &str) -> bool {
    let preferences = headers.get_all("prefer").iter().filter_map(|line| line.to_str().ok());
    preferences.flat_map(|line| line.split(',')).any(|one| one.trim() == wanted)
}

/// Adds the fields that every response of Kazoo's Crossbar has.
pub fn as_in_crossbar(state: &ApiState, token: Option<String>, mut response: Response) -> Response {
    if let Some(Outcome::Success(success)) = response.extensions_mut().get_mut::<Outcome>() {
        let now = time_text(state.host.clock.unix_ms());
        let fields = &mut success.fields;
        fields.auth_token = fields.auth_token.take().or(token);
        fields.node = Some(state.cluster.local().to_string());
        fields.timestamp = Some(now.trim_end_matches('Z').to_owned());
        fields.version = Some(env!("CARGO_PKG_VERSION"));
    }
    response
}

fn render_success(success: &Success, id: &str, messages: Option<Value>) -> Response {
    let envelope = Envelope {
        body: Body::Success(SuccessBody {
            data: &success.data,
            request_id: id,
            status: "success",
            fields: &success.fields,
        }),
        gaps: success.gaps.as_ref(),
        command_line: None,
        messages,
        extra: Some(&success.extra),
    };
    let mut response = (success.status, to_json(&envelope)).into_response();
    let tag = success.fields.revision.as_ref().map(|revision| format!("\"{revision}\""));
    if let Some(tag) = tag.and_then(|tag| HeaderValue::try_from(tag).ok()) {
        response.headers_mut().insert(header::ETAG, tag);
    }
    response
}

fn render_failure(
    failure: &Failure,
    id: &str,
    messages: Option<Value>,
    is_command: bool,
) -> Response {
    let sentence = json!({ "message": failure.message });
    let body = if failure.is_crossbar {
        Body::CrossbarFailure(CrossbarFailureBody {
            data: failure.data.as_ref().unwrap_or(&sentence),
            request_id: id,
            status: "error",
            message: failure.code,
            error: failure.status.as_str(),
        })
    } else {
        Body::Failure(FailureBody {
            data: failure.data.as_ref(),
            request_id: id,
            status: "error",
            message: &failure.message,
            error: failure.code,
        })
    };
    let envelope = Envelope {
        body,
        gaps: None,
        command_line: is_command
            .then(|| failure.for_commands.as_deref().unwrap_or(&failure.message)),
        messages,
        extra: None,
    };
    let mut response = (failure.status, to_json(&envelope)).into_response();
    if let Some(seconds) = failure.retry_after_seconds {
        response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(seconds));
    }
    response
}

fn to_json(envelope: &Envelope<'_>) -> impl IntoResponse + use<> {
    // Strings and finished JSON always serialize.
    let body = serde_json::to_vec(envelope).unwrap_or_default();
    ([(header::CONTENT_TYPE, "application/json")], body)
}

/// The ID that the client sent, if it is safe to log, or else a new one.
fn id_of(headers: &HeaderMap, random: &dyn Random) -> String {
    let given = headers.get(REQUEST_ID).and_then(|id| id.to_str().ok());
    if let Some(id) = given.filter(|id| request_id::is_fit(id)) {
        return id.to_owned();
    }
    let mut bytes = [0; 16];
    // Without randomness all requests share one ID, which is no reason to refuse them.
    let _without_randomness = random.fill(&mut bytes);
    to_hex(&bytes)
}

#[cfg(test)]
mod tests {
    use std::io;

    use fipple_cluster::request_id::API_REQUEST_ID_MAX_BYTES;

    use super::*;

    struct Counting;

    impl Random for Counting {
        fn fill(&self, bytes: &mut [u8]) -> io::Result<()> {
            bytes.iter_mut().zip(0..).for_each(|(byte, value)| *byte = value);
            Ok(())
        }
    }

    #[tokio::test]
    async fn the_command_line_reads_the_fields_next_to_data() {
        let read = async |response: Response| {
            let body = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
            fipple_rest::read::<fipple_rest::Envelope>(&serde_json::from_slice(&body).unwrap())
                .unwrap()
        };
        let unanswered = vec![fipple_rest::UnansweredNode { id: "1".into(), name: None }];
        let success = Success::ok(&()).unwrap().revision("r".into()).next(Some("n".into()));
        let page =
            read(render_success(&success.gaps(Gaps { unanswered, truncated: true }), "", None))
                .await;
        assert_eq!((page.revision.as_deref(), page.next.as_deref()), (Some("r"), Some("n")));
        assert_eq!((page.unanswered.len(), page.truncated), (1, true));
        let failure = Failure::new(axum::http::StatusCode::CONFLICT, "conflict", "No.");
        assert_eq!(
            read(render_failure(&failure, "", None, false)).await.message.as_deref(),
            Some("No.")
        );
    }

    #[test]
    fn only_request_ids_that_are_safe_to_log_are_accepted() {
        let id_for = |sent: &str| {
            let value = HeaderValue::from_bytes(sent.as_bytes()).unwrap();
            let name = header::HeaderName::from_static(REQUEST_ID);
            id_of(&HeaderMap::from_iter([(name, value)]), &Counting)
        };
        assert_eq!(id_for("4bf92f35-77b3.4d_a6"), "4bf92f35-77b3.4d_a6");
        let too_long = "x".repeat(API_REQUEST_ID_MAX_BYTES + 1);
        for unsafe_id in ["", "a b", "a\tb", "\"", "\u{e9}", &too_long] {
            assert_eq!(id_for(unsafe_id), "000102030405060708090a0b0c0d0e0f", "{unsafe_id:?}");
        }
    }
}
