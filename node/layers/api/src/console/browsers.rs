//! Logins for phones in browsers: a user's own, and those of visitors who press a call button.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::address::is_web_name;
use fipple_model::User;
use fipple_pbx::accounts::{Rejection, Rights};
use fipple_rest::console::{BrowserConnection, BrowserLogin};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::ask_all;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::refusal::concealed;
use fipple_services::runtime::http::route::Access::{AccountUser, Open};
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};

/// Where a switch takes the WebSockets of phones, and of visitors: see `deploy/freeswitch`.
const PHONE_PORT: u16 = 7443;
const VISITOR_PORT: u16 = 7444;

pub(super) fn routes() -> Vec<Route> {
    let phone = "/v2/accounts/{account_id}/users/{id}/browser_phone";
    let visit = "/v2/accounts/{account_id}/call_buttons/{id}/visit";
    vec![
        account_route(
            Method::POST,
            phone,
            AccountUser,
            log_in,
            "Get a login for a browser's phone",
        )
        .describe("The first time, the user gets a device for it.")
        .returns(Data("BrowserLogin"))
        .errors(&[409]),
        account_route(Method::POST, visit, Open, begin_visit, "Get a login for a call button")
            .describe("Needs no token. The login lasts ten minutes and allows one call at a time.")
            .returns(Data("BrowserLogin"))
            .errors(&[404, 409]),
    ]
}

async fn log_in(request: AccountRequest) -> Result<Response, Failure> {
    let (state, place) = (&request.state, request.place(kind("users")?));
    if matches!(request.rights()?, Rights::Own(user) if user != place.id) {
        return Err(Rejection::Forbidden.into());
    }
    let user = state.accounts.stored(&Rights::All, place).await?;
    let zone = User::new(place.id, &user).settings().zone();
    let websockets = websockets(&request, zone, PHONE_PORT).await?;
    let device = state.accounts.browser_device(place.account, place.id).await?;
    let login = state.phones.lookups.directory.browser_login(place.account, &device).await?;
    let message = "This phone is switched off. An admin can enable the device again.";
    respond(login.ok_or(Failure::new(StatusCode::CONFLICT, "disabled", message))?, websockets)
}

async fn begin_visit(request: AccountRequest) -> Result<Response, Failure> {
    let (state, place) = (&request.state, request.place(kind("call_buttons")?));
    let unknown = || Rejection::Unknown("such call button with the number of a callflow".into());
    state
        .accounts
        .stored(&Rights::All, place)
        .await
        .map_err(|error| concealed(error, unknown()))?;
    let random = state.accounts.new_id()?;
    let login =
        state.phones.lookups.directory.visit_login(place.account, place.id, &random[..16]).await?;
    respond(login.ok_or_else(unknown)?, websockets(&request, None, VISITOR_PORT).await?)
}

fn respond(login: BrowserLogin, websockets: WebSockets) -> Result<Response, Failure> {
    let WebSockets { urls, lacks_primary } = websockets;
    Ok(Success::ok(&BrowserConnection { login, websockets: urls, lacks_primary })?.into_response())
}

/// Where a browser can connect, in the order that the zone's other phones use.
struct WebSockets {
    urls: Vec<String>,
    /// Whether the primary did not answer, so that the browser should ask again.
    lacks_primary: bool,
}

async fn websockets(
    request: &AccountRequest,
    zone: Option<&str>,
    port: u16,
) -> Result<WebSockets, Failure> {
    let answers = ask_all(&request.state, "global_getvar fipple_web_name").await;
    let preference = request.state.catalog.preference(request.account());
    let order = preference.order(zone).into_iter();
    let names: Vec<_> =
        order.map(|it| Some(answers.get(&it.name)?.as_ref()?.as_ref().ok()?.trim())).collect();
    let able = names.iter().flatten().filter(|name| is_web_name(name) && !name.starts_with('-'));
    let mut urls: Vec<_> = able.map(|name| format!("wss://{name}:{port}")).collect();
    // Managed switches share the certificate's name.
    urls.dedup();
    if urls.is_empty() {
        let message = "No switch takes calls from browsers. Turn on HTTPS, or for a self-managed \
                       switch run `fipple switch install --web-name`.";
        return Err(Failure::new(StatusCode::CONFLICT, "no_web_switch", message));
    }
    Ok(WebSockets { urls, lacks_primary: names.first() == Some(&None) })
}
