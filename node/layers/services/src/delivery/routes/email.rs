//! Tests the mail server.

use std::time::Duration;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::external::Problem;
use fipple_base::message::{Coded, Codes};
use serde::Deserialize;
use serde_json::json;
use tokio::time::timeout;

use crate::delivery::mail::Mailer;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::Operator;
use crate::runtime::http::route::Content::Data;
use crate::runtime::http::route::{Route, account_route};
use crate::runtime::outbox::Outbox;

/// Somebody is waiting, and the wrong kind of encryption is never answered.
const PATIENCE: Duration = Duration::from_secs(20);

pub(crate) fn routes() -> Vec<Route> {
    vec![
        account_route(Method::POST, "/v2/email/test", Operator, test, "Send a test email")
            .takes("EmailTest")
            .returns(Data("EmailTestResult")),
    ]
}

async fn test(request: AccountRequest) -> Result<Response, Failure> {
    #[derive(Deserialize)]
    struct Wish {
        to: String,
    }
    let (Wish { to }, state) = (request.data()?, &request.state);
    let mailer = Mailer::new(state.service::<Outbox>()?.clone(), state.sounds.clone());
    let sent = timeout(PATIENCE, Box::pin(mailer.test(to.trim(), &state.accounts.new_id()?))).await;
    test_result(sent.unwrap_or(Err(Problem::TimedOut)).err())
}

/// The response to a test delivery.
pub(super) fn test_result(problem: Option<Problem>) -> Result<Response, Failure> {
    let mut codes = Codes::default();
    let problem = problem.map(|problem| problem.message().into_part(&mut codes));
    let value = json!({ "delivered": problem.is_none(), "problem": problem });
    Ok(Success::coded(Coded { value, codes })?.into_response())
}
