//! The words of the emails that an account sends.

use axum::http::header::{ACCEPT, CONTENT_TYPE};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_model::fields::at;
use fipple_model::{EmailTemplate, Fields};
use fipple_pbx::accounts::{Edit, Place, Problems, Rejection};
use fipple_rest::crossbar::{Notification, NotificationKind};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, LoggedIn};
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::below;

/// An email that accounts can change.
struct Email {
    kind: NotificationKind,
    label: &'static str,
    /// The field of the account with its own words.
    field: &'static str,
    /// What can be in braces.
    words: &'static [&'static str],
}

impl Email {
    /// None if the account has not overridden the wording.
    fn template<'a>(&self, account: &'a Fields) -> Option<EmailTemplate<'a>> {
        at(account, self.field)
    }
}

const NOTIFICATIONS: [Email; 2] = [
    Email {
        kind: NotificationKind::VoicemailToEmail,
        label: "Voicemail to email",
        field: "voicemail_email",
        words: &["caller", "caller_name", "caller_number", "mailbox", "seconds", "time"],
    },
    Email {
        kind: NotificationKind::PasswordRecovery,
        label: "Password recovery",
        field: "recovery_email",
        words: &["account", "link", "username"],
    },
];

const GET: Method = Method::GET;
const PUT: Method = Method::PUT;
const POST: Method = Method::POST;
const DELETE: Method = Method::DELETE;

pub(super) fn routes() -> Vec<Route> {
    let one = below("notifications/{id}");
    vec![
        account_route(GET, "/v2/notifications", LoggedIn, list, "List the emails of all accounts")
            .returns(List("Notification")),
        account_route(GET, "/v2/notifications/{id}", LoggedIn, get, "Get an email of all accounts")
            .returns(Data("Notification")),
        account_route(
            GET,
            &below("notifications"),
            AccountAdmin,
            list,
            "List the emails whose words the account can change",
        )
        .returns(List("Notification")),
        account_route(
            PUT,
            &below("notifications"),
            AccountAdmin,
            change,
            "Change the text of the email that `id` names",
        )
        .takes("Notification")
        .creates("Notification"),
        account_route(
            DELETE,
            &below("notifications"),
            AccountAdmin,
            reset,
            "Use the usual words in all emails again",
        )
        .returns(Data("Empty")),
        account_route(GET, &one, AccountAdmin, get, "Get the text of an email")
            .describe("Sends only the text if the request accepts `text/plain`.")
            .returns(Data("Notification")),
        account_route(POST, &one, AccountAdmin, change, "Change the text of an email")
            .takes("Notification")
            .returns(Data("Notification")),
        account_route(DELETE, &one, AccountAdmin, reset, "Use the usual words in an email again")
            .returns(Data("Empty")),
    ]
}

fn named(id: &str) -> Result<&'static Email, Rejection> {
    let found = NOTIFICATIONS.iter().find(|notification| notification.kind.word() == id);
    found.ok_or_else(|| Rejection::Unknown(format!("notification {id:?}")))
}

/// The account that the path names, if it does.
async fn account(request: &AccountRequest) -> Result<Fields, Failure> {
    let Some(id) = request.optional_param("account_id") else { return Ok(Map::new()) };
    let account = request.state.accounts.account(id).await?;
    Ok(account.map(|entry| entry.fields()).unwrap_or_default())
}

fn shown(notification: &Email, account: &Fields) -> Notification {
    let own = notification.template(account);
    let words = notification.words.iter();
    let words: Map<_, _> =
        words.map(|word| ((*word).to_owned(), json!({ "friendly_name": word }))).collect();
    Notification {
        id: notification.kind.word().to_owned(),
        friendly_name: notification.label.to_owned(),
        category: "user".to_owned(),
        enabled: true,
        account_overridden: own.is_some(),
        subject: own.and_then(EmailTemplate::subject).map(str::to_owned),
        plain: own.and_then(EmailTemplate::text).map(str::to_owned),
        macros: words,
    }
}

/// `GET /v2/accounts/{account_id}/notifications`
async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let account = account(&request).await?;
    let all: Vec<_> = NOTIFICATIONS.iter().map(|one| shown(one, &account)).collect();
    Ok(Success::ok(&all)?.into_response())
}

/// `GET /v2/accounts/{account_id}/notifications/{id}`
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let notification = named(request.param("id")?)?;
    let account = account(&request).await?;
    let accepted = request.headers.get(ACCEPT).and_then(|accepted| accepted.to_str().ok());
    if accepted.is_some_and(|accepted| accepted.starts_with("text/plain")) {
        let text = notification.template(&account).and_then(EmailTemplate::text);
        let text = text.unwrap_or_default().to_owned();
        return Ok(([(CONTENT_TYPE, "text/plain; charset=utf-8")], text).into_response());
    }
    Ok(Success::ok(&shown(notification, &account))?.into_response())
}

/// `PUT` and `POST` on the words of an email.
async fn change(request: AccountRequest) -> Result<Response, Failure> {
    let sent = Notification::deserialize(&request.fields()?).unwrap_or_default();
    let notification = named(request.optional_param("id").unwrap_or(&sent.id))?;
    let mut words = Map::new();
    for (name, text) in [("subject", sent.subject), ("text", sent.plain)] {
        words.extend(text.map(|text| (name.to_owned(), text.into())));
    }
    if words.is_empty() {
        let why = "send `subject` or `plain`, with the words that `macros` lists in braces";
        return Err(Rejection::Invalid(Problems::one("subject", "required", why)).into());
    }
    write(&request, &[(notification.field, words.into())]).await?;
    let success = Success::ok(&shown(notification, &account(&request).await?))?;
    let status = if request.method == PUT { StatusCode::CREATED } else { StatusCode::OK };
    Ok(success.status(status).into_response())
}

/// `DELETE` on the words of one email, or of all.
async fn reset(request: AccountRequest) -> Result<Response, Failure> {
    let wanted = request.optional_param("id").map(named).transpose()?;
    let all =
        NOTIFICATIONS.iter().filter(|one| wanted.is_none_or(|wanted| wanted.kind == one.kind));
    let changes: Vec<_> = all.map(|one| (one.field, Value::Null)).collect();
    write(&request, &changes).await?;
    Ok(Success::ok(&json!({}))?.into_response())
}

async fn write(request: &AccountRequest, changes: &[(&str, Value)]) -> Result<(), Failure> {
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let changes = changes.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
    let (place, changes) = (Place::of_account(request.account()), changes.collect());
    accounts.change(&requester, request.rights()?, place, Edit::Patch, changes, None).await?;
    Ok(())
}
