//! Calls as a file that a spreadsheet opens by a double click: one row for each call, with names
//! and local times.

use fipple_callflow::{GREGORIAN_1970_S, local_time};
use serde_json::Value;

use super::csv::{BYTE_ORDER_MARK, cell};

const COLUMNS: [&str; 10] = [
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
];

/// Spreadsheets expect commas in these countries. Where a comma marks decimals, they expect
/// semicolons.
const WITH_COMMAS: &str = "AU CA CN GB HK IE IL IN JP KR MX MY NZ PH SG TH TW US";

/// How an account's calls are written.
pub(crate) struct Spreadsheet {
    separator: &'static str,
    timezone: String,
}

impl Spreadsheet {
    pub(crate) fn new(country: &str, timezone: String) -> Self {
        Self { separator: if WITH_COMMAS.contains(country) { "," } else { ";" }, timezone }
    }

    pub(crate) fn heading(&self) -> String {
        format!("{BYTE_ORDER_MARK}{}\r\n", COLUMNS.join(self.separator))
    }

    /// The row for an entry of `GET /v2/accounts/{account_id}/calls`.
    pub(crate) fn row(&self, call: &Value) -> String {
        let legs = call["legs"].as_array().map_or(&[][..], Vec::as_slice);
        let (caller, others) = legs.split_first().unwrap_or((&Value::Null, &[]));
        let answered: Vec<_> = others.iter().filter(|leg| leg["answered_at_ms"].is_u64()).collect();
        let time = |leg: &Value, name: &str| leg[name].as_u64().unwrap_or_default();
        let seconds = |leg: &Value, from: &str| {
            time(leg, "ended_at_ms").saturating_sub(time(leg, from)) / 1_000
        };
        let names = answered.iter().filter_map(|leg| {
            ["name", "number"]
                .into_iter()
                .find_map(|at| leg[at].as_str().filter(|it| !it.is_empty()))
        });
        let start_s = time(caller, "started_at_ms") / 1_000 + GREGORIAN_1970_S;
        let cells = [
            local_time(start_s, &self.timezone),
            text(&caller["name"]),
            text(&caller["number"]),
            text(&call["dialled_name"]),
            text(&call["dialled"]),
            text(&names.collect::<Vec<_>>().join(" + ").into()),
            if call["is_missed"] == true { "missed" } else { "answered" }.to_owned(),
            seconds(caller, "started_at_ms").to_string(),
            answered.iter().map(|leg| seconds(leg, "answered_at_ms")).sum::<u64>().to_string(),
            text(&call["id"]),
        ];
        cells.join(self.separator) + "\r\n"
    }
}

/// A phone number becomes a formula that gives it as text. Otherwise it would lose its `+` or `0`.
fn text(value: &Value) -> String {
    let is_number = |text: &&str| {
        !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || b"+*#".contains(&byte))
    };
    match value.as_str().filter(is_number) {
        Some(number) => format!("\"=\"\"{number}\"\"\""),
        None => cell(value),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_call_is_one_row_that_keeps_its_numbers_and_runs_no_formula() {
        let start_ms = 1_798_761_600_000_u64;
        let call = json!({
            "id": "6f0e", "dialled": "+4930123456", "dialled_name": "Müller; Söhne",
            "is_missed": false,
            "legs": [
                { "name": "=1+1", "number": "0301234567", "started_at_ms": start_ms,
                  "ended_at_ms": start_ms + 70_000 },
                { "name": "Bob", "answered_at_ms": null },
                { "name": "Ann", "answered_at_ms": start_ms + 9_000,
                  "ended_at_ms": start_ms + 70_000 },
            ],
        });
        let sheet = Spreadsheet::new("DE", "Europe/Berlin".into());
        assert!(sheet.heading().starts_with("\u{feff}Time;From;"));
        let expected = "2027-01-01 01:00;'=1+1;\"=\"\"0301234567\"\"\";\"Müller; Söhne\";\
                        \"=\"\"+4930123456\"\"\";Ann;answered;70;61;6f0e\r\n";
        assert_eq!(sheet.row(&call), expected);
        assert!(Spreadsheet::new("US", "UTC".into()).heading().contains("Time,From,"));
    }
}
