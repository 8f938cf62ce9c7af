//! `GET /v2/events`: what happens to calls and phones, as it happens.

use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::Method;
use axum::http::header::{CACHE_CONTROL, CONNECTION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use fipple_base::Error;
use fipple_pbx::accounts::{Caller, Problems, Rejection, Rights};
use fipple_pbx::events::{EventId, Filter, Listening, LiveEvent};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::http::proxies::UNBUFFERED;
use fipple_services::runtime::http::recheck::Recheck;
use fipple_services::runtime::http::route::Access::LoggedIn;
use fipple_services::runtime::http::route::Content::Events;
use fipple_services::runtime::http::route::{Route, account_route};
use futures_util::stream;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::GET,
            "/v2/events",
            LoggedIn,
            listen,
            "Stream live events of calls and phones",
        )
        .does(Action::WatchEvents)
        .describe(
            "Sends server-sent events, or lines of JSON with `format=lines`. Needs the admin key, \
             or the token of an admin of the account.",
        )
        .parameters(&[
            "EventAccount",
            "EventCall",
            "EventNames",
            "EventAfter",
            "EventGroup",
            "EventHeaders",
            "EventFormat",
        ])
        .returns(Events),
    ]
}

/// The longest silence before the client hears something. Proxies close a connection after a
/// minute.
const HEARTBEAT: Duration = Duration::from_secs(15);

/// The header with which browsers continue after a disconnect.
const LAST_EVENT: &str = "last-event-id";

/// A client that listens.
struct Client {
    listening: Listening,
    recheck: Recheck,
    checked_at: Instant,
    /// Lines of JSON, rather than server-sent events.
    has_lines: bool,
    /// Also the headers of the switch's own events.
    has_headers: bool,
    leaving: watch::Receiver<bool>,
}

/// Sends events until the client leaves or its session ends.
async fn listen(request: AccountRequest) -> Result<Response, Failure> {
    let named = request.parameter("account").map(str::to_owned);
    let caller = request.caller()?.clone();
    let account = match &caller {
        Caller::Operator => named,
        Caller::Member(session) => Some(named.unwrap_or_else(|| session.account.clone())),
    };
    if let Some(account) = &account
        && request.state.accounts.rights(&caller, account).await? != Rights::All
    {
        return Err(Rejection::Forbidden.into());
    }
    let names = request.parameter("event").unwrap_or_default().split(',');
    let filter = Filter {
        account: account.clone(),
        call: request.parameter("call").map(str::to_owned),
        names: names.filter(|name| !name.is_empty()).map(str::to_owned).collect(),
        group: request.parameter("group").map(|group| group_of(account.as_deref(), group)),
        has_headers: request.parameter("headers") == Some("true"),
    };
    // They can contain anything that a dialplan has put into a variable.
    if filter.has_headers && caller != Caller::Operator {
        return Err(Rejection::Forbidden.into());
    }
    let has_headers = filter.has_headers;
    let has_lines = match request.parameter("format").unwrap_or("sse") {
        "sse" => false,
        "lines" => true,
        _ => {
            let why = "must be sse or lines";
            return Err(Rejection::Invalid(Problems::one("format", "enum", why)).into());
        }
    };
    let in_header = request.headers.get(LAST_EVENT).and_then(|id| id.to_str().ok());
    request.slot.hold(request.state.places.listeners.take(request.who())?);
    let events = &request.state.events;
    let listening = match request.parameter("after").or(in_header) {
        None => events.listen(filter),
        Some(id) => {
            let why = "must be the `id` of an event";
            let invalid = || Rejection::Invalid(Problems::one("after", "format", why));
            events.listen_after(filter, &EventId::read(id).ok_or_else(invalid)?).await
        }
    };
    let client = Client {
        listening,
        recheck: Recheck::new(&request, account.unwrap_or_default()),
        checked_at: Instant::now(),
        has_lines,
        has_headers,
        leaving: request.state.leaving.clone(),
    };
    let content_type = if has_lines { "application/x-ndjson" } else { "text/event-stream" };
    let body = Body::from_stream(stream::try_unfold(client, Client::next));
    let headers = [
        (CONTENT_TYPE, content_type),
        (CACHE_CONTROL, "no-store"),
        (CONNECTION, "close"),
        UNBUFFERED,
    ];
    Ok((headers, body).into_response())
}

/// The name of a group among those of all accounts.
pub(crate) fn group_of(account: Option<&str>, group: &str) -> String {
    format!("{}/{group}", account.unwrap_or_default())
}

impl Client {
    async fn next(mut self) -> Result<Option<(Bytes, Self)>, Error> {
        let heard = tokio::select! {
            biased;
            _ = self.leaving.wait_for(|leaving| *leaving) => return Ok(None),
            heard = timeout(HEARTBEAT, self.listening.next()) => heard,
        };
        if self.checked_at.elapsed() >= HEARTBEAT {
            if !self.recheck.is_allowed().await {
                return Ok(None);
            }
            self.checked_at = Instant::now();
        }
        let text = match heard {
            // It can continue after the last event when it has time.
            Ok(None) => return Ok(None),
            Ok(Some(event)) => self.written(&event),
            Err(_elapsed) if self.has_lines => "\n".to_owned(),
            Err(_elapsed) => ":\n\n".to_owned(),
        };
        Ok(Some((Bytes::from(text), self)))
    }

    fn written(&self, event: &LiveEvent) -> String {
        let id = &event.id;
        let text = match self.listening.is_behind() {
            true => event.essential(),
            false => event.full(self.has_headers),
        };
        if self.has_lines {
            format!("{text}\n")
        } else if id.is_empty() {
            format!("data: {text}\n\n")
        } else {
            format!("id: {id}\ndata: {text}\n\n")
        }
    }
}
