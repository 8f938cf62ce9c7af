//! Pages of the log, in the form of Kazoo's Crossbar.

use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::filters::LIST_ROWS_DEFAULT;
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_protocol::NodeId;
use fipple_store::journal::{Key, PAGE_MAX, Search};
use serde::Serialize;
use serde_json::json;

use super::outcome::{Failure, Success};
use super::refusal::try_again;
use crate::accounts::request::AccountRequest;

/// The error for a parameter of the wrong form.
pub(crate) fn invalid(name: &str, problem: &str) -> Failure {
    Rejection::Invalid(Problems::one(name, "type", problem)).into()
}

/// A parameter with a number.
pub(crate) fn number(request: &AccountRequest, name: &str) -> Result<Option<u64>, Failure> {
    let read = |text: &str| text.parse().map_err(|_| invalid(name, "must be an integer"));
    request.parameter(name).map(read).transpose()
}

/// The place in the list that a parameter names. The list starts there.
pub(crate) fn place(name: &str, key: Option<&str>) -> Result<Key, Failure> {
    let Some(key) = key.filter(|key| !key.is_empty()) else { return Ok(Key::end()) };
    key.parse().map_err(|()| invalid(name, "must come from the previous page"))
}

/// How many entries a client wants on a page.
pub(crate) fn page_size(request: &AccountRequest) -> Result<u32, Failure> {
    let rows = number(request, "page_size")?.unwrap_or(LIST_ROWS_DEFAULT as u64);
    let is_whole = request.parameter("paginate") == Some("false");
    Ok(if is_whole { PAGE_MAX } else { u32::try_from(rows).unwrap_or(u32::MAX) })
}

/// Responds with a page, where the next one starts, and the nodes whose entries may be missing.
pub(crate) fn log_page(
    request: &AccountRequest,
    entries: &[impl Serialize],
    next: Option<Key>,
    unanswered: &[NodeId],
) -> Result<Response, Failure> {
    Ok(paged(request, Success::ok(&entries)?.with("page_size", entries.len()), next, unanswered))
}

/// The same for entries with sentences in them.
pub(crate) fn coded_page<T: Serialize>(
    request: &AccountRequest,
    entries: fipple_base::message::Coded<Vec<T>>,
    next: Option<Key>,
    unanswered: &[NodeId],
) -> Result<Response, Failure> {
    let size = entries.len();
    Ok(paged(request, Success::coded(entries)?.with("page_size", size), next, unanswered))
}

fn paged(
    request: &AccountRequest,
    mut success: Success,
    next: Option<Key>,
    unanswered: &[NodeId],
) -> Response {
    if let Some(start) = request.parameter("start_key") {
        success = success.with("start_key", start);
    }
    if let Some(next) = next {
        success = success.with("next_start_key", next.to_string());
    }
    if !unanswered.is_empty() {
        success = success.with("unanswered", json!(request.state.with_names(unanswered)));
    }
    success.into_response()
}

/// A file has no place to say that it is incomplete, so it is refused unless the client accepts a
/// part.
pub(crate) fn check_whole(request: &AccountRequest, unanswered: &[NodeId]) -> Result<(), Failure> {
    if unanswered.is_empty() || request.parameter("partial") == Some("true") {
        return Ok(());
    }
    let message = "The file may be incomplete, because a node does not answer. Try again later, or \
                   accept a part with partial=true (--partial on the command line).";
    Err(try_again("incomplete", message.to_owned()))
}

/// The same before a file is begun. Later, the download can only be broken off.
pub(crate) async fn check_export(request: &AccountRequest, search: &Search) -> Result<(), Failure> {
    let page = request.state.log.page(Search { limit: 1, ..search.clone() }).await?;
    check_whole(request, &page.unanswered)
}
