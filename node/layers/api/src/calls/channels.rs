//! `/v2/channels`: list, control and start calls.

use std::sync::Arc;

use axum::extract::{Extension, State};
use axum::http::{Method, StatusCode};
use fipple_base::fair_share::Who;
use fipple_control::calls::Calls;
use fipple_protocol::peer::{ChannelCommand, ChannelInfo, OriginateCommand};
use fipple_rest::operator::{Channel, CommandResult, StartedCall};
use fipple_services::runtime::http::body::{Data, RequestData};
use fipple_services::runtime::http::capacity::waits_for_people;
use fipple_services::runtime::http::idempotency::Key;
use fipple_services::runtime::http::outcome::{Failure, Gaps, Success};
use fipple_services::runtime::http::path::Names;
use fipple_services::runtime::http::route::Content::{self, ListWithGaps};
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::http::slot::Slot;
use fipple_services::runtime::state::ApiState;
#[cfg(feature = "server")]
use fipple_services::streams::actions::{self, Afterwards};
use serde::{Deserialize, Deserializer};
#[cfg(feature = "server")]
use serde_json::{Map, Value};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/v2/channels", list, "List the channels of all switches")
            .returns(ListWithGaps("Channel")),
        route(Method::POST, "/v2/channels", originate, "Start a call")
            .describe(
                "Responds when the call is answered or has failed, or with 200 if it was already \
                 started with the same key.",
            )
            .parameters(&["IdempotencyKey"])
            .takes("Originate")
            .creates("StartedCall")
            .returns(Content::Data("StartedCall"))
            .errors(&[404, 409, 429, 503, 504]),
        route(Method::GET, "/v2/channels/{uuid}", get, "Get a channel")
            .returns(Content::Data("Channel"))
            .errors(&[400, 404, 503, 504]),
        route(
            Method::POST,
            "/v2/channels/{uuid}",
            command,
            "Control a channel: answer, hang up, play, bridge, transfer and more",
        )
        .parameters(&["IdempotencyKey"])
        .takes("ChannelCommand")
        .returns(Content::Data("CommandResult"))
        .errors(&[404, 409, 429, 503, 504]),
    ]
}

/// `GET /v2/channels`
pub(crate) async fn list(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let listing = state.ask_calls(|calls| async move { calls.list().await }).await;
    let gaps =
        Gaps { unanswered: state.with_names(&listing.unanswered), truncated: listing.truncated };
    Ok(Success::ok(&listing.channels.iter().map(channel).collect::<Vec<_>>())?.gaps(gaps))
}

/// `GET /v2/channels/{uuid}`
async fn get(
    State(state): State<Arc<ApiState>>,
    Names(uuid): Names<String>,
) -> Result<Success, Failure> {
    let found = state.ask_calls(|calls| async move { calls.find(&uuid).await }).await?;
    Success::ok(&channel(&found))
}

fn channel(info: &ChannelInfo) -> Channel<'_> {
    Channel {
        uuid: &info.uuid,
        switch: &info.switch,
        call: &info.call,
        owner: info.owner.map(|owner| owner.to_string()),
        direction: &info.direction,
        state: &info.state,
        caller_id_name: &info.caller_id_name,
        caller_id_number: &info.caller_id_number,
        destination_number: &info.destination_number,
        created_at_ms: info.created_at_ms,
        answered_at_ms: info.answered_at_ms,
        bridged_to: info.bridged_to.as_deref(),
        application: info.application.as_deref(),
        parked: info.parked,
        flow: info.flow.as_deref(),
        done: info.done,
        epoch: info.epoch,
        account: info.account.as_deref(),
        device: info.device.as_deref(),
    }
}

/// What `POST /v2/channels/{uuid}` takes.
pub(crate) enum Command {
    Plain(ChannelCommand),
    /// The action and all fields. This node makes a plain command of it.
    #[cfg(feature = "server")]
    Stream(String, Map<String, Value>),
}

impl RequestData for Command {
    const EXAMPLE: &'static str = ChannelCommand::EXAMPLE;
}

impl<'de> Deserialize<'de> for Command {
    #[cfg(not(feature = "server"))]
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        ChannelCommand::deserialize(deserializer).map(Self::Plain)
    }

    #[cfg(feature = "server")]
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let command = Value::deserialize(deserializer)?;
        let action = command["action"].as_str().filter(|action| actions::is_action(action));
        match action.zip(command.as_object()) {
            Some((action, fields)) => Ok(Self::Stream(action.to_owned(), fields.clone())),
            None => {
                serde_json::from_value(command).map(Self::Plain).map_err(serde::de::Error::custom)
            }
        }
    }
}

/// `POST /v2/channels/{uuid}`
async fn command(
    State(state): State<Arc<ApiState>>,
    Names(uuid): Names<String>,
    Extension(slot): Extension<Slot>,
    Key(key): Key,
    Data(command): Data<Command>,
) -> Result<Success, Failure> {
    let channel = uuid.clone();
    let done = match command {
        Command::Plain(command) => {
            match &command {
                ChannelCommand::Bridge { to } => log_raw_dial(to),
                ChannelCommand::Execute { application, argument } if application == "bridge" => {
                    log_raw_dial(argument);
                }
                _ => {}
            }
            if waits_for_people(&command) {
                slot.hold(state.places.waiting.take(Who::Operator)?);
            }
            let run = |calls: Calls| async move {
                calls.command_once(&channel, command, key.as_ref()).await
            };
            state.ask_calls(run).await?
        }
        #[cfg(feature = "server")]
        Command::Stream(action, settings) => {
            let channel =
                state.ask_calls(|calls| async move { calls.find(&channel).await }).await?;
            actions::start(&state, channel, (&action, &settings), key, Afterwards::Waits).await?
        }
    };
    Success::ok(&CommandResult { uuid, result: done.result, repeated: done.repeated })
}

/// An operator's dial string bypasses the outbound policy, so each SIP target in it is logged.
/// Its variables are not, because they may hold a password.
fn log_raw_dial(dial_string: &str) {
    let parts = dial_string.split([',', '|', '}', ']', '>']).flat_map(|part| part.split(":_:"));
    for endpoint in parts.filter(|part| part.trim_start().starts_with("sofia/")) {
        tracing::info!(endpoint, "an operator dials without the outbound policy");
    }
}

/// `POST /v2/channels`
async fn originate(
    State(state): State<Arc<ApiState>>,
    Extension(slot): Extension<Slot>,
    Key(key): Key,
    Data(command): Data<OriginateCommand>,
) -> Result<Success, Failure> {
    slot.hold(state.places.waiting.take(Who::Operator)?);
    log_raw_dial(&command.endpoint);
    let start = |calls: Calls| async move { calls.originate_once(command, key.as_ref()).await };
    let started = state.ask_calls(start).await?;
    let status = if started.repeated { StatusCode::OK } else { StatusCode::CREATED };
    let call = StartedCall { uuid: started.uuid, repeated: started.repeated };
    Ok(Success::ok(&call)?.status(status))
}
