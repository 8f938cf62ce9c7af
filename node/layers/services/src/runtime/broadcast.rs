//! Runs the same command on every switch.

use std::collections::BTreeMap;

use fipple_control::calls::Calls;
use fipple_protocol::Inert;
use futures_util::future::join_all;

use super::http::outcome::Failure;
use super::state::ApiState;

/// What became of the command, by switch. None if no node is attached to the switch.
pub type Answers = BTreeMap<String, Option<Result<String, Failure>>>;

/// Runs a command on all switches at the same time; at an edge, on those of its zone.
pub async fn ask_all(state: &ApiState, command: impl Into<Inert>) -> Answers {
    ask_some(state, command, |_| true).await
}

/// The same for the switches whose names pass a test.
pub async fn ask_some(
    state: &ApiState,
    command: impl Into<Inert>,
    is_asked: impl Fn(&str) -> bool,
) -> Answers {
    let members = state.cluster.members().borrow().clone();
    let catalog = state.catalog.now();
    let all = catalog.controls(&members, state.cluster.local());
    let own = all.iter().filter(|it| !it.is_foreign && is_asked(&it.switch.name));
    let switches: Vec<_> =
        own.map(|it| (it.switch.name.clone(), it.attached().is_some())).collect();
    let command = command.into();
    let run = |calls: Calls| async move {
        join_all(switches.into_iter().map(async |(switch, is_attached)| {
            let answer = match is_attached {
                true => Some(calls.ask_switch(&switch, &command).await.map_err(Failure::from)),
                false => None,
            };
            (switch, answer)
        }))
        .await
    };
    state.ask_calls(run).await.into_iter().collect()
}

/// The answers of all attached switches.
///
/// # Errors
/// If one of them does not answer.
pub async fn ask_attached(
    state: &ApiState,
    command: impl Into<Inert>,
) -> Result<Vec<(String, String)>, Failure> {
    let answers = ask_all(state, command).await.into_iter();
    answers.filter_map(|(switch, answer)| Some(answer?.map(|answer| (switch, answer)))).collect()
}
