//! The route for a planned move of a pair's switch.

mod handover;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_rest::operator::SwitchMove;
use handover::to_standby;

use super::settings::{place, read};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::Operator;
use crate::runtime::http::route::Content::Data;
use crate::runtime::http::route::{Route, account_route};

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/managed_switches/{name}/move";
    vec![
        account_route(Method::POST, path, Operator, move_calls, "Move a switch to its standby")
            .describe(
                "Tests the standby's ports, and waits up to 15 s until nothing rings. Answered \
                 calls continue. The envelope has `untested: true` if the test could not run.",
            )
            .takes("SwitchMove")
            .returns(Data("ManagedSwitch"))
            .errors(&[404, 409, 503]),
    ]
}

async fn move_calls(request: AccountRequest) -> Result<Response, Failure> {
    let state = &request.state;
    let name = request.param("name")?;
    place(state, &*state.catalog.known().await?, name)?;
    let force = !request.optional_fields()?.is_empty() && request.data::<SwitchMove>()?.force;
    let is_tested = to_standby(state, name, force).await?;
    let moved = Success::coded(read(state, name).await?)?;
    Ok(if is_tested || force { moved } else { moved.with("untested", true) }.into_response())
}
