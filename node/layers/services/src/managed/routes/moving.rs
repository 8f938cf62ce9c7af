//! A planned move of a pair's switch. The request goes to the switch, where its keeper finds it.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_base::message::Message;
use fipple_control::switch::variables::{MOVE, MOVE_REFUSED};
use fipple_pbx::catalog::Listed;
use fipple_protocol::{Inert, inert};
use fipple_rest::operator::SwitchMove;
use tokio::time::{sleep, timeout};

use super::settings::{place, read};
use crate::reachability::{Finding, Reachability};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::Operator;
use crate::runtime::http::route::Content::Data;
use crate::runtime::http::route::{Route, account_route};
use crate::runtime::state::ApiState;

/// The keeper waits for 15 s until nothing rings, and a takeover takes a few more.
const MOVE_TIMEOUT: Duration = Duration::from_secs(25);
const POLL: Duration = Duration::from_millis(100);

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

/// Returns once a node is attached to the switch on its other machine, and says whether that
/// machine's ports were tested. An upgrade needs a move while one half is too old for the test.
async fn to_standby(state: &ApiState, name: &str, force: bool) -> Result<bool, Failure> {
    let refused = |code, Message { value, codes }| Failure {
        codes,
        ..Failure::new(StatusCode::CONFLICT, code, value)
    };
    let switch = state.catalog.now().get(name).filter(|it| it.pair.is_some()).cloned();
    let switch = switch.ok_or_else(|| {
        refused(
            "not_a_pair",
            message!("Switch {0} runs on one machine only: see `fipple up --pair`.", name),
        )
    })?;
    let not_ready = || {
        let message =
            message!("The standby of switch {0} is not ready. The notices say why.", name);
        refused("no_standby", message)
    };
    let standby = switch.ready_standby().ok_or_else(not_ready)?;
    let finding = if force { None } else { state.service::<Reachability>()?.fresh(standby).await };
    if let Some(fault) = finding.as_ref().and_then(Finding::fault) {
        let message = message!(
            "Calls could fail on the standby. {0}. Open its firewall, or force the move.",
            fault
        );
        let hinted = message.value.trim_end_matches('.').to_owned() + " (--force).";
        return Err(refused("standby_blocked", message).for_commands(&hinted));
    }
    let is_tested = finding.is_some_and(|it| it.obstacle().is_none());
    let run = async |command: Inert| {
        let name = name.to_owned();
        state.ask_calls(|calls| async move { calls.ask_switch(&name, command).await }).await
    };
    run(inert!("global_setvar {}=true", MOVE)).await?;
    let moved = async {
        while state.catalog.now().get(name).and_then(Listed::home) != Some(standby) {
            if run(inert!("global_getvar {}", MOVE)).await.is_ok_and(|it| it.trim() == MOVE_REFUSED)
            {
                let message =
                    message!("Switch {0} has an emergency call. Try again afterward.", name);
                return Err(refused("emergency_call", message));
            }
            sleep(POLL).await;
        }
        while run("uptime".into()).await.is_err() {
            sleep(POLL).await;
        }
        Ok(is_tested)
    };
    if let Ok(outcome) = timeout(MOVE_TIMEOUT, moved).await {
        return outcome;
    }
    run(inert!("global_setvar {}=", MOVE)).await?;
    Err(refused("not_moved", message!("Switch {0} has not moved. The notices say why.", name)))
}
