//! Call records: `/v2/records` for the operator, and the `cdrs` of accounts in the form of Kazoo's
//! Crossbar.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::filters::LIST_ROWS_DEFAULT;
use fipple_pbx::accounts::{Rejection, Rights};
use fipple_pbx::history::{History, Owners, Query, user_of};
use fipple_pbx::records::{CallRecord, Cdr, Record};
use fipple_rest::account::RecordNews;
use fipple_store::journal::{Key, News, Search};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::calls::history::{end_at, owners, owners_in, query_of, search_of, terms};
use crate::runtime::http::action::Action;
use crate::runtime::http::lists::Paging;
use crate::runtime::http::outcome::{Failure, Gaps, Success};
use crate::runtime::http::paging::{invalid, log_page, place};
use crate::runtime::http::query::Parameters;
use crate::runtime::http::route::Access::{AccountAdmin, AccountUser};
use crate::runtime::http::route::Content::{Data, List};
use crate::runtime::http::route::{LIST, Route, account_route, route};
use crate::runtime::state::ApiState;

/// The parameters of lists of call records.
const CDRS: &[&str] = &[
    "CreatedFrom",
    "CreatedTo",
    "RecordNumber",
    "RecordText",
    "RecordCall",
    "RecordUser",
    "RecordMissed",
];

pub(super) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/v2/records", list, "List the call records of all accounts")
            .parameters(&[
                "RecordAccount",
                "RecordSince",
                "RecordUntil",
                "RecordNumber",
                "RecordText",
                "RecordCall",
                "RecordUser",
                "RecordMissed",
                "RecordCallsOnly",
            ])
            .paged_by(Paging::After)
            .returns(List("CallRecord")),
        route(Method::GET, "/v2/records/new", follow, "Get new call records")
            .describe("`after` is `next` of the previous response, or 0.")
            .parameters(&["RecordAccount", "RecordAfter", "RecordSeen"])
            .paged_by(Paging::Feed)
            .returns(List("CallRecord")),
        #[cfg(feature = "server")]
        route(Method::GET, "/v2/records/feed", feed, "Get every call record, page by page")
            .describe(
                "`after` is `next` of the previous response, or a time in Unix milliseconds. No \
                 record is skipped, whichever node was down. Most come twice.",
            )
            .parameters(&["RecordAccount", "RecordAfter"])
            .paged_by(Paging::Feed)
            .returns(crate::runtime::http::route::Content::ListWithGaps("CallRecord")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/cdrs",
            AccountAdmin,
            of_account,
            "List the account's call records",
        )
        .does(Action::ReadCalls)
        .parameters(CDRS)
        .paged_by(Paging::StartKey)
        .csv_file("cdrs", &COLUMNS)
        .returns(List("Cdr")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/cdrs/interaction",
            AccountAdmin,
            interactions,
            "List the account's calls, each once",
        )
        .does(Action::ReadCalls)
        .parameters(CDRS)
        .paged_by(Paging::StartKey)
        .csv_file("cdrs", &COLUMNS)
        .returns(List("Cdr")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/cdrs/legs/{interaction_id}",
            AccountAdmin,
            legs,
            "List the legs of a call",
        )
        .does(Action::ReadCalls)
        .paged_by(Paging::StartKey)
        .csv_file("cdrs", &COLUMNS)
        .returns(List("Cdr")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/users/{id}/cdrs",
            AccountUser,
            of_user,
            "List the call records of a user",
        )
        .does(Action::ReadCalls)
        .parameters(LIST)
        .paged_by(Paging::StartKey)
        .csv_file("cdrs", &COLUMNS)
        .returns(List("Cdr")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/cdrs/{id}",
            AccountAdmin,
            get,
            "Get a call record",
        )
        .does(Action::ReadCalls)
        .returns(Data("Cdr")),
    ]
}

/// The fields of a record in Crossbar, in the order of its CSV.
const COLUMNS: [&str; 32] = [
    "id",
    "call_id",
    "caller_id_number",
    "caller_id_name",
    "callee_id_number",
    "callee_id_name",
    "duration_seconds",
    "billing_seconds",
    "timestamp",
    "hangup_cause",
    "other_leg_call_id",
    "owner_id",
    "to",
    "from",
    "direction",
    "request",
    "authorizing_id",
    "cost",
    "dialed_number",
    "calling_from",
    "datetime",
    "unix_timestamp",
    "iso_8601",
    "call_type",
    "rate",
    "rate_name",
    "bridge_id",
    "recording_url",
    "media_server",
    "interaction_id",
    "ringing_seconds",
    "disposition",
];

/// Selects records.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RecordFilter {
    /// The account's ID.
    account: Option<String>,
    /// Only legs that ended at this time or later.
    #[serde(default)]
    since_ms: u64,
    /// Only legs that ended before this time.
    until_ms: Option<u64>,
    /// `next` of the previous page.
    after: Option<String>,
    #[serde(default = "default_rows")]
    limit: u32,
    /// Only calls from or to this number.
    number: Option<String>,
    /// Only those with these names, or with a number that ends with these digits.
    text: Option<String>,
    /// Only the legs of this call.
    call: Option<String>,
    /// Only the legs of this user's phones. It needs `account`.
    user: Option<String>,
    /// Only calls that nobody took.
    #[serde(default)]
    missed: bool,
    /// Only the first leg of each call.
    #[serde(default)]
    calls_only: bool,
}

const fn default_rows() -> u32 {
    LIST_ROWS_DEFAULT as u32
}

/// `GET /v2/records`
pub(crate) async fn list(
    State(state): State<Arc<ApiState>>,
    Parameters(wanted): Parameters<RecordFilter>,
) -> Result<Success, Failure> {
    let owners = match (&wanted.user, &wanted.account) {
        (Some(_), Some(account)) => owners_in(&state, &Rights::All, account).await?,
        (Some(_), None) => return Err(invalid("user", "needs `account`")),
        (None, _) => Owners::new(),
    };
    let terms = terms(wanted.number.as_deref(), wanted.text.as_deref());
    let before = place("after", wanted.after.as_deref())?;
    let before = wanted.until_ms.map_or(before.clone(), |until_ms| before.min(end_at(until_ms)));
    let RecordFilter { account, since_ms, limit, calls_only, call, user, missed, .. } = wanted;
    let search = Search { since_ms, before, limit, calls_only, terms, ..Search::all(account) };
    let query = Query { search, call, user, is_missed: missed, owners, reach: None };
    let page = History(&state.records).legs(&query).await?;
    let gaps = Gaps { unanswered: state.with_names(&page.unanswered), truncated: false };
    let next = page.next.map(|next| next.to_string());
    Ok(Success::ok(&with_sound(&page.records))?.gaps(gaps).next(next))
}

/// Records with the word for their sound beside the numbers.
fn with_sound(records: &[Record]) -> Vec<CallRecord<'_>> {
    records.iter().map(CallRecord::new).collect()
}

/// Selects new records.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WantedNews {
    account: Option<String>,
    /// `next` of the previous response.
    after: u64,
    /// `seen` of the previous response, if it had one.
    seen: Option<u64>,
}

/// `GET /v2/records/new`
async fn follow(
    State(state): State<Arc<ApiState>>,
    Parameters(WantedNews { account, after, seen }): Parameters<WantedNews>,
) -> Result<Success, Failure> {
    let seen_ms = seen.unwrap_or(after);
    let latest = state.records.follow(News { account, after_ms: after }, seen_ms).await?;
    let page = Success::ok(&with_sound(&latest.records))?.next(Some(latest.after_ms.to_string()));
    Ok(page.beside(json!(RecordNews { seen: latest.has_more.then_some(seen_ms) })))
}

/// Selects the next records of a feed.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WantedFeed {
    account: Option<String>,
    /// `next` of the previous response, or the time at which to begin.
    after: Option<String>,
}

/// `GET /v2/records/feed`
async fn feed(
    State(state): State<Arc<ApiState>>,
    Parameters(WantedFeed { account, after }): Parameters<WantedFeed>,
) -> Result<Success, Failure> {
    let position = after.as_deref().unwrap_or("0").parse();
    let mut position =
        position.map_err(|()| invalid("after", "must come from the previous page"))?;
    let (records, unanswered, truncated) = state.records.feed(account, &mut position).await?;
    position.follow_members(state.cluster.members().borrow().all.keys().copied());
    let gaps = Gaps { unanswered: state.with_names(&unanswered), truncated };
    Ok(Success::ok(&with_sound(&records))?.gaps(gaps).next(Some(position.to_string())))
}

/// `GET /v2/accounts/{account_id}/cdrs`
async fn of_account(request: AccountRequest) -> Result<Response, Failure> {
    respond(request, false).await
}

/// `GET /v2/accounts/{account_id}/cdrs/interaction`
async fn interactions(request: AccountRequest) -> Result<Response, Failure> {
    respond(request, true).await
}

async fn respond(request: AccountRequest, calls_only: bool) -> Result<Response, Failure> {
    let mut query = with_owners(&request).await?;
    query.search.calls_only = calls_only;
    page(&request, query).await
}

async fn page(request: &AccountRequest, query: Query) -> Result<Response, Failure> {
    let page = History(&request.state.records).legs(&query).await?;
    let cdrs: Vec<_> = page.records.iter().map(|record| cdr(record, &query.owners)).collect();
    log_page(request, &cdrs, page.next, &page.unanswered)
}

/// `GET /v2/accounts/{account_id}/users/{id}/cdrs`
async fn of_user(request: AccountRequest) -> Result<Response, Failure> {
    let user = request.param("id")?;
    if matches!(request.rights()?, Rights::Own(own) if own != user) {
        return log_page(&request, &Vec::<Value>::new(), None, &[]);
    }
    page(&request, Query { user: Some(user.to_owned()), ..with_owners(&request).await? }).await
}

/// A query whose CDRs all get an `owner_id`.
async fn with_owners(request: &AccountRequest) -> Result<Query, Failure> {
    let mut query = query_of(request).await?;
    if query.user.is_none() {
        query.owners = owners(request).await?;
    }
    Ok(query)
}

/// `GET /v2/accounts/{account_id}/cdrs/legs/{interaction_id}`. The ID of any leg does too.
async fn legs(request: AccountRequest) -> Result<Response, Failure> {
    let id = request.param("interaction_id")?;
    let call = record(&request, id).await?.map_or_else(|| id.to_owned(), |leg| leg.uuid);
    page(&request, Query { call: Some(call), ..with_owners(&request).await? }).await
}

/// `GET /v2/accounts/{account_id}/cdrs/{id}`
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let id = request.param("id")?;
    let unknown = || Rejection::Unknown(format!("call record {id:?}"));
    let record = record(&request, id).await?.ok_or_else(unknown)?;
    Ok(Success::ok(&cdr(&record, &owners(&request).await?))?.into_response())
}

/// The account's record with this ID.
async fn record(request: &AccountRequest, id: &str) -> Result<Option<Record>, Failure> {
    let Ok(key) = id.parse::<Key>() else { return Ok(None) };
    // The place right after it in the list.
    let before = Key { id: format!("{}\0", key.id), ..key.clone() };
    let search = Search { before, limit: 1, since_ms: key.at_ms, ..search_of(request)? };
    let page = request.state.records.page(search).await?;
    Ok(page.records.into_iter().next().filter(|record| record.key() == key))
}

/// A record as Crossbar shows it.
fn cdr(record: &Record, owners: &Owners) -> Value {
    json!(Cdr::new(record, user_of(record, owners).unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_column_is_a_field() {
        let record = Record { created_at_ms: 1_797_764_083_885, ..Record::default() };
        let cdr = cdr(&record, &Owners::new());
        assert!(COLUMNS.iter().all(|column| !cdr[*column].is_null()));
        assert_eq!(cdr["datetime"], "2026-12-20 10:54:43");
        assert_eq!(cdr["timestamp"], 63_964_983_283_u64);
    }
}
