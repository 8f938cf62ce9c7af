//! Lists of calls: first those that are up, then those that have ended.

use std::cmp::Reverse;
use std::ops::Range;

use axum::response::Response;
use fipple_pbx::history::{Call, History, Owners, Query};
use fipple_pbx::records::words;
use fipple_services::runtime::calls::history::end_at;
use fipple_services::runtime::calls::state::{CallState, Channel, Switch};
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::http::paging::place;
use fipple_store::journal::{Key, Search};

use super::calls::status;
use super::{Asked, SCANS_MAX};

/// How many calls that are up one page looks at. Each takes a command on its switch.
const LIVE_MAX: usize = 200;

/// What the token begins with if its page starts among the calls that are up.
const LIVE: &str = "up-";

/// The log is sorted by the end of each leg, which is at most this long after the call's start.
const CALL_MAX_MS: u64 = 86_400_000;

struct Filter<'a> {
    to: Option<&'a str>,
    from: Option<&'a str>,
    status: Option<&'a str>,
    start_ms: Range<u64>,
    end_ms: Range<u64>,
}

impl Filter<'_> {
    fn admits(&self, call: &CallState) -> bool {
        let fits = |filter: Option<&str>, value: &str| filter.is_none_or(|filter| filter == value);
        let has_ended_in_time = match call.ended_at_ms {
            Some(ended_ms) => self.end_ms.contains(&ended_ms),
            None => self.end_ms == (0..u64::MAX),
        };
        fits(self.to, &call.to)
            && fits(self.from, &call.from)
            && fits(self.status, status(call))
            && self.start_ms.contains(&call.created_at_ms)
            && has_ended_in_time
    }
}

/// A page that is being filled.
struct Listing<'a> {
    asked: &'a Asked,
    filter: Filter<'a>,
    size: usize,
    calls: Vec<CallState>,
}

pub(super) async fn list(asked: Asked) -> Result<Response, Failure> {
    let form = &asked.form;
    let [to, from, status, token] = ["To", "From", "Status", "PageToken"].map(|it| form.one(it));
    let filter = Filter {
        to,
        from,
        status,
        start_ms: form.times("StartTime")?,
        end_ms: form.times("EndTime")?,
    };
    let size = form.page_size()? as usize;
    form.finish()?;
    let mut listing = Listing { asked: &asked, filter, size, calls: Vec::new() };
    let next = match token.map_or(Some(""), |token| token.strip_prefix(LIVE)) {
        Some(live) => match listing.add_live(place("PageToken", Some(live))?).await? {
            Some(next) => Some(format!("{LIVE}{next}")),
            None => listing.add_ended(Key::end()).await?,
        },
        None => listing.add_ended(place("PageToken", token)?).await?,
    };
    let entries = listing.calls.iter().map(|call| asked.shown_call(call)).collect();
    Ok(asked.page(("calls", "Calls.json"), entries, next))
}

impl Listing<'_> {
    /// Returns where the next page starts, if this one is full.
    async fn add_live(&mut self, before: Key) -> Result<Option<Key>, Failure> {
        let Asked { state, account, .. } = self.asked;
        let channels = state.ask_calls(|calls| async move { calls.list().await }).await.channels;
        let own = channels
            .into_iter()
            .filter(|it| it.account.as_ref() == Some(account) && it.call == it.uuid);
        let keyed = own.map(|it| (Key { at_ms: it.created_at_ms, id: it.uuid }, it.switch));
        let mut all = Vec::from_iter(keyed.filter(|(key, _)| *key < before));
        all.sort_by_key(|(key, _)| Reverse(key.clone()));
        for (count, (key, name)) in (1..).zip(all) {
            let switch = Switch { state, name };
            let dump = switch.dump(&key.id).await?.filter(|it| !Channel(it).is_second_half());
            let call = dump.map(|it| CallState::of_channel(&key.id, &switch.name, Channel(&it)));
            self.calls.extend(call.filter(|call| self.filter.admits(call)));
            if self.calls.len() == self.size || count == LIVE_MAX {
                return Ok(Some(key));
            }
        }
        Ok(None)
    }

    /// Returns where the next page starts, if there is more.
    async fn add_ended(&mut self, before: Key) -> Result<Option<String>, Failure> {
        let Filter { to, from, start_ms, end_ms, .. } = &self.filter;
        let until_ms = start_ms.end.min(end_ms.end).saturating_add(CALL_MAX_MS);
        let search = Search {
            terms: to.or(*from).map(words::number).into_iter().collect(),
            since_ms: start_ms.start.max(end_ms.start),
            before: before.min(end_at(until_ms)),
            ..Search::all(Some(self.asked.account.clone()))
        };
        let mut query = Query {
            search,
            call: None,
            user: None,
            is_missed: false,
            owners: Owners::new(),
            reach: None,
        };
        let state_of = |call: &Call| CallState::of_record(call.first());
        let is_wanted = |call: &Call| self.filter.admits(&state_of(call));
        for _ in 0..SCANS_MAX {
            let room = self.size - self.calls.len();
            let page = History(&self.asked.state.records).select(&query, room, &is_wanted).await?;
            self.calls.extend(page.records.iter().map(state_of));
            let Some(next) = page.next else { return Ok(None) };
            query = query.after(next);
            if self.calls.len() == self.size {
                break;
            }
        }
        Ok(Some(query.search.before.to_string()))
    }
}
