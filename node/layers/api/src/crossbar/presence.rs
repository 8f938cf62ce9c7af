//! The lamps that watch phones, in the form of Kazoo's Crossbar.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_callflow::{lamp, user_of};
use fipple_control::switch::scripts::{Command, Reply, Script};
use fipple_model::Account;
use fipple_pbx::accounts::{Place, Problems, Rejection, Rights};
use fipple_rest::crossbar::{DialogState, PresenceAction, PresenceSummary, PresenceVerb};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::ask_attached;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::below;
use super::registrations::{Owner, devices, owned_by};

pub(super) fn routes() -> Vec<Route> {
    let set = |path: &str, owner: Option<Owner>, summary: &str| {
        let handler = move |request| show(request, owner);
        account_route(Method::POST, &below(path), AccountAdmin, handler, summary)
            .describe("The lamps show the state until the next call there begins or ends.")
            .takes("PresenceAction")
            .returns(Data("Empty"))
            .errors(&[503])
    };
    vec![
        account_route(
            Method::GET,
            &below("presence"),
            AccountAdmin,
            list,
            "List the lamps of phones, by what they watch",
        )
        .returns(Data("PresenceSummary"))
        .errors(&[503]),
        set("presence/{extension}", None, "Set the lamps that watch an extension"),
        set("devices/{id}/presence", Some(Owner::Device), "Set the lamps that watch a phone"),
        set("users/{id}/presence", Some(Owner::User), "Set the lamps that watch a user"),
    ]
}

/// Empty if the account has none. No phone can then subscribe.
async fn realm(request: &AccountRequest) -> Result<String, Failure> {
    let account = request.state.accounts.account(request.account()).await?;
    let account = account.map(|entry| entry.fields()).unwrap_or_default();
    Ok(Account::new(request.account(), &account).realm().to_owned())
}

/// Runs the script for lamps on all switches.
async fn run(request: &AccountRequest, command: Command) -> Result<Vec<String>, Failure> {
    let answers = ask_attached(&request.state, &command.line()).await?;
    let wrong = answers.iter().find(|(_, answer)| !Reply(answer).is_ok());
    if let Some((switch, answer)) = wrong {
        let answer = answer.trim();
        let message = format!(
            "The switch {switch} answers {answer:?}. If its scripts are from an older release, run \
             `fipple switch install` there."
        );
        return Err(Failure::new(StatusCode::SERVICE_UNAVAILABLE, "switch_refused", message));
    }
    Ok(answers.into_iter().map(|(_, answer)| answer).collect())
}

/// `GET /v2/accounts/{account_id}/presence`
async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let realm = realm(&request).await?;
    if realm.is_empty() {
        return Ok(Success::ok(&PresenceSummary { subscriptions: json!({}) })?.into_response());
    }
    let answers = run(&request, Script::LAMPS.verb("watched").arg(&realm)).await?;
    let now_s = request.state.host.clock.unix_ms() / 1_000;
    let lines = answers.iter().flat_map(|answer| answer.lines().skip(1));
    let subscriptions = subscriptions(lines, &realm, now_s);
    Ok(Success::ok(&PresenceSummary { subscriptions })?.into_response())
}

/// Sorts lamps by what they watch, the event, and the subscription.
fn subscriptions<'a>(lines: impl Iterator<Item = &'a str>, realm: &str, now_s: u64) -> Value {
    let mut all = json!({});
    for line in lines {
        let parts: Vec<_> = line.split('|').collect();
        let [watched, event, call_id, phone, end_s] = parts[..] else { continue };
        let expires = end_s.parse::<u64>().unwrap_or_default().saturating_sub(now_s);
        all[watched][event][call_id] =
            json!({ "from": format!("{phone}@{realm}"), "expires": expires });
    }
    all
}

/// What the path names, as lamps watch it.
async fn watched(request: &AccountRequest, owner: Option<Owner>) -> Result<Vec<String>, Failure> {
    let realm = realm(request).await?;
    let Some(owner) = owner else {
        let id = request.param("extension")?;
        let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"*+._-".contains(&byte);
        if !id.bytes().all(fits) {
            return Err(Rejection::Unknown(format!("extension {id:?}")).into());
        }
        return Ok(Vec::from_iter((!realm.is_empty()).then(|| format!("{id}@{realm}"))));
    };
    let place = request.place(kind(owner.collection())?);
    let fields = request.state.accounts.stored(request.rights()?, place).await?;
    if matches!(owner, Owner::Device) {
        let user = Place { account: place.account, kind: kind("users")?, id: user_of(&fields) };
        let user = request.state.accounts.stored(&Rights::All, user).await.ok();
        return Ok(lamp(&fields, user.as_ref(), &realm).into_iter().collect());
    }
    let devices = devices(request).await?;
    let own = owned_by(&devices, place.id).map(|device| device.fields);
    let mut lamps: Vec<_> = own.filter_map(|device| lamp(device, Some(&fields), &realm)).collect();
    lamps.sort();
    lamps.dedup();
    Ok(lamps)
}

/// `POST` on `presence`: `{"action": "set", "state": "confirmed"}` or `{"action": "reset"}`.
async fn show(request: AccountRequest, owner: Option<Owner>) -> Result<Response, Failure> {
    let state = state(&request.fields()?)?;
    for address in watched(&request, owner).await? {
        run(&request, Script::LAMPS.verb("show").arg(state.word()).arg(address)).await?;
    }
    Ok(Success::ok(&json!({}))?.into_response())
}

fn state(fields: &Map<String, Value>) -> Result<DialogState, Rejection> {
    let wrong = |field, why: &str| Rejection::Invalid(Problems::one(field, "enum", why));
    let change = PresenceAction::deserialize(fields).unwrap_or_default();
    match PresenceVerb::of(&change.action) {
        Some(PresenceVerb::Reset) => Ok(DialogState::Terminated),
        Some(PresenceVerb::Set) => {
            let state = DialogState::of(&change.state);
            state.ok_or_else(|| wrong("state", "must be early, confirmed or terminated"))
        }
        None => Err(wrong("action", "must be set or reset")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lamps_are_sorted_by_what_they_watch() {
        let lines = ["101|dialog|c1|102|1300", "damaged", "101|dialog|c2|103|900"];
        let expected = json!({ "101": { "dialog": {
            "c1": { "from": "102@acme.example", "expires": 300 },
            "c2": { "from": "103@acme.example", "expires": 0 },
        } } });
        assert_eq!(subscriptions(lines.into_iter(), "acme.example", 1_000), expected);
    }
}
