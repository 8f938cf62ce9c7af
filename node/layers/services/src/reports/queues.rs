//! `/v2/accounts/{account_id}/queues/report`: queue calls by queue, agent, hour and day.

use std::collections::BTreeMap;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::{Document, Queue};
use fipple_pbx::accounts::Rejection;
use fipple_pbx::records::words;
use fipple_rest::console::{QueueFigures, QueueReport};
use jiff::civil::Date;
use serde_json::json;

use super::spreadsheet;
use super::spreadsheet::Column::{self, Number, Text};
use crate::queues::figures::{Effort, Figures, waits};
use crate::runtime::accounts::documents::all_of;
use crate::runtime::accounts::period::Period;
use crate::runtime::accounts::reach::Reach;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Gaps, Success};
use crate::runtime::http::paging::{check_whole, invalid};
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::Content::Data;
use crate::runtime::http::route::{Route, SUPERVISORS, account_route};

/// More pages would hold up other searches for minutes.
const EFFORT: Effort = Effort { pages_max: 50, has_talk_times: true };

const GROUPS: [&str; 4] = ["queue", "agent", "hour", "day"];

/// The columns of a spreadsheet, by their fields.
const COLUMNS: [Column; 12] = [
    Text("name", "Name"),
    Number("offered", "Offered"),
    Number("answered", "Answered"),
    Number("abandoned", "Abandoned"),
    Number("overflowed", "Overflowed"),
    Number("average_wait_seconds", "Average wait (s)"),
    Number("longest_wait_seconds", "Longest wait (s)"),
    Number("talk_seconds", "Talk time (s)"),
    Number("average_talk_seconds", "Average talk time (s)"),
    Number("service_level", "Service level (%)"),
    Number("callbacks_requested", "Callbacks requested"),
    Number("callbacks_completed", "Callbacks completed"),
];

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/queues/report";
    vec![
        account_route(Method::GET, path, AccountAdmin, report, "Get a report on queue calls")
            .describe("With `accept=csv`, the response is a spreadsheet of the rows in `by`.")
            .parameters(&["ReportFrom", "ReportTo", "ReportQueue", "ReportBy"])
            .with_csv()
            .returns(Data("QueueReport"))
            .also_for(SUPERVISORS)
            .errors(&[400, 404, 503]),
    ]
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
    let (reach, only) = (Reach::of(&request).await?, request.parameter("queue_id"));
    let is_wanted = |id: &str| reach.has_queue(id) && only.is_none_or(|only| only == id);
    let terms = match (only, &reach.0) {
        (Some(only), _) => words::queue(only),
        (None, Some((_, own))) => own.iter().flat_map(|id| words::queue(id)).collect(),
        (None, None) => words::any_queue(),
    };
    // A report that lacked some calls would mislead.
    let mut found = waits(&request, &period, terms, EFFORT).await?;
    check_whole(&request, &found.unanswered)?;
    if found.next.is_some() {
        let why = "the period has over 50,000 calls: choose a shorter one, or one queue";
        return Err(invalid("from", why));
    }
    let mut queues = all_of(&request, "queues").await?;
    queues.retain(|id, _| is_wanted(id));
    found.records.retain(|wait| is_wanted(&wait.queue));
    if let Some(only) = only.filter(|_| queues.is_empty() && found.records.is_empty()) {
        return Err(Rejection::Unknown(format!("queue {only:?}")).into());
    }
    let (mut total, mut names) = (Figures::default(), BTreeMap::<&str, &str>::new());
    let mut groups: BTreeMap<&str, BTreeMap<String, Figures>> = BTreeMap::new();
    groups.insert("queue", queues.keys().map(|id| (id.clone(), total)).collect());
    // A row has the name from its last call.
    for wait in found.records.iter().rev() {
        let queue = queues.get(&wait.queue).map(Queue).unwrap_or_default();
        let agent = wait.talk().map(|talk| (&*talk.agent, &*talk.agent_name));
        let named = agent.into_iter().chain([(&*wait.queue, &*wait.queue_name)]);
        names.extend(named.filter(|(_, name)| !name.is_empty()));
        let at = period.local(wait.entered_at_ms);
        let (hour, date) = (format!("{:02}:00", at.hour()), at.date().to_string());
        let agent = agent.map(|(id, _)| id.to_owned());
        let keys = [Some(wait.queue.clone()), agent, Some(hour), Some(date)];
        for (group, key) in GROUPS.into_iter().zip(keys).filter_map(|(it, key)| Some((it, key?))) {
            groups.entry(group).or_default().entry(key).or_default().add(wait, queue);
        }
        total.add(wait, queue);
    }
    let (users, devices) = (all_of(&request, "users").await?, all_of(&request, "devices").await?);
    let name =
        |id: &str| match (names.get(id), queues.get(id).or(users.get(id)).or(devices.get(id))) {
            (Some(then), _) => (*then).to_owned(),
            (None, Some(now)) => Document(now).display_name(),
            (None, None) => id.to_owned(),
        };
    let rows = |group: &str| {
        let mut rows: Vec<_> = groups.get(group).into_iter().flatten().collect();
        rows.sort_by_cached_key(|(id, _)| name(id).to_lowercase());
        let row = |(id, figures): (&String, &Figures)| QueueFigures {
            id: Some(id.clone()),
            name: Some(name(id)),
            ..figures.shown()
        };
        rows.into_iter().map(row).collect::<Vec<_>>()
    };
    if request.wants_csv() {
        let name = format!("queue-calls-by-{by}");
        let mut columns = COLUMNS;
        if matches!(by, "hour" | "day") {
            columns[0] = Number("name", "Name");
        }
        let rows: Vec<_> = rows(by).iter().map(|row| json!(row)).collect();
        return spreadsheet::respond(&request, &name, &columns, &rows).await;
    }
    let [from, to] = period.days.map(|day| day.to_string());
    let report = QueueReport {
        from,
        to,
        total: total.shown(),
        queues: rows("queue"),
        agents: rows("agent"),
        hours: rows("hour"),
        days: rows("day"),
    };
    let gaps = Gaps { unanswered: request.state.with_names(&found.unanswered), truncated: false };
    Ok(Success::ok(&report)?.gaps(gaps).into_response())
}
