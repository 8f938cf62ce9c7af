//! `/v2/accounts/{account_id}/people`: a user with phone, mailbox and numbers in one request.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::people::{PersonChange, Saved, Succession};
use fipple_pbx::accounts::visitors::Visitor;
use fipple_pbx::accounts::{Edit, Place, Problems, Rejection, Rights};
use fipple_rest::account::Person;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::lists::Paging;
use fipple_services::runtime::http::outcome::{Failure, Success, to_the_end};
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser};
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};

use super::{phone_setup, session};
use crate::accounts::own_login::LoginChange;
use crate::phones::servers::default_zone;

const ALL: &str = "/v2/accounts/{account_id}/people";
const ONE: &str = "/v2/accounts/{account_id}/people/{id}";

const SUCCESSION: &[&str] = &["Successor", "KeepMessages", "PassExtension"];

pub(super) fn routes() -> Vec<Route> {
    let phones = |rest: &str, summary: &str| {
        account_route(Method::POST, &format!("{ONE}/{rest}"), AccountAdmin, set_up_phone, summary)
            .returns(Data("PhoneSettings"))
    };
    vec![
        account_route(Method::GET, ALL, AccountUser, list, "List the people of the account")
            .parameters(&["ListText", "ListOrder"])
            .returns(List("Person"))
            .paged_by(Paging::StartKey),
        account_route(Method::PUT, ALL, AccountAdmin, save, "Add a person with phone and mailbox")
            .describe("If anything is refused, nothing is added. Only this response has passwords.")
            .takes("PersonSettings")
            .creates("Person"),
        account_route(Method::GET, ONE, AccountUser, get, "Get a person")
            .describe("With any parameter, `named_by` previews their removal. That is for admins.")
            .parameters(SUCCESSION)
            .returns(Data("Person")),
        account_route(Method::PATCH, ONE, AccountAdmin, save, "Change a person")
            .describe("If anything is refused, nothing is changed.")
            .takes("PersonSettings")
            .returns(Data("Person")),
        account_route(Method::DELETE, ONE, AccountAdmin, remove, "Remove a person")
            .describe("Takes them out of groups too. `named_by` lists them.")
            .parameters(SUCCESSION)
            .returns(Data("Person")),
        phones("phones", "Give a person another phone"),
        phones("phones/{device}", "Give a person's phone a new password"),
    ]
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, query) = (&request.state.accounts, request.query()?);
    request.page(&accounts.people(request.rights()?, request.account(), &query).await?)
}

fn succession(request: &AccountRequest) -> Result<Succession<'_>, Failure> {
    Ok(Succession {
        successor: request.parameter("successor"),
        keeps_messages: request.is_on("keep_messages")?,
        passes_extension: request.is_on("pass_extension")?,
    })
}

async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let accounts = &request.state.accounts;
    let id = request.param("id")?;
    let (rights, account) = (request.rights()?, request.account());
    let succession = succession(&request)?;
    let person = match succession == Succession::default() {
        true => accounts.person(rights, account, id).await?,
        false if *rights != Rights::All => return Err(Rejection::Forbidden.into()),
        false => Box::pin(accounts.preview_removal(account, id, succession)).await?,
    };
    Ok(Success::ok(&person)?.into_response())
}

async fn save(request: AccountRequest) -> Result<Response, Failure> {
    to_the_end(async move {
        let (accounts, account) = (&request.state.accounts, request.account());
        let requester = request.requester()?;
        let present = request.optional_param("id");
        let mut wanted: PersonChange = request.data()?;
        wanted.check_zone(|zone| request.state.catalog.preference(account).has_switch_in(zone))?;
        if present.is_none() && wanted.zone.is_none() {
            wanted.zone = default_zone(&request.state, account);
        }
        let own = confirm_own_login(&request, wanted.current_password.as_deref()).await?;
        let saved = accounts.save_person(&requester, account, present, wanted).await?;
        let person = shown(&request, account, saved).await?;
        let status = if present.is_some() { StatusCode::OK } else { StatusCode::CREATED };
        let success = Success::ok(&person)?.status(status);
        // A new password ends the user's sessions. The one in this browser continues.
        match own.filter(|_| request.browser().token().is_some() && person.can_log_in) {
            Some(own) => Ok(session::with_cookie(&request, success, &accounts.renew(&own).await?)),
            None => Ok(success.into_response()),
        }
    })
    .await
}

/// If admins change their own login, checks their password and returns them.
async fn confirm_own_login(
    request: &AccountRequest,
    password: Option<&str>,
) -> Result<Option<Visitor>, Failure> {
    const FIELD: &str = "current_password";
    let place = Place::of_user(request.account(), request.optional_param("id").unwrap_or_default());
    let Some(change) = LoginChange::of(request, place, Edit::Patch).await? else { return Ok(None) };
    let why = "is needed to change your own password or email address";
    let password = password.ok_or(Rejection::Invalid(Problems::one(FIELD, "required", why)))?;
    let visitor = Visitor::Member(change.session.clone());
    request.state.accounts.confirm_password(&visitor, (FIELD, password)).await?;
    Ok(Some(visitor))
}

/// A person who has just been saved, with the new passwords.
pub(super) async fn shown(
    request: &AccountRequest,
    account: &str,
    Saved { id, phone, pin, unassigned }: Saved,
) -> Result<Person, Failure> {
    let mut person = request.state.accounts.person(&Rights::All, account, &id).await?;
    if let Some(phone) = phone {
        person.phone = Some(phone_setup::settings(request, account, &phone).await?);
    }
    (person.pin, person.unassigned_numbers) = (pin, unassigned);
    Ok(person)
}

async fn remove(request: AccountRequest) -> Result<Response, Failure> {
    to_the_end(async move {
        let accounts = &request.state.accounts;
        let id = request.param("id")?;
        let requester = request.requester()?;
        let succession = succession(&request)?;
        let removed = accounts.remove_person(&requester, request.account(), id, succession).await?;
        Ok(Success::ok(&removed)?.into_response())
    })
    .await
}

async fn set_up_phone(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let id = request.param("id")?;
    let phone = request.optional_param("device");
    let phone = accounts.set_up_phone(&requester, request.account(), id, phone).await?;
    Ok(Success::ok(&phone_setup::settings(&request, request.account(), &phone).await?)?
        .into_response())
}
