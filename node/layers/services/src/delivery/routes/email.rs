//! Tests the mail server.

use std::time::Duration;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::external::Problem;
use fipple_base::message::{Coded, Codes};
use fipple_rest::console::{EmailTest, EmailTestResult, TestDelivery};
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
    let EmailTest { to } = request.data()?;
    let state = &request.state;
    let mailer = Mailer::new(state.service::<Outbox>()?.clone(), state.sounds.clone());
    let sent = timeout(PATIENCE, Box::pin(mailer.test(to.trim(), &state.accounts.new_id()?))).await;
    let Coded { value, codes } = test_delivery(sent.unwrap_or(Err(Problem::TimedOut)).err());
    Ok(Success::coded(Coded { value: EmailTestResult(value), codes })?.into_response())
}

pub(super) fn test_delivery(problem: Option<Problem>) -> Coded<TestDelivery> {
    let mut codes = Codes::default();
    let problem = problem.map(|problem| problem.message().into_part(&mut codes));
    Coded { value: TestDelivery { delivered: problem.is_none(), problem }, codes }
}
