//! Who is in an account's conference rooms, and what can be done to them. The switches run the
//! rooms.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_callflow::room_name;
use fipple_control::calls::Calls;
use fipple_pbx::accounts::types::type_of_collection;
use fipple_pbx::accounts::{Place, Rejection};
use fipple_protocol::inert;
use fipple_protocol::inert::plain_name;
use fipple_rest::Empty;
use fipple_rest::account::{
    ConferenceAction, ConferenceCommand, Participant, ParticipantAction, ParticipantCommand,
};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::ask_attached;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser};
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};
use futures_util::future::try_join_all;
use serde::Deserialize;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/conferences/{id}/participants",
            AccountUser,
            participants,
            "List the participants of a conference",
        )
        .does(Action::ReadCalls)
        .returns(List("Participant"))
        .errors(&[503]),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/conferences/{id}/participants/{participant}",
            AccountUser,
            participant,
            "Get a participant of a conference",
        )
        .does(Action::ReadCalls)
        .returns(Data("Participant"))
        .errors(&[503]),
        account_route(
            Method::PUT,
            "/v2/accounts/{account_id}/conferences/{id}/participants",
            AccountAdmin,
            control_participants,
            "Mute or remove all participants of a conference",
        )
        .does(Action::ControlCall)
        .takes("ParticipantAction")
        .returns(Data("Empty"))
        .errors(&[503]),
        account_route(
            Method::PUT,
            "/v2/accounts/{account_id}/conferences/{id}/participants/{participant}",
            AccountAdmin,
            control_participants,
            "Mute or remove a participant of a conference",
        )
        .does(Action::ControlCall)
        .takes("ParticipantAction")
        .returns(Data("Empty"))
        .errors(&[503]),
        account_route(
            Method::PUT,
            "/v2/accounts/{account_id}/conferences/{id}",
            AccountAdmin,
            control_room,
            "Lock a conference so that no one else can join, or unlock it",
        )
        .takes("ConferenceAction")
        .returns(Data("Empty"))
        .errors(&[409, 503]),
    ]
}

/// A room, as a switch lists it.
#[derive(Deserialize)]
struct Room {
    #[serde(default)]
    members: Vec<Member>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Member {
    id: u64,
    /// Empty for the recording of a conference.
    uuid: String,
    caller_id_name: String,
    caller_id_number: String,
    /// Seconds since the caller came.
    join_time: u64,
    flags: Flags,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Flags {
    can_hear: bool,
    can_speak: bool,
    talking: bool,
    is_moderator: bool,
}

impl Member {
    fn shown(&self) -> Participant<'_> {
        Participant {
            participant_id: &self.uuid,
            caller_id_name: plain_name(&self.caller_id_name),
            caller_id_number: &self.caller_id_number,
            is_moderator: self.flags.is_moderator,
            hear: self.flags.can_hear,
            speak: self.flags.can_speak,
            talking: self.flags.talking,
            duration_s: self.join_time,
        }
    }
}

/// The name of the room on the switches, if the caller may see the conference.
async fn room(request: &AccountRequest) -> Result<String, Failure> {
    let id = request.param("id")?;
    let unknown = || Rejection::Unknown(format!("conference {id:?}"));
    let kind = type_of_collection("conferences").ok_or_else(unknown)?;
    let place = Place { account: request.account(), kind, id };
    request.state.accounts.read(request.rights()?, place).await?;
    Ok(room_name(request.account(), id))
}

/// The people in a room, each with the switch that he is on.
async fn people(request: &AccountRequest, room: &str) -> Result<Vec<(String, Member)>, Failure> {
    let mut people = Vec::new();
    for (switch, answer) in
        ask_attached(&request.state, inert!("conference {} json_list", room)).await?
    {
        // Instead of a list, a switch without the room sends an error.
        let rooms: Vec<Room> = serde_json::from_str(&answer).unwrap_or_default();
        let members = rooms.into_iter().flat_map(|room| room.members);
        let callers = members.filter(|member| !member.uuid.is_empty());
        people.extend(callers.map(|member| (switch.clone(), member)));
    }
    Ok(people)
}

/// `GET /v2/accounts/{account_id}/conferences/{id}/participants`
async fn participants(request: AccountRequest) -> Result<Response, Failure> {
    let people = people(&request, &room(&request).await?).await?;
    let shown: Vec<_> = people.iter().map(|(_, member)| member.shown()).collect();
    Ok(Success::ok(&shown)?.into_response())
}

/// `GET /v2/accounts/{account_id}/conferences/{id}/participants/{participant}`
async fn participant(request: AccountRequest) -> Result<Response, Failure> {
    let people = people(&request, &room(&request).await?).await?;
    let wanted = request.param("participant")?;
    let found = people.iter().find(|(_, member)| member.uuid == wanted);
    let unknown = || Rejection::Unknown(format!("participant {wanted:?}"));
    let (_, member) = found.ok_or_else(unknown)?;
    Ok(Success::ok(&member.shown())?.into_response())
}

/// `PUT /v2/accounts/{account_id}/conferences/{id}/participants`, for all of them, and
/// `PUT .../participants/{participant}`, for one.
async fn control_participants(request: AccountRequest) -> Result<Response, Failure> {
    let ParticipantAction { action } = request.data()?;
    let room = room(&request).await?;
    let mut people = people(&request, &room).await?;
    if let Some(wanted) = request.optional_param("participant") {
        people.retain(|(_, member)| member.uuid == wanted);
        if people.is_empty() {
            return Err(Rejection::Unknown(format!("participant {wanted:?}")).into());
        }
    }
    let word = match action {
        ParticipantCommand::Mute => "mute",
        ParticipantCommand::Unmute => "unmute",
        ParticipantCommand::Deaf => "deaf",
        ParticipantCommand::Undeaf => "undeaf",
        ParticipantCommand::Kick => "kick",
    };
    let run = |calls: Calls| async move {
        try_join_all(people.iter().map(async |(switch, member)| {
            // If somebody has just left, the switch says so, and all is well.
            calls.ask_switch(switch, inert!("conference {} {} {}", room, word, member.id)).await
        }))
        .await
    };
    request.state.ask_calls(run).await?;
    Ok(Success::ok(&Empty {})?.into_response())
}

/// `PUT /v2/accounts/{account_id}/conferences/{id}`
async fn control_room(request: AccountRequest) -> Result<Response, Failure> {
    let ConferenceAction { action } = request.data()?;
    let word = match action {
        ConferenceCommand::Lock => "lock",
        ConferenceCommand::Unlock => "unlock",
    };
    let command = inert!("conference {} {}", room(&request).await?, word);
    let answers = ask_attached(&request.state, &command).await?;
    if !answers.iter().any(|(_, answer)| answer.starts_with("+OK")) {
        let message = "The conference is empty. You can lock it while someone is in it.";
        return Err(Failure::new(StatusCode::CONFLICT, "empty_conference", message));
    }
    Ok(Success::ok(&Empty {})?.into_response())
}
