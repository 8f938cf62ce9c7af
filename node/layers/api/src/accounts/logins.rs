//! Logging in and out, as in Kazoo's Crossbar.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_model::{Account, Party, User};
use fipple_pbx::accounts::{Caller, Login, Session};
use fipple_rest::Empty;
use fipple_rest::account::{self as rest, KeyLogin, PasswordLogin};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{LoggedIn, Open};
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_services::runtime::state::ApiState;
#[cfg(feature = "server")]
use fipple_services::speech::Synthesizer;
use fipple_store::documents::database_of;
use serde_json::json;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        account_route(Method::PUT, "/v2/user_auth", Open, log_in, "Log in as a user")
            .describe("Next to `data`, the response has the `auth_token` for X-Auth-Token.")
            .takes("UserLogin")
            .creates("Session"),
        account_route(Method::PUT, "/v2/api_auth", Open, log_in_with_key, "Log in with an API key")
            .describe("Next to `data`, the response has the `auth_token` for X-Auth-Token.")
            .takes("KeyLogin")
            .creates("Session"),
        account_route(Method::GET, "/v2/token_auth", LoggedIn, session, "Get your session")
            .does(Action::ManageSession)
            .returns(Data("Session")),
        account_route(Method::DELETE, "/v2/token_auth", LoggedIn, log_out, "Log out on all nodes")
            .does(Action::ManageSession)
            .returns(Data("Empty")),
    ]
}

/// `PUT /v2/user_auth`
async fn log_in(request: AccountRequest) -> Result<Response, Failure> {
    let PasswordLogin { user, multi_factor_response: code } = request.data()?;
    let login = request.state.accounts.log_in_with_code(&user, &code, &request.address).await?;
    logged_in(&request.state, login).await
}

/// `PUT /v2/api_auth`
async fn log_in_with_key(request: AccountRequest) -> Result<Response, Failure> {
    let KeyLogin { api_key } = request.data()?;
    let login = request.state.accounts.log_in_by_key(&api_key, &request.address).await?;
    logged_in(&request.state, login).await
}

pub(crate) async fn logged_in(state: &ApiState, login: Login) -> Result<Response, Failure> {
    let Login { token, session, .. } = login;
    let success = Success::ok(&described(state, &session).await?)?;
    Ok(success.auth_token(token).status(StatusCode::CREATED).into_response())
}

/// A session with everything that clients of Kazoo want to know about it.
pub(crate) async fn described(
    state: &ApiState,
    session: &Session,
) -> Result<rest::Session, Failure> {
    let account = state.accounts.account(&session.account).await?;
    let account = account.map(|entry| entry.fields()).unwrap_or_default();
    let database = database_of(&session.account);
    let user = state.documents.get(&database, &session.subject).await?;
    let user = user.map(|entry| entry.fields()).unwrap_or_default();
    let (account, user) =
        (Account::new(&session.account, &account), User::new(&session.subject, &user));
    let language = Party { device: None, user: Some(user), account }.language();
    #[cfg(feature = "server")]
    let transcribes = state.service::<Synthesizer>()?.transcribes(&session.account).await?;
    #[cfg(not(feature = "server"))]
    let transcribes = None;
    let transcription =
        json!({ "available": transcribes.is_some(), "default": transcribes == Some(true) });
    Ok(rest::Session {
        account_name: Some(account.name().to_owned()),
        is_admin: Some(session.is_admin),
        language: Some(language.unwrap_or("en-US").to_owned()),
        apps: Some(Vec::new()),
        is_reseller: Some(session.is_admin),
        reseller_id: Some(account.reseller_id().to_owned()),
        is_master_account: Some(false),
        capabilities: Some(json!({ "voicemail": { "transcription": transcription } })),
        ..shown(session)
    })
}

fn shown(session: &Session) -> rest::Session {
    let scopes = session.scopes.as_ref();
    rest::Session {
        account_id: Some(session.account.clone()),
        owner_id: Some(session.subject.clone()),
        is_admin: Some(session.is_admin && scopes.is_none()),
        expires_at_s: Some(session.expires_s),
        scopes: scopes.map(|scopes| scopes.iter().map(|scope| scope.name()).collect()),
        ..rest::Session::default()
    }
}

/// `GET /v2/token_auth`
async fn session(request: AccountRequest) -> Result<Response, Failure> {
    let data = match request.caller()? {
        Caller::Operator => rest::Session { method: Some("admin_key"), ..rest::Session::default() },
        Caller::Member(session) => shown(session),
    };
    Ok(Success::ok(&data)?.into_response())
}

/// `DELETE /v2/token_auth`
async fn log_out(request: AccountRequest) -> Result<Response, Failure> {
    let Caller::Member(session) = request.caller()? else {
        let message = "The admin key has no session to end.";
        return Err(Failure::new(StatusCode::METHOD_NOT_ALLOWED, "invalid_method", message));
    };
    request.state.accounts.log_out(session).await?;
    Ok(Success::ok(&Empty {})?.into_response())
}
