//! `/v2/channels`: list, control and start calls.

use std::sync::Arc;

use axum::extract::{Extension, State};
use axum::http::StatusCode;
use fipple_protocol::peer::{ChannelCommand, OriginateCommand};
use serde::Serialize;

use super::body::Data;
use super::idempotency::Key;
use super::outcome::{Failure, Gaps, Success};
use super::path::Names;
use super::places::waits_for_people;
use super::slot::Slot;
use super::state::ApiState;
use crate::calls::Calls;
use crate::shares::Who;

/// `GET /v2/channels`
pub(super) async fn list(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let listing = state.ask_calls(|calls| async move { calls.list().await }).await;
    let gaps =
        Gaps { unanswered: state.with_names(&listing.unanswered), truncated: listing.truncated };
    Ok(Success::ok(&listing.channels)?.gaps(gaps))
}

/// `GET /v2/channels/{uuid}`
pub(super) async fn get(
    State(state): State<Arc<ApiState>>,
    Names(uuid): Names<String>,
) -> Result<Success, Failure> {
    Success::ok(&state.ask_calls(|calls| async move { calls.find(&uuid).await }).await?)
}

/// The result of a command.
#[derive(Serialize)]
struct CommandResult<'a> {
    uuid: &'a str,
    /// The switch's reply. Empty if `repeated`.
    result: String,
    /// Whether nothing was done, because the command had already run with the same key.
    repeated: bool,
}

/// `POST /v2/channels/{uuid}`
pub(super) async fn command(
    State(state): State<Arc<ApiState>>,
    Names(uuid): Names<String>,
    Extension(slot): Extension<Slot>,
    Key(key): Key,
    Data(command): Data<ChannelCommand>,
) -> Result<Success, Failure> {
    if waits_for_people(&command) {
        slot.hold(state.places.waiting.take(Who::Operator)?);
    }
    let channel = uuid.clone();
    let run =
        |calls: Calls| async move { calls.command_once(&channel, command, key.as_ref()).await };
    let done = state.ask_calls(run).await?;
    Success::ok(&CommandResult { uuid: &uuid, result: done.result, repeated: done.repeated })
}

/// A call that was started.
#[derive(Serialize)]
struct StartedCall {
    /// The UUID of its first channel.
    uuid: String,
    /// Whether nothing was done, because the call had already been started with the same key. It
    /// may still be ringing.
    repeated: bool,
}

/// `POST /v2/channels`
pub(super) async fn originate(
    State(state): State<Arc<ApiState>>,
    Extension(slot): Extension<Slot>,
    Key(key): Key,
    Data(command): Data<OriginateCommand>,
) -> Result<Success, Failure> {
    slot.hold(state.places.waiting.take(Who::Operator)?);
    let start = |calls: Calls| async move { calls.originate_once(command, key.as_ref()).await };
    let started = state.ask_calls(start).await?;
    let status = if started.repeated { StatusCode::OK } else { StatusCode::CREATED };
    let call = StartedCall { uuid: started.uuid, repeated: started.repeated };
    Ok(Success::ok(&call)?.status(status))
}
