//! `/v2/accounts/{account_id}/queues/report`: queue calls by queue, agent, hour and day.

use std::collections::BTreeMap;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::{Device, Fields, Queue, User};
use fipple_pbx::accounts::Rejection;
use fipple_pbx::history::waits::{Wait, WaitEnd};
use fipple_pbx::history::{History, Owners, Query};
use fipple_pbx::records::words;
use fipple_store::journal::{Key, PAGE_MAX, Search};
use jiff::civil::Date;
use serde::Serialize;
use serde_json::json;

use super::period::Period;
use super::{all_of, spreadsheet};
use crate::accounts::request::AccountRequest;
use crate::http::outcome::{Failure, Success};
use crate::http::paging::{check_whole, invalid};
use crate::http::route::Access::AccountAdmin;
use crate::http::route::Content::Data;
use crate::http::route::{Route, SUPERVISORS, account_route};

/// How many pages of 1,000 calls a report reads. More would hold up other searches for minutes.
const PAGES_MAX: usize = 50;

/// How long after the period its calls may have ended.
const LATE_MS: u64 = 12 * 3_600_000;

const GROUPS: [&str; 4] = ["queue", "agent", "hour", "day"];

/// The columns of a spreadsheet, by their fields.
const COLUMNS: [(&str, &str); 10] = [
    ("name", "Name"),
    ("offered", "Offered"),
    ("answered", "Answered"),
    ("abandoned", "Abandoned"),
    ("overflowed", "Overflowed"),
    ("average_wait_seconds", "Average wait (s)"),
    ("longest_wait_seconds", "Longest wait (s)"),
    ("talk_seconds", "Talk time (s)"),
    ("average_talk_seconds", "Average talk time (s)"),
    ("service_level", "Service level (%)"),
];

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/queues/report";
    vec![
        account_route(Method::GET, path, AccountAdmin, report, "Get a report on queue calls")
            .describe("With `accept=csv`, the response is a spreadsheet of the rows in `by`.")
            .parameters(&["ReportFrom", "ReportTo", "ReportQueue", "ReportBy", "Partial"])
            .returns(Data("QueueReport"))
            .also_for(SUPERVISORS)
            .errors(&[400, 404, 503]),
    ]
}

/// The sums of some waits.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Figures {
    pub(super) offered: u64,
    pub(super) answered: u64,
    abandoned: u64,
    overflowed: u64,
    /// Of the answered calls.
    average_wait_seconds: Option<u64>,
    pub(super) longest_wait_seconds: u64,
    talk_seconds: u64,
    average_talk_seconds: Option<u64>,
    /// The percentage of all calls that were answered in time.
    service_level: Option<u64>,
    #[serde(skip)]
    wait_ms: u64,
    #[serde(skip)]
    talk_ms: u64,
    #[serde(skip)]
    in_time: u64,
}

impl Figures {
    pub(super) fn add(&mut self, wait: &Wait, service_level_seconds: u64) {
        self.offered += 1;
        match wait.end {
            WaitEnd::Answered { talk_ms, .. } => {
                self.answered += 1;
                self.wait_ms = self.wait_ms.saturating_add(wait.wait_ms);
                self.talk_ms = self.talk_ms.saturating_add(talk_ms);
                self.in_time += u64::from(wait.wait_ms.div_ceil(1_000) <= service_level_seconds);
            }
            WaitEnd::Abandoned => self.abandoned += 1,
            WaitEnd::Overflowed => self.overflowed += 1,
        }
        let seconds = |ms: u64| ms.saturating_add(500) / 1_000;
        self.longest_wait_seconds = self.longest_wait_seconds.max(seconds(wait.wait_ms));
        self.average_wait_seconds = self.wait_ms.checked_div(self.answered).map(seconds);
        self.talk_seconds = seconds(self.talk_ms);
        self.average_talk_seconds = self.talk_ms.checked_div(self.answered).map(seconds);
        self.service_level = Some(self.in_time * 100 / self.offered);
    }
}

fn day(request: &AccountRequest, name: &str) -> Result<Option<Date>, Failure> {
    let wrong = |_| invalid(name, "must be a day, such as 2026-12-24");
    request.parameter(name).map(|text| text.parse().map_err(wrong)).transpose()
}

async fn report(request: AccountRequest) -> Result<Response, Failure> {
    let period = Period::of(&request, day(&request, "from")?, day(&request, "to")?).await?;
    let by = request.parameter("by").unwrap_or("queue");
    if !GROUPS.contains(&by) {
        return Err(invalid("by", "must be queue, agent, hour or day"));
    }
    let mut queues = all_of(&request, "queues").await?;
    if let Some(only) = request.parameter("queue_id") {
        let queue = queues.remove_entry(only);
        queues = [queue.ok_or_else(|| Rejection::Unknown(format!("queue {only:?}")))?].into();
    }
    let mut total = Figures::default();
    let mut groups: BTreeMap<&str, BTreeMap<String, Figures>> = BTreeMap::new();
    groups.insert("queue", queues.keys().map(|id| (id.clone(), total)).collect());
    for wait in waits(&request, &period, &queues).await? {
        let Some(queue) = queues.get(&wait.queue).map(Queue) else { continue };
        let at = period.local(wait.entered_at_ms);
        let agent = match &wait.end {
            WaitEnd::Answered { agent, .. } => Some(agent.clone()),
            _ => None,
        };
        let (hour, date) = (format!("{:02}:00", at.hour()), at.date().to_string());
        let keys = [Some(wait.queue.clone()), agent, Some(hour), Some(date)];
        for (group, key) in GROUPS.into_iter().zip(keys).filter_map(|(it, key)| Some((it, key?))) {
            let figures = groups.entry(group).or_default().entry(key).or_default();
            figures.add(&wait, queue.service_level_seconds());
        }
        total.add(&wait, queue.service_level_seconds());
    }
    let (users, devices) = (all_of(&request, "users").await?, all_of(&request, "devices").await?);
    let name = |id: &str| {
        let queue = queues.get(id).map(|it| Queue(it).name().to_owned());
        let user = || users.get(id).map(|it| User::new(id, it).full_name());
        let phone = || devices.get(id).map(|it| Device::new(id, it).name().to_owned());
        queue.or_else(user).or_else(phone).unwrap_or_else(|| id.to_owned())
    };
    let rows = |group: &str| {
        let mut rows: Vec<_> = groups.get(group).into_iter().flatten().collect();
        rows.sort_by_cached_key(|(id, _)| name(id).to_lowercase());
        let row = |(id, figures): (&String, &Figures)| {
            let mut row = json!(figures);
            row["id"] = id.as_str().into();
            row["name"] = name(id).into();
            row
        };
        rows.into_iter().map(row).collect::<Vec<_>>()
    };
    if request.wants_csv() {
        let name = format!("queue-calls-by-{by}");
        return spreadsheet::respond(&request, &name, &COLUMNS, &rows(by)).await;
    }
    let [from, to] = period.days.map(|day| day.to_string());
    let report = json!({
        "from": from, "to": to, "total": total,
        "queues": rows("queue"), "agents": rows("agent"),
        "hours": rows("hour"), "days": rows("day"),
    });
    Ok(Success::ok(&report)?.into_response())
}

/// All waits of the period in these queues. A report that lacked some would mislead.
async fn waits(
    request: &AccountRequest,
    period: &Period,
    queues: &BTreeMap<String, Fields>,
) -> Result<Vec<Wait>, Failure> {
    let mut waits = Vec::new();
    if queues.is_empty() {
        return Ok(waits);
    }
    let search = Search {
        terms: vec![queues.keys().flat_map(|id| words::queue(id)).collect()],
        since_ms: period.times.start,
        before: Key { at_ms: period.times.end + LATE_MS, id: String::new() },
        limit: PAGE_MAX,
        ..Search::all(Some(request.account().to_owned()))
    };
    let mut query =
        Query { search, call: None, user: None, is_missed: false, owners: Owners::new() };
    for _ in 0..PAGES_MAX {
        let page = History(&request.state.records).calls(&query).await?;
        check_whole(request, &page.unanswered)?;
        waits.extend(page.records.iter().flat_map(|call| call.waits()).filter(|it| period.has(it)));
        match page.next {
            Some(next) => query = query.after(next),
            None => return Ok(waits),
        }
    }
    Err(invalid("from", "the period has over 50,000 calls: choose a shorter one, or one queue"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_call_counts_against_the_service_level_and_answered_ones_for_the_averages() {
        let answered = |talk_ms| WaitEnd::Answered { agent: "ann".into(), talk_ms };
        let mut figures = Figures::default();
        for (wait_ms, end) in [
            (20_000, answered(60_000)),
            (20_001, answered(31_400)),
            (95_000, WaitEnd::Abandoned),
            (0, WaitEnd::Overflowed),
        ] {
            figures.add(&Wait { queue: "q".into(), entered_at_ms: 0, wait_ms, end }, 20);
        }
        let expected = json!({
            "offered": 4, "answered": 2, "abandoned": 1, "overflowed": 1, "service_level": 25,
            "average_wait_seconds": 20, "longest_wait_seconds": 95,
            "talk_seconds": 91, "average_talk_seconds": 46,
        });
        assert_eq!(json!(figures), expected);
    }
}
