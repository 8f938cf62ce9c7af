//! The phone numbers of an account, in the form of Kazoo's Crossbar.

use std::collections::BTreeSet;

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::message::{Coded, Codes};
use fipple_base::{Error, message};
use fipple_callflow::number::{self, Class, Dialed};
use fipple_model::{Callflow, Document, PhoneNumber};
use fipple_pbx::accounts::types::Type;
use fipple_pbx::accounts::{Accounts, Edit, Place, Problems, Rejection, Requester, Rights, Shown};
use fipple_rest::account::{NumberList, NumberSummary};
use fipple_rest::crossbar::{
    Availability, AvailableNumbers, ChangedPhoneNumbers, Classifier, Classifiers, PhoneNumberOwner,
    PhoneNumbers,
};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser};
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::below;

/// How many numbers one request can add or remove.
const COLLECTION_MAX: usize = 1_000;

const GET: Method = Method::GET;
const PUT: Method = Method::PUT;

pub(super) fn routes() -> Vec<Route> {
    let below = |rest: &str| below(&format!("phone_numbers/{rest}"));
    let for_many = |method: Method, path: &str, summary: &str| {
        let is_activation = path.ends_with("/activate");
        let handler = move |request| change_many(request, is_activation);
        account_route(method, &below(path), AccountAdmin, handler, summary)
            .takes("PhoneNumbers")
            .returns(Data("ChangedPhoneNumbers"))
    };
    let state_route = |path: &str, state: &'static str, summary: &str| {
        let handler = move |request| set_state(request, state);
        account_route(PUT, &below(path), AccountAdmin, handler, summary)
            .creates("phone_numbers")
            .errors(&[403, 409])
    };
    vec![
        account_route(
            GET,
            &below("classifiers"),
            AccountUser,
            classifiers,
            "List the classes of numbers that calls can be restricted to",
        )
        .returns(Data("Classifiers")),
        account_route(
            GET,
            &below("classifiers/{number}"),
            AccountUser,
            classify,
            "Get the class of a number",
        )
        .returns(Data("Classifier")),
        account_route(
            GET,
            &below("carriers_info"),
            AccountUser,
            choices,
            "List what can be chosen for a new number",
        )
        .returns(Data("Empty")),
        account_route(
            Method::POST,
            &below("check"),
            AccountAdmin,
            check,
            "Find out which phone numbers can be added",
        )
        .takes("PhoneNumbers")
        .returns(Data("AvailableNumbers")),
        account_route(
            Method::POST,
            &below("fix"),
            AccountAdmin,
            fix,
            "Accept a request to synchronize the numbers, which are always current",
        )
        .accepts("Empty")
        .returns(Data("Empty")),
        for_many(PUT, "collection", "Add phone numbers"),
        for_many(PUT, "collection/activate", "Add phone numbers, or move them here"),
        for_many(Method::POST, "collection/activate", "Put phone numbers into service"),
        for_many(Method::POST, "collection", "Change phone numbers of the account"),
        for_many(Method::PATCH, "collection", "Change phone numbers of the account"),
        for_many(Method::DELETE, "collection", "Delete phone numbers"),
        state_route("{number}/activate", "in_service", "Add a phone number, or move it here"),
        state_route("{number}/reserve", "reserved", "Reserve a phone number"),
        account_route(
            GET,
            &below("{number}/identify"),
            AccountAdmin,
            identify,
            "Get the account of a phone number",
        )
        .returns(Data("PhoneNumberOwner")),
    ]
}

/// `GET /v2/accounts/{account_id}/phone_numbers`
pub(crate) async fn list(
    request: AccountRequest,
    kind_of_numbers: &'static Type,
) -> Result<Response, Failure> {
    // Somebody looks for numbers to buy. fipple sells none.
    if request.parameter("prefix").is_some() {
        return Ok(Success::ok(&json!([]))?.into_response());
    }
    let (accounts, account) = (&request.state.accounts, request.account());
    let page =
        accounts.list(request.rights()?, account, kind_of_numbers, &request.query()?).await?;
    let callflows = accounts.all_of(&Rights::All, account, kind("callflows")?).await?;
    let called: BTreeSet<_> = callflows.values().flat_map(|it| Callflow(it).numbers()).collect();
    let mut numbers = Vec::new();
    for entry in &page.entries {
        let document = Document::of(entry);
        let did = PhoneNumber::of(entry);
        let summary = NumberSummary {
            assigned_to: account,
            created: document.created(),
            updated: document.modified(),
            features: &[],
            state: did.state(),
            used_by: called.contains(document.id()).then_some("callflow").or(did.used_by()),
        };
        numbers.push((document.id(), summary));
    }
    request.page_with(&page, json!(NumberList { numbers, cascade_quantity: 0 }))
}

fn friendly_name(class: Class) -> &'static str {
    match class {
        Class::Internal => "Extensions",
        Class::Emergency => "Emergency",
        Class::TollFree => "Toll-free",
        Class::Premium => "Premium rate",
        Class::Satellite => "Satellite",
        Class::International => "International",
        Class::Mobile => "Mobile",
        Class::National => "National",
    }
}

/// `GET /v2/accounts/{account_id}/phone_numbers/classifiers`
async fn classifiers(request: AccountRequest) -> Result<Response, Failure> {
    let country = request.state.accounts.country(request.account()).await?;
    let all = Class::ALL.map(|class| {
        let regex = class.pattern(&country);
        (class.name().to_owned(), json!({ "friendly_name": friendly_name(class), "regex": regex }))
    });
    Ok(Success::ok(&Classifiers(Map::from_iter(all)))?.into_response())
}

/// `GET /v2/accounts/{account_id}/phone_numbers/classifiers/{number}`
async fn classify(request: AccountRequest) -> Result<Response, Failure> {
    let written = request.param("number")?;
    let (accounts, account) = (&request.state.accounts, request.account());
    let number = accounts.number_meant(account, written).await?;
    let country = accounts.country(account).await?;
    let is_extension = !number.starts_with('+')
        && !fipple_pbx::emergency_numbers::EVERYWHERE.contains(&number.as_str())
        && accounts.has_callflow(account, &number).await?;
    let (class, number) = match number::read(&number, &country) {
        _ if is_extension => (Class::Internal, number),
        Dialed::Public { e164, class } => (class, e164),
        other => (other.class().unwrap_or_else(|| Class::of(&number, &country)), number),
    };
    let data = Classifier {
        name: class.name(),
        friendly_name: friendly_name(class),
        regex: class.pattern(&country),
        number: written,
        e164: number,
    };
    Ok(Success::ok(&data)?.into_response())
}

/// `GET /v2/accounts/{account_id}/phone_numbers/carriers_info`. fipple buys numbers nowhere.
async fn choices(_: AccountRequest) -> Result<Response, Failure> {
    let data = json!({
        "maximal_prefix_length": 0,
        "usable_carriers": [],
        "usable_creation_states": ["in_service"],
    });
    Ok(Success::ok(&data)?.into_response())
}

/// Adds a number, or changes it if the account has it.
async fn put(
    accounts: &Accounts,
    requester: &Requester,
    place: Place<'_>,
    fields: Map<String, Value>,
) -> Result<Shown, Error> {
    let rights = &Rights::All;
    if accounts.read(rights, place).await.is_ok() {
        return accounts.change(requester, rights, place, Edit::Patch, fields, None).await;
    }
    let Place { account, kind, id } = place;
    accounts.create(requester, rights, account, kind, Some(id), fields).await
}

/// The same, but a spare number of another account moves here if the caller may work in both.
async fn activate(
    accounts: &Accounts,
    requester: &Requester,
    place: Place<'_>,
    fields: Map<String, Value>,
) -> Result<Shown, Error> {
    accounts.fetch_number(requester, place).await?;
    put(accounts, requester, place, fields).await
}

/// `POST /v2/accounts/{account_id}/phone_numbers/fix`. The list works out who uses each number, so
/// there is never anything to correct.
async fn fix(_: AccountRequest) -> Result<Response, Failure> {
    Ok(Success::ok(&json!({}))?.into_response())
}

/// The phone number that the path names.
fn place_of(request: &AccountRequest) -> Result<Place<'_>, Failure> {
    let id = request.param("number")?;
    Ok(Place { account: request.account(), kind: kind("phone_numbers")?, id })
}

/// `PUT` on `activate` and `reserve` of a number.
async fn set_state(request: AccountRequest, state: &str) -> Result<Response, Failure> {
    let mut fields = request.optional_fields()?;
    fields.insert("state".to_owned(), state.into());
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let shown = activate(accounts, &requester, place_of(&request)?, fields).await?;
    let success = Success::ok(&shown.data)?.revision(shown.revision);
    Ok(success.status(StatusCode::CREATED).into_response())
}

/// The phone numbers in a request for several.
fn numbers_in(fields: &mut Map<String, Value>) -> Result<Vec<Value>, Rejection> {
    let numbers = PhoneNumbers::deserialize(&*fields).ok().map(|sent| sent.numbers);
    fields.remove("numbers");
    let numbers = numbers.filter(|numbers| numbers.len() <= COLLECTION_MAX);
    numbers.ok_or_else(|| {
        let why = message!("must be a list of up to {0} phone numbers", COLLECTION_MAX);
        Rejection::Invalid(Problems::coded("numbers", "type", why))
    })
}

/// `POST /v2/accounts/{account_id}/phone_numbers/check`
async fn check(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let mut available = Map::new();
    for written in numbers_in(&mut request.fields()?)?.iter().filter_map(Value::as_str) {
        let number = accounts.number_meant(request.account(), written).await?;
        let is_free = accounts.is_free(&number).await?
            || matches!(accounts.holder_of(&requester.caller, &number).await?, Some((_, true)));
        let availability = if is_free { Availability::Success } else { Availability::Error };
        available.insert(written.to_owned(), json!(availability));
    }
    Ok(Success::ok(&AvailableNumbers(available))?.into_response())
}

/// `PUT` and `DELETE` on `collection`: each number for itself.
async fn change_many(request: AccountRequest, is_activation: bool) -> Result<Response, Failure> {
    let mut fields = request.fields()?;
    let numbers = numbers_in(&mut fields)?;
    if is_activation || request.method == PUT {
        fields.entry("state").or_insert_with(|| "in_service".into());
    }
    let (mut done, mut failed, mut codes) = (Map::new(), Map::new(), Codes::default());
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let (account, kind, mut meant) = (request.account(), kind("phone_numbers")?, Vec::new());
    for written in numbers.iter().filter_map(Value::as_str) {
        if request.method == PUT {
            request.scrutiny.judge_number("numbers", written)?;
        }
        meant.push(accounts.number_meant(account, written).await?);
    }
    if request.method == Method::DELETE {
        accounts.judge_deletions(&request.scrutiny, account, kind, &meant).await?;
    }
    for number in meant {
        let place = Place { account, kind, id: &number };
        let changed = match request.method {
            Method::DELETE => accounts.delete(&requester, &Rights::All, place, None).await,
            Method::POST | Method::PATCH if !is_activation => {
                let (edit, fields) = (Edit::Patch, fields.clone());
                accounts.change(&requester, &Rights::All, place, edit, fields, None).await
            }
            _ if is_activation => activate(accounts, &requester, place, fields.clone()).await,
            _ => put(accounts, &requester, place, fields.clone()).await,
        };
        match changed {
            Ok(shown) => drop(done.insert(number, shown.data)),
            Err(error) => {
                let failure = Failure::from(error);
                let reason = json!({ "message": failure.message, "error": failure.code });
                failed.insert(number, reason);
                codes.include(&failure.codes);
            }
        }
    }
    let data = ChangedPhoneNumbers { success: done, error: failed };
    Ok(Success::coded(Coded { value: data, codes })?.into_response())
}

/// `GET /v2/accounts/{account_id}/phone_numbers/{number}/identify`
async fn identify(request: AccountRequest) -> Result<Response, Failure> {
    let place = place_of(&request)?;
    request.state.accounts.read(&Rights::All, place).await?;
    let owner = PhoneNumberOwner { account_id: place.account, number: place.id };
    Ok(Success::ok(&owner)?.into_response())
}
