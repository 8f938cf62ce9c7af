//! Where the phones of an account are registered, in the form of Kazoo's Crossbar.

use std::collections::BTreeMap;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_model::{Account, Device, Fields};
use fipple_pbx::accounts::Rejection;
use fipple_pbx::directory::{log_out, read_configuration};
use fipple_rest::crossbar::{Count, Registration};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::ask_attached;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser};
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};
use serde_json::{Map, json};

use super::below;
use crate::phones::registered::registered;
use crate::phones::states::Registrations;

pub(crate) type Devices = BTreeMap<String, Fields>;

/// What the `{id}` in a path stands for, where users and devices have the same routes.
#[derive(Clone, Copy)]
pub(super) enum Owner {
    User,
    Device,
}

impl Owner {
    pub(super) fn collection(self) -> &'static str {
        match self {
            Self::User => "users",
            Self::Device => "devices",
        }
    }
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::GET,
            &below("registrations"),
            AccountAdmin,
            list,
            "List the phones that are registered",
        )
        .returns(List("Registration"))
        .errors(&[503]),
        account_route(
            Method::GET,
            &below("registrations/count"),
            AccountAdmin,
            count,
            "Count the phones that are registered",
        )
        .does(Action::ReadSettings)
        .returns(Data("Count"))
        .errors(&[503]),
        account_route(
            Method::DELETE,
            &below("registrations"),
            AccountAdmin,
            remove,
            "Log out all phones, which then register again",
        )
        .returns(Data("Empty"))
        .errors(&[503]),
        account_route(
            Method::DELETE,
            &below("registrations/{username}"),
            AccountAdmin,
            remove,
            "Log out a phone, which then registers again",
        )
        .returns(Data("Empty"))
        .errors(&[503]),
        account_route(
            Method::POST,
            &below("devices/{id}/sync"),
            AccountAdmin,
            sync,
            "Tell a phone to read its configuration again",
        )
        .describe("Many phones restart then.")
        .returns(Data("Empty"))
        .errors(&[503]),
        account_route(
            Method::GET,
            &below("devices/status"),
            AccountUser,
            status,
            "List the phones that are registered, and where",
        )
        .does(Action::ReadSettings)
        .describe("With `with_unregistered=true`, it also says why each other phone is not.")
        .returns(List("DeviceStatus")),
    ]
}

/// The devices of the account that the caller may see, by their IDs.
pub(crate) async fn devices(request: &AccountRequest) -> Result<Devices, Failure> {
    let accounts = &request.state.accounts;
    Ok(accounts.all_of(request.rights()?, request.account(), kind("devices")?).await?)
}

/// A user's own devices, whoever is hot desking there.
pub(super) fn owned_by<'a>(
    devices: &'a Devices,
    user: &'a str,
) -> impl Iterator<Item = Device<'a>> {
    let all = devices.iter().map(|(id, fields)| Device::new(id, fields));
    all.filter(move |device| device.owner_id() == Some(user))
}

/// `GET /v2/accounts/{account_id}/registrations`
async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let (registered, devices) = (registered(&request).await?, devices(&request).await?);
    let accounts = &request.state.accounts;
    let account = accounts.account(request.account()).await?;
    let account = account.map(|entry| entry.fields()).unwrap_or_default();
    let account = Account::new(request.account(), &account);
    let realm = account.realm();
    let now_s = request.state.host.clock.unix_ms() / 1_000;
    let shown = registered.iter().filter_map(|(id, row)| {
        let device = Device::new(id, devices.get(id)?);
        let user = device.sip_username().unwrap_or_default();
        let expires_s = row.expires.parse::<u64>().unwrap_or_default();
        Some(Registration {
            account_name: account.name(),
            account_realm: realm,
            authorizing_id: id,
            authorizing_type: "device",
            call_id: &row.token,
            contact: row.url.strip_prefix("sofia/internal/").unwrap_or(&row.url),
            contact_ip: &row.network_ip,
            contact_port: &row.network_port,
            event_timestamp: now_s + GREGORIAN_1970_S,
            expires: expires_s.saturating_sub(now_s),
            from_host: realm,
            from_user: user,
            network_ip: &row.network_ip,
            network_port: &row.network_port,
            owner_id: device.owner_id().unwrap_or_default(),
            realm,
            to_host: realm,
            to_user: user,
            username: user,
        })
    });
    let shown: Vec<_> = shown.collect();
    Ok(Success::ok(&shown)?.into_response())
}

/// `GET /v2/accounts/{account_id}/registrations/count`
async fn count(request: AccountRequest) -> Result<Response, Failure> {
    let count = Some(registered(&request).await?.len());
    Ok(Success::ok(&Count { count, by_name: Map::new() })?.into_response())
}

/// `DELETE /v2/accounts/{account_id}/registrations`, for all phones or for one with this username.
async fn remove(request: AccountRequest) -> Result<Response, Failure> {
    let (registered, devices) = (registered(&request).await?, devices(&request).await?);
    let wanted = request.optional_param("username");
    let is_wanted = |id: &String| match wanted {
        Some(wanted) => {
            let login = devices.get(id).and_then(|device| Device::new(id, device).sip_username());
            login.is_some_and(|login| login.eq_ignore_ascii_case(wanted))
        }
        None => true,
    };
    let found: Vec<_> = registered.into_iter().map(|(id, _)| id).filter(is_wanted).collect();
    if let Some(wanted) = wanted.filter(|_| found.is_empty()) {
        return Err(Rejection::Unknown(format!("registration of {wanted:?}")).into());
    }
    for command in found.iter().flat_map(|id| log_out(request.account(), id)) {
        ask_attached(&request.state, &command).await?;
    }
    Ok(Success::ok(&json!({}))?.into_response())
}

/// `POST /v2/accounts/{account_id}/devices/{id}/sync`
async fn sync(request: AccountRequest) -> Result<Response, Failure> {
    let place = request.place(kind("devices")?);
    request.state.accounts.read(request.rights()?, place).await?;
    let unable = || Rejection::Unknown(format!("phone {:?} that can register", place.id));
    let commands = read_configuration(place.account, place.id);
    if commands.is_empty() {
        return Err(unable().into());
    }
    for command in commands {
        ask_attached(&request.state, &command).await?;
    }
    Ok(Success::ok(&json!({}))?.into_response())
}

/// `GET /v2/accounts/{account_id}/devices/status`
async fn status(request: AccountRequest) -> Result<Response, Failure> {
    let (state, devices) = (&request.state, devices(&request).await?);
    let registrations = Registrations::ask(state, Some(request.account())).await;
    let mut states = registrations.states(state, request.account(), &devices).await;
    // Programs for Kazoo only look who is in the list.
    let wants_all = request.parameter("with_unregistered") == Some("true");
    states.retain(|phone| phone.registered || wants_all);
    Ok(Success::ok(&states)?.into_response())
}
