//! Links by which people choose a password: new users, and those who have forgotten theirs.

use axum::http::header::ORIGIN;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_model::{Document, User};
use fipple_pbx::accounts::types::{Type, USER};
use fipple_pbx::accounts::{Problems, RecoveryRequest, Rejection};
use fipple_rest::crossbar::RecoveryLink;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::Open;
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_store::documents::{CLUSTER_DATABASE, MAIL_SERVER};
use serde_json::{Map, Value, json};

use crate::accounts::logins::logged_in;

const PATH: &str = "/v2/user_auth/recovery";

pub(super) fn routes() -> Vec<Route> {
    vec![
        account_route(Method::PUT, PATH, Open, request_link, "Send a link for a new password")
            .describe(
                "Sends it to the user's email address, if there is such a user. `ui_url` has to \
                 be the console, or an origin in `api_cors`.",
            )
            .takes("RecoveryRequest")
            .creates("Empty")
            .errors(&[409]),
        account_route(Method::POST, PATH, Open, log_in, "Log in with such a link")
            .takes("RecoveryLink")
            .creates("Session"),
    ]
}

/// `PUT /v2/user_auth/recovery`
async fn request_link(request: AccountRequest) -> Result<Response, Failure> {
    let wanted: RecoveryRequest = request.data()?;
    // A link to somebody else's page would give the account away.
    let is_known = |origin: &String| {
        wanted.ui_url.strip_prefix(origin.as_str()).is_some_and(|rest| {
            origin != "*" && (rest.is_empty() || rest.starts_with(['/', '?', '#']))
        })
    };
    #[cfg(feature = "server")]
    let console = fipple_services::https::listener::url(&request.state);
    #[cfg(not(feature = "server"))]
    let console = None;
    if !request.state.cors.iter().chain(&console).any(is_known) {
        let why = "must be the address of a web interface that the operator names in api_cors";
        return Err(Rejection::Invalid(Problems::one("ui_url", "invalid", why)).into());
    }
    check_mail_server(&request).await?;
    request.state.accounts.request_recovery(&wanted, &request.address).await?;
    Ok(Success::ok(&json!({}))?.status(StatusCode::CREATED).into_response())
}

/// `POST /v2/user_auth/recovery`
async fn log_in(request: AccountRequest) -> Result<Response, Failure> {
    let RecoveryLink { reset_id, multi_factor_response: code } = request.data()?;
    let login = request.state.accounts.recover(&reset_id, &code, &request.address).await?;
    logged_in(&request.state, login).await
}

pub(crate) async fn check_mail_server(request: &AccountRequest) -> Result<(), Failure> {
    if has_mail_server(request).await? {
        return Ok(());
    }
    let message = "The operator has set up no server for emails. Ask an admin of your account for \
                   a new password.";
    Err(Failure::new(StatusCode::CONFLICT, "no_mail_server", message))
}

pub(crate) async fn has_mail_server(request: &AccountRequest) -> Result<bool, Failure> {
    Ok(request.state.documents.get(CLUSTER_DATABASE, MAIL_SERVER).await?.is_some())
}

/// The email for a new user. Unlike Kazoo's, it has a link instead of the password.
pub(crate) struct Welcome {
    /// The web interface that the link leads to.
    ui_url: String,
}

impl Welcome {
    /// Takes the wish for one out of the fields of a new user. If it cannot be sent, a web
    /// interface is told so. Scripts send the field as a matter of course, and get their user.
    pub(crate) async fn wanted(
        request: &AccountRequest,
        kind: &Type,
        user: &mut Map<String, Value>,
    ) -> Result<Option<Self>, Failure> {
        const FIELD: &str = "send_email_on_creation";
        let new = User::new("", user);
        if kind.name != USER || !new.wants_welcome_email() {
            return Ok(None);
        }
        let origin = request.headers.get(ORIGIN).and_then(|origin| origin.to_str().ok());
        let mut known = request.state.cors.iter().filter(|known| *known != "*");
        let why = match known.find(|known| origin.is_none_or(|origin| origin == *known)) {
            _ if !has_mail_server(request).await? => "the operator has set up no server for emails",
            _ if new.email().is_none() || new.username().is_none() => {
                "the user needs a username and an email address"
            }
            None => "the operator has not named this web interface in api_cors",
            Some(ui_url) => {
                // Fails before the user exists.
                request.state.accounts.make_room_for_link(request.account()).await?;
                user.remove(FIELD);
                return Ok(Some(Self { ui_url: ui_url.clone() }));
            }
        };
        let refusal = Rejection::Invalid(Problems::one(FIELD, "invalid", why));
        if origin.is_some() { Err(refusal.into()) } else { Ok(None) }
    }

    pub(crate) async fn send(self, request: &AccountRequest, user: &Value) -> Result<(), Failure> {
        let user = Document::of(user).id();
        Ok(request.state.accounts.welcome(request.account(), user, &self.ui_url).await?)
    }
}
