//! What SIP proxies are told about the switches: `/dispatcher`, and draining.

use std::sync::Arc;

use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, Method, StatusCode};
use fipple_pbx::catalog::choices::{self, drained_switches};
use fipple_pbx::sip_health::Report;
use fipple_pbx::sip_proxies::{self, Format, is_alive};
use fipple_rest::operator::Drain;
use fipple_services::runtime::http::idempotency::NoKey;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::path::Names;
use fipple_services::runtime::http::refusal::{conflict, missing};
use fipple_services::runtime::http::route::Content::{Data, Other};
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::state::ApiState;
use serde::Deserialize;

use crate::cluster::monitoring::check_metrics_key;

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/cluster/switches/{name}/drain";
    vec![
        route(Method::GET, "/dispatcher", list, "List the switches for Kamailio or OpenSIPS")
            .describe("Needs a key only if `metrics_key` is configured.")
            .parameters(&["ProxyFormat"])
            .open()
            .returns(Other)
            .errors(&[400, 401, 409]),
        route(Method::PUT, path, drain, "Drain a switch: proxies stop sending it phones and calls")
            .describe("Its calls go on, and its probes pause.")
            .returns(Data("Drain"))
            .errors(&[404]),
        route(Method::DELETE, path, resume, "Put a drained switch back in service")
            .returns(Data("Drain")),
    ]
}

#[derive(Deserialize)]
struct ListParameters {
    format: Format,
}

async fn list(
    State(state): State<Arc<ApiState>>,
    headers: HeaderMap,
    wanted: Result<Query<ListParameters>, QueryRejection>,
) -> Result<String, Failure> {
    check_metrics_key(&state, &headers)?;
    let Ok(Query(ListParameters { format })) = wanted else {
        let message = "Add ?format=kamailio or ?format=opensips.";
        return Err(Failure::new(StatusCode::BAD_REQUEST, "invalid_query", message));
    };
    let switches = state.catalog.known().await?;
    let addresses = sip_proxies::destinations(&switches, state.cluster.local());
    if addresses.is_empty() {
        let message = "This node knows no SIP address of a switch: set `sip` in each [[switch]].";
        return Err(conflict("no_switches", message.to_owned()));
    }
    let drained = drained_switches(&state.documents).await?;
    let members = state.cluster.members().borrow().clone();
    let reports = state.health.reports().await;
    let is_in_service = |switch: &str| {
        is_alive(&members, switch)
            && !drained.contains(switch)
            && reports.get(switch).is_none_or(Report::serves_calls)
    };
    Ok(sip_proxies::list(format, &addresses, is_in_service))
}

async fn drain(
    State(state): State<Arc<ApiState>>,
    Names(name): Names<String>,
    _: NoKey,
) -> Result<Success, Failure> {
    let members = state.cluster.members().borrow().clone();
    if !members.all.values().flat_map(|member| &member.switches).any(|fact| fact.name == name) {
        return Err(missing("unknown_switch", &format!("switch {name:?}"), None));
    }
    choices::drain(&state.documents, &name, true).await?;
    Success::ok(&Drain { name, is_drained: true })
}

/// Also works for a switch that has left the configuration.
async fn resume(
    State(state): State<Arc<ApiState>>,
    Names(name): Names<String>,
    _: NoKey,
) -> Result<Success, Failure> {
    choices::drain(&state.documents, &name, false).await?;
    Success::ok(&Drain { name, is_drained: false })
}
