//! Streams over REST: the actions `stream` and `listen`.

use axum::http::StatusCode;
use fipple_callflow::{STREAM_SCRIPT, listen_argument, stream_wish};
use fipple_control::calls::{Calls, Commanded};
use fipple_control::switch::commands::{invalid, judge, word};
use fipple_control::switch::scripts::{Command, Feature, Features};
use fipple_pbx::stream_ticket::seal;
use fipple_protocol::peer::{ChannelCommand, ChannelInfo, IdempotencyKey, Refusal};
use fipple_protocol::{Inert, inert};
use serde_json::{Map, Value};

use crate::runtime::http::outcome::Failure;
use crate::runtime::media_nodes::media_nodes_for;
use crate::runtime::state::ApiState;

/// Whether a command is `stream` or `listen`.
pub fn is_action(action: &str) -> bool {
    ["stream", "listen"].contains(&action)
}

/// What becomes of a call when its program has closed.
#[derive(Clone, Copy)]
pub enum Afterwards {
    Waits,
    Ends,
}

/// Carries out `stream` or `listen` on a channel.
pub async fn start(
    state: &ApiState,
    channel: ChannelInfo,
    (action, settings): (&str, &Map<String, Value>),
    key: Option<IdempotencyKey>,
    afterwards: Afterwards,
) -> Result<Commanded, Failure> {
    let listens = action == "listen";
    let known = ["action", "api_key_id", "parameters", "reconnect", "url"];
    let is_known = |name: &str| known.contains(&name) || listens && name == "track";
    if let Some(name) = settings.keys().find(|name| !is_known(name)) {
        return Err(invalid(name, &format!("`{action}` has no such field")).into());
    }
    let numbers = (&*channel.caller_id_number, &*channel.destination_number);
    let wish = stream_wish(settings, listens, numbers);
    let wish = wish.map_err(|wrong| invalid(wrong.field, &wrong.problem))?;
    let ChannelInfo { uuid, switch, account, .. } = channel;
    word("channel", &uuid)?;
    check_switch(state, &switch).await?;
    let occasion = match &key {
        Some(key) => key.call_uuid(),
        None => state.accounts.new_id()?,
    };
    let (call, now_ms) = ((account.as_deref().unwrap_or(""), &*uuid), state.host.clock.unix_ms());
    let ticket = seal(&state.documents, call, wish.clone(), (&occasion, now_ms)).await?;
    if listens {
        let command = Command::of_application(listen_argument(&ticket, &wish)).arg(&uuid).line();
        let result = judge(&uuid, &ask(state, &switch, command).await?)?;
        let repeated = result.ends_with("repeated");
        return Ok(Commanded { result: if repeated { String::new() } else { result }, repeated });
    }
    let verb = match afterwards {
        Afterwards::Waits => "talk",
        Afterwards::Ends => "last",
    };
    let argument = inert!("{} {} {}", STREAM_SCRIPT, verb, ticket).into();
    let command = ChannelCommand::Execute { application: "lua".to_owned(), argument };
    let run = |calls: Calls| async move { calls.command_once(&uuid, command, key.as_ref()).await };
    Ok(state.ask_calls(run).await?)
}

async fn ask(state: &ApiState, switch: &str, command: Inert) -> Result<String, Refusal> {
    let switch = switch.to_owned();
    state.ask_calls(|calls| async move { calls.ask_switch(&switch, command).await }).await
}

/// Refuses a stream that could not begin, before the call leaves what it does.
async fn check_switch(state: &ApiState, switch: &str) -> Result<(), Failure> {
    let refused = |message| Err(Failure::new(StatusCode::CONFLICT, "no_streams", message));
    if media_nodes_for(&state.cluster.members().borrow(), switch).iter().all(Vec::is_empty) {
        return refused("No node carries sound. Set `streams` in fipple.toml.".to_owned());
    }
    let features = Features(ask(state, switch, Features::QUESTION.into()).await?);
    if !features.has(Feature::STREAM) {
        return refused(format!("{switch} has older scripts. Run `fipple switch install` there."));
    }
    Ok(())
}
