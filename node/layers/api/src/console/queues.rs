//! `/v2/accounts/{account_id}/queues/{id}/board`: who waits, who takes calls, and the day so far.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::hex::from_hex;
use fipple_callflow::queue_name;
use fipple_control::switch::scripts::{Reply, Script};
use fipple_model::{AgentStatus, Device, Party, Queue, User, no_fields};
use fipple_pbx::accounts::{Rejection, Rights};
use fipple_pbx::history::waits::waits_of;
use fipple_pbx::records::words;
use fipple_protocol::peer::ChannelInfo;
use fipple_store::journal::Search;
use jiff::civil::DateTime;
use serde::Serialize;
use serde_json::{Value, json};

use super::period::Period;
use super::queue_report::Figures;
use super::{all_of, kind};
use crate::accounts::request::AccountRequest;
use crate::crossbar::agent_states::{Staff, callers_in};
use crate::http::outcome::{Failure, Success};
use crate::http::route::Access::AccountUser;
use crate::http::route::Content::Data;
use crate::http::route::{BOTH_ROLES, Route, account_route};
use crate::switches::broadcast::{Answers, ask_all};

/// How many pages of 1,000 records count for a day. A wallboard asks every few seconds.
const PAGES_MAX: usize = 5;

/// Asks a switch for its local time, in the form in which it says when a caller came.
const LOCAL_TIME: &str = "strftime %Y-%m-%d %T";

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

#[derive(Serialize)]
struct Caller<'a> {
    call_id: &'a str,
    name: String,
    number: String,
    seconds: u64,
    /// Where the caller waits.
    switch: &'a str,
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
    // A feature code can log in somebody who is not on the roster.
    users.retain(|id, user| {
        User::new(id, user).queue_ids().any(|queue| queue == place.id)
            || staff.status(User::new(id, user), phones_of(id)) != AgentStatus::LoggedOut
    });
    if matches!(request.rights()?, Rights::Own(user) if !users.contains_key(user)) {
        return Err(Rejection::Unknown(format!("queue {:?}", place.id)).into());
    }
    let queue = state.accounts.stored(&Rights::All, place).await?;
    let channels = state.ask_calls(|calls| async move { calls.list().await }).await.channels;
    let waiting = waiting(&request, &staff, &channels).await;
    let activities = activities(&request, &staff).await;
    let agents = users.iter().map(|(id, user)| {
        let (user, phones) = (User::new(id, user), phones_of(id));
        let activity = activities.as_ref().map(|all| all.get(id).map_or("ready", String::as_str));
        let is_on_dnd = |phone: &Device<'_>| {
            Party::of(phone.fields, Some(user.fields), no_fields()).is_on_dnd()
        };
        let status =
            match (activity.unwrap_or_else(|| seen(phones, &channels)), staff.status(user, phones))
            {
                ("talking", _) => "talking",
                ("ready", AgentStatus::Ready) if phones.iter().all(is_on_dnd) => "dnd",
                (activity, AgentStatus::Ready) => activity,
                (_, away) => away.word(),
            };
        json!({ "id": id, "name": user.full_name(), "status": status })
    });
    let agents: Vec<Value> = agents.collect();
    let (figures, is_complete) = today(&request, place.id, Queue(&queue)).await?;
    let mut today = json!(figures);
    let longest_now = waiting.first().map_or(0, |caller| caller.seconds);
    today["longest_wait_seconds"] = figures.longest_wait_seconds.max(longest_now).into();
    if let Some(fields) = today.as_object_mut() {
        // Only whole calls have them, which would take too long to put together.
        fields.retain(|name, _| !name.ends_with("talk_seconds"));
    }
    today["lost"] = (figures.offered - figures.answered).into();
    today["is_complete"] = is_complete.into();
    let preference = state.catalog.preference(place.account);
    let board = json!({
        "name": Queue(&queue).name(), "waiting": waiting, "agents": agents, "today": today,
        "home_switch": preference.order(None).first().map(|switch| &switch.name),
        "switch": staff.lists.first().map(|(switch, _)| switch),
    });
    Ok(Success::ok(&board)?.into_response())
}

/// The longest wait first.
async fn waiting<'a>(
    request: &AccountRequest,
    staff: &'a Staff<'_>,
    channels: &'a [ChannelInfo],
) -> Vec<Caller<'a>> {
    let name = queue_name(request.account(), staff.queue).unwrap_or_default();
    let told = ask_all(&request.state, &Script::QUEUE.verb("callers").arg(&name).line()).await;
    let (clocks, mut waiting) = (ask_all(&request.state, LOCAL_TIME).await, Vec::new());
    for (switch, list) in &staff.lists {
        let answer = |all: &Answers| all.get(switch)?.as_ref()?.as_ref().ok().cloned();
        let (told, clock) = (answer(&told).unwrap_or_default(), answer(&clocks));
        waiting.extend(callers_in(list).filter_map(|(call_id, since)| {
            // Older scripts tell nothing.
            let (seconds, name, number) = as_agents_see(&told, call_id).or_else(|| {
                let caller = channels.iter().find(|channel| channel.uuid == call_id)?;
                let seconds = seconds_between(since, clock.as_deref()?).unwrap_or(0);
                Some((seconds, caller.caller_id_name.clone(), caller.caller_id_number.clone()))
            })?;
            Some(Caller { call_id, name, number, seconds, switch })
        }));
    }
    waiting.sort_by_key(|caller| Reverse(caller.seconds));
    waiting
}

/// A caller's wait, name and number in the answer of `fipple_queue.lua callers`.
fn as_agents_see(answer: &str, uuid: &str) -> Option<(u64, String, String)> {
    let line = answer.lines().find_map(|line| line.strip_prefix(uuid)?.strip_prefix(' '))?;
    let (seconds, id) = line.split_once(' ')?;
    let text = |hex: &str| Some(String::from_utf8_lossy(&from_hex(hex)?).into_owned());
    let (name, number) = id.split_once(':')?;
    Some((seconds.parse().ok()?, text(name)?, text(number)?))
}

fn seconds_between(since: &str, now: &str) -> Option<u64> {
    let time = |text: &str| text.trim().parse::<DateTime>().ok();
    time(now)?.duration_since(time(since)?).as_secs().try_into().ok()
}

/// What keeps agents from taking a call, by their IDs. None if the switch has older scripts.
async fn activities(
    request: &AccountRequest,
    staff: &Staff<'_>,
) -> Option<BTreeMap<String, String>> {
    let switch = staff.lists.first()?.0.clone();
    let command = Script::QUEUE.verb("agents").arg(request.account()).line();
    let ask = |calls: fipple_control::calls::Calls| async move {
        calls.switch_api(&switch, &command).await.ok()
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
) -> Result<(Figures, bool), Failure> {
    let period = Period::today(request).await?;
    let mut search = Search {
        terms: vec![words::queue(id)],
        since_ms: period.times.start,
        ..Search::all(Some(request.account().to_owned()))
    };
    let mut figures = Figures::default();
    for _ in 0..PAGES_MAX {
        let page = request.state.records.page(search.clone()).await?;
        let waits = page.records.iter().flat_map(|leg| waits_of(leg, None));
        for wait in waits.filter(|wait| wait.queue == id && period.has(wait)) {
            figures.add(&wait, queue.service_level_seconds());
        }
        match page.next {
            Some(next) => search.before = next,
            None => return Ok((figures, page.unanswered.is_empty())),
        }
    }
    Ok((figures, false))
}
