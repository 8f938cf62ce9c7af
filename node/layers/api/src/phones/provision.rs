//! Gives desk phones their configuration, and admins the phones' admin passwords.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::http::header::{CONTENT_TYPE, USER_AGENT};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::Rejection;
use fipple_pbx::accounts::types::type_of_collection;
use fipple_pbx::provisioning::FileRequest;
use fipple_rest::console::AdminPassword;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::{Data, Other};
use fipple_services::runtime::http::route::{Route, account_route, route};
use fipple_services::runtime::http::server::Peer;
use fipple_services::runtime::state::ApiState;

use super::servers;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(
            Method::GET,
            "/provision/{account}/{key}/{file}",
            file,
            "Get the configuration of a desk phone",
        )
        .describe("Needs HTTPS. `key` is the account's key for new phones, or the phone's own.")
        .open()
        .returns(Other)
        .errors(&[403, 404, 503]),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/devices/{id}/admin_password",
            AccountAdmin,
            admin_password,
            "Get a desk phone's admin password",
        )
        .returns(Data("AdminPassword")),
    ]
}

async fn admin_password(request: AccountRequest) -> Result<Response, Failure> {
    let (state, kind) =
        (&request.state, type_of_collection("devices").ok_or(Rejection::Forbidden)?);
    let device = state.accounts.stored(request.rights()?, request.place(kind)).await?;
    let password = state.phones.provisioning.admin_password(request.account(), &device).await?;
    Ok(Success::ok(&AdminPassword { password })?.into_response())
}

/// `GET /provision/{account}/{key}/{file}`
async fn file(
    State(state): State<Arc<ApiState>>,
    Extension(peer): Extension<Peer>,
    Path((account, key, name)): Path<(String, String, String)>,
    headers: HeaderMap,
) -> Response {
    // A proxy on this machine may have spoken HTTPS with the phone.
    if !peer.is_encrypted && !peer.address.ip().is_loopback() {
        let advice = "use https: the configuration has a password\n";
        return (StatusCode::FORBIDDEN, advice).into_response();
    }
    let agent = headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
    let address = peer.address.ip().to_string();
    let request = FileRequest { account: &account, key: &key, file: &name, agent, address };
    let transport = |placement| servers::transport(&state, &account, placement);
    match state.phones.provisioning.file(&request, transport).await {
        Ok(Some(file)) => ([(CONTENT_TYPE, file.content_type)], file.text).into_response(),
        // A wrong guess reveals nothing.
        Ok(None) => StatusCode::NOT_FOUND.into_response(),
        Err(error) => {
            tracing::warn!(%error, %account, "cannot configure a phone");
            StatusCode::SERVICE_UNAVAILABLE.into_response()
        }
    }
}
