//! What needs attention: `/v2/notices`, those of an account, and `/v2/cluster/warnings`.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::outages::Kind;
use fipple_rest::administration::SinkStatus;

use super::Notices;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Gaps, Success};
use crate::runtime::http::route::Access::{AccountAdmin, Operator};
use crate::runtime::http::route::Content::{Data, List, ListWithGaps};
use crate::runtime::http::route::{Route, account_route, route};
use crate::runtime::state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route(
            Method::GET,
            "/v2/cluster/warnings",
            warnings,
            "List what to mend in accounts, carriers and switches",
        )
        .describe("`fipple status` shows the same.")
        .returns(List("Warning")),
        route(Method::GET, "/v2/notices", list, "List what needs attention, the most urgent first")
            .returns(ListWithGaps("Notice")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/notices",
            AccountAdmin,
            of_account,
            "List what needs attention in the account",
        )
        .returns(List("Notice")),
        account_route(Method::POST, "/v2/sinks/status", Operator, sink, "Report on an export")
            .describe("For `fipple records follow`. A lasting problem raises a notice.")
            .takes("SinkStatus")
            .returns(Data("SinkStatus")),
    ]
}

/// `GET /v2/notices`
pub(crate) async fn list(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    listed(&state, None).await
}

/// `GET /v2/accounts/{account_id}/notices`
async fn of_account(request: AccountRequest) -> Result<Response, Failure> {
    Ok(listed(&request.state, Some(request.account().to_owned())).await?.into_response())
}

async fn listed(state: &ApiState, account: Option<String>) -> Result<Success, Failure> {
    let (notices, unanswered) = state.service::<Notices>()?.list(account).await?;
    let gaps = Gaps { unanswered: state.with_names(&unanswered), truncated: false };
    Ok(Success::coded(notices)?.gaps(gaps))
}

/// `POST /v2/sinks/status`
async fn sink(request: AccountRequest) -> Result<Response, Failure> {
    let status: SinkStatus = request.data()?;
    let problem = status.problem.as_ref().map(|it| it as _);
    request.state.outages.note(Kind::Sink.of("", &status.name), problem);
    Ok(Success::ok(&status)?.into_response())
}

/// `GET /v2/cluster/warnings`
async fn warnings(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    Success::coded(state.service::<Notices>()?.warnings().await?)
}
