//! Several carriers at once.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_rest::crossbar::{Carriers, NewCarriers};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::{Route, account_route};

use super::below;

pub(super) fn routes() -> Vec<Route> {
    let path = below("resources/collection");
    vec![
        account_route(Method::PUT, &path, AccountAdmin, create, "Create several carriers")
            .describe("`data` is a list. If one carrier is invalid, those before it stay.")
            .takes("NewCarriers")
            .creates("Carriers"),
    ]
}

/// `PUT /v2/accounts/{account_id}/resources/collection`
async fn create(request: AccountRequest) -> Result<Response, Failure> {
    let carriers = NewCarriers(request.list()?);
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let (rights, account, kind) = (request.rights()?, request.account(), kind("resources")?);
    let mut created = Vec::new();
    for carrier in carriers.0 {
        let shown = accounts.create(&requester, rights, account, kind, None, carrier).await?;
        created.push(shown.data);
    }
    Ok(Success::ok(&Carriers(created))?.status(StatusCode::CREATED).into_response())
}
