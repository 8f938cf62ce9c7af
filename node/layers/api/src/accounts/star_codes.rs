//! `PUT /v2/accounts/{account_id}/star_codes`

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, account_route};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::PUT,
            "/v2/accounts/{account_id}/star_codes",
            AccountAdmin,
            add,
            "Add the usual star codes",
        )
        .describe("Existing codes are not changed.")
        .returns(List("StarCode")),
    ]
}

async fn add(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let codes = accounts.add_star_codes(&requester, request.account()).await?;
    Ok(Success::ok(&codes)?.into_response())
}
