//! For handlers that read one page of a list from storage, in the form of Kazoo's Crossbar.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::filters::{LIST_ROWS_DEFAULT, UNPAGED_ROWS_MAX};
use fipple_pbx::accounts::{Page, Problems, Rejection};
use fipple_protocol::NodeId;
use fipple_store::journal::{Key, PAGE_MAX, Search};
use serde::Serialize;
use serde_json::{Value, json};

use super::csv::CsvPage;
use super::lists::value_of;
use super::outcome::{Failure, Success};
use super::refusal::try_again;
use crate::runtime::accounts::request::AccountRequest;

/// The error for a parameter of the wrong form.
pub fn invalid(name: &str, problem: &str) -> Failure {
    Rejection::Invalid(Problems::one(name, "type", problem)).into()
}

/// A parameter with a number.
pub fn number(request: &AccountRequest, name: &str) -> Result<Option<u64>, Failure> {
    let read = |text: &str| text.parse().map_err(|_| invalid(name, "must be an integer"));
    request.parameter(name).map(read).transpose()
}

/// The place in the list that a parameter names. The list starts there.
pub fn place(name: &str, key: Option<&str>) -> Result<Key, Failure> {
    let Some(key) = key.filter(|key| !key.is_empty()) else { return Ok(Key::end()) };
    key.parse().map_err(|()| invalid(name, "must come from the previous page"))
}

/// Whether the client says where a page starts or how long it is.
pub fn asks_for_page(request: &AccountRequest) -> bool {
    let has_start = request.parameter("start_key").is_some_and(|key| !key.is_empty());
    has_start || request.parameter("page_size").is_some()
}

/// The requested page of the account's log.
pub fn log_search(request: &AccountRequest) -> Result<Search, Failure> {
    Ok(Search {
        before: place("start_key", request.parameter("start_key"))?,
        limit: page_size(request)?,
        ..Search::all(Some(request.account().to_owned()))
    })
}

/// How many entries a client wants on a page.
fn page_size(request: &AccountRequest) -> Result<u32, Failure> {
    let rows = number(request, "page_size")?.unwrap_or(LIST_ROWS_DEFAULT as u64);
    let is_whole = request.parameter("paginate") == Some("false");
    Ok(if is_whole { PAGE_MAX } else { u32::try_from(rows).unwrap_or(u32::MAX) })
}

/// Responds with a page, where the next one starts, and the nodes whose entries may be missing.
pub fn log_page(
    request: &AccountRequest,
    entries: &[impl Serialize],
    next: Option<Key>,
    unanswered: &[NodeId],
) -> Result<Response, Failure> {
    Ok(paged(request, Success::ok(&entries)?, entries.len(), next, unanswered))
}

/// The same for entries with sentences in them.
pub fn coded_page<T: Serialize>(
    request: &AccountRequest,
    entries: fipple_base::message::Coded<Vec<T>>,
    next: Option<Key>,
    unanswered: &[NodeId],
) -> Result<Response, Failure> {
    let size = entries.len();
    Ok(paged(request, Success::coded(entries)?, size, next, unanswered))
}

/// The same for a page that the handler has written as CSV.
pub fn csv_page(
    request: &AccountRequest,
    page: CsvPage,
    next: Option<Key>,
    unanswered: &[NodeId],
) -> Result<Response, Failure> {
    let success = Success { csv: Some(Box::new(page)), ..Success::ok(&json!([]))? };
    Ok(paged(request, success, 0, next, unanswered))
}

fn paged(
    request: &AccountRequest,
    mut success: Success,
    size: usize,
    next: Option<Key>,
    unanswered: &[NodeId],
) -> Response {
    let next = next.map(|next| next.to_string());
    with_keys(&mut success, size, request.parameter("start_key"), next);
    if !unanswered.is_empty() {
        success = success.unanswered(request.state.with_names(unanswered));
    }
    success.into_response()
}

/// Responds with `data` for a page of documents.
pub(crate) fn document_page(
    request: &AccountRequest,
    page: &Page,
    data: &Value,
) -> Result<Response, Failure> {
    if page.next_start_key.is_some() && request.parameter("paginate") == Some("false") {
        let message = format!(
            "there are more than {UNPAGED_ROWS_MAX}: leave out paginate=false, and ask for \
             the next page with start_key"
        );
        return Err(Failure::new(StatusCode::RANGE_NOT_SATISFIABLE, "too_many", message));
    }
    let mut success = Success::ok(data)?;
    let start = request.parameter("start_key");
    with_keys(&mut success, page.entries.len(), start, page.next_start_key.clone());
    success.extra.extend(page.total.map(|total| ("total".to_owned(), total.into())));
    Ok(success.into_response())
}

/// Says how long a page is, where it starts, and where the next one does.
pub(crate) fn with_keys(
    success: &mut Success,
    size: usize,
    start: Option<&str>,
    next: Option<String>,
) {
    success.extra.remove("page_size");
    success.fields.page_size = Some(size);
    success.fields.start_key = start.map(str::to_owned);
    success.fields.next_start_key = next;
}

/// Whether the client wants a file even if it is incomplete.
pub(super) fn accepts_part(pairs: &[(String, String)]) -> bool {
    value_of(pairs, "partial") == Some("true")
}

/// A report has no place to say that it is incomplete, so it is refused unless the client accepts a
/// part.
pub fn check_whole(request: &AccountRequest, unanswered: &[NodeId]) -> Result<(), Failure> {
    if unanswered.is_empty() || accepts_part(request.pairs()) {
        return Ok(());
    }
    Err(incomplete())
}

pub(crate) fn incomplete() -> Failure {
    let message = "The file may be incomplete, because a node does not answer. Try again later, or \
                   accept a part with partial=true (--partial on the command line).";
    try_again("incomplete", message.to_owned())
}
