//! Monitoring: `/health`, `/ready`, `/metrics` and `/v2/support`.
//!
//! The first three need no admin key: they say nothing about calls, and a monitoring system should
//! not hold a key that can hang up calls.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use fipple_cluster::{MemberState, Role, SwitchLink};
use fipple_rest::administration::SupportReport;
use fipple_rest::operator::Health;
use fipple_services::runtime::http::admin_key::{CHALLENGE_HEADER, KeyDigest, PROOF};
use fipple_services::runtime::http::headers::credentials;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::refusal::API_RETRY_AFTER_SECONDS;
use fipple_services::runtime::http::route::Content::{Data, Other};
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::state::ApiState;
use fipple_services::runtime::support;
use serde::Serialize;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/health", health, "Check whether the node is alive")
            .open()
            .returns(Data("Health")),
        route(Method::GET, "/ready", ready, "Check whether the node can take requests")
            .open()
            .returns(Other)
            .errors(&[503]),
        route(Method::GET, "/metrics", metrics, "Get metrics for Prometheus")
            .describe("Needs a key only if `metrics_key` is configured.")
            .open()
            .returns(Other)
            .errors(&[401]),
        route(
            Method::GET,
            "/v2/support",
            support,
            "Get settings, members and log lines for support",
        )
        .describe("Contains no passwords. The log lines may contain callers' numbers.")
        .returns(Data("Support")),
    ]
}

/// The longest challenge, in bytes. Those of the command line have 32.
const CHALLENGE_MAX_BYTES: usize = 64;

/// `GET /health`: any response means that the process is alive. If the request has a challenge, the
/// node proves that it has the admin key.
async fn health(
    State(state): State<Arc<ApiState>>,
    headers: HeaderMap,
) -> Result<Success, Failure> {
    let node = state.cluster.local().to_string();
    let health = Success::ok(&Health { node, version: env!("CARGO_PKG_VERSION").into() })?;
    let challenge = headers.get(CHALLENGE_HEADER).map(HeaderValue::as_bytes);
    Ok(match challenge.filter(|challenge| challenge.len() <= CHALLENGE_MAX_BYTES) {
        Some(challenge) => health.with(PROOF, state.admin_key.proof(challenge)),
        None => health,
    })
}

/// `GET /ready`: whether this node should get requests.
///
/// A node that cannot reach a switch is still ready, because it forwards commands to the nodes that
/// can. If a load balancer removed every such node, one dead switch would stop all of them.
async fn ready(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    #[derive(Serialize)]
    struct Ready<'a> {
        members_alive: usize,
        switches_unreachable: Vec<&'a str>,
        switches_sip_down: Vec<String>,
    }
    let members = state.cluster.members().borrow().clone();
    let Some(local) = members.all.get(&state.cluster.local()) else {
        return Err(not_ready("The node is starting."));
    };
    if local.state != MemberState::Alive || state.is_leaving() {
        return Err(not_ready(
            "The node is drained or stopping, and takes no new work. `fipple drain --undo` ends a \
             drain.",
        ));
    }
    if let Some(task) = state.cluster.watchdog().failed() {
        return Err(not_ready(&format!("The node stops, because its task {task} has failed.")));
    }
    if let Some(fault) = state.cluster.storage_fault(local.id)
        && !state.cluster.relief(|it| it.role == Role::Full).is_empty()
    {
        return Err(not_ready(&format!("The node's disk is {}. Use another node.", fault.word())));
    }
    let catalog = state.catalog.now();
    let controls = catalog.controls(&members, local.id);
    // A keeper chooses its standbys, so a missing link to one says nothing about this node.
    let unreachable = controls.iter().filter(|control| {
        let mut direct = control.links.iter().filter(|(_, fact)| !fact.is_through_keeper());
        match direct.find(|(member, _)| member.id == local.id) {
            _ if control.is_foreign => false,
            Some((_, fact)) => fact.link == SwitchLink::Unreachable,
            None => control.connected().next().is_none(),
        }
    });
    let switches_unreachable = unreachable.map(|it| it.switch.name.as_str()).collect();
    let mut reports = state.health.reports().await;
    reports.retain(|_, report| !report.profiles_down.is_empty());
    Success::ok(&Ready {
        members_alive: members.all.keys().filter(|id| members.is_alive(**id)).count(),
        switches_unreachable,
        switches_sip_down: reports.into_keys().collect(),
    })
}

fn not_ready(message: &str) -> Failure {
    Failure::new(StatusCode::SERVICE_UNAVAILABLE, "not_ready", message)
        .retry_after(API_RETRY_AFTER_SECONDS)
}

/// `GET /v2/support`. Needs the admin key, because log lines may contain callers' numbers.
async fn support(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let registry = support::registry(&state.cluster.registry().borrow());
    let configuration = &state.support.configuration;
    Success::ok(&SupportReport { configuration, registry, log: state.support.log() })
}

/// Checks the key for `/metrics` and `/dispatcher`, if one is configured.
pub(crate) fn check_metrics_key(state: &ApiState, headers: &HeaderMap) -> Result<(), Failure> {
    let sent = credentials(headers, "Bearer").map(str::as_bytes);
    if state.metrics_key.is_some_and(|key| sent.is_none_or(|sent| KeyDigest::of(sent) != key)) {
        let message = "Not authenticated. Send the key that is configured as metrics_key: \
                       Authorization: Bearer KEY.";
        return Err(Failure::new(StatusCode::UNAUTHORIZED, "unauthorized", message));
    }
    Ok(())
}

/// `GET /metrics`, in the OpenMetrics text format.
async fn metrics(State(state): State<Arc<ApiState>>, headers: HeaderMap) -> Response {
    if let Err(failure) = check_metrics_key(&state, &headers) {
        return failure.into_response();
    }
    let mut text = String::new();
    // Writing to a String cannot fail.
    let _infallible = prometheus_client::encoding::text::encode(&mut text, &state.registry);
    let content_type = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    ([(header::CONTENT_TYPE, content_type)], text).into_response()
}
