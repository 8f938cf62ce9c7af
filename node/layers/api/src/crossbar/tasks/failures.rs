//! Why rows of a task have failed, for clients that translate it.

use std::collections::BTreeMap;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message::{Coded, Codes, Message};
use fipple_model::{Task, view};
use fipple_rest::crossbar::TaskFailure;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, account_route};
use serde_json::{Value, json};

use super::{below, content, damaged, kind};

/// They have to fit into the task's document. Later errors are only in its output, in English.
const REASONS_MAX_BYTES: usize = 160 * 1024;

view! {
    /// What a task keeps beside its output.
    struct Stored {
        reasons: &'a str = "pvt_reasons";
    }
}

/// The whole text of each error, with its codes.
pub(super) struct Reasons {
    by_row: BTreeMap<String, (String, Codes)>,
    bytes: usize,
}

impl Reasons {
    pub(super) fn of(task: Task<'_>) -> Self {
        let text = Stored(task.0).reasons();
        Self { by_row: serde_json::from_str(text).unwrap_or_default(), bytes: stored_bytes(text) }
    }

    pub(super) fn add(&mut self, row: &str, Message { value, codes }: Message) {
        self.bytes += stored_bytes(&json!([row, [value, codes]]).to_string());
        if self.bytes <= REASONS_MAX_BYTES {
            self.by_row.insert(row.to_owned(), (value, codes));
        }
    }

    pub(super) fn store_in(&self, task: &mut Value) {
        task["pvt_reasons"] = json!(self.by_row).to_string().into();
    }
}

fn stored_bytes(text: &str) -> usize {
    json!(text).to_string().len()
}

/// A row's error, worded like that of a request.
pub(super) fn reason(error: impl Into<Failure>) -> Message {
    let Failure { message: value, codes, .. } = error.into();
    Message { value, codes }
}

pub(super) fn route() -> Route {
    let path = below("tasks/{id}/failures");
    account_route(Method::GET, &path, AccountAdmin, list, "List the failed rows of a task")
        .returns(List("TaskFailure"))
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, place) = (&request.state.accounts, request.place(kind("tasks")?));
    let task = accounts.stored(request.rights()?, place).await?;
    let output = match Task(&task).failed() {
        0 => Vec::new(),
        _ => content(&accounts.attachment(place, "output").await?.data)?,
    };
    let reasons = Reasons::of(Task(&task)).by_row;
    let failure = |line: csv::StringRecord| {
        let (row, error) = (line.get(0)?, line.get(2).filter(|error| !error.is_empty())?);
        // A list can number its rows itself, and repeat a number.
        let whole = reasons.get(row).filter(|(whole, _)| whole.starts_with(error)).cloned();
        let (error, codes) = whole.unwrap_or_else(|| (error.to_owned(), Codes::default()));
        Some(Coded { value: TaskFailure { row: row.to_owned(), error }, codes })
    };
    let lines = csv::Reader::from_reader(output.as_slice()).into_records();
    let lines: Vec<_> = lines.collect::<Result<_, _>>().map_err(damaged)?;
    let failures: Coded<Vec<_>> = lines.into_iter().filter_map(failure).collect();
    Ok(Success::coded(failures)?.into_response())
}
