//! Turns the errors of other modules into HTTP: a status, a word for programs and a message.

use std::fmt::Display;
use std::io::ErrorKind;

use axum::http::StatusCode;
use fipple_base::message::{Coded, Message};
use fipple_base::{Error, message};
use fipple_pbx::accounts::Rejection;
use fipple_protocol::peer::Refusal;
use fipple_rest::account::RouteRefusal;
use serde_json::json;

use super::outcome::Failure;

/// The errors of routes outside of accounts: the status, the name of the response in
/// `/openapi.json`, and its description with the words for programs.
pub const ERRORS: [(u16, &str, &str); 9] = [
    (
        400,
        "Wrong",
        "The request is malformed: invalid_json, invalid_request, invalid_argument, invalid_path, \
         invalid_document, invalid_idempotency_key, body_incomplete",
    ),
    (401, "Unauthorized", "The key is missing or wrong: unauthorized"),
    (
        404,
        "Unknown",
        "There is no such thing: unknown_channel, unknown_call, unknown_switch, unknown_member, \
         unknown_token, unknown_document, unknown_zone; or this node does not keep it: \
         database_elsewhere",
    ),
    (408, "TooSlow", "The body took too long; nothing was done: body_too_slow"),
    (
        409,
        "Refused",
        "refused_by_switch: the command failed, and `message` has the switch's cause. Otherwise \
         nothing was done. key_reused: the key was used for another command. document_exists, \
         document_changed, value_taken, not_permitted: the document cannot be written like this. \
         Others: the cluster cannot do this now; `message` says why",
    ),
    (413, "TooLarge", "The body is too long; nothing was done: body_too_large"),
    (429, "Overloaded", "Too many requests are waiting; nothing was done: overloaded"),
    (
        503,
        "NotNow",
        "Nothing was done; try again. switch_unavailable, node_unreachable: the connection is \
         down. owner_moved, fenced: another node is taking over the call. not_understood: a node \
         on the way runs an older version. disk_failed, secrets_locked, not_ready, catching_up: \
         this node cannot do it now",
    ),
    (
        504,
        "TimedOut",
        "There was no answer in time, and the command may have run: check the channel, or repeat \
         the request with the same Idempotency-Key: timed_out",
    ),
];

/// When to try again after an error that passes by itself, such as a takeover or a reconnect.
pub const API_RETRY_AFTER_SECONDS: u32 = 1;

/// Error texts start in lower case and have no period.
pub fn sentence(error: &impl Display) -> String {
    Message::plain(error).sentence().value
}

/// Says that there is no `what`. The command line leaves out `rest_hint`.
pub fn missing(code: &'static str, what: &str, rest_hint: Option<&str>) -> Failure {
    let message = |what: &str| message!("there is no {0}", what);
    let whole = rest_hint.map_or_else(|| what.to_owned(), |hint| format!("{what}. {hint}"));
    Failure::coded(StatusCode::NOT_FOUND, code, message(&whole))
        .for_commands(&message(what).sentence())
}

pub fn try_again(code: &'static str, message: String) -> Failure {
    Failure::new(StatusCode::SERVICE_UNAVAILABLE, code, message)
        .retry_after(API_RETRY_AFTER_SECONDS)
}

/// Hides from an unauthenticated client why a document was not found, unless the node cannot tell.
pub fn concealed(error: impl Into<Failure>, unknown: Rejection) -> Failure {
    let failure: Failure = error.into();
    if failure.status.is_server_error() { failure } else { unknown.into() }
}

fn too_many(code: &'static str, message: String) -> Failure {
    Failure::new(StatusCode::TOO_MANY_REQUESTS, code, message).retry_after(API_RETRY_AFTER_SECONDS)
}

pub fn conflict(code: &'static str, message: String) -> Failure {
    Failure::new(StatusCode::CONFLICT, code, message)
}

fn not_found(code: &'static str, message: String) -> Failure {
    Failure::new(StatusCode::NOT_FOUND, code, message)
}

impl From<Coded<RouteRefusal>> for Failure {
    fn from(Coded { value: refusal, codes }: Coded<RouteRefusal>) -> Self {
        let message = Message { value: refusal.message, codes };
        let failure = Self::coded(StatusCode::FORBIDDEN, "call_refused", message);
        let data = json!({ "reason": refusal.code, "message": failure.message });
        failure.with(data)
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        let message = sentence(&refusal);
        match refusal {
            Refusal::UnknownChannel { channel } => missing(
                "unknown_channel",
                &format!("channel {channel}. It may have ended"),
                Some("GET /v2/channels lists all channels"),
            ),
            Refusal::UnknownSwitch { switch } => missing(
                "unknown_switch",
                &format!("switch {switch}"),
                Some("GET /v2/cluster/switches lists all switches"),
            ),
            Refusal::SwitchUnavailable { .. } => {
                try_again("switch_unavailable", format!("{message} Nothing was done."))
                    .rest_hint("GET /v2/cluster/switches shows the state of all switches.")
            }
            Refusal::SwitchRefused { .. } => conflict("refused_by_switch", message),
            Refusal::NotOwner { .. } => try_again(
                "owner_moved",
                "Another node is taking over the call. Nothing was done; try again.".to_owned(),
            ),
            Refusal::Fenced { .. } => try_again(
                "fenced",
                format!(
                    "{message} Another node has taken over the call. Nothing was done; try again."
                ),
            ),
            // Only for commands without a key: with one, the client gets a success.
            Refusal::Repeated { .. } => conflict("repeated", message),
            Refusal::KeyReused { .. } => conflict(
                "key_reused",
                format!("{message} Nothing was done; use a new key for each command."),
            ),
            Refusal::NotUnderstood { release } => try_again(
                "not_understood",
                format!(
                    "A node that still runs fipple {release} does not support this request. \
                     Upgrade that node, or try again."
                ),
            ),
            Refusal::InvalidArgument { .. } => {
                Self::new(StatusCode::BAD_REQUEST, "invalid_argument", message)
            }
            Refusal::Overloaded { .. } => too_many(
                "overloaded",
                format!("{message} Nothing was done; slow down and try again."),
            ),
            Refusal::TimedOut { .. } => {
                let naming = |key: &str| {
                    format!(
                        "{message} The command may have run: check the channel before you repeat \
                         it, or repeat it with the same {key}."
                    )
                };
                Self::new(StatusCode::GATEWAY_TIMEOUT, "timed_out", naming("Idempotency-Key"))
                    .for_commands(&naming("--key"))
            }
            Refusal::Unreachable { .. } => {
                try_again("node_unreachable", format!("{message} Nothing was done; try again."))
                    .rest_hint("GET /v2/cluster/members shows the state of all nodes.")
            }
        }
    }
}

/// The words are those of Kazoo's Crossbar.
impl From<Rejection> for Failure {
    fn from(rejection: Rejection) -> Self {
        let Message { value: message, codes } = rejection.message().sentence();
        let failure = match rejection {
            Rejection::Invalid(problems) => {
                Self::new(StatusCode::BAD_REQUEST, "invalid data", message).with(problems.to_json())
            }
            Rejection::NotAuthenticated | Rejection::WrongCredentials => {
                Self::new(StatusCode::UNAUTHORIZED, "invalid_credentials", message)
            }
            Rejection::CodeNeeded | Rejection::WrongCode => {
                Self::new(StatusCode::UNAUTHORIZED, "second_factor_required", message)
            }
            Rejection::Forbidden | Rejection::ForAccountAbove => {
                Self::new(StatusCode::FORBIDDEN, "forbidden", message)
            }
            Rejection::LimitReached { .. } => {
                Self::new(StatusCode::FORBIDDEN, "limit_reached", message)
            }
            Rejection::DiskNearlyFull => Self::new(StatusCode::FORBIDDEN, "disk_full", message),
            Rejection::Unknown(_) => not_found("bad_identifier", message),
            Rejection::Changed { requested, existing, revision } => {
                let versions = json!({
                    "message": message,
                    "requested": requested,
                    "existing": existing,
                    "revision": revision,
                });
                conflict("datastore_conflict", message).with(versions).for_commands(
                    "The document has changed since you read it: read it again, and send its new \
                     revision in --revision.",
                )
            }
            Rejection::Exists(_) => conflict("datastore_conflict", message),
            Rejection::HasDescendants => conflict("account_has_descendants", message),
            Rejection::TooManyRequests => too_many("too_many_requests", message),
            Rejection::Elsewhere => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "datastore_missing", message)
            }
            Rejection::ClockUnknown => try_again("clock_unknown", message),
        };
        Self { codes, ..failure }
    }
}

impl From<fipple_crdt::Error> for Failure {
    fn from(error: fipple_crdt::Error) -> Self {
        use fipple_crdt::Error;
        let message = sentence(&error);
        match error {
            Error::NotFound { .. } => not_found("unknown_document", message),
            Error::AlreadyExists { .. } => conflict("document_exists", message)
                .rest_hint("POST replaces it, PATCH changes some of its fields."),
            Error::Changed { .. } => conflict(
                "document_changed",
                format!("{message} Nothing was written; read the document again."),
            ),
            Error::Taken { .. } => {
                conflict("value_taken", format!("{message} Nothing was written."))
            }
            Error::AuthorNotPermitted { database, .. } => conflict(
                "not_permitted",
                format!(
                    "This node may not write in database {database}, because an edge can only \
                     write in the databases of its zone. Ask a full member."
                ),
            ),
            Error::InvalidName { .. } | Error::InvalidDocument { .. } => {
                Self::new(StatusCode::BAD_REQUEST, "invalid_document", message)
            }
            Error::Storage { .. }
            | Error::WritesRefused { .. }
            | Error::DamagedStore { .. }
            | Error::DamagedRecord { .. } => {
                try_again("disk_failed", format!("{message} Ask another node, or try again."))
            }
            _ => Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", message),
        }
    }
}

impl From<fipple_cluster::Error> for Failure {
    fn from(error: fipple_cluster::Error) -> Self {
        Error::from(error).into()
    }
}

impl From<Coded<Error>> for Failure {
    fn from(error: Coded<Error>) -> Self {
        let mut codes = Message { value: error.to_string(), codes: error.codes }.sentence().codes;
        let failure = Self::from(error.value);
        codes.include(&failure.codes);
        Self { codes, ..failure }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let message = sentence(&error);
        match error {
            Error::Refused(refusal) => refusal.into(),
            Error::Rejected(rejection) => rejection.into(),
            Error::Documents(error) => error.into(),
            Error::StoreBusy => too_many("overloaded", message),
            Error::Io { source, .. } if source.kind() == ErrorKind::StorageFull => {
                try_again("disk_failed", format!("{message} Ask another node, or try again."))
            }
            Error::Leaving => try_again("not_ready", message),
            Error::CatchingUp => try_again("catching_up", message),
            Error::NoAnswer => try_again("node_unreachable", message),
            Error::SecretsLocked => try_again("secrets_locked", message),
            Error::NotKept { .. } | Error::NotAllKept { .. } => {
                not_found("database_elsewhere", message)
            }
            Error::Usage(_) => conflict("refused", message),
            Error::Certificate { .. } => conflict("no_authority", message),
            Error::NotDecided(_) => conflict("not_decided", message),
            // These may start with the name of a file or a setting.
            Error::Configuration { .. } => {
                Self::new(StatusCode::BAD_REQUEST, "invalid_request", error.to_string())
            }
            _ => {
                let Message { value, codes } = error.message();
                Self { codes, ..Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", value) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use fipple_protocol::NodeId;

    use super::*;

    /// One of each kind, with its status and its word for programs.
    fn refusals() -> Vec<(Refusal, u16, &'static str)> {
        let detail = || "why".to_owned();
        vec![
            (Refusal::UnknownChannel { channel: detail() }, 404, "unknown_channel"),
            (Refusal::UnknownSwitch { switch: detail() }, 404, "unknown_switch"),
            (
                Refusal::SwitchUnavailable { switch: detail(), detail: detail() },
                503,
                "switch_unavailable",
            ),
            (Refusal::SwitchRefused { reply: detail() }, 409, "refused_by_switch"),
            (Refusal::NotOwner { owner: None }, 503, "owner_moved"),
            (Refusal::Fenced { call: detail(), epoch: 3, current: 4 }, 503, "fenced"),
            (Refusal::Repeated { id: 7, started: None }, 409, "repeated"),
            (Refusal::KeyReused { id: 7 }, 409, "key_reused"),
            (Refusal::NotUnderstood { release: detail() }, 503, "not_understood"),
            (Refusal::InvalidArgument { detail: detail() }, 400, "invalid_argument"),
            (Refusal::Overloaded { detail: detail() }, 429, "overloaded"),
            (Refusal::TimedOut { detail: detail() }, 504, "timed_out"),
            (
                Refusal::Unreachable { node: NodeId::from_bytes([7; 16]), detail: detail() },
                503,
                "node_unreachable",
            ),
        ]
    }

    #[test]
    fn the_command_line_gets_no_requests_or_headers() {
        for (refusal, ..) in refusals() {
            let failure = Failure::from(refusal);
            let shown = failure.for_commands.as_deref().unwrap_or(&failure.message);
            assert!(!shown.contains("GET /") && !shown.contains("Idempotency-Key"), "{shown}");
        }
    }

    #[test]
    fn every_refusal_has_a_status_and_a_word_of_its_own() {
        for (refusal, status, code) in refusals() {
            let failure = Failure::from(refusal);
            assert_eq!((failure.status.as_u16(), failure.code), (status, code));
            assert_eq!(
                failure.retry_after_seconds.is_some(),
                status == 503 || status == 429,
                "{code}"
            );
        }
    }

    #[test]
    fn every_refusal_is_described_with_its_word_and_status() {
        // A client never sees `repeated`: with a key, it gets a success.
        let refusals = refusals().into_iter().filter(|(_, _, code)| *code != "repeated");
        for (refusal, status, code) in refusals {
            let is_described = |(described, _, description): &(u16, &str, &str)| {
                *described == status && description.contains(code)
            };
            assert!(ERRORS.iter().any(is_described), "{refusal:?}: {status} {code}");
        }
    }
}
