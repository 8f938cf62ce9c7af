//! Streams over REST: the actions `stream` and `listen`, and Twilio's route that ends a call.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, Request, State};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_audio::twilio::call_of;
use fipple_callflow::{STREAM_SCRIPT, listen_argument, stream_wish};
use fipple_control::calls::{Calls, Commanded};
use fipple_control::switch::commands::{invalid, judge, word};
use fipple_control::switch::scripts::{Command, Feature, Features};
use fipple_pbx::accounts::{Caller, Rights};
use fipple_pbx::stream_ticket::seal;
use fipple_protocol::peer::{ChannelCommand, ChannelInfo, IdempotencyKey, Refusal};
use fipple_services::sound_nodes::carriers_of;
use serde_json::{Map, Value, json};

use crate::accounts::request::basic_login;
use crate::http::body;
use crate::http::idempotency::NoKey;
use crate::http::outcome::Failure;
use crate::http::path::Names;
use crate::http::route::Content::Other;
use crate::http::route::{Route, route};
use crate::http::server::Peer;
use crate::state::ApiState;

/// The longest form for Twilio's route, in bytes. It has one field.
const FORM_MAX_BYTES: usize = 1_024;

pub(crate) fn routes() -> Vec<Route> {
    let path = "/2010-04-01/Accounts/{account_sid}/Calls/{call_sid}";
    vec![
        route(Method::POST, path, end_call, "End a call (Twilio-compatible)")
            .describe(
                "`call_sid` ends with `.json`. Takes the form `Status=completed`, and Basic \
                 authentication with the account's SID and one of its API keys.",
            )
            .open()
            .returns(Other)
            .errors(&[400, 401, 404, 503]),
    ]
}

/// Whether a command is `stream` or `listen`.
pub(crate) fn is_action(action: &str) -> bool {
    ["stream", "listen"].contains(&action)
}

/// What becomes of a call when its program has closed.
#[derive(Clone, Copy)]
pub(crate) enum Afterwards {
    Waits,
    Ends,
}

/// Carries out `stream` or `listen` on a channel.
pub(crate) async fn start(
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
    let argument = format!("{STREAM_SCRIPT} {verb} {ticket}");
    let command = ChannelCommand::Execute { application: "lua".to_owned(), argument };
    let run = |calls: Calls| async move { calls.command_once(&uuid, command, key.as_ref()).await };
    Ok(state.ask_calls(run).await?)
}

async fn ask(state: &ApiState, switch: &str, command: String) -> Result<String, Refusal> {
    let switch = switch.to_owned();
    state.ask_calls(|calls| async move { calls.switch_api(&switch, &command).await }).await
}

/// Refuses a stream that could not begin, before the call leaves what it does.
async fn check_switch(state: &ApiState, switch: &str) -> Result<(), Failure> {
    let refused = |message| Err(Failure::new(StatusCode::CONFLICT, "no_streams", message));
    if carriers_of(&state.cluster.members().borrow(), switch).iter().all(Vec::is_empty) {
        return refused("No node carries sound. Set `streams` in fipple.toml.".to_owned());
    }
    let features = Features(ask(state, switch, Features::QUESTION.to_owned()).await?);
    if !features.has(Feature::STREAM) {
        return refused(format!("{switch} has older scripts. Run `fipple switch install` there."));
    }
    Ok(())
}

/// An error with one of Twilio's codes.
fn twilio_error(status: StatusCode, code: u32, message: &str) -> Response {
    let content = json!({ "code": code, "message": message, "status": status.as_u16() });
    (status, Json(content)).into_response()
}

/// `POST /2010-04-01/Accounts/{account_sid}/Calls/{call_sid}`
async fn end_call(
    State(state): State<Arc<ApiState>>,
    Names((account_sid, file)): Names<(String, String)>,
    Extension(peer): Extension<Peer>,
    _: NoKey,
    request: Request,
) -> Result<Response, Failure> {
    let account = account_sid.strip_prefix("AC").unwrap_or_default();
    let (_, key) = basic_login(request.headers()).unwrap_or_default();
    let login = state.accounts.log_in_by_key(&key, &peer.address.ip().to_string()).await;
    let rights = match login {
        Ok(login) => match Caller::Member(login.session).within(Some(fipple_model::Scope::Calls)) {
            Ok(caller) => state.accounts.rights(&caller, account).await,
            Err(rejection) => Err(rejection.into()),
        },
        Err(error) => Err(error),
    };
    match rights.map_err(Failure::from) {
        Ok(Rights::All) => {}
        Err(failure) if !matches!(failure.status.as_u16(), 401 | 403 | 404) => return Err(failure),
        _ => {
            let message = "Use the account's SID and one of its API keys.";
            return Ok(twilio_error(StatusCode::UNAUTHORIZED, 20_003, message));
        }
    }
    if body::read_up_to(FORM_MAX_BYTES, request).await?.trim_ascii() != b"Status=completed" {
        let message = "fipple knows only Status=completed.";
        return Ok(twilio_error(StatusCode::BAD_REQUEST, 20_001, message));
    }
    let sid = file.strip_suffix(".json").unwrap_or(&file);
    let (uuid, own) = (call_of(sid).unwrap_or_default(), account.to_owned());
    let end = |calls: Calls| async move {
        if calls.find(&uuid).await?.account != Some(own) {
            return Err(Refusal::UnknownChannel { channel: uuid });
        }
        calls.command(&uuid, ChannelCommand::Hangup { cause: None }).await
    };
    match state.ask_calls(end).await {
        Err(Refusal::UnknownChannel { .. }) => {
            Ok(twilio_error(StatusCode::NOT_FOUND, 20_404, "There is no such call."))
        }
        ended => {
            ended?;
            let call = json!({ "sid": sid, "account_sid": account_sid, "status": "completed" });
            Ok(Json(call).into_response())
        }
    }
}
