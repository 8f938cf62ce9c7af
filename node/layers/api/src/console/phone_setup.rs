//! What people need to set up a phone: its settings, and a QR code for Linphone.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::Error;
use fipple_pbx::provisioning::{Placement, linphone};
use fipple_rest::account::PhoneSettings;
use fipple_services::https::listener;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::http::route::Content::Other;
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::http::server::Peer;
use fipple_services::runtime::state::ApiState;
use qrcode::QrCode;
use qrcode::render::svg;

use crate::phones::servers;

pub(super) fn routes() -> Vec<Route> {
    let path = "/provision/{account}/{key}/linphone.xml";
    vec![
        route(Method::GET, path, file, "Get the configuration of Linphone")
            .describe("Needs HTTPS. The link is in the settings of a new phone.")
            .open()
            .returns(Other)
            .errors(&[404]),
    ]
}

fn now_s(state: &ApiState) -> u64 {
    state.host.clock.unix_ms() / 1_000
}

/// As SVG; none if the text is too long for one.
pub(super) fn qr_code(text: &str) -> Option<String> {
    Some(QrCode::new(text).ok()?.render::<svg::Color<'_>>().build())
}

/// The settings of a phone that has just got its password. The link needs HTTPS, because it leads
/// to that password.
pub(super) async fn settings(
    request: &AccountRequest,
    account: &str,
    phone: &str,
) -> Result<PhoneSettings, Failure> {
    let state = &request.state;
    let login = state.accounts.phone_login(account, phone).await?;
    let browser = Some(request.browser()).filter(|browser| browser.is_encrypted);
    let origin = listener::url(state).or_else(|| browser?.origin());
    let key = linphone::key(&login, now_s(state));
    let link = origin.map(|origin| format!("{origin}/provision/{account}/{key}/linphone.xml"));
    let qr_svg = link.as_deref().and_then(qr_code);
    let Placement { account: fields, zone, .. } =
        state.phones.provisioning.placement(account, phone).await?;
    let servers = servers::find(state, account, &fields, zone.as_deref()).await;
    let (primary, backup) = (servers.primary.as_ref(), servers.backup.as_ref());
    Ok(PhoneSettings {
        id: login.id,
        name: login.name,
        username: login.username,
        password: login.password,
        realm: login.realm,
        server: primary.map(|it| it.address.clone()),
        local_server: primary.and_then(|it| it.local.clone()),
        public_server: primary.and_then(|it| it.public.clone()),
        backup_server: backup.map(|it| it.address.clone()),
        local_backup_server: backup.and_then(|it| it.local.clone()),
        public_backup_server: backup.and_then(|it| it.public.clone()),
        expiry_seconds: servers.expiry_seconds(),
        srv_domain: servers.srv_domain,
        link,
        qr_svg,
    })
}

/// `GET /provision/{account}/{key}/linphone.xml`
async fn file(
    State(state): State<Arc<ApiState>>,
    Extension(peer): Extension<Peer>,
    Path((account, key)): Path<(String, String)>,
) -> Result<Response, Failure> {
    // A wrong guess reveals nothing.
    let message = "This link has ended, or it is not on HTTPS. Set the phone up again.";
    let unknown = || Failure::new(StatusCode::NOT_FOUND, "unknown_document", message);
    let device = linphone::device_in(&key).filter(|_| peer.is_encrypted).ok_or_else(unknown)?;
    let login = match state.accounts.phone_login(&account, device).await {
        Ok(login) if linphone::is_valid(&key, &login, now_s(&state)) => login,
        Err(error @ Error::SecretsLocked) => return Err(error.into()),
        _ => return Err(unknown()),
    };
    let headers = [(CONTENT_TYPE, "application/xml"), (CACHE_CONTROL, "no-store")];
    let placement = state.phones.provisioning.placement(&account, device).await?;
    let transport = servers::transport(&state, &account, placement).await?;
    Ok((headers, linphone::configuration(&login, &transport)).into_response())
}
