//! `PUT /v2/accounts/{account_id}/star_codes`

use axum::response::{IntoResponse, Response};

use super::account_request::AccountRequest;
use super::outcome::{Failure, Success};

pub(super) async fn add(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let codes = accounts.add_star_codes(&requester, request.account()).await?;
    Ok(Success::ok(&codes)?.into_response())
}
