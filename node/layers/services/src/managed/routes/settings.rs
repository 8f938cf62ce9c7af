//! `/v2/managed_switches`: the settings and status of the switches that `fipple up` runs.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::Error;
use fipple_base::message::{Coded, Codes};
use fipple_pbx::carriers::Carriers;
use fipple_pbx::catalog::{Listed, Switches};
use fipple_protocol::inert;
use fipple_rest::operator::{ManagedSwitch, SwitchSettings};
use futures_util::future::try_join_all;
use serde_json::json;
use tokio::time::sleep;

use crate::managed::document::{self, Place};
use crate::managed::settings::{Invalid, Settings};
use crate::managed::{LocalSwitch, RemoteSwitches, router};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::Operator;
use crate::runtime::http::route::Content::{Data, List};
use crate::runtime::http::route::{Route, account_route};
use crate::runtime::state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    let (all, one) = ("/v2/managed_switches", "/v2/managed_switches/{name}");
    vec![
        account_route(Method::GET, all, Operator, list, "List the switches that fipple runs")
            .returns(List("ManagedSwitch")),
        account_route(Method::GET, one, Operator, get, "Get a switch's settings and status")
            .returns(Data("ManagedSwitch"))
            .errors(&[404, 503]),
        account_route(Method::PATCH, one, Operator, change, "Change a switch's settings")
            .describe("Null resets a setting. Changes that restart SIP wait until no call is up.")
            .takes("SwitchSettings")
            .returns(Data("ManagedSwitch"))
            .errors(&[404, 409, 503]),
    ]
}

/// Long enough for the catalog to follow the documents.
const CATALOG_PAUSE: Duration = Duration::from_secs(1);

fn local<'a>(state: &'a ApiState, name: &str) -> Option<&'a LocalSwitch> {
    state.services.find::<LocalSwitch>().filter(|local| local.name == name)
}

pub(super) fn place<'a>(
    state: &'a ApiState,
    all: &'a Switches,
    name: &str,
) -> Result<Place<'a>, Failure> {
    let listed = all.get(name).filter(|switch| switch.home().is_some()).map(Place::of);
    local(state, name).map(|local| local.place(&state.cluster)).or(listed).ok_or_else(|| {
        let message = format!("No switch named {name:?} was started with `fipple up`.");
        Failure::new(StatusCode::NOT_FOUND, "unknown_switch", message)
    })
}

async fn settings(state: &ApiState, place: Place<'_>) -> Result<Settings, Error> {
    Ok(Settings::salvage(document::effective(&state.documents, place).await?.unwrap_or_default()))
}

pub(super) async fn read(state: &ApiState, name: &str) -> Result<Coded<ManagedSwitch>, Failure> {
    let all = state.catalog.known().await?;
    let local = local(state, name);
    let settings = settings(state, place(state, &all, name)?).await?;
    let seen = match (local, all.get(name).and_then(Listed::home)) {
        (Some(local), _) => {
            let is_applying = local.is_applying(&settings);
            Some((local.status(), is_applying))
        }
        (_, Some(home)) => {
            state.service::<RemoteSwitches>()?.status(&state.cluster, home, &settings).await
        }
        (None, None) => None,
    };
    let (status, is_applying) = seen.unzip();
    let mut codes = Codes::default();
    status.iter().flat_map(|it| &it.problems).for_each(|problem| codes.include(&problem.codes()));
    let (is_local, is_applying) = (local.is_some(), is_applying.unwrap_or_default());
    let (settings, status) = (json!(settings), status.map(Into::into));
    let value = ManagedSwitch { name: name.into(), settings, is_local, status, is_applying };
    Ok(Coded { value, codes })
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let switches = request.state.catalog.known().await?;
    let managed = switches.iter().filter(|switch| switch.home().is_some());
    let all = try_join_all(managed.map(|switch| read(&request.state, &switch.name))).await?;
    Ok(Success::coded(Coded::<Vec<_>>::from_iter(all))?.into_response())
}

/// The local switch with this name, if it has no settings yet. They depend on the other switches.
async fn first_start<'a>(
    state: &'a ApiState,
    name: &str,
) -> Result<Option<&'a LocalSwitch>, Failure> {
    let new = local(state, name).filter(|local| local.is_new());
    if new.is_some() && state.cluster.registry().borrow().members().count() > 1 {
        state.catalog.known().await?;
        sleep(CATALOG_PAUSE).await;
    }
    Ok(new)
}

async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let name = request.param("name")?;
    first_start(&request.state, name).await?;
    Ok(Success::coded(read(&request.state, name).await?)?.into_response())
}

async fn change(request: AccountRequest) -> Result<Response, Failure> {
    let state = &request.state;
    let switch = request.param("name")?;
    let SwitchSettings(mut changes) = request.data()?;
    let first_start = first_start(state, switch).await?;
    let all = state.catalog.known().await?;
    let place = place(state, &all, switch)?;
    let old = settings(state, place).await?;
    let new = old.with(&changes).map_err(Error::from)?;
    document::check_members(&state.documents, &old, &new).map_err(Error::from)?;
    if all.get(switch).and_then(Listed::home).is_some_and(|home| state.cluster.is_router(home)) {
        router::check_change(&changes, &new).map_err(Error::from)?;
    }
    if all.get(switch).is_some_and(|it| it.pair.is_some()) {
        new.check_for_pair().map_err(Error::from)?;
    }
    for (field, old, new) in [
        ("emergency_gateway", &old.emergency_gateway, new.emergency_gateway),
        ("second_emergency_gateway", &old.second_emergency_gateway, new.second_emergency_gateway),
    ] {
        if let Some(name) = new.filter(|new| Some(new) != old.as_ref()) {
            changes.insert(field.into(), gateway(state, switch, field, name).await?.into());
        }
    }
    match first_start {
        Some(local) => {
            local.set_up((&state.documents, &state.catalog, &state.cluster), changes).await?
        }
        None => document::change(&state.documents, place, changes).await?,
    }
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
    let (switch, command) = (switch.to_owned(), inert!("sofia status gateway {}", gateway));
    let answer = state.ask_calls(|calls| async move { calls.ask_switch(&switch, command).await });
    Some(!answer.await.ok()?.starts_with("Invalid Gateway"))
}
