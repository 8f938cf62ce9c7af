//! Which languages and prompts the sounds of an account have.

use std::collections::BTreeMap;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::Media;
use fipple_rest::crossbar::{Count, Ids};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountUser;
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};

use super::below;

/// How Kazoo counts sounds without a language.
const MISSING: &str = "missing";

/// What media are grouped by.
#[derive(Clone, Copy)]
enum Grouping {
    Language,
    Prompt,
}

pub(super) fn routes() -> Vec<Route> {
    let count_route = |path: &str, by: Grouping, summary: &str| {
        let handler = move |request| count(request, by);
        account_route(Method::GET, &below(path), AccountUser, handler, summary)
            .returns(List("Count"))
    };
    let ids_route = |path: &str, by: Grouping, summary: &str| {
        let handler = move |request| ids(request, by);
        account_route(Method::GET, &below(path), AccountUser, handler, summary).returns(Data("Ids"))
    };
    vec![
        count_route("media/languages", Grouping::Language, "Count the sounds in each language"),
        count_route("media/prompts", Grouping::Prompt, "Count the sounds that replace each prompt"),
        ids_route(
            "media/languages/{language}",
            Grouping::Language,
            "List the sounds in a language",
        ),
        ids_route(
            "media/prompts/{prompt}",
            Grouping::Prompt,
            "List the sounds that replace a prompt",
        ),
    ]
}

/// The IDs of the sounds, by their language or by the prompt that they replace.
async fn grouped(
    request: &AccountRequest,
    by: Grouping,
) -> Result<BTreeMap<String, Vec<String>>, Failure> {
    let accounts = &request.state.accounts;
    let sounds = accounts.all_of(request.rights()?, request.account(), kind("media")?).await?;
    let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (id, fields) in sounds {
        let group = match by {
            Grouping::Language => Media(&fields).language().or(Some(MISSING)),
            Grouping::Prompt => Media(&fields).prompt_id(),
        };
        if let Some(group) = group {
            groups.entry(group.to_lowercase()).or_default().push(id);
        }
    }
    Ok(groups)
}

/// `GET` on `languages` and `prompts`.
async fn count(request: AccountRequest, by: Grouping) -> Result<Response, Failure> {
    let groups = grouped(&request, by).await?;
    let by_name = groups.into_iter().map(|(name, ids)| (name, ids.len().into())).collect();
    Ok(Success::ok(&[Count { count: None, by_name }])?.into_response())
}

/// `GET` on a language or a prompt.
async fn ids(request: AccountRequest, by: Grouping) -> Result<Response, Failure> {
    let name = match by {
        Grouping::Language => request.param("language")?,
        Grouping::Prompt => request.param("prompt")?,
    };
    let ids = grouped(&request, by).await?.remove(&name.to_lowercase()).unwrap_or_default();
    Ok(Success::ok(&Ids(ids))?.into_response())
}
