//! `/v2/cluster/transfers`, by which a client can tell a slow request from one that is stuck.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use fipple_rest::operator::Transfers;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::{Content, Route, route};
use fipple_services::runtime::state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    const SUMMARY: &str = "Count the bytes that this node has transferred to and from others";
    vec![
        route(Method::GET, "/v2/cluster/transfers", transfers, SUMMARY)
            .describe("The totals rise while an export, a backup or a handover makes progress.")
            .returns(Content::Data("Transfers")),
    ]
}

async fn transfers(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let metrics = state.cluster.metrics();
    Success::ok(&Transfers {
        sent_bytes: metrics.transfer_bytes_sent.get(),
        received_bytes: metrics.transfer_bytes_received.get(),
    })
}
