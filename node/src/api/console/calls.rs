//! `/v2/accounts/{account_id}/calls`: one entry for each call, with the names of its parties. Users
//! see the calls of their own phones.

use std::collections::BTreeSet;

use axum::body::Body;
use axum::http::Method;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use fipple_model::{Callflow, Device, Party, no_fields};
use futures_util::{StreamExt, stream};
use serde_json::json;

use super::legs::{Call, Leg, calls_of};
use super::spreadsheet::Spreadsheet;
use super::timezone;
use crate::api::accounts::request::AccountRequest;
use crate::api::calls::records::{of_devices, owners, search_of};
use crate::api::http::outcome::{Failure, Success};
use crate::api::http::paging::{check_export, check_whole, log_page};
use crate::api::http::route::Access::AccountUser;
use crate::api::http::route::Content::{Data, List};
use crate::api::http::route::{Route, account_route};
use crate::pbx::accounts::{Rejection, Rights};
use crate::pbx::records::{Record, words};
use crate::store::documents::database_of;
use crate::store::journal::{Key, Search};

const ALL: &str = "/v2/accounts/{account_id}/calls";

/// The most calls on a page. One more search finds all their legs, and it returns up to 1,000.
const PAGE_CALLS: u32 = 100;

/// How long before and after a leg the other legs of its call are looked for, in milliseconds.
const AROUND_MS: u64 = 12 * 3_600_000;

pub(super) fn routes() -> Vec<Route> {
    let get = Method::GET;
    vec![
        account_route(get.clone(), ALL, AccountUser, past, "List the calls that have ended")
            .describe(
                "A search can find a call again on the next page, by another of its legs. With \
                 `accept=csv`, the response is a file for spreadsheets with all calls that fit.",
            )
            .parameters(&[
                "PageSize",
                "StartKey",
                "RecordText",
                "RecordUser",
                "RecordMissed",
                "Partial",
            ])
            .returns(List("Call")),
        account_route(
            get.clone(),
            &format!("{ALL}/live"),
            AccountUser,
            live,
            "List the calls that are up",
        )
        .returns(List("Call")),
        account_route(
            get,
            &format!("{ALL}/{{uuid}}"),
            AccountUser,
            one,
            "Get a call that has ended",
        )
        .returns(Data("Call")),
    ]
}

/// `GET /v2/accounts/{account_id}/calls`
async fn past(request: AccountRequest) -> Result<Response, Failure> {
    let mut search = search_of(&request, false)?;
    let user = match request.rights()? {
        Rights::Own(user) => Some(user.as_str()),
        Rights::All => request.parameter("user"),
    };
    if let Some(user) = user {
        search.terms.insert(0, of_devices(&owners(&request).await?, user));
    }
    (search.calls_only, search.limit) = (search.terms.is_empty(), search.limit.min(PAGE_CALLS));
    if request.parameter("accept") == Some("csv") {
        return spreadsheet(request, search).await;
    }
    let page = request.state.records.page(search).await?;
    log_page(&request, &entries(&request, page.records).await?, page.next, &page.unanswered)
}

/// The calls of a page of records.
async fn entries(request: &AccountRequest, found: Vec<Record>) -> Result<Vec<Call>, Failure> {
    let mut calls = named(request, with_other_legs(request, found).await?).await?;
    calls.retain(|call| call.is_missed || request.parameter("missed") != Some("true"));
    Ok(calls)
}

/// Sends all calls that a search finds, page by page.
async fn spreadsheet(request: AccountRequest, search: Search) -> Result<Response, Failure> {
    check_export(&request, &search).await?;
    let country = request.state.accounts.country(request.account()).await?;
    let sheet = Spreadsheet::new(&country, timezone(&request).await?);
    let heading = stream::iter([Ok(sheet.heading())]);
    let search = Some(Search { limit: PAGE_CALLS, ..search });
    let pages = stream::try_unfold((request, sheet, search, Vec::new()), async |state| {
        let (request, sheet, Some(search), last_page) = state else { return Ok(None) };
        let page = request.state.records.page(search.clone()).await?;
        check_whole(&request, &page.unanswered)?;
        let calls = entries(&request, page.records).await?;
        let new = calls.iter().filter(|call| !last_page.contains(&call.id));
        let rows: String = new.map(|call| sheet.row(call)).collect();
        let next = page.next.map(|before| Search { before, ..search });
        let ids = calls.iter().map(|call| call.id.clone()).collect();
        Ok::<_, Failure>(Some((rows, (request, sheet, next, ids))))
    });
    let body = heading.chain(pages).map(|rows| rows.map_err(|failure| failure.message));
    let headers = [
        (CONTENT_TYPE, "text/csv; charset=utf-8"),
        (CONTENT_DISPOSITION, "attachment; filename=\"calls.csv\""),
    ];
    Ok((headers, Body::from_stream(body)).into_response())
}

/// `GET /v2/accounts/{account_id}/calls/{uuid}`
async fn one(request: AccountRequest) -> Result<Response, Failure> {
    let id = request.path.get(3).map_or("", String::as_str);
    let all = Search::all(Some(request.account().to_owned()));
    let page = request.state.records.page(Search { terms: vec![words::call(id)], ..all }).await?;
    let calls = named(&request, with_other_legs(&request, page.records).await?).await?;
    let call = calls.iter().find(|call| call.legs.iter().any(|leg| leg.id == id));
    let call = call.ok_or_else(|| Rejection::Unknown(format!("call {id:?}")))?;
    Ok(Success::ok(call)?.into_response())
}

/// `GET /v2/accounts/{account_id}/calls/live`
async fn live(request: AccountRequest) -> Result<Response, Failure> {
    let listing = request.state.ask_calls(|calls| async move { calls.list().await }).await;
    let account = Some(request.account());
    let own = listing.channels.iter().filter(|channel| channel.account.as_deref() == account);
    let ids = own.flat_map(|channel| [Some(&channel.uuid), channel.bridged_to.as_ref()]);
    let ids: BTreeSet<_> = ids.flatten().cloned().collect();
    // A leg to a carrier has no account, but its call has.
    let legs = listing.channels.into_iter().filter(|channel| match channel.account.as_deref() {
        None => ids.contains(&channel.uuid) || ids.contains(&channel.call),
        other => other == account,
    });
    let calls = named(&request, calls_of(legs.map(Leg::from).collect())).await?;
    let entries: Vec<_> = calls.iter().map(|call| json!(call)).collect();
    log_page(&request, &entries, None, &listing.unanswered)
}

/// The calls that these legs belong to.
async fn with_other_legs(
    request: &AccountRequest,
    found: Vec<Record>,
) -> Result<Vec<Call>, Failure> {
    let ends = || found.iter().map(|record| record.ended_at_ms);
    let (Some(first_ms), Some(last_ms)) = (ends().min(), ends().max()) else {
        return Ok(Vec::new());
    };
    let ids = found.iter().flat_map(|record| [&record.call, &record.other_leg]);
    let ids: BTreeSet<_> = ids.filter(|id| !id.is_empty()).collect();
    let search = Search {
        terms: vec![ids.into_iter().flat_map(|id| words::call(id)).collect()],
        since_ms: first_ms.saturating_sub(AROUND_MS),
        before: Key { at_ms: last_ms + AROUND_MS, id: String::new() },
        ..Search::all(Some(request.account().to_owned()))
    };
    let others = request.state.records.page(search).await?.records;
    let wanted: BTreeSet<_> = found.iter().map(|record| record.uuid.clone()).collect();
    let mut calls = calls_of(found.into_iter().chain(others).map(Leg::from).collect());
    calls.retain(|call| call.legs.iter().any(|leg| wanted.contains(&leg.id)));
    Ok(calls)
}

/// Gives calls the names that the account has for their parties, and leaves out those that the
/// caller may not see.
async fn named(request: &AccountRequest, mut calls: Vec<Call>) -> Result<Vec<Call>, Failure> {
    let (documents, database) = (&request.state.documents, database_of(request.account()));
    // What was deleted since keeps the name in the record.
    let read = async |id: &str| {
        let entry = if id.is_empty() { None } else { documents.get(&database, id).await.ok()? };
        entry.map(|entry| entry.fields())
    };
    for call in &mut calls {
        for leg in &mut call.legs {
            let Some(device) = read(&leg.device_id).await else { continue };
            let device = Device::new("", &device);
            leg.user_id = device.user_id().unwrap_or_default().to_owned();
            let user = read(&leg.user_id).await;
            let party = Party::of(device.fields, user.as_ref(), no_fields());
            leg.number = party.presence_id().or(device.sip_username()).unwrap_or("").to_owned();
            leg.name = party.display_name();
        }
        let callflows = documents.find_entries(&database, "number", &call.dialled, None, 1).await?;
        let name = callflows.first().map(|entry| Callflow(&entry.fields()).name().to_owned());
        call.dialled_name = name.unwrap_or_default();
    }
    if let Rights::Own(user) = request.rights()? {
        calls.retain(|call| call.legs.iter().any(|leg| leg.user_id == *user));
    }
    Ok(calls)
}
