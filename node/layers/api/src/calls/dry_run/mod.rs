//! `/v2/accounts/{account_id}/route`: what would happen to a call. Requests that dial ask the same
//! question first, so that they fail with a reason before anything rings or a bridge breaks.

mod caller;
mod emergency;
mod refusal;
mod report;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use caller::Caller;
use fipple_base::message::{Coded, Message};
use fipple_callflow::policy::Reason;
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_pbx::routing::Trial;
use fipple_rest::account::RouteRefusal;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_services::runtime::state::ApiState;
use fipple_store::documents::database_of;

/// The longest parameter, in bytes: that of a device's name.
const PARAMETER_MAX_BYTES: usize = 128;

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/route";
    vec![
        account_route(Method::GET, path, AccountAdmin, show, "Show how a call would be routed")
            .describe("Places no call. A trunk's name and cost need admin rights in its account.")
            .parameters(&["RouteFrom", "RouteNumber"])
            .returns(Data("CallRoute"))
            .errors(&[503]),
    ]
}

fn invalid(name: &str, why: &str) -> Failure {
    Rejection::Invalid(Problems::one(name, "invalid", why)).into()
}

fn parameter(request: &AccountRequest, name: &str) -> Result<String, Failure> {
    let text = request.parameter(name).unwrap_or_default();
    if text.trim().is_empty() || text.len() > PARAMETER_MAX_BYTES {
        return Err(invalid(name, "is missing or too long"));
    }
    // An unescaped + arrives as a space.
    let rest = text.strip_prefix(' ');
    Ok(rest.map_or_else(|| text.trim().to_owned(), |rest| format!("+{}", rest.trim())))
}

async fn show(request: AccountRequest) -> Result<Response, Failure> {
    let (state, account) = (&request.state, request.account());
    if !state.documents.keeps_whole(&database_of(account)) {
        return Err(Rejection::Elsewhere.into());
    }
    let caller = Caller::named(state, account, &parameter(&request, "from")?).await?;
    let number = parameter(&request, "number")?;
    Ok(Success::coded(report::report(&request, &caller, &number).await?)?.into_response())
}

/// Fails if the outbound policy would refuse a new call.
pub(crate) async fn authorize_call(state: &ApiState, call: Trial<'_>) -> Result<(), Failure> {
    let refusal = refusal_of(state, call, None).await;
    refusal.filter(|it| it.code != refusal::UNASSIGNED).map_or(Ok(()), |it| Err(it.into()))
}

/// Fails if a transfer of a channel on this switch would end its call.
pub(crate) async fn authorize_transfer(
    state: &ApiState,
    call: Trial<'_>,
    switch: &str,
) -> Result<(), Failure> {
    refusal_of(state, call, Some(switch)).await.map_or(Ok(()), |it| Err(it.into()))
}

/// None also if this node cannot tell: the call's owner applies the policy in any case.
async fn refusal_of(
    state: &ApiState,
    call: Trial<'_>,
    switch: Option<&str>,
) -> Option<Coded<RouteRefusal>> {
    let country = state.accounts.country(call.account).await.ok()?;
    if fipple_pbx::emergency_numbers::may_be_emergency(call.number, &country)
        || !state.documents.keeps_whole(&database_of(call.account))
    {
        return None;
    }
    let run = state.router.dry_run(call).await.ok()?;
    let refusal = refusal::of_run(state, call, &run).await?;
    (!is_emergency(state, call, switch).await.ok()?).then(|| refusal::coded(refusal, &run))
}

/// Only the switch knows the operator's own emergency numbers.
async fn is_emergency(
    state: &ApiState,
    call: Trial<'_>,
    switch: Option<&str>,
) -> Result<bool, Failure> {
    let caller = Caller::of(state, call).await?;
    let site = emergency::site(state, call.account, &caller, switch).await.map(|(_, site)| site);
    Ok(emergency::is_intercepted(state, call.account, &caller, site.as_ref(), call.number).await?)
}

/// Whether the dialplan would dial a number that an application has chosen before any policy is
/// asked. No such number has a country code.
pub(crate) async fn is_intercepted(
    state: &ApiState,
    call: Trial<'_>,
    switch: Option<&str>,
) -> Result<bool, Failure> {
    Ok(!call.number.starts_with('+') && is_emergency(state, call, switch).await?)
}

/// Fails if an application has chosen an emergency number.
pub(crate) async fn refuse_emergency(
    state: &ApiState,
    call: Trial<'_>,
    switch: Option<&str>,
) -> Result<(), Failure> {
    if !is_intercepted(state, call, switch).await? {
        return Ok(());
    }
    let reason = Reason::ApplicationEmergency;
    let Message { value, codes } = reason.message();
    Err(Coded { value: RouteRefusal::new(reason.code(), &value), codes }.into())
}

/// Fails if the outbound policy would refuse a call that an application places.
#[cfg(feature = "server")]
pub(crate) async fn authorize_placed(
    state: &ApiState,
    call: Trial<'_>,
    run: &fipple_pbx::routing::DryRun,
) -> Result<(), Failure> {
    refuse_emergency(state, call, None).await?;
    refusal::of_run(state, call, run).await.map_or(Ok(()), |it| Err(refusal::coded(it, run).into()))
}
