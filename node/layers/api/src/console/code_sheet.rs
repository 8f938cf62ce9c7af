//! `GET /v2/accounts/{account_id}/star_codes`: what employees may know about the star codes.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::Callflow;
use fipple_rest::console::ListedStarCode;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountUser;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_store::documents::{TYPE_INDEX, database_of};

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/star_codes";
    let route = account_route(Method::GET, path, AccountUser, list, "List the star codes");
    vec![route.returns(List("ListedStarCode"))]
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    request.rights()?;
    let database = database_of(request.account());
    let all = request.state.documents.find_all(&database, TYPE_INDEX, "callflow").await?;
    let callflows: Vec<_> = all.iter().map(|entry| entry.fields()).collect();
    let codes: Vec<_> = callflows.iter().map(Callflow).filter_map(listed).collect();
    Ok(Success::ok(&codes)?.into_response())
}

/// Without the step's settings, which can have PINs and private numbers.
fn listed(callflow: Callflow<'_>) -> Option<ListedStarCode<'_>> {
    let (step, is_feature) = (callflow.first_step()?, callflow.feature_code().is_some());
    let is_code = |it: &&str| is_feature || it.trim_start_matches(['^', '\\']).starts_with('*');
    let [numbers, patterns] =
        [callflow.numbers(), callflow.patterns()].map(|all| Vec::from_iter(all.filter(is_code)));
    (!numbers.is_empty() || !patterns.is_empty()).then(|| ListedStarCode {
        name: callflow.name(),
        numbers,
        patterns,
        is_feature,
        module: step.module(),
        action: step.data().action(),
    })
}
