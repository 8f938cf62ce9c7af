//! `DELETE /v2/databases/{database}/documents/{document}/history`

use std::sync::Arc;

use axum::extract::State;
use axum::http::{Method, StatusCode};
use fipple_crdt::Erasure;
use fipple_services::runtime::http::idempotency::NoKey;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::path::Names;
use fipple_services::runtime::http::route::{Content, Route, route};
use fipple_services::runtime::state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/databases/{database}/documents/{document}/history";
    vec![
        route(Method::DELETE, path, erase, "Erase the earlier versions of a document on all nodes")
            .describe(
                "Answers 409 `not_acknowledged` until every node that keeps the document has its \
                 latest change. The node then asks them, so try again after a second.",
            )
            .returns(Content::Data("Deleted"))
            .errors(&[400, 404, 409, 429, 503]),
    ]
}

async fn erase(
    State(state): State<Arc<ApiState>>,
    Names((database, document)): Names<(String, String)>,
    _: NoKey,
) -> Result<Success, Failure> {
    let (code, reason) = match state.documents.erase_history(&database, &document).await? {
        Erasure::Done(_) => return Success::ok(&()),
        Erasure::NotAcknowledged => (
            "not_acknowledged",
            "a member has not confirmed its latest change. Start or remove the members that are \
             down, and ask a node that keeps the whole database",
        ),
        Erasure::OldFormat => ("old_format", "run `fipple docs upgrade` first"),
        Erasure::TooLong => {
            ("history_too_long", "it is too long to erase at once. Edit the document and try again")
        }
    };
    let message = format!("Cannot erase the history of {document}: {reason}.");
    Err(Failure::new(StatusCode::CONFLICT, code, message))
}
