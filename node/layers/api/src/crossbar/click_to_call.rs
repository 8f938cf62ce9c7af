//! Click-to-call buttons: connect a visitor of a web site with an extension of the account.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_callflow::application::CHOSEN_NUMBER;
use fipple_callflow::number::normalized;
use fipple_callflow::{GREGORIAN_1970_S, channel_variables, pattern};
use fipple_model::{ClickToCall, DialFirst, Fields, no_fields, view};
use fipple_pbx::accounts::types::CLICK_TO_CALL;
use fipple_pbx::accounts::{Problems, Rejection, Rights};
use fipple_pbx::changes::of_document;
use fipple_pbx::emergency_numbers::is_emergency;
use fipple_pbx::routing::Trial;
use fipple_protocol::peer::{OriginateCommand, PhoneDials};
use fipple_rest::crossbar::ClickToCallEntry;
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::calls::steering::PHONE_CONTEXT;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::refusal::concealed;
use fipple_services::runtime::http::route::Access::{AccountAdmin, Open};
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_store::journal::{Entry, Kind, Search, Term};
use serde_json::{Value, json};

use super::below;
use super::channels::start_call;
use crate::calls::dry_run::{authorize_call, is_intercepted};

/// How many calls the history of a button shows.
const HISTORY_MAX: u32 = 50;

/// The least time between two calls that somebody without a token starts, in seconds. Otherwise
/// anybody could run up the account's bill.
const OPEN_THROTTLE_S: u64 = 10;

const GET: Method = Method::GET;
const POST: Method = Method::POST;

view! {
    /// The body of a request to connect.
    struct Connect {
        contact: &'a str = "contact";
        variables: Option<&'a Fields> = "custom_application_vars";
    }
}

pub(super) fn routes() -> Vec<Route> {
    let connect_route = |method: Method| {
        account_route(
            method,
            &below("clicktocall/{id}/connect"),
            Open,
            connect,
            "Call a phone number and connect it to the extension of a button",
        )
        .describe(
            "`contact` is the number, in the query or in `data`. Needs a token, unless the button \
             has `auth_required: false`: then it calls the numbers on its `whitelist`, or without \
             one the extensions of the account. No button calls emergency numbers. POST responds \
             when the first phone is answered. With a token, `custom_application_vars` go with the \
             call.",
        )
        .does(Action::PlaceCall)
        .may_need_token()
        .parameters(&["ContactNumber"])
        .accepts("ClickedCall")
        .errors(&[409, 429, 503])
    };
    vec![
        connect_route(GET),
        connect_route(POST),
        account_route(
            GET,
            &below("clicktocall/{id}/history"),
            AccountAdmin,
            history,
            "List the last calls of a click-to-call button",
        )
        .does(Action::ReadCalls)
        .returns(List("ClickToCallEntry")),
    ]
}

/// `GET /v2/accounts/{account_id}/clicktocall/{id}/history`
async fn history(request: AccountRequest) -> Result<Response, Failure> {
    let place = request.place(kind(CLICK_TO_CALL)?);
    let button = request.state.accounts.stored(request.rights()?, place).await?;
    let mut calls = calls(&request, place.id, 0).await?;
    calls.extend(ClickToCall(&button).legacy_history().cloned().map(Value::Object));
    calls.truncate(HISTORY_MAX as usize);
    Ok(Success::ok(&calls)?.into_response())
}

/// The last calls of a button since a time, the latest first.
async fn calls(
    request: &AccountRequest,
    button: &str,
    since_ms: u64,
) -> Result<Vec<Value>, Failure> {
    let search = Search {
        kind: Some(Kind::Click.name().to_owned()),
        terms: vec![vec![Term::whole(of_document(button))]],
        since_ms,
        limit: HISTORY_MAX,
        ..Search::all(Some(request.account().to_owned()))
    };
    let page = request.state.log.page(search).await?;
    Ok(page.entries().map(|entry| entry.content.into()).collect())
}

/// Notes a call of a button, unless its last one was too recent.
async fn note_call(
    request: &AccountRequest,
    (id, button): (&str, ClickToCall<'_>),
    contact: &str,
) -> Result<(), Failure> {
    let (log, pause_ms) = (&request.state.log, pause_s(button).saturating_mul(1_000));
    let now_ms = log.now_ms();
    if pause_ms > 0 && !calls(request, id, now_ms.saturating_sub(pause_ms)).await?.is_empty() {
        return Err(Rejection::TooManyRequests.into());
    }
    let call = json!(ClickToCallEntry { timestamp: now_ms / 1_000 + GREGORIAN_1970_S, contact });
    let call = call.as_object().cloned().unwrap_or_default();
    let name = request.state.accounts.new_id()?;
    let mut entry = Entry::new(request.account(), Kind::Click, name, now_ms, call);
    entry.terms = vec![of_document(id)];
    Ok(log.append(&[entry]).await?)
}

const NO_EMERGENCY: &str = "no button calls emergency numbers";

/// Whether a pattern of a button's list fits a number. It has to fit all of it, or the button would
/// call numbers that merely contain an allowed one. As in Kazoo, a pattern such as `^\+1` means all
/// numbers that begin so.
fn fits(written: &str, number: &str) -> bool {
    let end = if written.starts_with('^') { "" } else { "$" };
    // What is no pattern by itself could be one between the brackets.
    let whole = pattern(written).and_then(|_| pattern(&format!("^(?:{written}){end}")));
    whole.is_some_and(|whole| whole.is_match(number))
}

/// Checks whether the button may call this number. `is_extension` says whether the account has it.
fn check_number(
    button: ClickToCall<'_>,
    (contact, country): (&str, &str),
    is_extension: bool,
) -> Result<(), Rejection> {
    let invalid = |why: &str| Err(Rejection::Invalid(Problems::one("contact", "invalid", why)));
    // Nobody would be there who knows what has happened, and where.
    if [contact, button.extension()].iter().any(|one| is_emergency(one, country)) {
        return invalid(NO_EMERGENCY);
    }
    let digits = contact.strip_prefix('+').unwrap_or(contact);
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    let allowed = Some(button.whitelist()).filter(|all| !all.is_blank());
    match allowed {
        _ if !button.requires_token() && !is_number => {
            invalid("must be a phone number or an extension")
        }
        Some(allowed) if !allowed.clone().any(|one| fits(one, contact)) => {
            invalid("this button cannot call this number: it is not in the button's `whitelist`")
        }
        None if !button.requires_token() && !is_extension => invalid(
            "this button calls extensions of the account only. To allow more, name the numbers in \
             its `whitelist`",
        ),
        _ => Ok(()),
    }
}

/// The least time between two calls of a button, in seconds.
fn pause_s(button: ClickToCall<'_>) -> u64 {
    let least = if button.requires_token() { 0 } else { OPEN_THROTTLE_S };
    button.throttle_seconds().max(least)
}

/// `GET` and `POST` on `connect`.
async fn connect(mut request: AccountRequest) -> Result<Response, Failure> {
    let unknown = || Rejection::Unknown("such click-to-call button".to_owned());
    let place = request.place(kind(CLICK_TO_CALL)?);
    let found = request.state.accounts.stored(&Rights::All, place).await;
    let button = found.map_err(|error| concealed(error, unknown()))?;
    let button = ClickToCall(&button);
    if button.requires_token() {
        request.authenticate().await?;
        request.authorize(&[]).await?;
    }
    let fields = request.optional_fields()?;
    let written = request.parameter("contact").unwrap_or_else(|| Connect(&fields).contact());
    let invalid =
        |why| Rejection::Invalid(Problems::coded("custom_application_vars", "invalid", why));
    // Steps trust them, for example as the caller ID. Kazoo's forms may send them all the same.
    let variables = Connect(&fields).variables().filter(|_| button.requires_token());
    let mut variables = channel_variables(variables.unwrap_or(no_fields())).map_err(invalid)?;
    let (accounts, account) = (&request.state.accounts, request.account());
    let country = accounts.country(account).await?;
    let contact = normalized(written, &country);
    let is_extension = accounts.has_callflow(account, &contact).await?;
    check_number(button, (&contact, &country), is_extension)?;
    let call = Trial { account, device: None, caller_number: "", number: &contact };
    if is_intercepted(&request.state, call, None).await? {
        return Err(Rejection::Invalid(Problems::one("contact", "invalid", NO_EMERGENCY)).into());
    }
    variables.push((CHOSEN_NUMBER.to_owned(), contact.clone()));
    if accounts.is_vacant(account, button.extension()).await? {
        let why = Problems::one("extension", "invalid", "nobody has this extension");
        return Err(Rejection::Invalid(why).into());
    }
    let place = request.place(kind(CLICK_TO_CALL)?);
    note_call(&request, (place.id, button), &contact).await?;
    let extension = button.extension().to_owned();
    let is_contact_first = button.dials_first() == DialFirst::Contact;
    let (first, second) =
        if is_contact_first { (contact.clone(), extension) } else { (extension, contact.clone()) };
    let is_plain = |number: &str| {
        !number.is_empty() && number.chars().all(|c| c.is_ascii_alphanumeric() || "+*#".contains(c))
    };
    if !is_plain(&first) {
        return Err(Rejection::Invalid(Problems::one("contact", "invalid", "is no number")).into());
    }
    let caller_id = button.caller_id_number().map_or(contact, str::to_owned);
    for number in [&first, &second] {
        let call = Trial { account, device: Some(place.id), caller_number: &caller_id, number };
        authorize_call(&request.state, call).await.map_err(|failure| {
            match button.requires_token() {
                // A visitor must not learn that the account is suspended or out of credit.
                false => Failure::new(failure.status, failure.code, "This call cannot be placed."),
                true => failure,
            }
        })?;
    }
    let timeout = u32::try_from(button.ring_seconds()).ok();
    let originate = OriginateCommand {
        switch: None,
        // The dialplan reaches the first party like any call of the account.
        endpoint: format!("loopback/{first}/{PHONE_CONTEXT}"),
        flow: None,
        caller_id_name: Some(button.name().to_owned()),
        caller_id_number: Some(caller_id),
        timeout_seconds: timeout,
        dials: Some(PhoneDials {
            account: account.to_owned(),
            device: place.id.to_owned(),
            number: second,
            variables,
        }),
    };
    start_call(&request, originate).await
}

#[cfg(test)]
mod tests {
    use super::*;

    fn button(whitelist: Value) -> fipple_model::Fields {
        let button = json!({ "extension": "101", "whitelist": whitelist, "auth_required": false });
        button.as_object().unwrap().clone()
    }

    #[test]
    fn a_button_on_a_web_site_calls_extensions_or_the_numbers_on_its_list() {
        let can_call = |whitelist: Value, contact: &str, is_extension: bool| {
            check_number(ClickToCall(&button(whitelist)), (contact, "US"), is_extension).is_ok()
        };
        assert!(can_call(json!([]), "102", true));
        assert!(can_call(json!(null), "+13125550100", true));
        for contact in ["+5355512345", "104", "no_match", "*72102", ""] {
            assert!(!can_call(json!([]), contact, false), "{contact}");
        }
        assert!(!can_call(json!([]), "*31", true), "the star code of a call flow");

        let us = json!(["^\\+1"]);
        assert!(can_call(us.clone(), "+14155550100", false));
        assert!(!can_call(us, "+4930123456", false));
        for (written, fitting, other) in [
            ("\\+13125550100", "+13125550100", "+131255501001"),
            ("102", "102", "+13121025550"),
            ("1\\d\\d|\\+1312\\d{7}", "+13125550100", "1000"),
            ("^\\+1312\\d{7}$", "+13125550100", "+14155550100"),
            ("^\\+1312|\\+1415", "+14155550100", "+4914155550100"),
            (".*", "+4930123456", "*31"),
            ("a)|(.*", "", "102"),
        ] {
            let list = json!([written]);
            let is_right = fitting.is_empty() || can_call(list.clone(), fitting, false);
            assert!(is_right && !can_call(list, other, true), "{written}");
        }
    }

    #[test]
    fn no_button_calls_the_emergency_services() {
        for contact in ["911", "112", "999", "9911", "+911"] {
            for open in [true, false] {
                let mut button = button(json!([".*"]));
                button.insert("auth_required".to_owned(), (!open).into());
                assert!(
                    check_number(ClickToCall(&button), (contact, "US"), true).is_err(),
                    "{contact}"
                );
            }
        }
        let mut button = button(json!([".*"]));
        button.insert("extension".to_owned(), "110".into());
        assert!(check_number(ClickToCall(&button), ("+4930123456", "DE"), false).is_err());
        assert!(check_number(ClickToCall(&button), ("+4930123456", "US"), false).is_ok());
    }
}
