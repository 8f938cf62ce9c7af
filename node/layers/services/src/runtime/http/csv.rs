//! Lists as CSV files.

use std::sync::Arc;

use axum::body::Body;
use axum::http::header::{ACCEPT, CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::filters::API_PAGE_ROWS_MAX;
use fipple_pbx::records::csv::{BYTE_ORDER_MARK, cell};
use futures_util::{StreamExt, stream};
use serde_json::{Map, Value};

use super::lists::{Fetch, List, Pairs, value_of};
use super::outcome::{Failure, Outcome, Success};
use super::paging::incomplete;

/// The column for entries that are not objects, such as IDs.
const VALUE: &str = "value";

/// The last column of a file that is begun before all entries are known. It has the fields that the
/// first entries lack, as JSON.
const OTHER_FIELDS: &str = "other_fields";

/// A page that its handler has written as CSV, because the form depends on the account.
#[derive(Clone, Debug)]
pub struct CsvPage {
    /// The beginning of the file.
    pub heading: String,
    pub rows: String,
}

/// Whether the client asks for CSV: in the query, or by preferring it to JSON in `Accept`.
pub(crate) fn is_wanted(pairs: &[(String, String)], headers: &HeaderMap) -> bool {
    let in_header = headers.get(ACCEPT).and_then(|accepted| accepted.to_str().ok());
    let mut best = (0.0, false);
    for range in value_of(pairs, "accept").or(in_header).unwrap_or_default().split(',') {
        let quality = range.split(';').find_map(|part| part.trim().strip_prefix("q="));
        let quality = quality.and_then(|quality| quality.parse().ok()).unwrap_or(1.0_f64);
        let is_csv = range.contains("csv");
        if (is_csv || range.contains("json")) && quality > best.0 {
            best = (quality, is_csv);
        }
    }
    best.1
}

/// Responds with a file. `name` has no extension.
pub(crate) fn file(name: &str, body: Body) -> Response {
    let disposition = format!("attachment; filename=\"{name}.csv\"");
    let headers = [(CONTENT_TYPE, "text/csv; charset=utf-8"), (CONTENT_DISPOSITION, &disposition)];
    (headers, body).into_response()
}

/// Sends all pages of a list as one file. A failure on a later page can only break the download
/// off.
pub(crate) async fn export(
    list: Arc<List>,
    pairs: Pairs,
    fetch: Fetch,
    accepts_part: bool,
) -> Result<Response, Failure> {
    let pairs = Some(list.for_all_entries(pairs));
    let mut pages = Pages { list: list.clone(), fetch, pairs, accepts_part };
    let mut entries = Vec::new();
    let mut written = None;
    while let Some(mut page) = pages.next().await? {
        written = page.csv.take();
        entries.extend(entries_of(&page)?);
        if written.is_some() || !list.columns.is_empty() || entries.len() >= API_PAGE_ROWS_MAX {
            break;
        }
    }
    let columns = match list.columns {
        [] => Columns::of(&entries, pages.pairs.is_some()),
        declared => Columns::declared(declared),
    };
    let beginning = match written {
        Some(written) => written.heading + &written.rows,
        None => columns.heading() + &columns.rows(entries),
    };
    let rest = stream::try_unfold((pages, columns), async |(mut pages, columns)| {
        let Some(page) = pages.next().await? else { return Ok(None) };
        let rows = match page.csv {
            Some(written) => written.rows,
            None => columns.rows(entries_of(&page)?),
        };
        Ok::<_, Failure>(Some((rows, (pages, columns))))
    });
    let text = stream::iter([Ok(beginning)]).chain(rest);
    let text = text.map(|rows| rows.map_err(|failure| failure.message));
    Ok(file(&list.file_name, Body::from_stream(text)))
}

/// Reads a list from its handler, page by page.
struct Pages {
    list: Arc<List>,
    fetch: Fetch,
    /// The parameters for the next page. `None` after the last one.
    pairs: Option<Pairs>,
    accepts_part: bool,
}

impl Pages {
    async fn next(&mut self) -> Result<Option<Success>, Failure> {
        let Some(mut pairs) = self.pairs.take() else { return Ok(None) };
        let page = match (self.fetch)(pairs.clone()).await?.extensions_mut().remove() {
            Some(Outcome::Success(page)) => *page,
            Some(Outcome::Failure(failure)) => return Err(failure),
            None => return Err(no_list()),
        };
        if !self.accepts_part {
            check_complete(&page)?;
        }
        if let (Some(cursor), Some(next)) = (self.list.paging.cursor(), page.cursor()) {
            pairs.retain(|(name, _)| name != cursor);
            pairs.push((cursor.to_owned(), next.to_owned()));
            self.pairs = Some(pairs);
        }
        Ok(Some(page))
    }
}

/// A file has no place to say that it is incomplete.
fn check_complete(page: &Success) -> Result<(), Failure> {
    if page.lacks_a_node {
        return Err(incomplete());
    }
    if page.is_truncated {
        let message = "The list is too long for one file. Accept a part with partial=true.";
        return Err(Failure::new(StatusCode::RANGE_NOT_SATISFIABLE, "too_many", message));
    }
    Ok(())
}

fn no_list() -> Failure {
    Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", "The response is not a list.")
}

fn entries_of(page: &Success) -> Result<Vec<Map<String, Value>>, Failure> {
    let Ok(Value::Array(entries)) = serde_json::from_str(page.data.get()) else {
        return Err(no_list());
    };
    let fields = |entry| match entry {
        Value::Object(fields) => fields,
        other => Map::from_iter([(VALUE.to_owned(), other)]),
    };
    Ok(entries.into_iter().map(fields).collect())
}

struct Columns {
    names: Vec<String>,
    has_other_fields: bool,
}

impl Columns {
    fn declared(names: &[&str]) -> Self {
        Self { names: names.iter().map(ToString::to_string).collect(), has_other_fields: false }
    }

    /// All fields of these entries: the ID, then the others by name.
    fn of(entries: &[Map<String, Value>], has_more: bool) -> Self {
        let mut all = Map::new();
        for name in entries.iter().flat_map(Map::keys) {
            all.entry(name.as_str()).or_insert(Value::Null);
        }
        let id = all.remove_entry("id");
        let names = id.into_iter().chain(all).map(|(name, _)| name).collect();
        Self { names, has_other_fields: has_more }
    }

    fn heading(&self) -> String {
        let other = self.has_other_fields.then_some(OTHER_FIELDS);
        // Users choose the names of some fields.
        let names = self.names.iter().map(String::as_str).chain(other);
        let cells: Vec<_> = names.map(|name| cell(&name.into())).collect();
        if cells.is_empty() {
            return BYTE_ORDER_MARK.to_string();
        }
        format!("{BYTE_ORDER_MARK}{}\r\n", cells.join(","))
    }

    fn rows(&self, entries: Vec<Map<String, Value>>) -> String {
        let mut rows = String::new();
        for mut entry in entries {
            let mut cells = Vec::new();
            for name in &self.names {
                cells.push(match entry.remove(name).unwrap_or_default() {
                    // A negative amount is not a formula.
                    Value::Number(number) => number.to_string(),
                    other => cell(&other),
                });
            }
            if self.has_other_fields {
                cells.push(if entry.is_empty() { String::new() } else { cell(&entry.into()) });
            }
            rows += &cells.join(",");
            rows += "\r\n";
        }
        rows
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::lists::Paging;
    use super::super::outcome::Gaps;
    use super::*;

    /// Exports a list with these pages.
    async fn exported(pages: Vec<Success>, accepts_part: bool) -> Result<String, Failure> {
        let list = List {
            paging: Paging::After,
            file_name: "list".into(),
            columns: &[],
            is_crossbar: false,
        };
        let fetch: Fetch = Box::new(move |pairs| {
            let number: usize = value_of(&pairs, "after").map_or(0, |key| key.parse().unwrap());
            let next = (number + 1 < pages.len()).then(|| (number + 1).to_string());
            Box::pin(std::future::ready(Ok(pages[number].clone().next(next).into_response())))
        });
        let file = export(Arc::new(list), Vec::new(), fetch, accepts_part).await?;
        let text = axum::body::to_bytes(file.into_body(), usize::MAX).await;
        let text = text.map_err(|_| no_list())?;
        Ok(String::from_utf8(text.into()).unwrap().replacen(BYTE_ORDER_MARK, "", 1))
    }

    fn page(entries: Value) -> Success {
        Success::ok(&entries).unwrap()
    }

    #[tokio::test]
    async fn a_file_has_every_field_of_every_page_and_no_formula() {
        let first = page(json!([{ "id": "a", "amount": -1.5, "=1+1": "=2+2" }]));
        let last = page(json!([{ "id": "b", "numbers": ["1", "2"] }]));
        assert_eq!(
            exported(vec![first, page(json!([])), last], false).await.unwrap(),
            "id,'=1+1,amount,numbers\r\na,'=2+2,-1.5,\r\nb,,,\"[\"\"1\"\",\"\"2\"\"]\"\r\n"
        );
        assert_eq!(exported(vec![page(json!(["a"]))], false).await.unwrap(), "value\r\na\r\n");
    }

    #[tokio::test]
    async fn a_field_that_first_comes_after_the_heading_is_not_lost() {
        let first = page(vec![json!({ "id": 1 }); API_PAGE_ROWS_MAX].into());
        let last = page(json!([{ "id": 2, "late": true }]));
        let file = exported(vec![first, last], false).await.unwrap();
        assert!(file.starts_with("id,other_fields\r\n1,\r\n"));
        assert!(file.ends_with("1,\r\n2,\"{\"\"late\"\":true}\"\r\n"));
    }

    #[tokio::test]
    async fn an_incomplete_file_is_refused_or_broken_off_unless_a_part_is_accepted() {
        let full = || page(vec![json!(1); API_PAGE_ROWS_MAX].into());
        let silent = || fipple_rest::UnansweredNode { id: "1".into(), name: None };
        let lacking = || page(json!([2])).unanswered(vec![silent()]);
        let truncated = page(json!([2])).gaps(Gaps { unanswered: Vec::new(), truncated: true });
        assert_eq!(exported(vec![lacking()], false).await.unwrap_err().code, "incomplete");
        assert_eq!(exported(vec![truncated], false).await.unwrap_err().code, "too_many");
        assert!(exported(vec![full(), lacking()], false).await.is_err());
        assert!(exported(vec![full(), lacking()], true).await.unwrap().ends_with("2,\r\n"));
    }

    #[test]
    fn a_client_gets_csv_if_it_prefers_that_to_json() {
        let wants = |accept: &str| {
            is_wanted(&[], &HeaderMap::from_iter([(ACCEPT, accept.parse().unwrap())]))
        };
        for accept in ["text/csv", "*/*, text/csv", "application/json; q=0.5, text/csv"] {
            assert!(wants(accept), "{accept}");
        }
        for accept in ["*/*", "application/json, text/csv", "text/csv;q=0"] {
            assert!(!wants(accept), "{accept}");
        }
    }
}
