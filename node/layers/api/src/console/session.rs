//! `/v2/session`: a browser logs in, asks who it is, and logs out.

use axum::http::header::SET_COOKIE;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::Error;
use fipple_cluster::Role;
use fipple_pbx::accounts::Rejection;
use fipple_pbx::accounts::sessions::SESSION_SECONDS;
use fipple_pbx::accounts::visitors::Visitor;
use fipple_rest::console::BrowserSession;
use fipple_services::https::listener;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::Open;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};

const PATH: &str = "/v2/session";

/// A token is replaced when it is this old, in seconds.
const RENEWED_AFTER_S: u64 = 300;

pub(super) fn routes() -> Vec<Route> {
    vec![
        account_route(Method::PUT, PATH, Open, log_in, "Log a browser in")
            .describe(
                "Sets a cookie, which counts only for pages of this node, and only over HTTPS or \
                 on loopback. Programs use /v2/user_auth.",
            )
            .takes("PasswordLogin")
            .creates("BrowserSession"),
        account_route(Method::GET, PATH, Open, get, "Get the browser's session, and renew it")
            .returns(Data("BrowserSession")),
        account_route(Method::DELETE, PATH, Open, log_out, "Log a browser out on all nodes")
            .returns(Data("BrowserSession")),
    ]
}

/// `PUT /v2/session`
async fn log_in(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, browser) = (&request.state.accounts, request.browser());
    let login = request.data()?;
    if !browser.is_private() || !browser.is_console() {
        let message = "Only the console logs in here, over HTTPS or on loopback. Programs use PUT \
                       /v2/user_auth.";
        return Err(Failure::new(StatusCode::FORBIDDEN, "forbidden", message));
    }
    let is_edge = !request.state.cluster.is_full(request.state.cluster.local());
    let token = match accounts.log_in_with_password(&login, &request.address).await {
        Err(Error::Rejected(Rejection::WrongCredentials)) if is_edge && login.may_be_operator() => {
            let message = format!(
                "Operators cannot log in here, because an edge does not keep their passwords: use \
                 {}. If you work in this office, check your name and password.",
                request.state.full_members().join(", ")
            );
            return Err(Failure::new(StatusCode::UNAUTHORIZED, "invalid_credentials", message));
        }
        token => token?,
    };
    let shown = shown(&request, accounts.visitor(&token).await?.as_ref()).await?;
    Ok(with_cookie(&request, shown.status(StatusCode::CREATED), &token))
}

pub(super) async fn visitor(request: &AccountRequest) -> Result<Option<Visitor>, Failure> {
    let Some(token) = request.browser().token() else { return Ok(None) };
    Ok(request.state.accounts.visitor(token).await?)
}

/// `GET /v2/session`
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let visitor = visitor(&request).await?;
    let shown = shown(&request, visitor.as_ref()).await?;
    let Some(visitor) = visitor else { return Ok(shown.into_response()) };
    let expires_s = match &visitor {
        Visitor::Operator(session) => session.expires_s,
        Visitor::Member(session) => session.expires_s,
    };
    let now_s = request.state.documents.now_ms().unwrap_or_default() / 1_000;
    if expires_s + RENEWED_AFTER_S > now_s + SESSION_SECONDS {
        return Ok(shown.into_response());
    }
    Ok(with_cookie(&request, shown, &request.state.accounts.renew(&visitor).await?))
}

/// `DELETE /v2/session`
async fn log_out(request: AccountRequest) -> Result<Response, Failure> {
    let shown = shown(&request, None).await?;
    let Some(visitor) = visitor(&request).await? else { return Ok(shown.into_response()) };
    request.state.accounts.log_visitor_out(&visitor).await?;
    Ok(with_cookie(&request, shown, ""))
}

/// An empty token deletes the cookie.
pub(super) fn with_cookie(request: &AccountRequest, success: Success, token: &str) -> Response {
    let browser = request.browser();
    let seconds = if token.is_empty() { 0 } else { SESSION_SECONDS };
    let secure = if browser.is_encrypted { "; Secure" } else { "" };
    let name = browser.cookie_name();
    let cookie =
        format!("{name}={token}; Path=/; Max-Age={seconds}; HttpOnly; SameSite=Strict{secure}");
    ([(SET_COOKIE, cookie)], success).into_response()
}

async fn shown(request: &AccountRequest, visitor: Option<&Visitor>) -> Result<Success, Failure> {
    let mut shown = BrowserSession::default();
    match visitor {
        None => {}
        Some(Visitor::Operator(session)) => {
            shown.role = Some("operator");
            shown.name = Some(&session.name);
        }
        Some(Visitor::Member(session)) => {
            shown.role = Some(if session.is_admin { "admin" } else { "user" });
            shown.name = Some(&session.name);
            shown.account_id = Some(&session.account);
            shown.owner_id = Some(&session.subject);
            shown.user_role = Some(session.role.map(fipple_model::Role::name));
        }
    }
    let state = &request.state;
    if let Some(visitor) = visitor {
        shown.recovery_codes = Some(state.accounts.recovery_codes(visitor).await?);
    }
    let members = state.cluster.members().borrow().clone();
    let own = members.all.get(&state.cluster.local());
    shown.node = own.map(|own| own.name.as_str());
    shown.https_url = listener::url(state);
    if own.is_some_and(|own| own.role == Role::Edge) {
        shown.full_members = Some(state.full_members());
    }
    Success::ok(&shown)
}
