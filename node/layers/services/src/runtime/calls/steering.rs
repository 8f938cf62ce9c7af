//! Gives a call that is up new steps, or ends it.

use axum::http::StatusCode;
use fipple_callflow::application::LIMITED;
use fipple_callflow::engine::Fields;
use fipple_callflow::number::normalized;
use fipple_control::calls::Calls;
use fipple_control::switch::scripts::Link;
use fipple_pbx::accounts::Caller;
use fipple_pbx::emergency_numbers::may_be_emergency;
use fipple_pbx::routing::Staged;
use fipple_protocol::peer::{ChannelCommand, IdempotencyKey};
use fipple_protocol::{Inert, inert};

use super::state::{CallState, Channel, Switch};
use crate::runtime::http::outcome::Failure;
use crate::runtime::state::ApiState;

/// The dialplan context for the calls of phones.
pub const PHONE_CONTEXT: &str = "fipple_phones";

/// Fails for a leg of an emergency call or of its callback. No tenant may end or move one.
pub async fn spare_emergency(state: &ApiState, switch: &str, uuid: &str) -> Result<(), Failure> {
    let switch = Switch { state, name: switch.to_owned() };
    let dump = switch.dump(uuid).await?.unwrap_or_default();
    let mut is_emergency = Channel(&dump).is_emergency();
    for other in [Channel(&dump).call(), Channel(&dump).peer()].into_iter().flatten() {
        is_emergency |= switch.dump(other).await?.is_some_and(|it| Channel(&it).is_emergency());
    }
    let message = "This is an emergency call or its callback. Only its parties can end or move it.";
    match is_emergency {
        true => Err(Failure::new(StatusCode::FORBIDDEN, "emergency_call", message)),
        false => Ok(()),
    }
}

/// Gives a call that a client is about to move no more rights than that client has.
pub async fn pass_on_limits(
    state: &ApiState,
    caller: &Caller,
    (switch, uuid): (&str, &str),
) -> Result<(), Failure> {
    if caller.is_limited() {
        let switch = Switch { state, name: switch.to_owned() };
        switch.api(inert!("uuid_setvar {} {} true", uuid, LIMITED)).await?;
    }
    Ok(())
}

/// The same for a new call, as its variable.
pub fn limits_of(caller: &Caller) -> Option<(String, String)> {
    caller.is_limited().then(|| (LIMITED.to_owned(), "true".to_owned()))
}

fn not_in_progress() -> Failure {
    let message = "The call has ended, or its party has not answered yet.";
    Failure::new(StatusCode::CONFLICT, "not_in_progress", message)
}

/// Hangs up. A placed call that still rings counts as canceled.
pub async fn end(state: &ApiState, call: &CallState) -> Result<(), Failure> {
    if !call.is_up() {
        return Ok(());
    }
    spare_emergency(state, &call.switch, &call.id).await?;
    let is_ringing = call.direction == "outbound" && call.answered_at_ms.is_none();
    let command = ChannelCommand::Hangup { cause: is_ringing.then(|| "ORIGINATOR_CANCEL".into()) };
    let uuid = call.id.clone();
    state.ask_calls(|calls: Calls| async move { calls.command(&uuid, command).await }).await?;
    Ok(())
}

async fn has_run(
    state: &ApiState,
    uuid: &str,
    key: Option<IdempotencyKey>,
) -> Result<bool, Failure> {
    let Some(key) = key else { return Ok(false) };
    let uuid = uuid.to_owned();
    Ok(state.ask_calls(|calls: Calls| async move { calls.has_run(&uuid, &key).await }).await?)
}

/// Takes a call out of whatever it does, and runs these steps. Its peer is hung up.
pub async fn redirect(
    state: &ApiState,
    (caller, account): (&Caller, &str),
    call: &CallState,
    steps: Fields,
    key: Option<IdempotencyKey>,
) -> Result<(), Failure> {
    if !call.is_up() || call.direction == "outbound" && call.answered_at_ms.is_none() {
        return Err(not_in_progress());
    }
    spare_emergency(state, &call.switch, &call.id).await?;
    let country = state.accounts.country(account).await?;
    let switch = Switch { state, name: call.switch.clone() };
    let number = normalized(&call.to, &country);
    let staged = state.router.stage((account, &call.id), &number, steps).await?;
    let (uuid, name) = (call.id.clone(), Staged::VARIABLE);
    // A repeat must leave the results of the running steps alone. Its command is still sent, since
    // the attached node refuses a key that was used for something else.
    let is_repeat = has_run(state, &uuid, key.clone()).await?;
    if !is_repeat {
        pass_on_limits(state, caller, (&call.switch, &call.id)).await?;
        staged.store(&switch).await?;
        staged.tie_to_call(&switch).await?;
        let forgotten = Inert::join(fipple_callflow::application::unreported(&uuid), "=;");
        let place = staged.place();
        switch.api(inert!("uuid_setvar_multi {} {}=;{}={}", uuid, forgotten, name, place)).await?;
    }
    // Lists show the extension, and the dialplan looks at it before it reads the variable.
    let is_plain = number.bytes().all(|byte| byte.is_ascii_digit() || byte == b'+');
    let is_harmless = is_plain && !number.is_empty() && !may_be_emergency(&number, &country);
    let extension = if is_harmless { number } else { "application".to_owned() };
    let context = Some(PHONE_CONTEXT.to_owned());
    let command = ChannelCommand::Transfer { extension, dialplan: None, context };
    let run = |calls: Calls| async move { calls.command_once(&uuid, command, key.as_ref()).await };
    let moved = state.ask_calls(run).await;
    if !is_repeat && !moved.as_ref().is_ok_and(|it| !it.repeated) {
        // Otherwise the next transfer would run the steps.
        switch.api(inert!("uuid_setvar {} {}", call.id, name)).await?;
    }
    Ok(moved.map(drop)?)
}
