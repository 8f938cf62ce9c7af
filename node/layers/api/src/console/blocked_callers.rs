//! `/v2/accounts/{account_id}/blocked_callers`: single numbers on the account's blacklists.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_rest::console::BlockedCaller;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{RECEPTION, Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    let all = "/v2/accounts/{account_id}/blocked_callers";
    let one = &format!("{all}/{{number}}");
    let routes = [
        account_route(Method::GET, all, AccountAdmin, list, "List the blocked callers"),
        account_route(Method::PUT, one, AccountAdmin, |it| set(it, true), "Block a caller")
            .describe("The number `anonymous` stands for all who withhold theirs.")
            .errors(&[400]),
        account_route(Method::DELETE, one, AccountAdmin, |it| set(it, false), "Unblock a caller"),
    ];
    routes.map(|route| route.returns(List("BlockedCaller")).also_for(RECEPTION)).into()
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let all = request.state.accounts.blocked_callers(request.account()).await?;
    let all: Vec<_> = all.into_iter().map(BlockedCaller).collect();
    Ok(Success::ok(&all)?.into_response())
}

async fn set(request: AccountRequest, is_blocked: bool) -> Result<Response, Failure> {
    let requester = request.requester()?;
    let number = request.param("number")?;
    request.state.accounts.block(&requester, request.account(), (number, is_blocked)).await?;
    list(request).await
}
