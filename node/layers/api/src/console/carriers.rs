//! Whether an account's carriers are up, which calls they have refused, and presets for new ones.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message::Coded;
use fipple_model::Account;
use fipple_pbx::accounts::{Place, Rights};
use fipple_pbx::carriers::state::{
    FAILURES, GATEWAYS, Switches, reason_commands, running, states_of_carrier,
};
use fipple_pbx::carriers::{presets, refusals};
use fipple_services::runtime::accounts::documents::{all_of, kind};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::{ask_all, ask_attached};
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/resources/status";
    let presets = "/v2/accounts/{account_id}/resources/presets";
    let refused = "/v2/accounts/{account_id}/resources/{id}/refused_calls";
    vec![
        account_route(
            Method::GET,
            refused,
            AccountAdmin,
            list_refused,
            "List refused inbound calls",
        )
        .describe("Newest first. A switch forgets them when it restarts.")
        .returns(List("RefusedCall"))
        .errors(&[503]),
        account_route(Method::GET, path, AccountAdmin, status, "List the states of the gateways")
            .returns(List("GatewayState"))
            .errors(&[503]),
        account_route(Method::GET, presets, AccountAdmin, list_presets, "List carrier presets")
            .returns(List("TrunkPreset")),
    ]
}

async fn list_presets(_: AccountRequest) -> Result<Response, Failure> {
    Ok(Success::ok(&presets::all())?.into_response())
}

async fn list_refused(request: AccountRequest) -> Result<Response, Failure> {
    let (state, place) = (&request.state, request.place(kind("resources")?));
    state.accounts.stored(&Rights::All, place).await?;
    let mut calls = Vec::new();
    for question in refusals::questions(place.account, place.id) {
        for (_, answer) in ask_attached(state, &question).await? {
            calls.extend(refusals::read(&answer));
        }
    }
    calls.sort_by_key(|call| std::cmp::Reverse(call.at_ms));
    Ok(Success::coded(Coded::<Vec<_>>::from_iter(calls))?.into_response())
}

/// The account's gateways on each attached switch that may serve it.
pub(super) async fn switches_of(request: &AccountRequest) -> Result<Switches, Failure> {
    let (state, account) = (&request.state, request.account());
    let mut switches = Switches::new();
    let mut failures = ask_all(state, FAILURES).await;
    for (switch, answer) in ask_attached(state, GATEWAYS).await? {
        if !state.catalog.may_serve(&switch, account) {
            continue;
        }
        let failures = failures.remove(&switch).flatten().and_then(Result::ok);
        let mut gateways = running(&answer, &failures.unwrap_or_default());
        gateways.retain(|name, _| name.starts_with(account));
        for (command, gateway) in reason_commands(&mut gateways) {
            let answer = ask_all(state, &command).await.remove(&switch).flatten();
            gateway.explain(&answer.and_then(Result::ok).unwrap_or_default());
        }
        switches.insert(switch, gateways);
    }
    Ok(switches)
}

async fn status(request: AccountRequest) -> Result<Response, Failure> {
    let (state, account) = (&request.state, request.account());
    let switches = switches_of(&request).await?;
    let fields = state.accounts.stored(&Rights::All, Place::of_account(account)).await?;
    let emergency = Account::new(account, &fields).emergency_gateway();
    let mut states = Vec::new();
    for (id, carrier) in all_of(&request, "resources").await? {
        for mut state in states_of_carrier((account, &id), &carrier, &switches) {
            state.value.is_for_emergencies = Some(emergency == Some(&state.gateway));
            state.value.resource_id = Some(id.clone());
            states.push(state);
        }
    }
    Ok(Success::coded(Coded::<Vec<_>>::from_iter(states))?.into_response())
}
