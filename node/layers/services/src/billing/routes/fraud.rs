//! `/v2/accounts/{account_id}/fraud`: the account's fraud alarm.

use std::sync::Arc;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message::{Coded, Codes, take_codes};
use fipple_callflow::FRAUD_ALARM;
use fipple_rest::account::FraudAlarm;
use fipple_store::documents::database_of;

use crate::billing::fraud::Fraud;
use crate::runtime::accounts::reach::check_above;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::Content::Data;
use crate::runtime::http::route::{Route, account_route};

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/fraud";
    vec![
        account_route(Method::GET, path, AccountAdmin, get, "Get the fraud alarm")
            .returns(Data("FraudAlarm")),
        account_route(Method::DELETE, path, AccountAdmin, clear, "Clear the fraud alarm")
            .describe("Only an operator or a parent account can clear an alarm that blocks calls.")
            .returns(Data("FraudAlarm")),
    ]
}

async fn alarm(request: &AccountRequest) -> Result<Coded<FraudAlarm>, Failure> {
    let database = database_of(request.account());
    let found = request.state.documents.get(&database, FRAUD_ALARM).await?;
    let mut fields = found.map(|alarm| alarm.fields()).unwrap_or_default();
    let codes = take_codes(&mut fields);
    let alarm = fipple_model::FraudAlarm(&fields);
    let value = FraudAlarm {
        is_raised: alarm.reason().is_some(),
        reason: alarm.reason().map(str::to_owned),
        stops: alarm.written_stops(),
        since_ms: alarm.since_ms(),
    };
    Ok(Coded { value, codes: Codes::stored(codes, alarm.reason().as_slice()) })
}

async fn get(request: AccountRequest) -> Result<Response, Failure> {
    Ok(Success::coded(alarm(&request).await?)?.into_response())
}

async fn clear(request: AccountRequest) -> Result<Response, Failure> {
    let alarm = alarm(&request).await?;
    if alarm.stops.is_some() {
        // The thief may have an admin's password, too.
        check_above(&request)?;
    }
    if alarm.is_raised {
        request.state.service::<Arc<Fraud>>()?.clear(request.account()).await?;
    }
    get(request).await
}
