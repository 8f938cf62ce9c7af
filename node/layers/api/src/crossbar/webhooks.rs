//! What webhooks can be told, and why they were not, in the form of Kazoo's Crossbar.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message::{Coded, Codes, take_codes};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_model::{Document, FailedDelivery, Fields, Webhook, is_enabled};
use fipple_pbx::accounts::filters::UNPAGED_ROWS_MAX;
use fipple_pbx::accounts::types::TYPES;
use fipple_pbx::accounts::{Below, Edit, Place, Problems, Query, Rejection, Rights};
use fipple_pbx::webhook_events::{HOOKS, OBJECT, failures_of, sample};
use fipple_rest::crossbar::{Hook, Ids, ReEnable, WebhookAttempt};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::lists::Paging;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::paging::{asks_for_page, coded_page, log_search};
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser, LoggedIn};
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_store::journal::{Entry, Kind, MAIL, PAGE_MAX, Search, receiver_of};
use serde::Deserialize;
use serde_json::{Value, json};

use super::below;

const GET: Method = Method::GET;

pub(super) fn routes() -> Vec<Route> {
    let attempts_route = |path: &str, summary: &str| {
        let path = below(&format!("webhooks/{path}"));
        account_route(GET, &path, AccountAdmin, attempts, summary)
            .returns(List("WebhookAttempt"))
            .paged_by(Paging::StartKey)
    };
    let samples_route = |path: &str, access| {
        account_route(GET, path, access, samples, "List the webhooks that have an example")
            .returns(Data("Ids"))
    };
    let sample_route = |path: &str, access| {
        account_route(GET, path, access, get_sample, "Get an example of what a webhook sends")
            .returns(List("WebhookEvent"))
    };
    let enable_route = |path: &str, scope: Scope, summary: &str| {
        let handler = move |request| enable(request, scope);
        account_route(Method::PATCH, &below(path), AccountAdmin, handler, summary)
            .describe("`data` is `{\"re-enable\": true}`.")
            .takes("ReEnable")
            .returns(Data("Ids"))
    };
    vec![
        enable_route(
            "webhooks",
            Scope::Account,
            "Enable the webhooks that were disabled after failures",
        ),
        enable_route(
            "descendants/webhooks",
            Scope::WithDescendants,
            "Enable such webhooks of the account and of all accounts below",
        ),
        account_route(GET, "/v2/webhooks", LoggedIn, hooks, "List what webhooks can be told")
            .returns(List("Hook")),
        samples_route("/v2/webhooks/samples", LoggedIn),
        sample_route("/v2/webhooks/samples/{hook}", LoggedIn),
        samples_route(&below("webhooks/samples"), AccountAdmin),
        sample_route(&below("webhooks/samples/{hook}"), AccountAdmin),
        account_route(GET, &below("webhooks/{id}"), AccountUser, get, "Get a webhook")
            .describe("`last_problem` says why events do not arrive.")
            .returns(Data("webhooks")),
        attempts_route("attempts", "List the last failures of all webhooks"),
        attempts_route("{id}/attempts", "List the last failures of a webhook"),
    ]
}

/// `GET` on a webhook. Its problem is not in its document, which a failing server would make grow.
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let place = request.place(kind("webhooks")?);
    let mut shown = request.state.accounts.read(request.rights()?, place).await?;
    let progress = request.state.log.progress(&receiver_of(place.account, place.id)).await?;
    if let (Some(progress), Some(fields)) = (progress, shown.data.as_object_mut()) {
        match progress.problem {
            Some(problem) => _ = fields.insert("last_problem".to_owned(), problem.into()),
            None => fields.retain(|name, _| name != "last_problem" && name != "lost_events"),
        }
    }
    request.document(shown)
}

/// `GET /v2/webhooks`
async fn hooks(_: AccountRequest) -> Result<Response, Failure> {
    let hooks = HOOKS.map(|(id, name, description)| Hook {
        id,
        name,
        description,
        modifiers: (id == OBJECT).then(modifiers),
    });
    Ok(Success::ok(&hooks)?.into_response())
}

/// What `custom_data` can choose of the changed documents.
fn modifiers() -> Value {
    let kinds: Vec<_> = ["all"].into_iter().chain(TYPES.iter().map(|kind| kind.name)).collect();
    let actions = ["all", "doc_created", "doc_edited", "doc_deleted"];
    json!({
        "type": { "type": "array", "description": "The kind of documents", "items": kinds },
        "action": { "type": "array", "description": "What happens to them", "items": actions },
    })
}

/// `GET` on `samples`
async fn samples(request: AccountRequest) -> Result<Response, Failure> {
    let now_ms = request.state.host.clock.unix_ms();
    let hooks = HOOKS.iter().map(|(hook, ..)| *hook).filter(|hook| sample(hook, now_ms).is_some());
    Ok(Success::ok(&Ids(hooks.map(str::to_owned).collect()))?.into_response())
}

/// `GET` on a sample. Kazoo has `webhooks_` before the name.
async fn get_sample(request: AccountRequest) -> Result<Response, Failure> {
    let hook = request.param("hook")?;
    let hook = hook.strip_prefix("webhooks_").unwrap_or(hook);
    let found = sample(hook, request.state.host.clock.unix_ms());
    let found = found.ok_or_else(|| Rejection::Unknown(format!("example for {hook:?}")))?;
    Ok(Success::ok(&json!([found]))?.into_response())
}

/// Whose webhooks a request means.
#[derive(Clone, Copy)]
enum Scope {
    Account,
    WithDescendants,
}

/// `PATCH` on all webhooks of an account, or also of those below it.
async fn enable(request: AccountRequest, scope: Scope) -> Result<Response, Failure> {
    if !ReEnable::deserialize(&request.fields()?).is_ok_and(|sent| sent.re_enable) {
        return Err(
            Rejection::Invalid(Problems::one("re-enable", "required", "must be true")).into()
        );
    }
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let mut all = vec![request.account().to_owned()];
    if matches!(scope, Scope::WithDescendants) {
        let below = Below::Descendants(request.account());
        let mut query = Query::first(UNPAGED_ROWS_MAX);
        loop {
            let page = accounts.accounts(below, &query).await?;
            all.extend(page.entries.iter().map(|one| Document::of(one).id().to_owned()));
            query.start_key = page.next_start_key;
            if query.start_key.is_none() {
                break;
            }
        }
    }
    let kind = kind("webhooks")?;
    let mut enabled = Vec::new();
    for account in &all {
        let webhooks = accounts.all_of(&Rights::All, account, kind).await?;
        // Those that somebody has disabled on purpose have no problem.
        let broken = webhooks.iter().filter(|(_, webhook)| {
            !is_enabled(webhook) && Webhook(webhook).last_problem().is_some()
        });
        for (id, _) in broken {
            let change = json!({ "enabled": true, "last_problem": null, "lost_events": 0 });
            let change = change.as_object().cloned().unwrap_or_default();
            let place = Place { account, kind, id };
            accounts.change(&requester, &Rights::All, place, Edit::Patch, change, None).await?;
            enabled.push(id.clone());
        }
    }
    Ok(Success::ok(&Ids(enabled))?.into_response())
}

/// `GET` on the attempts of one webhook, or of all.
async fn attempts(request: AccountRequest) -> Result<Response, Failure> {
    let kind = kind("webhooks")?;
    let wanted = request.optional_param("id");
    let accounts = &request.state.accounts;
    let webhooks = accounts.all_of(request.rights()?, request.account(), kind).await?;
    if let Some(wanted) = wanted.filter(|wanted| !webhooks.contains_key(*wanted)) {
        return Err(Rejection::Unknown(format!("webhook {wanted:?}")).into());
    }
    let mut search = Search {
        kind: Some(Kind::Attempt.name().to_owned()),
        terms: wanted.map(|id| vec![failures_of(id)]).into_iter().collect(),
        ..log_search(&request)?
    };
    // Clients that ask for no page expect all.
    if !asks_for_page(&request) {
        search.limit = PAGE_MAX;
    }
    let page = request.state.log.page(search).await?;
    let coded = |mut entry: Entry| {
        let value = shown(&entry)?;
        let codes = Codes::stored(take_codes(&mut entry.content), &[&value.reason]);
        Some(Coded { value, codes })
    };
    let Coded::<Vec<_>> { value: mut all, codes } = page.entries().filter_map(coded).collect();
    let is_listed = |id: &String| page.next.is_none() && wanted.is_none_or(|wanted| wanted == id);
    for (id, fields) in webhooks.iter().filter(|(id, _)| is_listed(id)) {
        // What a release without a log has noted is older, so it is on the last page.
        for stored in Webhook(fields).legacy_failures() {
            let Ok(mut failure) = WebhookAttempt::deserialize(stored) else { continue };
            failure.hook_id.clone_from(id);
            failure.resp_status_code = status_of_older_node(&failure.reason);
            all.push(failure);
        }
    }
    for failure in &mut all {
        add_request(failure, webhooks.get(&failure.hook_id));
    }
    all.sort_by_key(|failure| std::cmp::Reverse(failure.timestamp));
    coded_page(&request, Coded { value: all, codes }, page.next, &page.unanswered)
}

/// Adds what Monster UI shows of a failed request. The webhook may have been deleted.
fn add_request(failure: &mut WebhookAttempt, webhook: Option<&Fields>) {
    let webhook = webhook.map(Webhook).unwrap_or_default();
    failure.method = webhook.method().word().into();
    failure.uri = webhook.uri().into();
}

/// Older nodes store the HTTP status only within the reason.
fn status_of_older_node(reason: &str) -> Option<String> {
    Some(reason.strip_prefix("the server answers ")?.split(' ').next()?.to_owned())
}

/// A failure that the log has, as Crossbar shows it. None if it is not about a webhook.
fn shown(attempt: &Entry) -> Option<WebhookAttempt> {
    let failed = FailedDelivery(&attempt.content);
    Some(WebhookAttempt {
        hook_id: failed.receiver().filter(|receiver| *receiver != MAIL)?.to_owned(),
        timestamp: attempt.at_ms / 1_000 + GREGORIAN_1970_S,
        hook_event: failed.hook().map(str::to_owned),
        event_id: Some(failed.event_id().to_owned()),
        result: Some("failure".to_owned()),
        reason: failed.reason().to_owned(),
        given_up: Some(failed.is_given_up()),
        resp_status_code: match failed.status() {
            Some(0) => None,
            Some(status) => Some(status.to_string()),
            None => status_of_older_node(failed.reason()),
        },
        ..WebhookAttempt::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_has_its_method_and_status_even_without_its_webhook() {
        let logged = |status: Option<u16>| {
            let reason = "the server answers 502 Bad Gateway";
            let content = json!({ "receiver": "a", "reason": reason, "status": status });
            let content = content.as_object().cloned().unwrap();
            shown(&Entry::new("", Kind::Attempt, String::new(), 0, content)).unwrap()
        };
        assert_eq!(logged(Some(429)).resp_status_code.as_deref(), Some("429"));
        assert_eq!(logged(Some(0)).resp_status_code, None);
        let mut failure = logged(None);
        add_request(&mut failure, json!({ "http_verb": "get" }).as_object());
        assert_eq!(failure.method, "get");
        assert_eq!(failure.resp_status_code.as_deref(), Some("502"));
        add_request(&mut failure, None);
        assert_eq!([failure.method, failure.uri], ["post", ""]);
    }
}
