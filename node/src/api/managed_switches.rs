//! `/v2/managed_switches`: the settings and status of the switches that `fipple up` runs.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::Map;
use tokio::time::sleep;

use super::account_request::AccountRequest;
use super::outcome::{Failure, Success};
use super::route::Access::Operator;
use super::route::Content::{Data, List};
use super::route::{Route, account_route};
use super::state::ApiState;
use crate::Error;
use crate::carriers::Carriers;
use crate::managed::report::ManagedSwitch;
use crate::managed::settings::{Invalid, Settings};
use crate::managed::{LocalSwitch, document};

pub(super) fn routes() -> Vec<Route> {
    let (all, one) = ("/v2/managed_switches", "/v2/managed_switches/{name}");
    vec![
        account_route(Method::GET, all, Operator, list, "List the switches that fipple runs")
            .returns(List("ManagedSwitch")),
        account_route(Method::GET, one, Operator, get, "Get a switch's settings and status")
            .returns(Data("ManagedSwitch"))
            .errors(&[404]),
        account_route(Method::PATCH, one, Operator, change, "Change a switch's settings")
            .describe("Null resets a setting. Changes that restart SIP wait until no call is up.")
            .takes("SwitchSettings")
            .returns(Data("ManagedSwitch"))
            .errors(&[404]),
    ]
}

async fn read(state: &ApiState, name: &str) -> Result<ManagedSwitch, Failure> {
    let local = state.notices.local_switch.as_ref().filter(|local| local.name == name);
    let chosen = document::effective(&state.documents, name).await?;
    let chosen = chosen.or(local.map(|_| Map::new())).ok_or_else(|| {
        let message = format!("No switch named {name:?} was started with `fipple up`.");
        Failure::new(StatusCode::NOT_FOUND, "unknown_switch", message)
    })?;
    let settings = Settings::salvage(chosen);
    let is_applying = local.is_some_and(|local| local.is_applying(&settings));
    Ok(ManagedSwitch {
        name: name.into(),
        settings,
        status: local.map(LocalSwitch::status),
        is_applying,
    })
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let mut all = Vec::new();
    for name in document::names(&request.state.documents).await? {
        all.push(read(&request.state, &name).await?);
    }
    Ok(Success::ok(&all)?.into_response())
}

fn name(request: &AccountRequest) -> &str {
    request.path.last().map_or("", String::as_str)
}

async fn get(request: AccountRequest) -> Result<Response, Failure> {
    Ok(Success::ok(&read(&request.state, name(&request)).await?)?.into_response())
}

async fn change(request: AccountRequest) -> Result<Response, Failure> {
    let switch = read(&request.state, name(&request)).await?;
    let (state, mut changes, old) = (&request.state, request.fields()?, &switch.settings);
    let new = old.with(&changes).map_err(Error::from)?;
    for (field, old, new) in [
        ("emergency_gateway", &old.emergency_gateway, new.emergency_gateway),
        ("second_emergency_gateway", &old.second_emergency_gateway, new.second_emergency_gateway),
    ] {
        if let Some(name) = new.filter(|new| Some(new) != old.as_ref()) {
            changes.insert(field.into(), gateway(state, &switch.name, field, name).await?.into());
        }
    }
    document::change(&state.documents, &switch.name, changes).await?;
    get(request).await
}

/// The gateway with this name, or else that of the carrier with this name. A typo must not replace
/// a working emergency route.
async fn gateway(
    state: &ApiState,
    switch: &str,
    field: &str,
    name: String,
) -> Result<String, Error> {
    /// A carrier that was just added takes a second or two to reach the switch.
    const ATTEMPTS: usize = 4;
    let invalid = |why| Err(Invalid { field: field.into(), why }.into());
    let of_carriers = Carriers::new(state.documents.clone()).gateways_of(&name).await?;
    let gateway = match &of_carriers[..] {
        _ if has_gateway(state, switch, &name).await == Some(true) => return Ok(name),
        [] => &name,
        [gateway] => gateway,
        all => {
            return invalid(format!("several carriers are named {name}: use {}", all.join(" or ")));
        }
    };
    for _ in 0..ATTEMPTS {
        if has_gateway(state, switch, gateway).await != Some(false) {
            return Ok(gateway.clone());
        }
        sleep(Duration::from_secs(1)).await;
    }
    invalid(format!(
        "the switch has no gateway {name}. Name a carrier that `fipple carriers` lists"
    ))
}

/// None if the switch cannot be asked.
async fn has_gateway(state: &ApiState, switch: &str, gateway: &str) -> Option<bool> {
    let (switch, command) = (switch.to_owned(), format!("sofia status gateway {gateway}"));
    let answer = state.ask_calls(|calls| async move { calls.switch_api(&switch, &command).await });
    Some(!answer.await.ok()?.starts_with("Invalid Gateway"))
}
