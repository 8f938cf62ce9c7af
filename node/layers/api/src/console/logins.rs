//! Invitations, password resets, and what people change of their own login.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::enrollment::Enrollment;
use fipple_pbx::accounts::visitors::Visitor;
use fipple_pbx::accounts::{Place, Rejection};
use fipple_rest::Empty;
use fipple_rest::console::{
    PasswordChange, PersonInvitation, RecoveryCodes, ResetRequest, TotpSecret,
};
use fipple_services::https::listener;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, LoggedIn, Open};
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};

use super::phone_setup::qr_code;
use super::session;
use crate::crossbar::recovery::{check_mail_server, has_mail_server};

const FACTOR: &str = "/v2/session/second_factor";
const PERSON: &str = "/v2/accounts/{account_id}/people/{id}";

pub(super) fn routes() -> Vec<Route> {
    let (invitation, factor) = (format!("{PERSON}/invitation"), format!("{PERSON}/second_factor"));
    vec![
        account_route(
            Method::PUT,
            "/v2/session/recovery",
            Open,
            recover,
            "Email a password reset link",
        )
        .describe("The response is the same whether or not there is such a user.")
        .takes("ResetRequest")
        .creates("Empty")
        .errors(&[409]),
        account_route(
            Method::POST,
            "/v2/session/password",
            LoggedIn,
            change_password,
            "Change your own password",
        )
        .takes("PasswordChange")
        .returns(Data("Empty")),
        account_route(
            Method::POST,
            FACTOR,
            LoggedIn,
            new_secret,
            "Get a secret for an authenticator app",
        )
        .describe("It has no effect until you turn the second factor on with it.")
        .returns(Data("TotpSecret")),
        account_route(Method::PUT, FACTOR, LoggedIn, enroll, "Turn your second factor on")
            .takes("Enrollment")
            .returns(Data("RecoveryCodes")),
        account_route(Method::DELETE, FACTOR, LoggedIn, withdraw, "Turn your second factor off")
            .takes("PasswordChange")
            .returns(Data("Empty")),
        account_route(
            Method::POST,
            &invitation,
            AccountAdmin,
            invite,
            "Invite a person to the console",
        )
        .describe("Emails the link if it can. With the link, the person chooses a password.")
        .creates("PersonInvitation"),
        account_route(
            Method::DELETE,
            &factor,
            AccountAdmin,
            reset_factor,
            "Turn a person's second factor off",
        )
        .returns(Data("Empty")),
    ]
}

/// Where links lead. A `Host` header must not choose that, or a link would give the login away.
fn console_url(request: &AccountRequest) -> Option<String> {
    let (browser, cors) = (request.browser(), &request.state.cors);
    let named = browser.origin().filter(|origin| cors.contains(origin));
    let loopback = || browser.origin().filter(|_| !browser.is_encrypted && browser.is_private());
    named.or_else(|| listener::url(&request.state)).or_else(loopback)
}

fn no_address() -> Failure {
    let message = "The console has no address for links. Ask the operator to turn on HTTPS.";
    Failure::new(StatusCode::CONFLICT, "no_console_address", message)
}

async fn recover(request: AccountRequest) -> Result<Response, Failure> {
    let ResetRequest { name, account } = request.data()?;
    check_mail_server(&request).await?;
    let url = console_url(&request).ok_or_else(no_address)? + "/";
    request.state.accounts.request_reset((&name, &account), &url, &request.address).await?;
    Ok(Success::ok(&Empty {})?.status(StatusCode::CREATED).into_response())
}

fn person(request: &AccountRequest) -> Result<Place<'_>, Failure> {
    Ok(Place::of_user(request.account(), request.param("id")?))
}

async fn invite(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    // An admin who hands the link over can also use the address that they have come by.
    let known = console_url(&request);
    let can_send = known.is_some() && has_mail_server(&request).await?;
    let url = known.or_else(|| request.browser().origin()).ok_or_else(no_address)? + "/";
    let invitation = accounts.invite_user(&requester, person(&request)?, (&url, can_send));
    let (username, token, is_sent) = invitation.await?;
    let link = format!("{url}?recovery={token}");
    let invitation = PersonInvitation { username, link, is_sent };
    Ok(Success::ok(&invitation)?.status(StatusCode::CREATED).into_response())
}

async fn reset_factor(request: AccountRequest) -> Result<Response, Failure> {
    request.state.accounts.reset_factor(&request.requester()?, person(&request)?).await?;
    Ok(Success::ok(&Empty {})?.into_response())
}

/// Only a browser's session has a login of its own to change.
async fn visitor(request: &AccountRequest) -> Result<Visitor, Failure> {
    Ok(session::visitor(request).await?.ok_or(Rejection::Forbidden)?)
}

/// The change has ended all sessions of the visitor. This one continues.
async fn renewed(
    request: &AccountRequest,
    visitor: &Visitor,
    success: Success,
) -> Result<Response, Failure> {
    let token = request.state.accounts.renew(visitor).await?;
    Ok(session::with_cookie(request, success, &token))
}

/// The visitor who has confirmed a change with their password, and the new password.
async fn confirmed(request: &AccountRequest) -> Result<(Visitor, String), Failure> {
    let visitor = visitor(request).await?;
    let PasswordChange { current_password, password } = request.data()?;
    let given = ("current_password", &*current_password);
    request.state.accounts.confirm_password(&visitor, given).await?;
    Ok((visitor, password))
}

async fn change_password(request: AccountRequest) -> Result<Response, Failure> {
    let (visitor, password) = confirmed(&request).await?;
    request.state.accounts.change_password(&request.requester()?, &visitor, &password).await?;
    renewed(&request, &visitor, Success::ok(&Empty {})?).await
}

async fn withdraw(request: AccountRequest) -> Result<Response, Failure> {
    let (visitor, _) = confirmed(&request).await?;
    request.state.accounts.set_factor(&request.requester()?, &visitor, None).await?;
    renewed(&request, &visitor, Success::ok(&Empty {})?).await
}

async fn new_secret(request: AccountRequest) -> Result<Response, Failure> {
    let (visitor, secret) = (visitor(&request).await?, request.state.accounts.new_secret()?);
    let escaped = |byte: u8| match byte.is_ascii_alphanumeric() {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    let name: String = visitor.name().bytes().map(escaped).collect();
    let uri = format!("otpauth://totp/fipple:{name}?secret={secret}&issuer=fipple");
    Ok(Success::ok(&TotpSecret { secret, qr_svg: qr_code(&uri) })?.into_response())
}

async fn enroll(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, visitor) = (&request.state.accounts, visitor(&request).await?);
    let wanted: Enrollment = request.data()?;
    accounts.confirm_password(&visitor, ("current_password", &wanted.current_password)).await?;
    let codes = accounts.enroll(&request.requester()?, &visitor, &wanted).await?;
    renewed(&request, &visitor, Success::ok(&RecoveryCodes { recovery_codes: codes })?).await
}
