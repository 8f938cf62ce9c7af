//! `GET /v2/accounts/{account_id}/_changes`: the documents that have changed, in the form of
//! CouchDB's feed.

use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use fipple_base::{Error, message};
use fipple_pbx::accounts::filters::API_PAGE_ROWS_MAX;
use fipple_pbx::accounts::{Feed, Problems, Rejection};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::lists::Paging;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::proxies::UNBUFFERED;
use fipple_services::runtime::http::recheck::Recheck;
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, account_route};
use futures_util::stream;
use tokio::time::Instant;

use crate::data::documents::{API_CHANGES_WAIT_MAX_SECONDS, API_PAGE_ROWS_DEFAULT};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/_changes",
            AccountAdmin,
            changes,
            "List the documents that have changed, or keep getting changes",
        )
        .parameters(&["LastSeq", "Feed", "FeedLimit", "Timeout", "Heartbeat", "IncludeDocs"])
        .returns(List("Change"))
        .paged_by(Paging::Feed),
    ]
}

/// The default and the longest silence before the client hears something.
const WAIT: Duration = Duration::from_secs(API_CHANGES_WAIT_MAX_SECONDS);

/// Responds with what has changed, or keeps sending changes.
async fn changes(request: AccountRequest) -> Result<Response, Failure> {
    let number = |name: &str, default: usize| {
        let Some(text) = request.parameter(name) else { return Ok(default) };
        let invalid = |_| Rejection::Invalid(Problems::one(name, "type", "must be an integer"));
        text.parse::<usize>().map_err(invalid)
    };
    let longest_ms = WAIT.as_millis() as usize;
    let limit = number("limit", API_PAGE_ROWS_DEFAULT)?.clamp(1, API_PAGE_ROWS_MAX);
    let timeout = Duration::from_millis(number("timeout", longest_ms)?.min(longest_ms) as u64);
    // Shorter heartbeats would cost more than the changes.
    let heartbeat =
        Duration::from_millis(number("heartbeat", longest_ms)?.clamp(1_000, longest_ms) as u64);
    let since = request.parameter("since").unwrap_or("0").to_owned();
    let with_documents = request.parameter("include_docs") == Some("true");
    let feed = request.state.accounts.feed(request.account(), with_documents)?;
    let form = request.parameter("feed").unwrap_or("normal");
    if form != "normal" {
        request.slot.hold(request.state.places.listeners.take(request.who())?);
    }
    let wait = match form {
        "normal" => Duration::ZERO,
        "longpoll" => timeout,
        "continuous" => {
            let listener = Listener {
                feed,
                recheck: Recheck::new(&request, request.account().to_owned()),
                since,
                limit,
                heartbeat,
            };
            let lines = Body::from_stream(stream::try_unfold(listener, Listener::next));
            return Ok(
                ([(CONTENT_TYPE, "application/x-ndjson"), UNBUFFERED], lines).into_response()
            );
        }
        _ => {
            let why = message!("must be one of {0}", "normal, longpoll, continuous");
            return Err(Rejection::Invalid(Problems::coded("feed", "enum", why)).into());
        }
    };
    let changes = feed.next(&since, limit, Instant::now() + wait).await?;
    Ok(Success::ok(&changes.results)?.with("last_seq", changes.last_seq).into_response())
}

/// A client that gets changes as they happen.
struct Listener {
    feed: Feed,
    recheck: Recheck,
    since: String,
    limit: usize,
    heartbeat: Duration,
}

impl Listener {
    /// Returns one line for each change, or an empty line after `heartbeat` without changes. The
    /// feed ends when the client's session does.
    async fn next(mut self) -> Result<Option<(Bytes, Self)>, Error> {
        let changes =
            self.feed.next(&self.since, self.limit, Instant::now() + self.heartbeat).await?;
        if !self.recheck.is_allowed().await {
            return Ok(None);
        }
        let lines = changes.results.iter().map(|change| {
            // Strings and JSON values always serialize.
            serde_json::to_string(change).unwrap_or_default() + "\n"
        });
        let mut text: String = lines.collect();
        if text.is_empty() {
            text.push('\n');
        }
        self.since = changes.last_seq;
        Ok(Some((Bytes::from(text), self)))
    }
}
