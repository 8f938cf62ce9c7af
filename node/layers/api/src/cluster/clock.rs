//! `/v2/cluster/clock`: whether this node deletes by age, and the operator's confirmation.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{Method, StatusCode};
use fipple_cluster::Doubt;
use fipple_rest::operator::{Clock, ClockState};
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(
            Method::GET,
            "/v2/cluster/clock",
            show,
            "Check whether this node's time is confirmed",
        )
        .returns(Data("Clock")),
        route(Method::POST, "/v2/cluster/clock/confirm", confirm, "Confirm this node's clock")
            .describe("The node then deletes whatever has expired by that clock.")
            .returns(Data("Clock"))
            .errors(&[409]),
    ]
}

async fn show(State(api): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let clock_ms = api.host.clock.unix_ms();
    let (state, ahead_ms) = match api.cluster.confirmed_time() {
        Ok(now_ms) => (ClockState::Confirmed, clock_ms.wrapping_sub(now_ms).cast_signed()),
        Err(Doubt::Jumped { ahead_ms }) => (ClockState::Jumped, ahead_ms),
        Err(Doubt::Unset) => (ClockState::Unset, 0),
        Err(Doubt::Disputed) => (ClockState::Disputed, 0),
        Err(Doubt::Unwitnessed { .. }) => (ClockState::Unwitnessed, 0),
    };
    Success::ok(&Clock { state, clock_ms, ahead_ms })
}

async fn confirm(api: State<Arc<ApiState>>) -> Result<Success, Failure> {
    if !api.cluster.confirm_clock() {
        let message = "This clock is not set, or other full members disagree with it. Set the \
                       wrong clock instead: `fipple members` compares them.";
        return Err(Failure::new(StatusCode::CONFLICT, "conflict", message));
    }
    tracing::info!("the operator has confirmed this machine's clock");
    show(api).await
}
