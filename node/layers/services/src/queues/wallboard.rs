//! `/v2/accounts/{account_id}/queues/{id}/board`: who waits, who takes calls, and the day so far.

use std::collections::BTreeMap;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_control::switch::scripts::{Reply, Script};
use fipple_model::{AgentStatus, Device, Party, Queue, Supervisor, User, no_fields};
use fipple_pbx::accounts::{Caller, Rejection, Rights};
use fipple_pbx::records::words;
use fipple_protocol::peer::ChannelInfo;
use fipple_rest::console::{
    BoardAgent, BoardFigures, LegacyBoardFigures, QueueBoard, QueueFigures, WaitingCaller,
};

use super::agent_states::Staff;
use super::calls::{conversations, waiting};
use super::figures::{Effort, Figures, waits};
use crate::runtime::accounts::documents::{all_of, kind};
use crate::runtime::accounts::period::Period;
use crate::runtime::accounts::reach::Reach;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::AccountUser;
use crate::runtime::http::route::Content::Data;
use crate::runtime::http::route::{BOTH_ROLES, Route, account_route};

/// A wallboard asks every few seconds.
const EFFORT: Effort = Effort { pages_max: 5, has_talk_times: false };

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/queues/{id}/board";
    vec![
        account_route(Method::GET, path, AccountUser, board, "Get the wallboard of a queue")
            .describe("For admins, receptionists, supervisors and the queue's agents.")
            .also_for(BOTH_ROLES)
            .returns(Data("QueueBoard"))
            .errors(&[503]),
    ]
}

async fn board(request: AccountRequest) -> Result<Response, Failure> {
    let (state, place) = (&request.state, request.place(kind("queues")?));
    let mut users = all_of(&request, "users").await?;
    let devices = all_of(&request, "devices").await?;
    let mut phones: BTreeMap<&str, Vec<Device<'_>>> = BTreeMap::new();
    for device in devices.iter().map(|(id, fields)| Device::new(id, fields)) {
        phones.entry(device.user_id().unwrap_or_default()).or_default().push(device);
    }
    let phones_of = |user: &str| phones.get(user).map_or(&[][..], Vec::as_slice);
    let staff = Staff::ask(&request, place.id).await?;
    let reader = match request.caller()? {
        Caller::Member(session) => &*session.subject,
        Caller::Operator => "",
    };
    let may_eavesdrop = users.get(reader).is_some_and(|it| Supervisor(it).may_eavesdrop(place.id));
    // A feature code can log in somebody who is not on the roster.
    users.retain(|id, user| {
        User::new(id, user).queue_ids().any(|queue| queue == place.id)
            || staff.status(User::new(id, user), phones_of(id)) != AgentStatus::LoggedOut
    });
    let oversees =
        *request.rights()? == Rights::All && Reach::of(&request).await?.has_queue(place.id);
    if !(oversees || users.contains_key(reader)) {
        return Err(Rejection::Unknown(format!("queue {:?}", place.id)).into());
    }
    let queue = state.accounts.stored(&Rights::All, place).await?;
    let channels = state.ask_calls(|calls| async move { calls.list().await }).await.channels;
    let waiting = waiting(&request, &staff, &channels).await;
    let activities = activities(&request, &staff).await;
    let calls = conversations(&request, place.id).await;
    let agents = users.iter().map(|(id, user)| {
        let (user, phones) = (User::new(id, user), phones_of(id));
        let activity = activities.as_ref().map(|all| all.get(id).map_or("ready", String::as_str));
        let is_on_dnd = |phone: &Device<'_>| {
            Party::of(phone.fields, Some(user.fields), no_fields()).is_on_dnd()
        };
        let call = calls.iter().find(|call| call.agent == *id).map(|call| &call.caller);
        let status =
            match (activity.unwrap_or_else(|| seen(phones, &channels)), staff.status(user, phones))
            {
                // Whoever is away stays so during their other calls.
                ("talking", _) if call.is_some() => "talking",
                ("ready", AgentStatus::Ready) if phones.iter().all(is_on_dnd) => "dnd",
                (activity, AgentStatus::Ready) => activity,
                (_, away) => away.word(),
            };
        let pause_reason = staff.pause_reason(user).filter(|_| status == "paused");
        BoardAgent { id, name: user.full_name(), status, pause_reason, call }
    });
    let agents = agents.collect();
    let figures = today(&request, place.id, Queue(&queue)).await?;
    let preference = state.catalog.preference(place.account);
    let order = preference.order(None);
    let board = QueueBoard {
        name: Queue(&queue).name(),
        today: legacy_figures(figures.clone(), &waiting),
        waiting,
        agents,
        figures,
        service_level_seconds: Queue(&queue).service_level_seconds(),
        may_eavesdrop,
        home_switch: order.first().map(|switch| switch.name.as_str()),
        switch: staff.lists.first().map(|(switch, _)| switch.as_str()),
    };
    Ok(Success::ok(&board)?.into_response())
}

/// For the clients of 0.2.0.
fn legacy_figures(mut board: BoardFigures, waiting: &[WaitingCaller]) -> LegacyBoardFigures {
    let figures = &mut board.figures;
    for holding in waiting.iter().filter(|caller| !caller.is_callback) {
        figures.longest_wait_seconds = figures.longest_wait_seconds.max(holding.caller.seconds);
    }
    LegacyBoardFigures { lost: figures.abandoned + figures.overflowed, board }
}

/// What keeps agents from taking a call, by their IDs. None if the switch has older scripts.
async fn activities(
    request: &AccountRequest,
    staff: &Staff<'_>,
) -> Option<BTreeMap<String, String>> {
    let switch = staff.lists.first()?.0.clone();
    let command = Script::QUEUE.verb("agents").arg(request.account()).line();
    let ask = |calls: fipple_control::calls::Calls| async move {
        calls.ask_switch(&switch, command).await.ok()
    };
    let answer = request.state.ask_calls(ask).await?;
    let lines = Reply(&answer).body()?.lines().filter_map(|line| line.split_once(' '));
    Some(lines.map(|(agent, activity)| (agent.to_owned(), activity.to_owned())).collect())
}

/// An agent's activity as far as the channels show it.
fn seen(phones: &[Device<'_>], channels: &[ChannelInfo]) -> &'static str {
    let is_own = |leg: &&ChannelInfo| phones.iter().any(|it| leg.device.as_deref() == Some(it.id));
    match channels.iter().filter(is_own).map(|leg| leg.answered_at_ms).max() {
        Some(Some(_)) => "talking",
        Some(None) => "ringing",
        None => "ready",
    }
}

/// The calls that have entered the queue since midnight and ended, and whether that is all of them.
async fn today(
    request: &AccountRequest,
    id: &str,
    queue: Queue<'_>,
) -> Result<BoardFigures, Failure> {
    let found = waits(request, &Period::today(request).await?, words::queue(id), EFFORT).await?;
    let mut figures = Figures::default();
    found.records.iter().filter(|wait| wait.queue == id).for_each(|wait| figures.add(wait, queue));
    Ok(BoardFigures {
        figures: QueueFigures { talk_seconds: None, average_talk_seconds: None, ..figures.shown() },
        is_complete: found.next.is_none() && found.unanswered.is_empty(),
    })
}
