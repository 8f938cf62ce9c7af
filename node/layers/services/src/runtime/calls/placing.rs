//! Starts an account's call at most once, whichever nodes die meanwhile.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use fipple_control::calls::Calls;
use fipple_pbx::routing::{Staged, note_attempt, was_attempted};
use fipple_protocol::peer::{IdempotencyKey, OriginateCommand, Refusal};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use super::state::{
    CallState, DEADLINE, Switch, find, in_log, is_uncertain, on_switch, patiently, switches_of,
};
use crate::runtime::http::outcome::Failure;
use crate::runtime::state::ApiState;

/// How soon the switch is asked for a new channel. The pause doubles, up to the second figure.
const LOOK_PAUSE: Duration = Duration::from_millis(20);
const LOOK_PAUSE_MAX: Duration = Duration::from_millis(500);

/// A call that is to be placed.
pub struct NewCall {
    pub account: String,
    pub id: String,
    /// Whether the ID comes from an idempotency key, so that the call may exist.
    pub is_keyed: bool,
    pub originate: OriginateCommand,
    pub steps: Option<Staged>,
}

/// A call that a switch has begun.
pub struct Placed {
    /// None if the switch has refused it, or has given it another ID because several phones ring.
    pub call: Option<CallState>,
    /// Whether an earlier request has placed it.
    pub is_repeated: bool,
    attempt: Attempt,
}

enum Attempt {
    Running(JoinHandle<Result<(), Refusal>>),
    Over(Result<(), Refusal>),
}

impl Placed {
    /// Waits until the first party answers. One that rings through a takeover counts as answered.
    pub async fn answered(self) -> Result<(), Refusal> {
        let result = match self.attempt {
            Attempt::Running(task) => task.await.unwrap_or(Ok(())),
            Attempt::Over(result) => result,
        };
        result.or_else(|refusal| if is_uncertain(&refusal) { Ok(()) } else { Err(refusal) })
    }
}

/// The ID of a new call. With a key, it is the same on every node, and differs between accounts.
pub fn call_id(
    state: &ApiState,
    account: &str,
    key: Option<&IdempotencyKey>,
) -> Result<String, Refusal> {
    let Some(key) = key else { return state.calls.new_uuid() };
    let own = format!("{account}/{}", key.call_uuid()).parse::<IdempotencyKey>();
    own.map(|key| key.call_uuid()).map_err(|it| Refusal::InvalidArgument { detail: it.to_string() })
}

/// Returns as soon as the switch has the call.
pub async fn place(state: &Arc<ApiState>, call: NewCall) -> Result<Placed, Failure> {
    // A client that disconnects must not end its key's turn, because its call may still come.
    let state = state.clone();
    let placing = fipple_cluster::spawn(async move { place_in_turn(&state, call).await });
    placing.await.map_err(|_| may_be_placed())?
}

async fn place_in_turn(state: &Arc<ApiState>, call: NewCall) -> Result<Placed, Failure> {
    let NewCall { account, id, is_keyed, .. } = &call;
    let _turn = if *is_keyed { Some(state.key_turns.wait_for(id).await) } else { None };
    let switches = switches_of(state, account);
    let first = |calls: Calls| async move { calls.first_reached(&switches).await };
    let switch = Switch { state, name: state.ask_calls(first).await? };
    if *is_keyed && let call @ Some(_) = earlier(&switch, account, id).await? {
        return Ok(Placed { call, is_repeated: true, attempt: Attempt::Over(Ok(())) });
    }
    let until = Instant::now() + DEADLINE;
    let placed = loop {
        match attempt(state, &switch, &call, until).await {
            Err(refusal) if is_uncertain(&refusal) && Instant::now() < until => {}
            done => break done,
        }
        // Never before the switch, its CDR files and the log have all denied the call.
        sleep(LOOK_PAUSE_MAX).await;
        if let Some(found) = find_on(&switch, account, id).await.map_err(|_| may_be_placed())? {
            let attempt = Attempt::Over(Ok(()));
            break Ok(Placed { call: Some(found), is_repeated: false, attempt });
        }
    };
    if let Some(steps) = &call.steps
        && let Err(refusal) = steps.tie_to_call(&switch).await
    {
        tracing::debug!(%refusal, "the steps of a placed call stay on its switch");
    }
    placed.map_err(|refusal| if is_uncertain(&refusal) { may_be_placed() } else { refusal.into() })
}

fn may_be_placed() -> Failure {
    let message = "The switch does not answer, and may have placed the call. Only a request with \
                   an Idempotency-Key can be repeated safely.";
    Failure::new(StatusCode::GATEWAY_TIMEOUT, "timed_out", message)
}

/// The call that an earlier request with the same key has placed. If there is none, this request
/// is noted on the switch, in case the only CDR ends up on a node that then dies.
async fn earlier(
    switch: &Switch<'_>,
    account: &str,
    id: &str,
) -> Result<Option<CallState>, Failure> {
    if let found @ Some(_) = find_on(switch, account, id).await? {
        return Ok(found);
    }
    if patiently(|| was_attempted(switch, id)).await? {
        match in_log(switch.state, account, id).await? {
            (None, true) => {}
            (None, false) => {
                let message = "This Idempotency-Key may have placed its call, but a node that \
                               could tell does not answer. Repeat the request later.";
                return Err(Failure::new(
                    StatusCode::SERVICE_UNAVAILABLE,
                    "node_unreachable",
                    message,
                ));
            }
            (found, _) => return Ok(found),
        }
    }
    patiently(|| note_attempt(switch, id, switch.state.host.clock.unix_ms())).await?;
    Ok(None)
}

/// Unlike `find`, waits for this switch even while no node is attached to it.
async fn find_on(
    switch: &Switch<'_>,
    account: &str,
    id: &str,
) -> Result<Option<CallState>, Failure> {
    match on_switch(Switch { state: switch.state, name: switch.name.clone() }, account, id).await? {
        Some(found) => Ok(Some(found)),
        None => find(switch.state, account, id).await,
    }
}

/// Sends the command once. It runs on by itself, because the switch replies only after the answer.
async fn attempt(
    state: &Arc<ApiState>,
    switch: &Switch<'_>,
    NewCall { account, id, originate, steps, .. }: &NewCall,
    until: Instant,
) -> Result<Placed, Refusal> {
    if let Some(steps) = steps {
        steps.store(switch).await?;
    }
    let (own, name, uuid, command) =
        (state.clone(), switch.name.clone(), id.clone(), originate.clone());
    let start = |calls: Calls| async move { calls.originate_as((&name, &uuid), command).await };
    let mut task = fipple_cluster::spawn(async move { own.ask_calls(start).await });
    let look = || on_switch(Switch { state, name: switch.name.clone() }, account, id);
    let mut pause = LOOK_PAUSE;
    loop {
        if let Ok(result) = timeout(pause, &mut task).await {
            let result =
                result.unwrap_or_else(|it| Err(Refusal::TimedOut { detail: it.to_string() }));
            if let Err(refusal) = &result
                && !matches!(refusal, Refusal::SwitchRefused { .. })
            {
                return Err(refusal.clone());
            }
            let call = look().await.ok().flatten();
            return Ok(Placed { call, is_repeated: false, attempt: Attempt::Over(result) });
        }
        let call = look().await.ok().flatten();
        if call.is_some() || Instant::now() >= until {
            return Ok(Placed { call, is_repeated: false, attempt: Attempt::Running(task) });
        }
        pause = LOOK_PAUSE_MAX.min(2 * pause);
    }
}
