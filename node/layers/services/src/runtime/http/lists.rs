//! Gives every list its paging and its CSV, as its route declares them.
//!
//! A handler returns a whole list, or one page of it. [`List::respond`] cuts pages from the former,
//! and turns the pages of either into a CSV file.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Query, Request, State};
use axum::http::HeaderMap;
use axum::middleware::Next;
use axum::response::Response;
use fipple_pbx::accounts::filters::{API_PAGE_ROWS_MAX, LIST_ROWS_DEFAULT};
use futures_util::future::BoxFuture;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::value::{RawValue, to_raw_value};

use super::outcome::{Failure, Outcome, Success};
use super::paging::{invalid, with_keys};
use super::scrutiny::unsupported;
use super::{csv, paging};

/// The parameters of a query.
pub(crate) type Pairs = Vec<(String, String)>;

/// Calls a list's handler with these parameters.
pub type Fetch = Box<dyn Fn(Pairs) -> BoxFuture<'static, Result<Response, Failure>> + Send + Sync>;

/// How a list is divided into pages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Paging {
    /// The handler returns all entries. So does the route, unless the client asks for pages.
    Whole,
    /// The handler reads one page from storage, by Crossbar's `start_key` and `page_size`.
    StartKey,
    /// The same, but the handler decides how long a page is. Clients of 0.3.0 send `page_size`
    /// all the same, so it is not refused.
    StartKeyOnly,
    /// The handler reads one page from storage, by the operator's `after` and `limit`.
    After,
    /// The same, but the handler decides how long a page is.
    AfterOnly,
    /// It has no end, so it has no CSV. Its own parameters say where it continues.
    Feed,
}

impl Paging {
    /// The parameter that says where a page starts.
    pub(super) fn cursor(self) -> Option<&'static str> {
        match self {
            Self::Whole | Self::StartKey | Self::StartKeyOnly => Some("start_key"),
            Self::After | Self::AfterOnly => Some("after"),
            Self::Feed => None,
        }
    }

    /// The parameter that says how long a page is.
    pub fn size(self) -> Option<&'static str> {
        match self {
            Self::Whole | Self::StartKey => Some("page_size"),
            Self::After => Some("limit"),
            Self::StartKeyOnly | Self::AfterOnly | Self::Feed => None,
        }
    }

    /// Its parameters, by their names in openapi.json.
    pub fn parameters(self) -> &'static [&'static str] {
        match self {
            Self::Whole => &["WholePageSize", "StartKey"],
            Self::StartKey => &["PageSize", "StartKey"],
            Self::StartKeyOnly => &["StartKey"],
            Self::After => &["After", "Limit"],
            Self::AfterOnly => &["After"],
            Self::Feed => &[],
        }
    }
}

/// What a route declares about its list.
#[derive(Debug)]
pub struct List {
    pub paging: Paging,
    /// The name of its CSV file, without the extension.
    pub file_name: String,
    /// The columns of that file. Without any, it has all fields of the entries.
    pub columns: &'static [&'static str],
    /// Whether each response says how many entries it has, as in Crossbar.
    pub is_crossbar: bool,
}

impl List {
    /// Responds with the list in the form that the client asks for.
    pub async fn respond(
        self: Arc<Self>,
        headers: &HeaderMap,
        mut pairs: Pairs,
        fetch: Fetch,
    ) -> Result<Response, Failure> {
        let wants_csv = csv::is_wanted(&pairs, headers);
        if wants_csv && self.paging == Paging::Feed {
            // A handler that knows all of its parameters names them in its error.
            let mut response = fetch(pairs).await?;
            return Err(match response.extensions_mut().remove() {
                Some(Outcome::Failure(failure)) => failure,
                _ => unsupported("accept"),
            });
        }
        let accepts_part = paging::accepts_part(&pairs);
        pairs.retain(|(name, _)| name != "accept" && name != "partial");
        if wants_csv {
            return csv::export(self, pairs, fetch, accepts_part).await;
        }
        if self.paging != Paging::Whole {
            return fetch(pairs).await;
        }
        let wanted = Slice::read(&pairs)?;
        let mut response = fetch(self.for_all_entries(pairs)).await?;
        if (wanted.is_some() || self.is_crossbar)
            && let Some(Outcome::Success(success)) = response.extensions_mut().get_mut()
        {
            cut(success, wanted.as_ref());
        }
        Ok(response)
    }

    /// The parameters with which the handler returns as much at once as it can.
    pub(super) fn for_all_entries(&self, mut pairs: Pairs) -> Pairs {
        let size = self.paging.size();
        pairs.retain(|(name, _)| name != "paginate" && Some(name.as_str()) != size);
        if self.paging == Paging::Whole {
            pairs.retain(|(name, _)| name != "start_key");
        } else {
            pairs.extend(size.map(|size| (size.to_owned(), API_PAGE_ROWS_MAX.to_string())));
        }
        pairs
    }
}

pub(crate) fn value_of<'a>(pairs: &'a [(String, String)], name: &str) -> Option<&'a str> {
    pairs.iter().find(|(present, _)| present == name).map(|(_, value)| value.as_str())
}

/// The page that a client wants of a whole list. Its `start_key` is a position in the list.
struct Slice {
    start: Option<usize>,
    size: usize,
}

impl Slice {
    /// `None` if the client asks for no pages.
    fn read(pairs: &Pairs) -> Result<Option<Self>, Failure> {
        let start = value_of(pairs, "start_key").filter(|key| !key.is_empty());
        let start = start.map(str::parse).transpose();
        let start = start.map_err(|_| invalid("start_key", "must come from the previous page"))?;
        let size = value_of(pairs, "page_size").map(str::parse::<usize>).transpose();
        let size = size.map_err(|_| invalid("page_size", "must be an integer"))?;
        if start.is_none() && size.is_none() {
            return Ok(None);
        }
        let size = match value_of(pairs, "paginate") {
            Some("false") => usize::MAX,
            _ => size.unwrap_or(LIST_ROWS_DEFAULT).clamp(1, API_PAGE_ROWS_MAX),
        };
        Ok(Some(Self { start, size }))
    }
}

/// Leaves the wanted page of a whole list, and says how long it is.
fn cut(success: &mut Success, wanted: Option<&Slice>) {
    debug_assert!(success.cursor().is_none(), "the route must declare that its handler pages");
    let Ok(entries) = serde_json::from_str::<Vec<&RawValue>>(success.data.get()) else { return };
    let Some(wanted) = wanted else { return with_keys(success, entries.len(), None, None) };
    let start = wanted.start.unwrap_or(0).min(entries.len());
    let end = start.saturating_add(wanted.size).min(entries.len());
    let next = (end < entries.len()).then(|| end.to_string());
    let Ok(page) = to_raw_value(&entries[start..end]) else { return };
    success.data = page;
    let start_key = wanted.start.map(|start| start.to_string());
    with_keys(success, end - start, start_key.as_deref(), next);
}

/// The layer around a list outside of accounts.
pub async fn apply(
    State(list): State<Arc<List>>,
    request: Request,
    next: Next,
) -> Result<Response, Failure> {
    let Ok(Query(pairs)) = Query::<Pairs>::try_from_uri(request.uri()) else {
        return Ok(next.run(request).await);
    };
    let (parts, _) = request.into_parts();
    let headers = parts.headers.clone();
    let fetch: Fetch = Box::new(move |pairs| {
        let mut parts = parts.clone();
        if let Ok(uri) = format!("{}?{}", parts.uri.path(), query_of(&pairs)).parse() {
            parts.uri = uri;
        }
        let response = next.clone().run(Request::from_parts(parts, Body::empty()));
        Box::pin(async { Ok(response.await) })
    });
    list.respond(&headers, pairs, fetch).await
}

fn query_of(pairs: &Pairs) -> String {
    let encoded = |text| utf8_percent_encode(text, NON_ALPHANUMERIC);
    let pairs = pairs.iter().map(|(name, value)| format!("{}={}", encoded(name), encoded(value)));
    pairs.collect::<Vec<_>>().join("&")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn pairs(query: &str) -> Pairs {
        Query::try_from_uri(&format!("/?{query}").parse().unwrap()).unwrap().0
    }

    /// The page of the list 1 to 5, and the next key.
    fn page(query: &str) -> Result<(Value, Option<String>), Failure> {
        let mut success = Success::ok(&[1, 2, 3, 4, 5])?;
        cut(&mut success, Slice::read(&pairs(query))?.as_ref());
        let data: Vec<Value> = serde_json::from_str(success.data.get()).unwrap();
        assert_eq!(success.fields.page_size, Some(data.len()));
        Ok((data.into(), success.cursor().map(str::to_owned)))
    }

    #[test]
    fn a_whole_list_stays_whole_unless_the_client_asks_for_pages() {
        for query in ["", "start_key=", "page_size=5", "page_size=2&paginate=false"] {
            assert_eq!(page(query), Ok((json!([1, 2, 3, 4, 5]), None)), "{query}");
        }
        assert_eq!(page("page_size=2"), Ok((json!([1, 2]), Some("2".into()))));
        assert_eq!(page("page_size=0&start_key=2"), Ok((json!([3]), Some("3".into()))));
        assert_eq!(page("page_size=2&start_key=4"), Ok((json!([5]), None)));
        assert_eq!(page("start_key=9"), Ok((json!([]), None)));
        assert!(page("start_key=x").is_err() && page("page_size=-1").is_err());
    }
}
