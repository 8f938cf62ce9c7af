//! `/v2/accounts/{account_id}/example`: an example company to start from.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success, to_the_end};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/example";
    vec![
        account_route(Method::PUT, path, AccountAdmin, add, "Add an example company")
            .describe(
                "A main number with hours, holidays, night service, a menu, a group, a queue and a \
                 mailbox. If anything is refused, nothing is added.",
            )
            .takes("Example")
            .creates("callflows"),
    ]
}

async fn add(request: AccountRequest) -> Result<Response, Failure> {
    to_the_end(async move {
        let (accounts, requester) = (&request.state.accounts, request.requester()?);
        let callflow = accounts.add_example(&requester, request.account(), request.data()?).await?;
        Ok(Success::ok(&callflow)?.status(StatusCode::CREATED).into_response())
    })
    .await
}
