//! `/v2/accounts/{account_id}/colleagues`: the directory and the BLF of the browser phone.

use std::collections::BTreeMap;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::Account;
use fipple_pbx::accounts::{Place, Rights};
use fipple_protocol::inert;
use fipple_rest::console::{ParkedCall, Presence};
use fipple_services::reports::calls::calls_up;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::ask_attached;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountUser;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};

use crate::crossbar::channels::places_in;
use crate::phones::states::Registrations;

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/colleagues";
    let summary = "List who is on a call, and the parked calls";
    vec![
        account_route(
            Method::GET,
            path,
            AccountUser,
            list,
            "List the extensions and feature codes",
        )
        .returns(Data("Colleagues")),
        account_route(Method::GET, &format!("{path}/presence"), AccountUser, presence, summary)
            .describe("Like BLF, it does not show who is on the other end of a call.")
            .returns(Data("Presence")),
    ]
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let (state, account) = (&request.state, request.account());
    let registrations = Registrations::ask(state, Some(account)).await;
    let is_registered = |device: &str| registrations.is_reachable(account, device);
    Ok(Success::ok(&state.accounts.colleagues(account, is_registered).await?)?.into_response())
}

async fn presence(request: AccountRequest) -> Result<Response, Failure> {
    let (calls, _) = calls_up(&request).await?;
    let mut busy = BTreeMap::new();
    for (place, leg) in calls.iter().flat_map(|call| call.legs.iter().enumerate()) {
        if !leg.user_id.is_empty() && leg.ended_at_ms.is_none() {
            let is_ringing = place > 0 && leg.answered_at_ms.is_none();
            let state = busy.entry(leg.user_id.as_str()).or_insert("ringing");
            *state = if is_ringing { *state } else { "talking" };
        }
    }
    let mut parked = Vec::new();
    if !calls.is_empty() {
        let place = Place::of_account(request.account());
        let account = request.state.accounts.stored(&Rights::All, place).await?;
        let command = inert!("valet_info park@{}", Account::new("", &account).realm());
        let answers = ask_attached(&request.state, &command).await?;
        for (slot, uuid) in answers.iter().flat_map(|(_, answer)| places_in(answer)) {
            let leg = calls.iter().flat_map(|call| &call.legs).find(|leg| leg.id == uuid);
            let (name, number) = leg.map(|leg| (&*leg.name, &*leg.number)).unzip();
            parked.push(ParkedCall { slot: slot.to_owned(), name, number });
        }
    }
    Ok(Success::ok(&Presence { busy, parked })?.into_response())
}
