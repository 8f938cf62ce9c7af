//! `PUT /v2/accounts/{account_id}/star_codes`

use axum::http::Method;
use axum::response::{IntoResponse, Response};

use super::account_request::AccountRequest;
use super::outcome::{Failure, Success};
use super::route::Access::AccountAdmin;
use super::route::Content::List;
use super::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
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
