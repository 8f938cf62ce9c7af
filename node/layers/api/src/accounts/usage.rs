//! What uses a document, and which references of an account lead nowhere.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::Place;
use fipple_pbx::accounts::types::{ACCOUNT, Naming, TYPES, Type};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, account_route};

pub(crate) fn routes() -> Vec<Route> {
    let kinds = TYPES.iter().filter(|kind| matches!(kind.naming, Naming::Random | Naming::Number));
    let of_kinds = kinds.filter(|kind| kind.name != ACCOUNT).map(|kind| {
        let path = format!("/v2/accounts/{{account_id}}/{}/{{id}}/used_by", kind.collection);
        let summary = format!("List what uses {}", kind.one);
        account_route(Method::GET, &path, AccountAdmin, move |it| used_by(it, kind), summary)
    });
    let path = "/v2/accounts/{account_id}/dangling_references";
    let summary = "List the references to documents and extensions that do not exist";
    let all = of_kinds.chain([account_route(Method::GET, path, AccountAdmin, dangling, summary)]);
    all.map(|route| route.returns(List("Usage"))).collect()
}

async fn used_by(request: AccountRequest, kind: &'static Type) -> Result<Response, Failure> {
    let (accounts, place) = (&request.state.accounts, request.place(kind));
    let id = match kind.naming {
        Naming::Number => accounts.number_meant(place.account, place.id).await?,
        _ => place.id.to_owned(),
    };
    let place = Place { id: &id, ..place };
    accounts.stored(request.rights()?, place).await?;
    Ok(Success::ok(&accounts.used_by(place).await?)?.into_response())
}

async fn dangling(request: AccountRequest) -> Result<Response, Failure> {
    let found = request.state.accounts.dangling_in(request.account()).await?;
    Ok(Success::ok(&found)?.into_response())
}
