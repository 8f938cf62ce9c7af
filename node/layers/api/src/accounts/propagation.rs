//! `POST /v2/accounts/{account_id}/wait`: responds when earlier changes are in force.

use std::time::Duration;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_rest::account::PropagationWait;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::action::Action::AwaitChanges;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use tokio::time::Instant;

pub(crate) fn routes() -> Vec<Route> {
    let summary = "Wait until earlier changes are in force on the account's switches";
    vec![
        account_route(Method::POST, "/v2/accounts/{account_id}/wait", AccountAdmin, wait, summary)
            .does(AwaitChanges)
            .describe("The status is 200 after the timeout too: check `confirmed`.")
            .takes("PropagationWait")
            .returns(Data("Propagation")),
    ]
}

async fn wait(request: AccountRequest) -> Result<Response, Failure> {
    let has_fields = !request.optional_fields()?.is_empty();
    let timeout = if has_fields { request.data::<PropagationWait>()?.timeout } else { None };
    let seconds = timeout.unwrap_or(PropagationWait::TIMEOUT_DEFAULT_SECONDS);
    if !(1..=PropagationWait::TIMEOUT_MAX_SECONDS).contains(&seconds) {
        let why = message!("must be 1 to {0} seconds", PropagationWait::TIMEOUT_MAX_SECONDS);
        return Err(Rejection::Invalid(Problems::coded("timeout", "maximum", why)).into());
    }
    let state = &request.state;
    request.slot.hold(state.places.waiting.take(request.who())?);
    let deadline = Instant::now() + Duration::from_secs(seconds.into());
    let report = state.propagation.wait(&state.cluster, request.account(), deadline).await?;
    Ok(Success::ok(&report)?.into_response())
}
