//! `/v2/accounts/{account_id}/number_formats`: how the console writes phone numbers.

use std::collections::BTreeMap;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_callflow::number::{Format, calling_code, formats};
use fipple_rest::console::NumberFormats;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountUser;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/number_formats";
    vec![
        account_route(Method::GET, path, AccountUser, get, "Get each country's number formats")
            .returns(Data("NumberFormats")),
    ]
}

async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let home = calling_code(&request.state.accounts.country(request.account()).await?);
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for Format { code, leading, groups, national, international, .. } in formats() {
        let layout = if code == home { national } else { international };
        all.entry(code).or_default().push([leading, groups, layout]);
    }
    Ok(Success::ok(&NumberFormats { calling_code: home, formats: all })?.into_response())
}
