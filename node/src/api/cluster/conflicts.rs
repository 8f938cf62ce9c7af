//! `/v2/cluster/conflicts`: values that must be unique but are in several documents.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use fipple_crdt::{Claimant, Conflict};
use serde::{Deserialize, Serialize};

use crate::api::http::body::{Data, RequestData};
use crate::api::http::idempotency::NoKey;
use crate::api::http::outcome::{Failure, Success};
use crate::api::http::route::Content::{self, List};
use crate::api::http::route::{Route, route};
use crate::api::state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(
            Method::GET,
            "/v2/cluster/conflicts",
            conflicts,
            "List values that must be unique but are in several documents",
        )
        .returns(List("Conflict"))
        .errors(&[429, 503]),
        route(
            Method::POST,
            "/v2/cluster/conflicts",
            resolve,
            "Choose the document that keeps such a value, and remove it from the others",
        )
        .takes("Resolution")
        .returns(Content::Data("ResolvedConflict"))
        .errors(&[409, 429, 503]),
    ]
}

/// A value that must be unique but is in several documents.
#[derive(Serialize)]
struct ConflictEntry {
    index: String,
    value: String,
    /// The documents with this value. Only the first one uses it.
    documents: Vec<ClaimantEntry>,
}

#[derive(Serialize)]
struct ClaimantEntry {
    database: String,
    document: String,
    /// `None` if the node that wrote the value did not know the time.
    since_ms: Option<u64>,
}

/// `GET /v2/cluster/conflicts`
async fn conflicts(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let claimant = |Claimant { database, document, since_ms }: Claimant| {
        let since_ms = Some(since_ms).filter(|since_ms| *since_ms < u64::MAX);
        ClaimantEntry { database, document, since_ms }
    };
    let entries = state.documents.conflicts().await?.into_iter().map(
        |Conflict { index, value, claimants }| ConflictEntry {
            index,
            value,
            documents: claimants.into_iter().map(claimant).collect(),
        },
    );
    Success::ok(&entries.collect::<Vec<_>>())
}

/// Says which document keeps a value that several documents have.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Resolution {
    index: String,
    value: String,
    database: String,
    document: String,
}

impl RequestData for Resolution {
    const EXAMPLE: &'static str = concat!(
        r#"{"data":{"index":"number","value":"100","#,
        r#""database":"account.1","document":"reception"}}"#
    );
}

/// `POST /v2/cluster/conflicts`
async fn resolve(
    State(state): State<Arc<ApiState>>,
    _: NoKey,
    Data(Resolution { index, value, database, document }): Data<Resolution>,
) -> Result<Success, Failure> {
    let changed = state.documents.resolve(&index, &value, &database, &document).await?;
    let changed =
        changed.into_iter().map(|(database, document)| serde_json::json!([database, document]));
    Success::ok(&serde_json::json!({ "taken_from": changed.collect::<Vec<_>>() }))
}
