//! Commands for channels and switches.

use fipple_protocol::peer::{ChannelCommand, DigitsWanted, IdempotencyKey, OriginateCommand};
use fipple_rest::operator::{CommandResult, StartedCall, SwitchApiResult};
use fipple_rest::read;
use serde::Serialize;
use serde_json::{Value, json};

use super::call_arguments::{Action, Originate, PlainAction};
use super::client::{Client, segment};
use super::listings::all_switches;
use super::output::{print, print_json};
use crate::Error;

/// `fipple call`
pub(super) async fn command(
    client: &Client,
    uuid: &str,
    key: Option<IdempotencyKey>,
    action: Action,
    json: bool,
) -> Result<(), Error> {
    let path = format!("/v2/channels/{}", segment(uuid));
    let command = match action {
        Action::Plain(action) => as_json(&ChannelCommand::from(action))?,
        #[cfg(feature = "server")]
        Action::Stream { url } => json!({ "action": "stream", "url": url }),
        #[cfg(feature = "server")]
        Action::Listen { url, track } => json!({ "action": "listen", "url": url, "track": track }),
    };
    let commanded = client.post_once(&path, command, key.as_ref()).await?;
    let CommandResult { result, repeated, .. } = read(&commanded)?;
    if !json && repeated && result.is_empty() {
        return print("this command has already run with the same key, and was not repeated");
    }
    show(&commanded, &result, json)
}

/// `fipple originate`
pub(super) async fn originate(client: &Client, call: Originate, json: bool) -> Result<(), Error> {
    let Originate {
        endpoint,
        switch,
        flow,
        caller_id_name,
        caller_id_number,
        timeout_seconds,
        key,
    } = call;
    let command = OriginateCommand {
        switch,
        endpoint,
        flow,
        caller_id_name,
        caller_id_number,
        timeout_seconds,
        dials: None,
    };
    let started = match client.post_once("/v2/channels", as_json(&command)?, key.as_ref()).await {
        Err(error) => return Err(without_a_switch(client, error).await),
        Ok(started) => started,
    };
    let StartedCall { uuid, repeated } = read(&started)?;
    if !json && repeated {
        eprintln!("a call was already started with this key, so no second call was started");
    }
    show(&started, &uuid, json)
}

/// Explains the error if the cluster has no switch at all. The exit status stays "not now": a node
/// that has just started does not know the switches yet.
async fn without_a_switch(client: &Client, error: Error) -> Error {
    let Error::Answer { status, code, .. } = &error else { return error };
    if code != "switch_unavailable" {
        return error;
    }
    match all_switches(client).await {
        Ok(switches) if switches.is_empty() => Error::Answer {
            status: *status,
            code: code.clone(),
            message: "this cluster has no switch: run `fipple up` or `fipple switch add`".into(),
        },
        _ => error,
    }
}

/// `fipple api`
pub(super) async fn switch_api(
    client: &Client,
    switch: &str,
    command: &[String],
    json: bool,
) -> Result<(), Error> {
    let path = format!("/v2/cluster/switches/{}/api", segment(switch));
    let answer = client.post(&path, json!({ "command": command.join(" ") })).await?;
    let SwitchApiResult { result } = read(&answer)?;
    show(&answer, &result, json)?;
    if !is_error(&result) {
        return Ok(());
    }
    Err(Error::Answer {
        status: 409,
        code: "refused_by_switch".into(),
        message: format!("{switch} rejected the command"),
    })
}

/// Whether FreeSWITCH reports a failure. The status of its API is only in the text.
fn is_error(result: &str) -> bool {
    ["-ERR", "-USAGE"].iter().any(|prefix| result.trim_start().starts_with(prefix))
}

fn as_json(command: &impl Serialize) -> Result<Value, Error> {
    serde_json::to_value(command).map_err(|error| Error::Usage(error.to_string()))
}

fn show(data: &Value, text: &str, json: bool) -> Result<(), Error> {
    if json { print_json(data) } else { print(text) }
}

impl From<PlainAction> for ChannelCommand {
    fn from(action: PlainAction) -> Self {
        match action {
            PlainAction::Answer => Self::Answer,
            PlainAction::Hangup { cause } => Self::Hangup { cause },
            PlainAction::Park => Self::Park,
            PlainAction::Play { file } => Self::Play { file },
            PlainAction::Transfer { extension, dialplan, context } => {
                Self::Transfer { extension, dialplan, context }
            }
            PlainAction::Bridge { to } => Self::Bridge { to },
            PlainAction::Intercept { of } => Self::Intercept { of },
            PlainAction::Set { name, value } => Self::Set { name, value },
            PlainAction::Execute { application, argument } => {
                Self::Execute { application, argument: argument.join(" ") }
            }
            PlainAction::Break => Self::Break,
            PlainAction::Hold => Self::Hold,
            PlainAction::Unhold => Self::Unhold,
            PlainAction::Mute => Self::Mute,
            PlainAction::Unmute => Self::Unmute,
            PlainAction::Dtmf { digits } => Self::Dtmf { digits },
            PlainAction::Record { file, limit_seconds } => Self::Record { file, limit_seconds },
            PlainAction::StopRecording { file } => Self::StopRecording { file },
            PlainAction::CollectDigits {
                prompt,
                min,
                max,
                tries,
                timeout_ms,
                terminators,
                invalid_prompt,
                pattern,
            } => Self::CollectDigits(DigitsWanted {
                prompt,
                min,
                max,
                tries,
                timeout_ms,
                terminators,
                invalid_prompt,
                pattern,
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_api_command_is_an_error() {
        for failed in ["-ERR nosuch Command not found!\n", "-USAGE: <uuid> [cause]", "\n-ERR x"] {
            assert!(is_error(failed), "{failed}");
        }
        for done in ["+OK\n", "", "0 total.\n", "a line\n-ERR in a log"] {
            assert!(!is_error(done), "{done}");
        }
    }
}
