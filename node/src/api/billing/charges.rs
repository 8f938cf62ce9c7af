//! `/v2/accounts/{account_id}/charges`: the sums of the calls that an account pays or sells.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use axum::response::Response;
use fipple_rest::account::StoredTotal;
use serde::Deserialize;
use serde_json::Value;

use crate::api::accounts::request::AccountRequest;
use crate::api::calls::history::{search_of, until_ms};
use crate::api::data::documents::Parameters;
use crate::api::http::outcome::{Failure, Success};
use crate::api::http::paging::log_page;
use crate::api::http::route::Access::AccountAdmin;
use crate::api::http::route::Content::List;
use crate::api::http::route::{Route, account_route, route};
use crate::api::state::ApiState;
use crate::pbx::records::totals::{Group, Subtotal, Subtotals, Totals, stored};
use crate::pbx::records::words;
use crate::store::documents::database_of;
use crate::store::journal::{PAGE_MAX, Search};

/// How many pages of records one request adds up. The client adds up the rest, and can show how
/// far it is.
const PAGES_MAX: usize = 10;

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/charges";
    vec![
        account_route(Method::GET, path, AccountAdmin, charges, "Add up prices and costs")
            .describe(
                "Each entry has the sums of one month, account and carrier, for the calls of this \
                 page. Add those of the next pages. Only the seller sees carriers and costs.",
            )
            .parameters(&["StartKey", "CreatedFrom"])
            .returns(List("Charge")),
        route(Method::GET, "/v2/records/totals", of_expired, "List the totals of expired CDRs")
            .describe(
                "Each replaces the CDRs of its time, parties and gateway that are still listed.",
            )
            .parameters(&["RecordAccount", "RecordSince", "RecordUntil"])
            .returns(List("StoredTotal")),
    ]
}

#[derive(Deserialize)]
struct Wanted {
    account: Option<String>,
    since_ms: Option<u64>,
    until_ms: Option<u64>,
}

async fn of_expired(
    State(state): State<Arc<ApiState>>,
    Parameters(Wanted { account, since_ms, until_ms }): Parameters<Wanted>,
) -> Result<Success, Failure> {
    let times = since_ms.unwrap_or(0)..until_ms.unwrap_or(u64::MAX);
    let mut all = stored(&state.documents, account.as_deref(), times).await?;
    all.retain(|one| account.as_ref().is_none_or(|account| *account == one.slot.account));
    Success::ok(&all.into_iter().map(StoredTotal::from).collect::<Vec<_>>())
}

async fn charges(request: AccountRequest) -> Result<Response, Failure> {
    let own = request.account();
    let mut search = Search {
        account: None,
        asker: Some(own.to_owned()),
        limit: PAGE_MAX,
        ..search_of(&request)?
    };
    search.terms.extend(request.parameter("call").map(words::call));
    let (is_filtered, times) = (!search.terms.is_empty(), search.since_ms..until_ms(&request)?);
    search.terms.insert(0, words::charged(own));
    let timezone = field(&request, own, own, "timezone").await;
    let (mut listed, mut next, mut unanswered) = (Subtotals::default(), None, Vec::new());
    for _ in 0..PAGES_MAX {
        let page = request.state.records.page(search.clone()).await?;
        page.records.into_iter().for_each(|record| listed.add(record));
        unanswered.extend(page.unanswered);
        next = page.next;
        let Some(before) = next.clone() else { break };
        search.before = before;
    }
    unanswered.sort_unstable();
    unanswered.dedup();
    let documents = &request.state.documents;
    let closed = if is_filtered { Vec::new() } else { stored(documents, Some(own), times).await? };
    let (open, mut totals) = (listed.except(&closed), Totals::default());
    // The stored totals come once, with the last page.
    for Subtotal { mut slot, mut amounts } in
        closed.into_iter().filter(|_| next.is_none()).chain(open)
    {
        if slot.seller != own {
            let [.., cost, _] = &mut amounts.0;
            (*cost, slot.item.cost_currency, slot.item.name) = Default::default();
        }
        if slot.seller == own || slot.item.has_price {
            totals.add(Group::of(&slot, timezone.as_str().unwrap_or("UTC")), amounts);
        }
    }
    let mut entries = Vec::new();
    for (group, total) in totals.0 {
        let mut entry = total.with(&group);
        entry["account"] = field(&request, &group.account_id, &group.account_id, "name").await;
        entry["carrier"] = field(&request, own, &group.resource_id, "name").await;
        entries.push(entry);
    }
    log_page(&request, &entries, next, &unanswered)
}

/// A field of a document; null if the document is gone.
async fn field(request: &AccountRequest, account: &str, id: &str, name: &str) -> Value {
    let found = request.state.documents.get(&database_of(account), id).await;
    found.ok().flatten().and_then(|entry| entry.fields().remove(name)).unwrap_or_default()
}
