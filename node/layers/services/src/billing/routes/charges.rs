//! `/v2/accounts/{account_id}/charges`: the sums of the calls that an account pays or sells.

use std::ops::Range;
use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use axum::response::Response;
use fipple_pbx::records::daily::Added;
use fipple_pbx::records::totals::{Group, Subtotal, Totals, stored};
use fipple_pbx::records::words;
use fipple_protocol::NodeId;
use fipple_rest::account::{Charge, StoredTotal};
use fipple_store::documents::database_of;
use fipple_store::journal::{Key, PAGE_MAX, Search};
use serde::Deserialize;
use serde_json::Value;

use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::calls::history::{search_of, until_ms};
use crate::runtime::http::lists::Paging;
use crate::runtime::http::outcome::{Failure, Gaps, Success};
use crate::runtime::http::paging::{log_page, place};
use crate::runtime::http::query::Parameters;
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::Content::List;
use crate::runtime::http::route::{Route, account_route, route};
use crate::runtime::state::ApiState;

/// How many pages of records one request adds up. The client adds up the rest, and can show how
/// far it is.
const PAGES_MAX: usize = 10;

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/charges";
    vec![
        account_route(Method::GET, path, AccountAdmin, charges, "Add up prices and costs")
            .describe(
                "Each entry has the sums of one month, account and carrier, for the calls of this \
                 page. Add those of the next pages. Only sellers and resellers see their costs.",
            )
            .paged_by(Paging::StartKeyOnly)
            .parameters(&["CreatedFrom"])
            .returns(List("Charge")),
        route(Method::GET, "/v2/records/totals", of_expired, "List the totals of expired CDRs")
            .describe(
                "Each replaces the CDRs of its time, parties and gateway that are still listed.",
            )
            .parameters(&["RecordAccount", "RecordSince", "RecordUntil"])
            .returns(List("StoredTotal")),
        route(Method::GET, "/v2/records/sums", of_listed, "Add up the CDRs that are still listed")
            .describe("Add the sums of all pages. Past days come from stored totals.")
            .parameters(&["RecordAccount", "RecordSince", "RecordUntil"])
            .paged_by(Paging::AfterOnly)
            .returns(List("StoredTotal")),
    ]
}

#[derive(Deserialize)]
struct Wanted {
    account: Option<String>,
    since_ms: Option<u64>,
    until_ms: Option<u64>,
    after: Option<String>,
}

impl Wanted {
    fn times(&self) -> Range<u64> {
        self.since_ms.unwrap_or(0)..self.until_ms.unwrap_or(u64::MAX)
    }

    /// Each call counts once, at the price of the account that has made it.
    fn answer(&self, mut all: Vec<Subtotal>) -> Result<Success, Failure> {
        all.retain(|one| one.slot.item.caller.is_empty());
        all.retain(|one| self.account.as_ref().is_none_or(|account| *account == one.slot.account));
        Success::ok(&all.into_iter().map(StoredTotal::from).collect::<Vec<_>>())
    }
}

async fn of_expired(
    State(state): State<Arc<ApiState>>,
    Parameters(wanted): Parameters<Wanted>,
) -> Result<Success, Failure> {
    wanted.answer(stored(&state.documents, wanted.account.as_deref(), wanted.times()).await?)
}

async fn of_listed(
    State(state): State<Arc<ApiState>>,
    Parameters(wanted): Parameters<Wanted>,
) -> Result<Success, Failure> {
    let Range { start: since_ms, end } = wanted.times();
    let before = place("after", wanted.after.as_deref())?.min(Key { at_ms: end, ..Key::end() });
    let search = Search { since_ms, before, ..Search::all(None) };
    let added = state.records.add_up(search, wanted.account.as_deref(), PAGES_MAX).await?;
    let gaps = Gaps { unanswered: state.with_names(&added.unanswered), truncated: false };
    let next = added.next.map(|next| next.to_string());
    Ok(wanted.answer(added.subtotals.except(&[]))?.gaps(gaps).next(next))
}

/// The sums of what an account has bought and sold.
pub(super) struct Sums {
    pub(super) totals: Totals,
    next: Option<Key>,
    pub(super) unanswered: Vec<NodeId>,
}

/// Adds up at most so many pages of the calls that a search finds. `times` are those of all pages.
pub(super) async fn add_up(
    request: &AccountRequest,
    search: Search,
    times: Range<u64>,
    pages: usize,
) -> Result<Sums, Failure> {
    let (own, is_filtered) = (request.account(), !search.terms.is_empty());
    let search = Search { account: None, asker: Some(own.to_owned()), limit: PAGE_MAX, ..search };
    let timezone = field(request, own, own, "timezone").await;
    let Added { subtotals: listed, next, unanswered } =
        request.state.records.add_up(search, Some(own), pages).await?;
    let documents = &request.state.documents;
    let closed = if is_filtered { Vec::new() } else { stored(documents, Some(own), times).await? };
    let (open, mut totals) = (listed.except(&closed), Totals::default());
    // The stored totals come once, with the last page.
    let all = closed.into_iter().filter(|_| next.is_none()).chain(open);
    for Subtotal { mut slot, mut amounts } in all.filter(|one| !one.slot.item.is_resold) {
        if slot.seller != own {
            let [.., cost, _] = &mut amounts.0;
            (*cost, slot.item.cost_currency, slot.item.name) = Default::default();
        }
        if slot.seller == own || slot.account == own && slot.item.has_price {
            totals.add(Group::of(&slot, timezone.as_str().unwrap_or("UTC")), amounts);
        }
    }
    Ok(Sums { totals, next, unanswered })
}

async fn charges(request: AccountRequest) -> Result<Response, Failure> {
    let (own, mut search) = (request.account(), search_of(&request)?);
    search.terms.extend(request.parameter("call").map(words::call));
    let times = search.since_ms..until_ms(&request)?;
    let Sums { totals, next, unanswered } = add_up(&request, search, times, PAGES_MAX).await?;
    let mut entries = Vec::new();
    for (group, total) in totals.0 {
        entries.push(Charge {
            account: field(&request, &group.account_id, &group.account_id, "name").await,
            carrier: field(&request, own, &group.resource_id, "name").await,
            month: group.month,
            account_id: group.account_id,
            calling_account_id: group.calling_account_id,
            seller_id: group.seller_id,
            resource_id: group.resource_id,
            currency: group.currency,
            cost_currency: group.cost_currency,
            calls: total.calls,
            seconds: total.seconds,
            charged_seconds: total.charged_seconds,
            price: total.price,
            tax: total.tax,
            cost: total.cost,
        });
    }
    log_page(&request, &entries, next, &unanswered)
}

/// A field of a document; null if the document is gone.
pub(super) async fn field(request: &AccountRequest, account: &str, id: &str, name: &str) -> Value {
    let found = request.state.documents.get(&database_of(account), id).await;
    found.ok().flatten().and_then(|entry| entry.fields().remove(name)).unwrap_or_default()
}
