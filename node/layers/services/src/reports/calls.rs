//! `/v2/accounts/{account_id}/calls`: one entry for each call, with the names of its parties. Users
//! without a role see their own calls.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::{Callflow, Device};
use fipple_pbx::accounts::{Rejection, Rights};
use fipple_pbx::history::{self, History, Query};
use fipple_pbx::records::Extension;
use fipple_protocol::NodeId;
use fipple_store::documents::database_of;

use super::counts;
use super::legs::{Call, live_calls};
use super::spreadsheet::Spreadsheet;
use crate::runtime::accounts::documents::timezone;
use crate::runtime::accounts::reach::Reach;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::calls::history::query_of;
use crate::runtime::http::action::Action;
use crate::runtime::http::csv::CsvPage;
use crate::runtime::http::lists::Paging;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::paging::{csv_page, log_page};
use crate::runtime::http::route::Access::AccountUser;
use crate::runtime::http::route::Content::{Data, List};
use crate::runtime::http::route::{BOTH_ROLES, Route, account_route};

const ALL: &str = "/v2/accounts/{account_id}/calls";

/// The most calls on a page. Each needs the documents of its parties.
const PAGE_CALLS: u32 = 100;

pub(super) fn routes() -> Vec<Route> {
    let get = Method::GET;
    vec![
        account_route(get.clone(), ALL, AccountUser, past, "List the calls that have ended")
            .does(Action::ReadCalls)
            .describe("With `accept=csv`, the response is a spreadsheet with all calls that fit.")
            .parameters(&["RecordText", "RecordUser", "RecordMissed", "CreatedFrom"])
            .paged_by(Paging::StartKey)
            .returns(List("Call"))
            .also_for(BOTH_ROLES),
        account_route(
            get.clone(),
            &format!("{ALL}/live"),
            AccountUser,
            live,
            "List the calls that are up",
        )
        .does(Action::ReadCalls)
        .returns(List("Call"))
        .also_for(BOTH_ROLES),
        account_route(
            get.clone(),
            &format!("{ALL}/today"),
            AccountUser,
            counts::today,
            "Count today's calls by hour",
        )
        .does(Action::ReadCalls)
        .returns(Data("CallsToday"))
        .also_for(BOTH_ROLES),
        account_route(
            get.clone(),
            &format!("{ALL}/totals"),
            AccountUser,
            counts::totals,
            "Count the calls that have ended",
        )
        .does(Action::ReadCalls)
        .parameters(&["RecordText", "RecordUser", "RecordMissed", "CreatedFrom"])
        .returns(Data("CallTotals"))
        .also_for(BOTH_ROLES),
        account_route(
            get,
            &format!("{ALL}/{{uuid}}"),
            AccountUser,
            one,
            "Get a call that has ended",
        )
        .does(Action::ReadCalls)
        .returns(Data("Call"))
        .also_for(BOTH_ROLES),
    ]
}

/// `GET /v2/accounts/{account_id}/calls`
async fn past(request: AccountRequest) -> Result<Response, Failure> {
    let mut query = query_of(&request).await?;
    query.search.limit = query.search.limit.min(PAGE_CALLS);
    let page = History(&request.state.records).calls(&query).await?;
    let mut calls = entries(&request, &query, &page.records).await?;
    if request.wants_csv() {
        let country = request.state.accounts.country(request.account()).await?;
        let sheet = Spreadsheet::new(&country, timezone(&request).await?);
        let rows = calls.iter().map(|call| sheet.row(call)).collect();
        let written = CsvPage { heading: sheet.heading(), rows };
        return csv_page(&request, written, page.next, &page.unanswered);
    }
    calls.sort_by_key(|call| Reverse(call.legs.first().map(|caller| caller.started_at_ms)));
    log_page(&request, &calls, page.next, &page.unanswered)
}

async fn entries(
    request: &AccountRequest,
    query: &Query,
    calls: &[history::Call],
) -> Result<Vec<Call>, Failure> {
    let entry = |call| Call::of(call, query.user.as_deref(), &query.owners);
    named(request, calls.iter().filter_map(entry).collect()).await
}

/// `GET /v2/accounts/{account_id}/calls/{uuid}`
async fn one(request: AccountRequest) -> Result<Response, Failure> {
    let id = request.param("uuid")?;
    let query = query_of(&request).await?;
    let (call, _) = History(&request.state.records).call(Some(request.account()), id).await?;
    let call = call.filter(|call| call.has_caller() && query.accepts(call));
    let call = entries(&request, &query, call.as_slice()).await?.pop();
    let call = call.ok_or_else(|| {
        let hint = "A call that is up has only /status.";
        Failure::from(Rejection::Unknown(format!("call {id:?}"))).rest_hint(hint)
    })?;
    Ok(Success::ok(&call)?.into_response())
}

/// `GET /v2/accounts/{account_id}/calls/live`
async fn live(request: AccountRequest) -> Result<Response, Failure> {
    let (mut calls, unanswered) = calls_up(&request).await?;
    if let Rights::Own(user) = request.rights()? {
        calls.retain(|call| call.legs.iter().any(|leg| leg.user_id == *user));
    } else if let Reach(Some((user, queues))) = Reach::of(&request).await? {
        let own = crate::queues::calls::legs_in(&request, &queues).await?;
        calls.retain(|call| call.legs.iter().any(|it| it.user_id == user || own.contains(&it.id)));
    }
    log_page(&request, &calls, None, &unanswered)
}

/// All calls of the account that are up, and the nodes that did not answer.
pub async fn calls_up(request: &AccountRequest) -> Result<(Vec<Call>, Vec<NodeId>), Failure> {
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
    let calls = live_calls(&legs.collect::<Vec<_>>(), request.state.host.clock.unix_ms());
    Ok((named(request, calls).await?, listing.unanswered))
}

/// Gives today's names to the calls that have none of their own: those that are up, and those of
/// earlier releases.
async fn named(request: &AccountRequest, mut calls: Vec<Call>) -> Result<Vec<Call>, Failure> {
    let (documents, database) = (&request.state.documents, database_of(request.account()));
    // What was deleted since keeps the name in the record.
    let read = async |id: &str| {
        let entry = if id.is_empty() { None } else { documents.get(&database, id).await.ok()? };
        entry.map(|entry| entry.fields())
    };
    for call in &mut calls {
        for leg in call.legs.iter_mut().filter(|leg| !leg.has_names) {
            let Some(device) = read(&leg.device_id).await else { continue };
            if !leg.has_facts {
                leg.user_id = Device::new("", &device).user_id().unwrap_or_default().to_owned();
            }
            let user = read(&leg.user_id).await;
            if user.is_some() || leg.user_id.is_empty() {
                Extension { name: leg.name, number: leg.number } =
                    Extension::of(&device, user.as_ref());
            }
        }
        if !call.has_names
            && let Some(entry) = documents.holder(&database, "number", &call.dialled).await?
            && let fields = entry.fields()
            && Callflow(&fields).user_id().is_none_or(|user| call.may_be_for(user))
        {
            Callflow(&fields).name().clone_into(&mut call.dialled_name);
        }
    }
    Ok(calls)
}
