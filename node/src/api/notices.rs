//! What needs a hand: `/v2/notices`, those of an account, and `/v2/cluster/warnings`.

use std::sync::Arc;

use axum::extract::State;
use axum::response::{IntoResponse, Response};

use super::account_request::AccountRequest;
use super::outcome::{Failure, Gaps, Success};
use super::state::ApiState;

/// `GET /v2/notices`
pub(super) async fn list(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    listed(&state, None).await
}

/// `GET /v2/accounts/{account_id}/notices`
pub(super) async fn of_account(request: AccountRequest) -> Result<Response, Failure> {
    Ok(listed(&request.state, Some(request.account().to_owned())).await?.into_response())
}

async fn listed(state: &ApiState, account: Option<String>) -> Result<Success, Failure> {
    let (notices, unanswered) = state.notices.list(account).await?;
    let gaps = Gaps { unanswered: state.with_names(&unanswered), truncated: false };
    Ok(Success::ok(&notices)?.gaps(gaps))
}

/// `GET /v2/cluster/warnings`
pub(super) async fn warnings(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    Success::ok(&state.notices.warnings().await?)
}
