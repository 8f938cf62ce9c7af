//! The entries of a list of callers.

use axum::http::header::CONTENT_TYPE;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_callflow::LIST_ENTRIES;
use fipple_model::ListedCaller;
use fipple_pbx::accounts::checker::findings;
use fipple_pbx::accounts::types::LIST_ENTRY_FIELDS;
use fipple_pbx::accounts::{Place, Problems, Rejection, checked};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::{Data, List, Other};
use fipple_services::runtime::http::route::{Route, account_route};
use serde_json::{Map, Value, json};

use super::below;
use super::people::vcard;

/// How many entries a list has at most. A call compares its number with each of them.
const ENTRIES_MAX: usize = 1_000;

const GET: Method = Method::GET;
const PUT: Method = Method::PUT;
const POST: Method = Method::POST;
const PATCH: Method = Method::PATCH;
const DELETE: Method = Method::DELETE;

pub(super) fn routes() -> Vec<Route> {
    let all = below("lists/{id}/entries");
    let one = below("lists/{id}/entries/{entry}");
    let change_route = |method: Method, summary: &str| {
        account_route(method, &one, AccountAdmin, change, summary).returns(Data("ListEntry"))
    };
    vec![
        account_route(GET, &all, AccountAdmin, list, "List the entries of a list of callers")
            .returns(List("ListEntry")),
        account_route(PUT, &all, AccountAdmin, add, "Add an entry to a list of callers")
            .takes("ListEntry")
            .creates("ListEntry"),
        account_route(DELETE, &all, AccountAdmin, clear, "Delete all entries of a list of callers")
            .returns(Data("Empty")),
        account_route(GET, &one, AccountAdmin, get, "Get an entry").returns(Data("ListEntry")),
        change_route(POST, "Replace an entry").takes("ListEntry"),
        change_route(PATCH, "Change some fields of an entry").takes("ListEntry"),
        change_route(DELETE, "Delete an entry"),
        account_route(
            GET,
            &below("lists/{id}/entries/{entry}/vcard"),
            AccountAdmin,
            card,
            "Get an entry as a vCard",
        )
        .returns(Other),
    ]
}

async fn entries(request: &AccountRequest) -> Result<Map<String, Value>, Failure> {
    let place = request.place(kind("lists")?);
    let mut list = request.state.accounts.stored(request.rights()?, place).await?;
    match list.remove(LIST_ENTRIES) {
        Some(Value::Object(entries)) => Ok(entries),
        _ => Ok(Map::new()),
    }
}

/// The entry that the path names, with its ID.
async fn entry(request: &AccountRequest) -> Result<(String, Map<String, Value>), Failure> {
    let id = request.param("entry")?.to_owned();
    match entries(request).await?.remove(&id) {
        Some(Value::Object(entry)) => Ok((id, entry)),
        _ => Err(Rejection::Unknown(format!("entry {id:?}")).into()),
    }
}

/// Writes entries. Null deletes one, and null in an entry a field of it.
async fn write(request: &AccountRequest, entries: Map<String, Value>) -> Result<(), Failure> {
    let place: Place<'_> = request.place(kind("lists")?);
    let change = Map::from_iter([(LIST_ENTRIES.to_owned(), Value::Object(entries))]);
    Ok(request.state.accounts.change_private(&request.requester()?, place, change).await?)
}

fn shown(id: &str, mut entry: Map<String, Value>) -> Value {
    entry.insert("id".to_owned(), id.into());
    Value::Object(entry)
}

/// `GET` on the entries.
async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let entries = entries(&request).await?.into_iter();
    let shown: Vec<_> =
        entries.filter_map(|(id, entry)| Some(shown(&id, entry.as_object()?.clone()))).collect();
    Ok(Success::ok(&shown)?.into_response())
}

fn check(
    request: &AccountRequest,
    before: &Map<String, Value>,
    entry: Map<String, Value>,
) -> Result<Map<String, Value>, Rejection> {
    let entry = checked(&LIST_ENTRY_FIELDS, entry)?;
    if !entry.contains_key("number") && !entry.contains_key("pattern") {
        return Err(Rejection::Invalid(Problems::one("number", "required", "add a number")));
    }
    let [had, found] = [before, &entry].map(|fields| findings(&LIST_ENTRY_FIELDS, fields));
    request.scrutiny.judge(found, &had)?;
    Ok(entry)
}

/// `PUT` on the entries.
async fn add(request: AccountRequest) -> Result<Response, Failure> {
    let entry = check(&request, &Map::new(), request.fields()?)?;
    if entries(&request).await?.len() >= ENTRIES_MAX {
        let why = format!("the list is full: it has {ENTRIES_MAX} entries");
        return Err(Rejection::Invalid(Problems::one("number", "maxItems", why)).into());
    }
    let id = request.state.accounts.new_id()?;
    write(&request, Map::from_iter([(id.clone(), entry.clone().into())])).await?;
    Ok(Success::ok(&shown(&id, entry))?.status(StatusCode::CREATED).into_response())
}

/// `DELETE` on the entries.
async fn clear(request: AccountRequest) -> Result<Response, Failure> {
    let gone = entries(&request).await?.into_iter().map(|(id, _)| (id, Value::Null));
    write(&request, gone.collect()).await?;
    Ok(Success::ok(&json!({}))?.into_response())
}

/// `GET` on an entry.
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let (id, entry) = entry(&request).await?;
    Ok(Success::ok(&shown(&id, entry))?.into_response())
}

/// `POST`, `PATCH` and `DELETE` on an entry.
async fn change(request: AccountRequest) -> Result<Response, Failure> {
    let (id, before) = entry(&request).await?;
    if request.method == DELETE {
        write(&request, Map::from_iter([(id.clone(), Value::Null)])).await?;
        return Ok(Success::ok(&shown(&id, before))?.into_response());
    }
    let mut after = if request.method == PATCH { before.clone() } else { Map::new() };
    after.extend(request.fields()?);
    let after = check(&request, &before, after)?;
    let removed = before.keys().filter(|name| !after.contains_key(*name));
    let mut change: Map<String, Value> = removed.map(|name| (name.clone(), Value::Null)).collect();
    change.extend(after.clone());
    write(&request, Map::from_iter([(id.clone(), change.into())])).await?;
    Ok(Success::ok(&shown(&id, after))?.into_response())
}

/// `GET` on the vCard of an entry.
async fn card(request: AccountRequest) -> Result<Response, Failure> {
    let (_, entry) = entry(&request).await?;
    let entry = ListedCaller(&entry);
    let names = (entry.first_name(), entry.last_name());
    let card = vcard(names, &entry.display_name(), "", entry.number().as_slice());
    Ok(([(CONTENT_TYPE, "text/vcard; charset=utf-8")], card).into_response())
}
