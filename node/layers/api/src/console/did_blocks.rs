//! `/v2/accounts/{account_id}/did_blocks`: maps a block of DIDs to extensions.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success, to_the_end};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/did_blocks";
    vec![
        account_route(Method::PUT, path, AccountAdmin, map, "Map a block of DIDs to extensions")
            .describe(
                "Adds each DID to its extension's callflow, and sets caller IDs. If anything is \
                 refused, nothing changes. Repeat it after adding extensions.",
            )
            .takes("DidBlock")
            .returns(List("MappedDid")),
    ]
}

async fn map(request: AccountRequest) -> Result<Response, Failure> {
    to_the_end(async move {
        let (accounts, requester) = (&request.state.accounts, request.requester()?);
        let mapped = accounts.map_did_block(&requester, request.account(), request.data()?).await?;
        Ok(Success::ok(&mapped)?.into_response())
    })
    .await
}
