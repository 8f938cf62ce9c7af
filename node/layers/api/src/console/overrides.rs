//! What changes an account's routing for a while: night service, and emergency callbacks.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_callflow::{GREGORIAN_1970_S, rule_applies};
use fipple_model::{Callflow, Document, Fields, TimeRule};
use fipple_pbx::accounts::types::type_of_collection;
use fipple_pbx::accounts::{Caller, Edit, Place, Rejection, Rights};
use fipple_rest::console::{CallbackWindow, NightService, NightSwitch, Overrides};
use fipple_services::runtime::accounts::documents::timezone;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{RECEPTION, Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    let all = "/v2/accounts/{account_id}/overrides";
    let night = &format!("{all}/night_services/{{id}}");
    let routes = [
        account_route(Method::GET, all, AccountAdmin, list, "Get what overrides routing now"),
        account_route(Method::PUT, night, AccountAdmin, switch, "Switch night service")
            .describe("If the rule has `allowed_users`, a receptionist must be one of them.")
            .takes("NightSwitch"),
    ];
    routes.map(|route| route.returns(Data("Overrides")).also_for(RECEPTION)).into()
}

fn may_switch(caller: &Caller, rule: TimeRule<'_>) -> bool {
    match caller {
        Caller::Member(session) if !session.is_admin => rule.may_be_switched_by(&session.subject),
        _ => true,
    }
}

/// Whether anything uses a night service, apart from the star codes that switch it.
async fn is_followed(request: &AccountRequest, rule: Place<'_>) -> Result<bool, Failure> {
    let accounts = &request.state.accounts;
    for usage in accounts.used_by(rule).await? {
        let kind = type_of_collection(&usage.collection).ok_or(Rejection::Forbidden)?;
        let fields = accounts.stored(&Rights::All, Place { kind, id: &usage.id, ..rule }).await?;
        if Callflow(&fields).first_step().is_none_or(|step| step.data().action().is_empty()) {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let accounts = &request.state.accounts;
    let kind = type_of_collection("temporal_rules").ok_or(Rejection::Forbidden)?;
    let now_ms = request.state.host.clock.unix_ms();
    let zone = timezone(&request).await?;
    let mut overrides = Overrides::default();
    for (id, fields) in accounts.all_of(&Rights::All, request.account(), kind).await? {
        let rule = TimeRule(&fields);
        if !rule.is_night_service() {
            continue;
        }
        let is_on = rule_applies(&fields, |_| None, now_ms, &zone);
        let until_s = rule.forced_until().filter(|_| is_on);
        let place = Place { account: request.account(), kind, id: &id };
        let is_unused = is_on && !is_followed(&request, place).await?;
        overrides.night_services.push(NightService {
            is_unused,
            id,
            name: Document(&fields).name().to_owned(),
            is_on,
            until_ms: until_s.map(|it| it.saturating_sub(GREGORIAN_1970_S).saturating_mul(1_000)),
            may_switch: may_switch(request.caller()?, rule),
        });
    }
    for (caller, phone) in accounts.awaited_callbacks(request.account(), now_ms).await? {
        let until_ms = caller.until_ms();
        let window = CallbackWindow { number: caller.callback_number, phone, until_ms };
        overrides.emergency_callbacks.push(window);
    }
    Ok(Success::ok(&overrides)?.into_response())
}

async fn switch(request: AccountRequest) -> Result<Response, Failure> {
    let accounts = &request.state.accounts;
    let kind = type_of_collection("temporal_rules").ok_or(Rejection::Forbidden)?;
    let place = Place { account: request.account(), kind, id: request.param("id")? };
    let NightSwitch { is_on } = request.data()?;
    let stored = accounts.stored(&Rights::All, place).await?;
    if !TimeRule(&stored).is_night_service() {
        return Err(Rejection::Unknown(format!("night service {:?}", place.id)).into());
    }
    if !may_switch(request.caller()?, TimeRule(&stored)) {
        return Err(Rejection::Forbidden.into());
    }
    let patch = [("enabled", Some(is_on)), ("enabled_until", None)];
    let patch = Fields::from_iter(patch.map(|(name, value)| (name.to_owned(), value.into())));
    accounts.change(&request.requester()?, &Rights::All, place, Edit::Patch, patch, None).await?;
    list(request).await
}
