//! `/v2/cluster/conflicts`: values that must be unique but are in several documents.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use fipple_rest::administration::Resolution;
use fipple_rest::operator::{Claimant, Conflict, ResolvedConflict};
use fipple_services::runtime::http::body::Data;
use fipple_services::runtime::http::idempotency::NoKey;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Content::{self, List};
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::state::ApiState;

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

/// `GET /v2/cluster/conflicts`
async fn conflicts(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let claimant = |fipple_crdt::Claimant { database, document, since_ms }| {
        let since_ms = Some(since_ms).filter(|since_ms| *since_ms < u64::MAX);
        Claimant { database, document, since_ms }
    };
    let entries = state.documents.conflicts().await?.into_iter().map(
        |fipple_crdt::Conflict { index, value, claimants }| Conflict {
            index,
            value,
            documents: claimants.into_iter().map(claimant).collect(),
        },
    );
    Success::ok(&entries.collect::<Vec<_>>())
}

/// `POST /v2/cluster/conflicts`
async fn resolve(
    State(state): State<Arc<ApiState>>,
    _: NoKey,
    Data(Resolution { index, value, database, document }): Data<Resolution>,
) -> Result<Success, Failure> {
    let changed = state.documents.resolve(&index, &value, &database, &document).await?;
    Success::ok(&ResolvedConflict { taken_from: changed.into_iter().map(Into::into).collect() })
}
