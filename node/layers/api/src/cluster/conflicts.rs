//! `/v2/cluster/conflicts`: values that must be unique but are in several documents, and deletions
//! that a concurrent edit has undone.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::Method;
use fipple_base::Error;
use fipple_pbx::accounts::undone_deletions::{Decision, Revived, UndoneDeletion};
use fipple_pbx::accounts::{Caller, Requester, Scrutiny};
use fipple_rest::administration::Resolution;
use fipple_rest::operator::{Claimant, Conflict, ResolvedConflict};
use fipple_services::runtime::http::body::Data;
use fipple_services::runtime::http::envelope::RequestId;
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
            "List unique values that are in several documents, and undone deletions",
        )
        .returns(List("Conflict"))
        .errors(&[429, 503]),
        route(
            Method::POST,
            "/v2/cluster/conflicts",
            resolve,
            "Choose the document that keeps such a value, or decide such a deletion",
        )
        .takes("Resolution")
        .returns(Content::Data("ResolvedConflict"))
        .errors(&[404, 409, 429, 503]),
    ]
}

/// `GET /v2/cluster/conflicts`
async fn conflicts(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let claimant = |fipple_crdt::Claimant { database, document, since_ms }| {
        let since_ms = Some(since_ms).filter(|since_ms| *since_ms < u64::MAX);
        Claimant { database, document, since_ms }
    };
    let values = state.documents.conflicts().await?.into_iter().map(
        |fipple_crdt::Conflict { index, value, claimants }| Conflict {
            index,
            value,
            documents: claimants.into_iter().map(claimant).collect(),
        },
    );
    let deletions = UndoneDeletion::list(&state.documents, None).await?;
    Success::ok(&values.chain(deletions.iter().map(as_conflict)).collect::<Vec<_>>())
}

pub(crate) fn as_conflict(undone: &UndoneDeletion) -> Conflict {
    let claimant = |Revived { place, .. }: &Revived| Claimant {
        database: place.database.clone(),
        document: place.document.clone(),
        since_ms: place.deleted_at_ms,
    };
    Conflict {
        index: Conflict::DELETION.to_owned(),
        value: undone.name.clone(),
        documents: undone.documents().map(claimant).collect(),
    }
}

/// `POST /v2/cluster/conflicts`
async fn resolve(
    State(state): State<Arc<ApiState>>,
    Extension(RequestId(request_id)): Extension<RequestId>,
    _: NoKey,
    Data(Resolution { index, value, database, document }): Data<Resolution>,
) -> Result<Success, Failure> {
    if index != Conflict::DELETION {
        let changed = state.documents.resolve(&index, &value, &database, &document).await?;
        let taken_from = changed.into_iter().map(Into::into).collect();
        return Success::ok(&ResolvedConflict { taken_from });
    }
    let requester = Requester {
        caller: Caller::Operator,
        operator: None,
        request_id,
        address: String::new(),
        scrutiny: Scrutiny::default(),
    };
    let undone = state.accounts.undone_deletion(&database, &document).await?;
    decide(&state, &requester, &undone, &value).await
}

/// `word` is `keep` or `delete`.
pub(crate) async fn decide(
    state: &ApiState,
    requester: &Requester,
    undone: &UndoneDeletion,
    word: &str,
) -> Result<Success, Failure> {
    let decision = match word {
        "keep" => Decision::Keep,
        "delete" => Decision::Delete,
        _ => {
            let why = format!("the value for a deletion is `keep` or `delete`, not {word:?}");
            return Err(Error::Usage(why).into());
        }
    };
    state.accounts.decide_deletion(requester, undone, decision).await?;
    let deleted = undone.documents().filter(|_| decision == Decision::Delete);
    let names = |Revived { place, .. }: &Revived| [place.database.clone(), place.document.clone()];
    Success::ok(&ResolvedConflict { taken_from: deleted.map(names).collect() })
}
