//! The branding of Monster UI: which company's name users see at a domain.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::types::WHITELABEL;
use fipple_pbx::accounts::{Place, Rejection, Rights};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser, Open};
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};

use super::below;
use crate::accounts::handlers;

pub(super) fn routes() -> Vec<Route> {
    let route = |method: Method, path: &str, summary: &str| {
        let route = account_route(method.clone(), &below(path), AccountAdmin, change, summary);
        let route = route.errors(&[403, 409]);
        if method == Method::PUT {
            route.creates(WHITELABEL)
        } else {
            route.returns(Data(WHITELABEL))
        }
    };
    vec![
        account_route(
            Method::GET,
            "/v2/whitelabel/{domain}",
            Open,
            public,
            "Get the branding for the web interface with this domain",
        )
        .returns(Data(WHITELABEL)),
        route(Method::PUT, "whitelabel", "Create the branding").takes(WHITELABEL),
        route(Method::DELETE, "whitelabel", "Delete the branding"),
        route(Method::POST, "whitelabel/{domain}", "Replace the branding").takes(WHITELABEL),
        account_route(
            Method::GET,
            &below("whitelabel/{domain}"),
            AccountUser,
            get,
            "Get the branding of this domain",
        )
        .returns(Data(WHITELABEL)),
    ]
}

/// `GET /v2/whitelabel/{domain}`. Everybody sees it before the login.
async fn public(request: AccountRequest) -> Result<Response, Failure> {
    let domain = request.param("domain")?;
    let account = request.state.accounts.account_of_domain(domain).await?;
    let place = Place { account: &account, kind: kind(WHITELABEL)?, id: WHITELABEL };
    let shown = request.state.accounts.read(&Rights::All, place).await?;
    Ok(Success::ok(&shown.data)?.into_response())
}

/// Checks that the account's branding has the domain in the path.
async fn check_domain(request: &AccountRequest) -> Result<(), Failure> {
    let Some(domain) = request.optional_param("domain") else { return Ok(()) };
    let found = request.state.accounts.account_of_domain(domain).await?;
    let unknown = || Rejection::Unknown(format!("branding for {domain:?}"));
    Ok((found == request.account()).then_some(()).ok_or_else(unknown)?)
}

/// `GET /v2/accounts/{account_id}/whitelabel/{domain}`
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    check_domain(&request).await?;
    handlers::read(request, kind(WHITELABEL)?).await
}

/// `PUT`, `POST` and `DELETE` on the branding of an account.
async fn change(request: AccountRequest) -> Result<Response, Failure> {
    check_domain(&request).await?;
    let kind = kind(WHITELABEL)?;
    match request.method {
        Method::PUT => handlers::create(request, kind).await,
        Method::POST => handlers::replace(request, kind).await,
        _ => handlers::delete(request, kind).await,
    }
}
