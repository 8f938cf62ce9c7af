//! `/v2/accounts/{account_id}/charges`: the sums of the calls that an account pays or sells.

use axum::http::Method;
use axum::response::Response;
use serde_json::Value;

use super::account_request::AccountRequest;
use super::log_pages::log_page;
use super::outcome::Failure;
use super::records::search_of;
use super::route::Access::AccountAdmin;
use super::route::Content::List;
use super::route::{Route, account_route};
use crate::documents::database_of;
use crate::log::{PAGE_MAX, Search};
use crate::records::totals::{Group, Totals};
use crate::records::words;

/// How many pages of records one request adds up. The client adds up the rest, and can show how
/// far it is.
const PAGES_MAX: usize = 10;

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/charges";
    vec![
        account_route(Method::GET, path, AccountAdmin, charges, "Add up prices and costs")
            .describe(
                "Each entry has the sums of one month, account and carrier, for the calls of this \
                 page. Add those of the next pages. Only the seller sees carriers and costs.",
            )
            .parameters(&["StartKey", "CreatedFrom"])
            .returns(List("Charge")),
    ]
}

async fn charges(request: AccountRequest) -> Result<Response, Failure> {
    let own = request.account();
    let mut search = Search {
        account: None,
        asker: Some(own.to_owned()),
        limit: PAGE_MAX,
        ..search_of(&request, false)?
    };
    search.terms.insert(0, words::charged(own));
    let timezone = field(&request, own, own, "timezone").await;
    let (mut totals, mut next, mut unanswered) = (Totals::default(), None, Vec::new());
    for _ in 0..PAGES_MAX {
        let page = request.state.records.page(search.clone()).await?;
        for mut record in page.records {
            if record.seller != own {
                (record.cost, record.cost_currency, record.carrier) = Default::default();
            }
            if record.price.or(record.cost).is_some() {
                totals.add(Group::of(&record, timezone.as_str().unwrap_or("UTC")), &record);
            }
        }
        unanswered.extend(page.unanswered);
        next = page.next;
        let Some(before) = next.clone() else { break };
        search.before = before;
    }
    unanswered.sort_unstable();
    unanswered.dedup();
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
