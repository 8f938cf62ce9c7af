//! `/v2/retention` and an account's `retention`: how long each kind of data is kept.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_crdt::{Edit, Write};
use fipple_rest::account::RetentionPeriod;
use fipple_rest::administration::NewRetention;
use fipple_store::documents::{CLUSTER_DATABASE, TYPE_INDEX, database_of};
use fipple_store::retention::Category;
use fipple_store::retention::periods::{FOREVER, RECORDING_DAYS, RETENTION};
use serde::Deserialize;
use serde_json::Map;

use crate::runtime::accounts::reach::check_above;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::body::{Data, RequestData};
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::paging::invalid;
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::{Content, Route, account_route, route};
use crate::runtime::state::ApiState;

/// As for `recording_days`.
const DAYS_MAX: u16 = 36_500;

pub(crate) fn routes() -> Vec<Route> {
    let (all, own) = ("/v2/retention", "/v2/accounts/{account_id}/retention");
    let routes = [
        route(Method::GET, all, get_all, "Get the cluster's retention periods"),
        route(Method::PATCH, all, set_all, "Change the cluster's retention periods")
            .takes("NewRetention"),
        account_route(Method::GET, own, AccountAdmin, get_own, "Get the retention periods"),
        account_route(Method::PATCH, own, AccountAdmin, set_own, "Change retention periods")
            .describe("Only an operator or a parent account sets cdrs, ledger, changes and probes.")
            .takes("NewRetention"),
    ];
    routes.map(|route| route.returns(Content::List("RetentionPeriod"))).into()
}

impl RequestData for NewRetention {
    const EXAMPLE: &'static str = r#"{"data": {"texts": 30, "ledger": 3650}}"#;
}

async fn get_all(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    show(&state, "").await
}

async fn get_own(request: AccountRequest) -> Result<Response, Failure> {
    Ok(show(&request.state, request.account()).await?.into_response())
}

async fn set_all(
    State(state): State<Arc<ApiState>>,
    Data(changes): Data<NewRetention>,
) -> Result<Success, Failure> {
    set(&state, RETENTION, changes).await?;
    show(&state, "").await
}

async fn set_own(request: AccountRequest) -> Result<Response, Failure> {
    let (changes, state, account): (NewRetention, _, _) =
        (request.data()?, &request.state, request.account());
    // The rest is the evidence for invoices and against fraud.
    if changes.0.keys().any(|kind| !kind.is_media() && *kind != Category::Texts) {
        check_above(&request)?;
    }
    let has_recordings = changes.0.contains_key(&Category::Recordings);
    set(state, &format!("{RETENTION}.{account}"), changes).await?;
    if has_recordings && recording_days(state, account).await?.is_some() {
        // It would override the new period.
        let edit = Edit::Patch(Map::from_iter([(RECORDING_DAYS.to_owned(), ().into())]));
        state.documents.write(Write::new(database_of(account), account, edit)).await?;
    }
    get_own(request).await
}

async fn set(state: &ApiState, document: &str, changes: NewRetention) -> Result<(), Failure> {
    let mut fields = Map::from_iter([(TYPE_INDEX.to_owned(), RETENTION.into())]);
    for (kind, days) in changes.0 {
        if days > Some(DAYS_MAX) {
            return Err(invalid(kind.name(), "must be at most 36500 days, or 0 for forever"));
        }
        fields.insert(kind.name().to_owned(), days.into());
    }
    let edit = if state.documents.get(CLUSTER_DATABASE, document).await?.is_some() {
        Edit::Patch(fields)
    } else {
        fields.retain(|_, days| !days.is_null());
        Edit::Create(fields)
    };
    state.documents.write(Write::new(CLUSTER_DATABASE, document, edit)).await?;
    Ok(state.retention.refresh().await?)
}

async fn recording_days(state: &ApiState, account: &str) -> Result<Option<u16>, Failure> {
    if account.is_empty() {
        return Ok(None);
    }
    let entry = state.documents.get(&database_of(account), account).await?;
    Ok(entry.and_then(|entry| u16::deserialize(entry.fields().get(RECORDING_DAYS)?).ok()))
}

async fn show(state: &ApiState, account: &str) -> Result<Success, Failure> {
    state.documents.check_complete().await?;
    if state.retention.rules().periods.lacks(account) {
        state.retention.refresh().await?;
    }
    let (rules, recording_days) = (state.retention.rules(), recording_days(state, account).await?);
    Success::ok(&Category::ALL.map(|kind| {
        let own = recording_days.filter(|_| kind == Category::Recordings).map(|it| (account, it));
        let (days, source) = match own.or_else(|| rules.periods.nearest(account, kind)) {
            Some(("", days)) => (days, "cluster"),
            Some((owner, days)) => (days, if owner == account { "account" } else { "parent" }),
            None if kind.is_media() => (FOREVER, "default"),
            None => (rules.record_days, "record_days"),
        };
        RetentionPeriod { kind: kind.name().to_owned(), days, source: source.to_owned() }
    }))
}
