//! Failures in Twilio's form.

use axum::Json;
use axum::http::header::{RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_services::runtime::http::outcome::Failure;
use serde_json::{Value, json};

/// Twilio's codes for a call's wrong fields.
const OF_FIELDS: [(&str, u32); 5] = [
    ("To", 21_211),
    ("From", 21_212),
    ("Url", 21_205),
    ("FallbackUrl", 21_205),
    ("StatusCallback", 21_609),
];

/// A wrong request for which Twilio has no code of its own.
pub(super) fn wrong(message: String) -> Failure {
    with_code("20001", message)
}

/// One for which it has.
pub(super) fn with_code(code: &'static str, message: String) -> Failure {
    Failure::new(StatusCode::BAD_REQUEST, code, message)
}

/// The response, with the nearest of Twilio's codes.
pub(crate) fn response(failure: Failure) -> Response {
    let problem = failure.data.as_ref().and_then(first_problem);
    let field = problem.as_ref().map(|(field, _)| field.as_str());
    let of_field = OF_FIELDS.iter().find(|(name, _)| Some(*name) == field).map(|(_, code)| *code);
    let (status, code) = match (failure.status, failure.code) {
        (_, "not_in_progress") => (StatusCode::BAD_REQUEST, 21_220),
        (_, "call_refused") => (StatusCode::BAD_REQUEST, 21_215),
        (status @ StatusCode::UNAUTHORIZED, _) => (status, 20_003),
        (status @ StatusCode::METHOD_NOT_ALLOWED, _) => (status, 20_004),
        (status @ StatusCode::BAD_REQUEST, code) => {
            (status, code.parse().ok().or(of_field).unwrap_or(20_001))
        }
        (status, _) => (status, 20_000 + u32::from(status.as_u16())),
    };
    let message = match status {
        StatusCode::UNAUTHORIZED => "Use the account's SID and one of its API keys.".to_owned(),
        _ => problem.map_or(failure.message, |(field, why)| format!("{field}: {why}.")),
    };
    let content = json!({
        "code": code,
        "message": message,
        "more_info": format!("https://www.twilio.com/docs/errors/{code}"),
        "status": status.as_u16(),
    });
    let mut response = (status, Json(content)).into_response();
    let headers = response.headers_mut();
    headers.extend(failure.retry_after_seconds.map(|seconds| (RETRY_AFTER, seconds.into())));
    if status == StatusCode::UNAUTHORIZED {
        // Some libraries send their credentials only after this.
        headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Basic realm=\"fipple\""));
    }
    response
}

/// The first parameter and its fault in the details of a validation error, which has
/// `{field: {rule: {message}}}`.
fn first_problem(details: &Value) -> Option<(String, &str)> {
    let (field, rules) = details.as_object()?.iter().next()?;
    let (_, problem) = rules.as_object()?.iter().next()?;
    let (_, why) = problem.as_object()?.iter().find(|(name, _)| *name == "message")?;
    let mut name = field.clone();
    name.get_mut(..1)?.make_ascii_uppercase();
    Some((name, why.as_str()?))
}
