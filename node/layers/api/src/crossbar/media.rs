//! Which languages and prompts the sounds of an account have.

use std::collections::BTreeMap;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::Media;
use fipple_services::runtime::accounts::documents::kind;
use serde_json::json;

use super::below;
use crate::accounts::request::AccountRequest;
use crate::http::outcome::{Failure, Success};
use crate::http::route::Access::AccountUser;
use crate::http::route::Content::{Data, List};
use crate::http::route::{Route, account_route};

/// How Kazoo counts sounds without a language.
const MISSING: &str = "missing";

pub(super) fn routes() -> Vec<Route> {
    let count_route = |path: &str, summary: &str| {
        account_route(Method::GET, &below(path), AccountUser, count, summary).returns(List("Count"))
    };
    let ids_route = |path: &str, summary: &str| {
        account_route(Method::GET, &below(path), AccountUser, ids, summary).returns(Data("Ids"))
    };
    vec![
        count_route("media/languages", "Count the sounds in each language"),
        count_route("media/prompts", "Count the sounds that replace each prompt"),
        ids_route("media/languages/{language}", "List the sounds in a language"),
        ids_route("media/prompts/{prompt}", "List the sounds that replace a prompt"),
    ]
}

/// The IDs of the sounds, by their language or by the prompt that they replace.
async fn grouped(request: &AccountRequest) -> Result<BTreeMap<String, Vec<String>>, Failure> {
    let accounts = &request.state.accounts;
    let sounds = accounts.all_of(request.rights()?, request.account(), kind("media")?).await?;
    let is_language = request.path.get(3).is_some_and(|part| part == "languages");
    let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (id, fields) in sounds {
        let group = if is_language {
            Media(&fields).language().or(Some(MISSING))
        } else {
            Media(&fields).prompt_id()
        };
        if let Some(group) = group {
            groups.entry(group.to_lowercase()).or_default().push(id);
        }
    }
    Ok(groups)
}

/// `GET` on `languages` and `prompts`.
async fn count(request: AccountRequest) -> Result<Response, Failure> {
    let groups = grouped(&request).await?;
    let counts: BTreeMap<_, _> = groups.iter().map(|(name, ids)| (name, ids.len())).collect();
    Ok(Success::ok(&json!([counts]))?.into_response())
}

/// `GET` on a language or a prompt.
async fn ids(request: AccountRequest) -> Result<Response, Failure> {
    let name = request.path.get(4).map_or("", String::as_str).to_lowercase();
    let ids = grouped(&request).await?.remove(&name).unwrap_or_default();
    Ok(Success::ok(&ids)?.with("page_size", ids.len()).into_response())
}
