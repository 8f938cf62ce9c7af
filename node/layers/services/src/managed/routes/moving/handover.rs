//! Moves a pair's switch to its standby. The request goes to the switch, where its keeper finds it.

use std::time::Duration;

use axum::http::StatusCode;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_control::switch::variables::{MOVE, MOVE_REFUSED};
use fipple_pbx::catalog::Listed;
use fipple_protocol::{Inert, inert};
use tokio::time::{sleep, timeout};

use crate::reachability::{Finding, Reachability};
use crate::runtime::http::outcome::Failure;
use crate::runtime::state::ApiState;

/// The keeper waits for 15 s until nothing rings, and a takeover takes a few more.
const MOVE_TIMEOUT: Duration = Duration::from_secs(25);
const POLL: Duration = Duration::from_millis(100);

/// Returns once a node is attached to the switch on its other machine, and says whether that
/// machine's ports were tested. An upgrade needs a move while one half is too old for the test.
pub(super) async fn to_standby(state: &ApiState, name: &str, force: bool) -> Result<bool, Failure> {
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
