//! `GET /v2/accounts/{account_id}/history`: who has changed which documents, by whatever way.

use axum::http::Method;
use axum::response::Response;
use fipple_pbx::changes::of_document;
use fipple_rest::account::HistoryEntry;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::lists::Paging;
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::http::paging::{log_page, log_search};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_store::journal::{Entry, Kind, Search, Term};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/history",
            AccountAdmin,
            list,
            "List all changes of the account's documents, the latest first",
        )
        .describe("`document=ID` selects those of one document.")
        .paged_by(Paging::StartKey)
        .returns(List("HistoryEntry")),
    ]
}

/// Lists the changes of an account, the latest first.
pub(crate) async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let document = request.parameter("document").map(|id| vec![Term::whole(of_document(id))]);
    let search = Search {
        kind: Some(Kind::Change.name().to_owned()),
        terms: document.into_iter().collect(),
        ..log_search(&request)?
    };
    let page = request.state.log.page(search).await?;
    let changes: Vec<_> = page.entries().map(shown).collect();
    log_page(&request, &changes, page.next, &page.unanswered)
}

fn shown(Entry { id, at_ms, node, mut content, .. }: Entry) -> HistoryEntry {
    content.retain(|name, _| !["id", "at_ms", "node"].contains(&name.as_str()));
    HistoryEntry {
        id,
        at_ms,
        node,
        action: content.remove("action"),
        kind: content.remove("type"),
        document: content.remove("document"),
        fields: content.remove("fields"),
        by: content.remove("by"),
        other: content,
    }
}
