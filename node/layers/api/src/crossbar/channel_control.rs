//! What an account's admin can do to a call that is up.

use axum::http::StatusCode;
use fipple_callflow::application::CHOSEN_NUMBER;
use fipple_control::calls::Calls;
use fipple_control::switch::commands::word;
use fipple_control::switch::scripts::{Link, Reply, Script};
use fipple_model::{Fields, view};
use fipple_pbx::accounts::{Caller, Problems, Rejection};
use fipple_pbx::directory::device_of_registration;
use fipple_pbx::routing::Trial;
use fipple_protocol::peer::{ChannelCommand, ChannelInfo};
use fipple_protocol::{Inert, inert};
use fipple_rest::crossbar::{ChannelAction, ChannelVerb};
use fipple_services::runtime::calls::state::Switch;
use fipple_services::runtime::calls::steering::{PHONE_CONTEXT, pass_on_limits, spare_emergency};
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::state::ApiState;
#[cfg(feature = "server")]
use fipple_services::streams::actions::{self, Afterwards};
use serde::Deserialize;

use crate::calls::dry_run::{authorize_transfer, refuse_emergency};

/// The device in whose name an application transfers a channel: see `fipple_arrival.lua`.
const TRANSFEROR_VARIABLE: &str = "fipple_transferor";

/// How many switches are asked for a call's recording. Each transfer to another site adds one.
const RECORDING_HOPS_MAX: usize = 8;

view! {
    /// Some clients of Kazoo have the action in `module`, and its fields below another `data`.
    struct Nested {
        module: Option<&'a str> = "module";
        data: Option<Nested<'a>> = "data";
    }
}

/// A channel, if it belongs to the account.
pub(super) async fn channel(
    state: &ApiState,
    account: &str,
    uuid: &str,
) -> Result<ChannelInfo, Failure> {
    let find = async |uuid: &str| {
        let wanted = uuid.to_owned();
        state.ask_calls(|calls: Calls| async move { calls.find(&wanted).await }).await.ok()
    };
    let unknown = || Rejection::Unknown(format!("channel {uuid:?}"));
    let found = find(uuid).await.ok_or_else(unknown)?;
    let owner = match (&found.account, &found.bridged_to) {
        // A leg from another switch has no account until it is transferred.
        (None, Some(peer)) if device_of_registration(&found.destination_number).is_some() => {
            find(peer).await.and_then(|peer| peer.account)
        }
        (own, _) => own.clone(),
    };
    Ok((owner.as_deref() == Some(account)).then_some(found).ok_or_else(unknown)?)
}

/// Hangs up or transfers a channel of an account.
pub(crate) async fn control_channel(
    state: &ApiState,
    (caller, account): (&Caller, &str),
    uuid: &str,
    fields: &Fields,
) -> Result<(), Failure> {
    let outer = Nested(fields);
    let inner = outer.data().filter(|inner| inner.module().is_some()).unwrap_or(outer);
    let settings = inner.data().unwrap_or(inner);
    let command = ChannelAction::deserialize(inner.0).unwrap_or_default();
    let action = inner.module().unwrap_or(&command.action);
    let ChannelAction { target, leg, .. } =
        ChannelAction::deserialize(settings.0).unwrap_or_default();
    #[cfg(feature = "server")]
    if actions::is_action(action) {
        let channel = channel(state, account, uuid).await?;
        if action == "stream" {
            spare_emergency(state, &channel.switch, &channel.uuid).await?;
        }
        let started = actions::start(state, channel, (action, settings.0), None, Afterwards::Ends);
        return started.await.map(drop);
    }
    let command = match ChannelVerb::of(action) {
        Some(ChannelVerb::Hangup) => ChannelCommand::Hangup { cause: None },
        Some(ChannelVerb::Break) => ChannelCommand::Break,
        Some(ChannelVerb::PauseRecording) => {
            return control_recording(state, account, uuid, true).await;
        }
        Some(ChannelVerb::ResumeRecording) => {
            return control_recording(state, account, uuid, false).await;
        }
        Some(ChannelVerb::Transfer) => ChannelCommand::Transfer {
            extension: Inert::token(&target).into(),
            dialplan: None,
            context: Some(PHONE_CONTEXT.to_owned()),
        },
        Some(ChannelVerb::Stream | ChannelVerb::Listen) | None => {
            let message = "must be hangup, transfer, break, stream, listen, pause_recording or \
                           resume_recording";
            return Err(Rejection::Invalid(Problems::one("action", "enum", message)).into());
        }
    };
    let own = channel(state, account, uuid).await?;
    spare_emergency(state, &own.switch, &own.uuid).await?;
    let is_other = leg == "bleg";
    let uuid = own.bridged_to.filter(|_| is_other).unwrap_or(own.uuid);
    if let ChannelCommand::Transfer { extension, .. } = &command {
        word("extension", extension)?;
        if caller.is_application() {
            let call = Trial { account, device: None, caller_number: "", number: extension };
            refuse_emergency(state, call, Some(&own.switch)).await?;
        }
        pass_on_limits(state, caller, (&own.switch, &uuid)).await?;
        if let Ok(leg) = channel(state, account, &uuid).await {
            prepare_transfer(state, account, leg, extension).await?;
        }
        if caller.is_application() {
            let switch = Switch { state, name: own.switch.clone() };
            switch.api(inert!("uuid_setvar {} {} {}", uuid, CHOSEN_NUMBER, extension)).await?;
        }
    }
    let run = |calls: Calls| async move { calls.command_once(&uuid, command, None).await };
    state.ask_calls(run).await?;
    Ok(())
}

/// Fails if the outbound policy refuses a transfer. It is made in the name of the phone that the
/// party talks to, if that may call the number, and so returns there if it fails.
async fn prepare_transfer(
    state: &ApiState,
    account: &str,
    leg: ChannelInfo,
    number: &str,
) -> Result<(), Failure> {
    let caller_number = &*leg.caller_id_number;
    let own = Trial { account, device: leg.device.as_deref(), caller_number, number };
    let transferor = match &leg.bridged_to {
        Some(peer) => channel(state, account, peer).await.ok().and_then(|peer| peer.device),
        None => None,
    };
    let Some(device) = transferor else { return authorize_transfer(state, own, &leg.switch).await };
    let by_phone = Trial { device: Some(&device), ..own };
    if let Err(refusal) = authorize_transfer(state, by_phone, &leg.switch).await {
        return authorize_transfer(state, own, &leg.switch).await.map_err(|_| refusal);
    }
    word("uuid", &leg.uuid).and(word("device", &device))?;
    let command = inert!("uuid_setvar {} {} {}", leg.uuid, TRANSFEROR_VARIABLE, device);
    let run = |calls: Calls| async move { calls.ask_switch(&leg.switch, command).await };
    state.ask_calls(run).await?;
    Ok(())
}

/// Pauses or resumes the recording of a channel's call.
async fn control_recording(
    state: &ApiState,
    account: &str,
    uuid: &str,
    pauses: bool,
) -> Result<(), Failure> {
    let (verb, command) = match pauses {
        true => ("pause", Script::RECORD.verb("pause")),
        false => ("resume", Script::RECORD.verb("resume")),
    };
    let mut leg = uuid.to_owned();
    for _ in 0..RECORDING_HOPS_MAX {
        let ChannelInfo { uuid, switch, .. } = channel(state, account, &leg).await?;
        word("uuid", &uuid)?;
        let command = command.clone().arg(uuid).line();
        let run = |calls: Calls| async move { calls.ask_switch(&switch, command).await };
        // The answer names a leg on another switch if that one records the call.
        match Reply(&state.ask_calls(run).await?).text() {
            Some("") => return Ok(()),
            Some(remote) => remote.clone_into(&mut leg),
            None => break,
        }
    }
    let message = format!(
        "The switch did not {verb} the recording. The call may have ended or continue at another \
         switch, or the switch's scripts are of an earlier release."
    );
    Err(Failure::new(StatusCode::CONFLICT, "conflict", message))
}
