//! Calls as a file that a spreadsheet opens by a double click: one row for each call, with names
//! and local times.

use axum::response::Response;
use fipple_callflow::{GREGORIAN_1970_S, local_time};
use fipple_pbx::history::Tally;
use fipple_pbx::records::csv::{BYTE_ORDER_MARK, cell};
use serde_json::Value;

use super::legs::{Call, Leg};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::csv;
use crate::runtime::http::outcome::Failure;

const COLUMNS: [&str; 12] = [
    "Time",
    "From",
    "From number",
    "Dialled",
    "Dialled number",
    "Answered by",
    "Result",
    "Seconds",
    "Seconds of talk",
    "Call ID",
    "Price",
    "Currency",
];

/// Spreadsheets expect commas in these countries. Where a comma marks decimals, they expect
/// semicolons.
const WITH_COMMAS: &str = "AU CA CN GB HK IE IL IN JP KR MX MY NZ PH SG TH TW US";

/// How an account's calls are written.
pub(super) struct Spreadsheet {
    separator: &'static str,
    timezone: String,
}

impl Spreadsheet {
    pub(super) fn new(country: &str, timezone: String) -> Self {
        Self { separator: if WITH_COMMAS.contains(country) { "," } else { ";" }, timezone }
    }

    pub(super) fn heading(&self) -> String {
        format!("{BYTE_ORDER_MARK}{}\r\n", COLUMNS.join(self.separator))
    }

    /// The row for an entry of `GET /v2/accounts/{account_id}/calls`.
    pub(super) fn row(&self, call: &Call) -> String {
        let nobody = Leg::default();
        let (caller, others) = call.legs.split_first().unwrap_or((&nobody, &[]));
        let ends = call.legs.iter().filter_map(|leg| leg.ended_at_ms);
        let answered = others.iter().filter(|leg| leg.has_talked);
        let mut names: Vec<_> = answered
            .filter_map(|leg| [&*leg.name, &*leg.number].into_iter().find(|it| !it.is_empty()))
            .collect();
        // Whoever gets a failed transfer back has answered twice.
        names.dedup();
        let length_ms = ends.max().unwrap_or_default().saturating_sub(caller.started_at_ms);
        let (price, currency) = call.price.as_ref().map(|it| (it.0.to_string(), &*it.1)).unzip();
        let point = if self.separator == ";" { "," } else { "." };
        let cells = [
            local_time(caller.started_at_ms / 1_000 + GREGORIAN_1970_S, &self.timezone),
            text(&caller.name),
            text(&caller.number),
            text(&call.dialled_name),
            text(&call.dialled),
            text(&names.join(" + ")),
            call.result.map_or("", in_words).to_owned(),
            seconds(length_ms),
            seconds(call.talk_ms),
            text(&call.id),
            price.unwrap_or_default().replace('.', point),
            text(currency.unwrap_or_default()),
        ];
        cells.join(self.separator) + "\r\n"
    }
}

/// Rounded as the console does.
fn seconds(ms: u64) -> String {
    (ms.saturating_add(500) / 1_000).to_string()
}

fn in_words(result: Tally) -> &'static str {
    match result {
        Tally::Answered => "answered",
        Tally::AnsweredElsewhere => "answered elsewhere",
        Tally::Missed => "missed",
        Tally::NotAnswered => "not answered",
        Tally::Callback => "callback",
        Tally::Blocked => "blocked",
    }
}

/// A field of the rows, and its heading.
#[derive(Clone, Copy)]
pub(crate) enum Column {
    Text(&'static str, &'static str),
    /// Also a date or a time. It must not come from users, because it is not escaped.
    Number(&'static str, &'static str),
}

/// A whole file of other rows.
pub(crate) async fn respond(
    request: &AccountRequest,
    name: &str,
    columns: &[Column],
    rows: &[Value],
) -> Result<Response, Failure> {
    let country = request.state.accounts.country(request.account()).await?;
    let separator = Spreadsheet::new(&country, String::new()).separator;
    let shown = |row: &Value, column: &Column| match *column {
        Column::Text(field, _) => text(row[field].as_str().unwrap_or_default()),
        Column::Number(field, _) => match row[field].as_str() {
            Some(decimal) if separator == ";" => decimal.replace('.', ","),
            Some(decimal) => decimal.to_owned(),
            None => cell(&row[field]),
        },
    };
    let heading = |(Column::Text(_, it) | Column::Number(_, it)): &Column| (*it).to_owned();
    let line = |cells: Vec<String>| cells.join(separator) + "\r\n";
    let heading = line(columns.iter().map(heading).collect());
    let rows = rows.iter().map(|row| line(columns.iter().map(|it| shown(row, it)).collect()));
    let text = format!("{BYTE_ORDER_MARK}{heading}{}", rows.collect::<String>());
    Ok(csv::file(name, text.into()))
}

/// What looks like a number or a date becomes a formula that gives it as text. Otherwise a phone
/// number would lose its `+` or `0`, and a queue named 24/7 would be the 24th of July.
fn text(text: &str) -> String {
    let is_number = text.bytes().any(|byte| byte.is_ascii_digit() || b"+*#".contains(&byte))
        && text.bytes().all(|byte| byte.is_ascii_digit() || b"+*#-.,/:% eE".contains(&byte));
    if is_number { format!("\"=\"\"{text}\"\"\"") } else { cell(&text.into()) }
}

#[cfg(test)]
mod tests {
    use fipple_rates::Money;

    use super::*;

    #[test]
    fn a_call_is_one_row_that_keeps_its_numbers_and_runs_no_formula() {
        let start_ms = 1_798_761_600_000_u64;
        let leg = |name: &str, has_talked| Leg {
            name: name.into(),
            number: "0301234567".into(),
            started_at_ms: start_ms,
            ended_at_ms: Some(start_ms + 70_000),
            has_talked,
            ..Leg::default()
        };
        let call = Call {
            id: "6f0e".into(),
            dialled: "+4930123456".into(),
            dialled_name: "Müller; Söhne".into(),
            result: Some(Tally::Answered),
            talk_ms: 61_000,
            price: Some((Money(125_000), "EUR".into())),
            legs: vec![leg("=1+1", true), leg("Bob", false), leg("Ann", true)],
            ..Call::default()
        };
        let sheet = Spreadsheet::new("DE", "Europe/Berlin".into());
        assert!(sheet.heading().starts_with("\u{feff}Time;From;"));
        let expected = "2027-01-01 01:00;'=1+1;\"=\"\"0301234567\"\"\";\"Müller; Söhne\";\
                        \"=\"\"+4930123456\"\"\";Ann;answered;70;61;6f0e;0,125;EUR\r\n";
        assert_eq!(sheet.row(&call), expected);
        assert!(Spreadsheet::new("US", "UTC".into()).heading().contains("Time,From,"));
    }
}
