//! `/v2/accounts/{account_id}/queues/{id}/board`: who waits, who takes calls, and the day so far.

use std::collections::BTreeSet;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_callflow::queue_name;
use fipple_model::{Device, Document, User};
use fipple_protocol::peer::ChannelInfo;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use serde::Serialize;
use serde_json::{Value, json};

use super::{all_of, kind, timezone};
use crate::api::accounts::request::AccountRequest;
use crate::api::crossbar::agents::phones_in;
use crate::api::http::outcome::{Failure, Success};
use crate::api::http::route::Access::AccountUser;
use crate::api::http::route::Content::Data;
use crate::api::http::route::{Route, account_route};
use crate::api::switches::broadcast::{ask_all, ask_attached};
use crate::pbx::accounts::{Rejection, Rights};
use crate::pbx::records::words;
use crate::store::journal::Search;

/// How many pages of 1,000 records count for a day. A wallboard asks every few seconds.
const PAGES_MAX: usize = 5;

/// Asks a switch for its local time, in the form in which it says when a caller came.
const LOCAL_TIME: &str = "strftime %Y-%m-%d %T";

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/queues/{id}/board";
    vec![
        account_route(Method::GET, path, AccountUser, board, "Get the wallboard of a queue")
            .describe("For admins, and for the queue's agents.")
            .returns(Data("QueueBoard"))
            .errors(&[503]),
    ]
}

async fn board(request: AccountRequest) -> Result<Response, Failure> {
    let (state, place) = (&request.state, request.place(kind("queues")?));
    let mut agents = all_of(&request, "users").await?;
    agents.retain(|id, user| User::new(id, user).queue_ids().any(|queue| queue == place.id));
    let unknown = || Rejection::Unknown(format!("queue {:?}", place.id));
    if matches!(request.rights()?, Rights::Own(user) if !agents.contains_key(user)) {
        return Err(unknown().into());
    }
    let queue = state.accounts.stored(&Rights::All, place).await?;
    let name = queue_name(place.account, place.id).ok_or_else(unknown)?;
    let lists = ask_attached(state, &format!("fifo list {name}")).await?;
    let clocks = ask_all(state, LOCAL_TIME).await;
    let listing = state.ask_calls(|calls| async move { calls.list().await }).await;
    let channels = listing.channels.iter();
    let own: Vec<_> =
        channels.filter(|one| one.account.as_deref() == Some(place.account)).collect();
    let mut waiting = Vec::new();
    for (switch, list) in &lists {
        let clock = clocks.get(switch).and_then(|clock| clock.as_ref()?.as_deref().ok());
        waiting.extend(callers_in(list, clock.unwrap_or_default()).filter_map(
            |(uuid, seconds)| {
                let caller = own.iter().find(|channel| channel.uuid == uuid)?;
                let ChannelInfo { caller_id_name: name, caller_id_number: number, .. } = caller;
                Some(json!({ "call_id": uuid, "name": name, "number": number, "seconds": seconds }))
            },
        ));
    }
    waiting.sort_by_key(|caller| std::cmp::Reverse(caller["seconds"].as_u64()));
    let members: BTreeSet<_> = lists.iter().flat_map(|(_, list)| phones_in(list)).collect();
    let devices = all_of(&request, "devices").await?;
    let agents = agents.iter().map(|(id, user)| {
        let phones = || {
            let all = devices.iter().map(|(id, fields)| Device::new(id, fields));
            all.filter(|device| device.user_id() == Some(id))
        };
        let is_there = phones().filter_map(Device::sip_username).any(|name| members.contains(name));
        let is_own =
            |leg: &&&ChannelInfo| phones().any(|phone| leg.device.as_deref() == Some(phone.id));
        let status = match own.iter().filter(is_own).map(|leg| leg.answered_at_ms).max() {
            Some(Some(_)) => "talking",
            _ if !is_there => "logged_out",
            Some(None) => "ringing",
            None => "ready",
        };
        let name = User::new(id, user).full_name();
        json!({ "id": id, "name": name, "status": status })
    });
    let agents: Vec<Value> = agents.collect();
    let today = today(&request, place.id).await?;
    let name = Document(&queue).name();
    let board = json!({ "name": name, "waiting": waiting, "agents": agents, "today": today });
    Ok(Success::ok(&board)?.into_response())
}

/// The callers in a switch's description of a queue, and how many seconds each has waited.
fn callers_in<'a>(list: &'a str, clock: &'a str) -> impl Iterator<Item = (&'a str, u64)> {
    let callers = list.split_once("<callers>").and_then(|(_, rest)| rest.split_once("</callers>"));
    callers.unwrap_or_default().0.split("<caller").filter_map(move |caller| {
        let attribute = |name: &str| caller.split_once(&format!(" {name}=\""))?.1.split('"').next();
        let time = |text: &str| text.trim().parse::<DateTime>().ok();
        let waited = time(clock).zip(attribute("timestamp").and_then(time));
        let seconds = waited.map_or(0, |(now, since)| now.duration_since(since).as_secs().max(0));
        Some((attribute("uuid")?, seconds.cast_unsigned()))
    })
}

/// The calls that have ended since midnight.
#[derive(Default, Serialize)]
struct Day {
    answered: u64,
    lost: u64,
    /// Of the answered calls.
    longest_wait_seconds: u64,
    /// False if there were too many, or a node did not answer.
    is_complete: bool,
}

async fn today(request: &AccountRequest, queue: &str) -> Result<Day, Failure> {
    let zone = TimeZone::get(&timezone(request).await?).unwrap_or(TimeZone::UTC);
    let now = Timestamp::from_millisecond(request.state.host.clock.unix_ms().cast_signed());
    let midnight = now.and_then(|now| now.to_zoned_datetime(zone).start_of_day());
    let mut search = Search {
        terms: vec![words::queue(queue)],
        since_ms: midnight.map_or(0, |start| start.timestamp().as_millisecond().cast_unsigned()),
        ..Search::all(Some(request.account().to_owned()))
    };
    let mut day = Day::default();
    for _ in 0..PAGES_MAX {
        let page = request.state.records.page(search.clone()).await?;
        for wait in page.records.iter().map(|record| record.queue_wait_seconds) {
            *if wait.is_some() { &mut day.answered } else { &mut day.lost } += 1;
            day.longest_wait_seconds = day.longest_wait_seconds.max(wait.unwrap_or(0));
        }
        let Some(next) = page.next else {
            day.is_complete = page.unanswered.is_empty();
            break;
        };
        search.before = next;
    }
    Ok(day)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn those_who_wait_are_told_from_those_who_talk() {
        let list = r#"<fifo name="a-q"><callers>
            <caller uuid="one" status="WAITING" timestamp="2026-12-26 23:59:30" slot="0"></caller>
            <caller uuid="two" status="WAITING" position="2"></caller></callers>
            <bridges><bridge><caller uuid="talks"></caller></bridge></bridges></fifo>"#;
        let callers: Vec<_> = callers_in(list, "2026-12-27 00:00:12\n").collect();
        assert_eq!(callers, [("one", 42), ("two", 0)]);
        assert_eq!(callers_in("-ERR no such fifo", "").count(), 0);
    }
}
