//! `/v2/operators`: who may log in and do everything.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::invitations::INVITATION_MINUTES;
use fipple_rest::Empty;
use fipple_rest::operator::{self, Invitation};
use fipple_services::https::listener;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::Operator;
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    vec![
        account_route(Method::GET, "/v2/operators", Operator, list, "List the operators")
            .returns(List("Operator")),
        account_route(
            Method::POST,
            "/v2/operators/invitation",
            Operator,
            invite,
            "Create the code with which somebody becomes an operator",
        )
        .describe(
            "It works once, and replaces the previous code. An operator who exists gets a new \
             password with it.",
        )
        .creates("Invitation"),
        account_route(
            Method::DELETE,
            "/v2/operators/{name}",
            Operator,
            remove,
            "Remove an operator",
        )
        .returns(Data("Empty")),
    ]
}

/// `GET /v2/operators`
async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let names = request.state.accounts.operators().await?;
    let all: Vec<_> = names.into_iter().map(|name| operator::Operator { name }).collect();
    Ok(Success::ok(&all)?.into_response())
}

/// `POST /v2/operators/invitation`
async fn invite(request: AccountRequest) -> Result<Response, Failure> {
    let invitation = Invitation {
        code: request.state.accounts.invite().await?,
        valid_minutes: INVITATION_MINUTES,
        https_url: listener::url(&request.state),
    };
    Ok(Success::ok(&invitation)?.status(StatusCode::CREATED).into_response())
}

/// `DELETE /v2/operators/{name}`
async fn remove(request: AccountRequest) -> Result<Response, Failure> {
    let name = request.param("name")?;
    request.state.accounts.remove_operator(name).await?;
    Ok(Success::ok(&Empty {})?.into_response())
}
