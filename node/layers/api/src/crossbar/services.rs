//! How much an account has and may have, in the form of Kazoo's Crossbar.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::types::{Naming, TYPES};
use fipple_rest::crossbar::Services;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use serde_json::Map;

use super::below;

/// How far documents are counted: far more than the phones of a large company.
const COUNTED_MAX: usize = 100_000;

pub(super) fn routes() -> Vec<Route> {
    let route = |path: &str| {
        account_route(
            Method::GET,
            &below(path),
            AccountAdmin,
            services,
            "Count what the account has, and show how much it may have",
        )
        .describe("An admin of the account above sets the limits: `quantities` in `limits`.")
        .returns(Data("Services"))
    };
    vec![route("services"), route("services/summary")]
}

/// `GET /v2/accounts/{account_id}/services` and `/summary`
async fn services(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, account) = (&request.state.accounts, request.account());
    let mut quantities = Map::new();
    for kind in TYPES.iter().filter(|kind| matches!(kind.naming, Naming::Random | Naming::Number)) {
        let count = accounts.count(account, kind, COUNTED_MAX).await?;
        quantities.insert(kind.collection.to_owned(), count.into());
    }
    let services = Services { quantities, maximums: accounts.most(account).await? };
    Ok(Success::ok(&services)?.into_response())
}
