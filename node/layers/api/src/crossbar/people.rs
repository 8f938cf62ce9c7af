//! What belongs to the users of an account: calls, groups, contact details and logins.

use std::collections::BTreeMap;

use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use fipple_model::{Callflow, Device, Document, Fields, Group, Recording, User};
use fipple_pbx::accounts::{Rejection, Rights};
use fipple_rest::crossbar::{Contact, Hotdesk};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::lists::Paging;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::paging::asks_for_page;
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser};
use fipple_services::runtime::http::route::Content::{List, Other};
use fipple_services::runtime::http::route::{LIST, Route, account_route};
use serde_json::json;

use super::below;
use super::registrations::{devices, owned_by};
use crate::accounts::logins::logged_in;

const GET: Method = Method::GET;
const PUT: Method = Method::PUT;

pub(super) fn routes() -> Vec<Route> {
    let login_route = |path: &str| {
        account_route(PUT, &below(path), AccountAdmin, log_in, "Log in as a user of the account")
            .describe("The response has an `auth_token` with the user's rights.")
            .creates("Session")
    };
    let guests_at = |path: &str| {
        let what = "List who has logged in at whose phone";
        account_route(GET, &below(path), AccountAdmin, hotdesks, what).returns(List("Hotdesk"))
    };
    vec![
        account_route(
            GET,
            &below("users/{id}/groups"),
            AccountUser,
            groups,
            "List the groups of a user",
        )
        .does(Action::ReadSettings)
        .returns(List("groups")),
        account_route(
            GET,
            &below("users/{id}/vcard"),
            AccountUser,
            card,
            "Get the contact details of a user as a vCard",
        )
        .does(Action::ReadSettings)
        .returns(Other),
        account_route(
            GET,
            &below("users/{id}/recordings"),
            AccountAdmin,
            recordings,
            "List the recordings of a user's calls",
        )
        .does(Action::FetchRecording)
        .describe("Newest first. Without `page_size` or `start_key`, the response has all of them.")
        .parameters(LIST)
        .paged_by(Paging::StartKey)
        .returns(List("recordings")),
        login_route("users/{id}/user_auth"),
        login_route("users/{id}/auth"),
        account_route(
            GET,
            &below("contact_list"),
            AccountUser,
            contacts,
            "List the users with their numbers",
        )
        .does(Action::ReadSettings)
        .returns(List("Contact")),
        guests_at("hotdesks"),
        guests_at("users/{id}/hotdesks"),
        // Older programs ask here.
        guests_at("users/hotdesks"),
    ]
}

/// The user that the path names, if the caller may see him.
async fn user(request: &AccountRequest) -> Result<(&str, Fields), Failure> {
    let place = request.place(kind("users")?);
    let fields = request.state.accounts.stored(request.rights()?, place).await?;
    Ok((place.id, fields))
}

/// `GET /v2/accounts/{account_id}/users/{id}/groups`
async fn groups(request: AccountRequest) -> Result<Response, Failure> {
    let (id, _) = user(&request).await?;
    let devices = devices(&request).await?;
    let (accounts, account) = (&request.state.accounts, request.account());
    let groups = accounts.all_of(&Rights::All, account, kind("groups")?).await?;
    let phones: Vec<_> = owned_by(&devices, id).map(|device| device.id).collect();
    let is_own = |member: &str| member == id || phones.contains(&member);
    let has_user = |group: &Fields| Group(group).members().keys().any(is_own);
    let own = groups.iter().filter(|(_, group)| has_user(group));
    let own: Vec<_> =
        own.map(|(id, group)| json!({ "id": id, "name": Document(group).name() })).collect();
    Ok(Success::ok(&own)?.into_response())
}

/// The numbers that lead to each user: extensions first.
async fn numbers(request: &AccountRequest) -> Result<BTreeMap<String, Vec<String>>, Failure> {
    let (accounts, account) = (&request.state.accounts, request.account());
    let callflows = accounts.all_of(&Rights::All, account, kind("callflows")?).await?;
    let mut numbers: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for callflow in callflows.values().map(Callflow) {
        let Some(owner) = callflow.user_id() else { continue };
        let own = callflow.numbers().map(str::to_owned);
        numbers.entry(owner.to_owned()).or_default().extend(own);
    }
    for own in numbers.values_mut() {
        own.sort_by_key(|number| (number.starts_with('+'), number.len(), number.clone()));
    }
    Ok(numbers)
}

/// `GET /v2/accounts/{account_id}/users/{id}/recordings`
async fn recordings(request: AccountRequest) -> Result<Response, Failure> {
    let (id, _) = user(&request).await?;
    let mut own = numbers(&request).await?.remove(id).unwrap_or_default();
    let devices = devices(&request).await?;
    own.extend(owned_by(&devices, id).filter_map(Device::sip_username).map(str::to_owned));
    let is_own = |recording: &Fields| {
        let recording = Recording(recording);
        let numbers = [recording.caller_number(), recording.dialed_number()];
        match recording.users() {
            Some(mut users) => users.any(|user| user == id),
            None => own.iter().any(|it| numbers.contains(&it.as_str())),
        }
    };
    let (accounts, place) = (&request.state.accounts, (request.account(), kind("recordings")?));
    let (rights, mut query) = (request.rights()?, request.query()?);
    let mut page = accounts.list_recordings(rights, place, &query, &is_own).await?;
    // Clients that ask for no page expect all.
    let wants_all = !asks_for_page(&request);
    while wants_all && page.next_start_key.is_some() {
        query.start_key = page.next_start_key;
        let more = accounts.list_recordings(rights, place, &query, &is_own).await?;
        page.entries.extend(more.entries);
        page.next_start_key = more.next_start_key;
    }
    request.page(&page)
}

/// `GET /v2/accounts/{account_id}/users/{id}/vcard`
async fn card(request: AccountRequest) -> Result<Response, Failure> {
    let (id, user) = user(&request).await?;
    let numbers = numbers(&request).await?.remove(id).unwrap_or_default();
    let numbers: Vec<_> = numbers.iter().map(String::as_str).collect();
    let user = User::new(id, &user);
    let names = (user.first_name(), user.last_name());
    let card = vcard(names, &user.full_name(), user.email().unwrap_or_default(), &numbers);
    Ok(([(CONTENT_TYPE, "text/vcard; charset=utf-8")], card).into_response())
}

/// Contact details in version 3 of the vCard format, which all phones read.
pub(super) fn vcard(
    (first, last): (&str, &str),
    shown: &str,
    email: &str,
    numbers: &[&str],
) -> String {
    let escaped = |text: &str| {
        let text = text.replace('\\', "\\\\").replace(';', "\\;").replace(',', "\\,");
        text.replace(['\r', '\n'], " ")
    };
    let mut lines = vec![
        "BEGIN:VCARD".to_owned(),
        "VERSION:3.0".to_owned(),
        format!("N:{};{};;;", escaped(last), escaped(first)),
        format!("FN:{}", escaped(shown)),
    ];
    lines.extend((!email.is_empty()).then(|| format!("EMAIL:{}", escaped(email))));
    let numbers = numbers.iter().filter(|number| !number.is_empty());
    lines.extend(numbers.map(|number| format!("TEL;TYPE=WORK:{}", escaped(number))));
    lines.push("END:VCARD\r\n".to_owned());
    lines.join("\r\n")
}

/// `PUT` on `user_auth` of a user.
async fn log_in(request: AccountRequest) -> Result<Response, Failure> {
    let (id, _) = user(&request).await?;
    let login = request.state.accounts.log_in_as(request.account(), id).await;
    let unable = || Rejection::Unknown(format!("user {id:?} with a password, who may log in"));
    logged_in(&request.state, login.map_err(|_| unable())?).await
}

/// `GET /v2/accounts/{account_id}/contact_list`
async fn contacts(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, account) = (&request.state.accounts, request.account());
    let users = accounts.all_of(&Rights::All, account, kind("users")?).await?;
    let numbers = numbers(&request).await?;
    let contacts = users.iter().filter_map(|(id, user)| {
        let own = numbers.get(id)?;
        let first = |is_outside| own.iter().find(|number| number.starts_with('+') == is_outside);
        Some(Contact {
            name: User::new(id, user).full_name(),
            internal_number: first(false),
            external_number: first(true),
        })
    });
    let contacts: Vec<_> = contacts.collect();
    Ok(Success::ok(&contacts)?.into_response())
}

/// `GET /v2/accounts/{account_id}/hotdesks`, and the same for one user.
async fn hotdesks(request: AccountRequest) -> Result<Response, Failure> {
    let only = match request.optional_param("id") {
        Some(_) => Some(user(&request).await?.0),
        None => None,
    };
    let devices = devices(&request).await?;
    let guests = devices.iter().flat_map(|(id, device)| {
        let device = Device::new(id, device);
        let guests = device.guests().keys();
        let guests = guests.filter(|user| only.is_none_or(|only| only == *user));
        let name = device.name();
        guests.map(move |user| Hotdesk { id: user, device_id: id, device_name: name })
    });
    let guests: Vec<_> = guests.collect();
    Ok(Success::ok(&guests)?.into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_cannot_add_a_line_to_a_vcard() {
        let last = "O'Brien; Lee\r\nTEL:1";
        let card = vcard(("Ann", last), &format!("Ann {last}"), "ann@acme.example", &["100"]);
        let expected = "BEGIN:VCARD\r\nVERSION:3.0\r\nN:O'Brien\\; Lee  TEL:1;Ann;;;\r\n\
                        FN:Ann O'Brien\\; Lee  TEL:1\r\nEMAIL:ann@acme.example\r\n\
                        TEL;TYPE=WORK:100\r\nEND:VCARD\r\n";
        assert_eq!(card, expected);
    }
}
