//! `/v2/accounts/{account_id}/switches`: the primary and backup server of an account's phones.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::address::is_web_name;
use fipple_base::message;
use fipple_model::{Account, Device, User};
use fipple_pbx::accounts::{Place, Problems, Rejection, Rights};
use fipple_pbx::catalog::choices;
use fipple_pbx::provisioning::dns;
use fipple_pbx::provisioning::servers::{Server, Servers};
use fipple_rest::account::{AccountSwitches, PhoneServer, ZoneServers};
use fipple_rest::operator::PreferredSwitches;
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, Operator};
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use futures_util::future::join_all;
use tokio::time::timeout;

use super::servers;

/// How long a response waits for the catalog to follow a change, which takes about 100 ms.
const CATALOG_WAIT: Duration = Duration::from_secs(5);

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/switches";
    vec![
        account_route(Method::GET, path, AccountAdmin, show, "Get the servers of the phones")
            .parameters(&["SrvDomain"])
            .returns(Data("AccountSwitches")),
        account_route(Method::POST, path, Operator, prefer, "Choose the account's switches")
            .describe("Desk phones follow within an hour. Other phones must be changed by hand.")
            .takes("PreferredSwitches")
            .returns(Data("AccountSwitches")),
    ]
}

async fn show(request: AccountRequest) -> Result<Response, Failure> {
    let (state, account) = (&request.state, request.account());
    let fields = state.accounts.stored(&Rights::All, Place::of_account(account)).await?;
    let wanted = request.parameter("domain").map(|domain| domain.trim_end_matches('.'));
    if wanted.is_some_and(|domain| !is_web_name(domain) || domain.split('.').any(str::is_empty)) {
        let message = "The domain must be a DNS name, such as pbx.example.com.";
        return Err(Failure::new(StatusCode::BAD_REQUEST, "invalid_query", message));
    }
    let preference = state.catalog.preference(account);
    let names = preference.zones_with_switches();
    let mut finding = Vec::new();
    for zone in &names {
        finding.push(servers::find(state, account, &fields, Some(zone)));
    }
    let servers = join_all(finding).await;
    let published = servers.first().and_then(|main| main.srv_domain.as_deref());
    let domain = wanted.or(published).unwrap_or(Account::new(account, &fields).realm());
    let domain = domain.to_ascii_lowercase();
    let outdated = outdated_phones(&request, &names, &servers).await?;
    let zones = names.iter().zip(&servers).zip(outdated).map(|((zone, servers), outdated)| {
        let domain = match preference.is_main(Some(zone)) {
            true => domain.clone(),
            false => format!("{}.{domain}", zone.replace('_', "-")),
        };
        let shown =
            |it: &Server| PhoneServer { switch: it.switch.clone(), address: it.address.clone() };
        ZoneServers {
            zone: (*zone).to_owned(),
            primary: servers.primary.as_ref().map(shown),
            backup: servers.backup.as_ref().map(shown),
            expiry_seconds: servers.expiry_seconds(),
            outdated_phones: outdated,
            dns_records: dns::records(&domain, servers).iter().map(ToString::to_string).collect(),
            domain,
        }
    });
    let shown = AccountSwitches {
        zones: zones.collect(),
        default_zone: servers::default_zone(state, account),
        preferred: state.catalog.now().choices.preferred_by(account).to_vec(),
    };
    Ok(Success::ok(&shown)?.into_response())
}

/// For each zone, the usernames of the phones that lack its backup.
async fn outdated_phones(
    request: &AccountRequest,
    zones: &[&str],
    servers: &[Servers],
) -> Result<Vec<Vec<String>>, Failure> {
    let mut outdated = vec![Vec::new(); zones.len()];
    if servers.iter().all(|servers| servers.backup.is_none()) {
        return Ok(outdated);
    }
    let (accounts, account) = (&request.state.accounts, request.account());
    let users = accounts.all_of(&Rights::All, account, kind("users")?).await?;
    for (id, device) in accounts.all_of(&Rights::All, account, kind("devices")?).await? {
        let phone = Device::new(&id, &device);
        let owner = phone.owner_id().and_then(|owner| users.get(owner));
        let zone = phone.zone(owner.map(|owner| User::new("", owner)));
        let place = zones.iter().position(|it| Some(*it) == zone).unwrap_or(0);
        if servers[place].is_unknown_to(&id, &device) {
            outdated[place].extend(phone.sip_username().map(str::to_owned));
        }
    }
    outdated.iter_mut().for_each(|usernames| usernames.sort());
    Ok(outdated)
}

async fn prefer(request: AccountRequest) -> Result<Response, Failure> {
    let state = &request.state;
    let account = request.account();
    let PreferredSwitches { preferred } = request.data()?;
    state.accounts.stored(&Rights::All, Place::of_account(account)).await?;
    for (place, name) in preferred.iter().enumerate() {
        let why = if state.catalog.now().get(name).is_none() {
            message!("there is no {0}", format!("switch {name:?}: see `fipple switches`"))
        } else if !state.catalog.may_serve(name, account) {
            message!("{0} belongs to an edge that does not keep this account", name)
        } else if preferred[..place].contains(name) {
            format!("{name} is listed twice").into()
        } else {
            continue;
        };
        return Err(Rejection::Invalid(Problems::coded("preferred", "enum", why)).into());
    }
    choices::prefer(&state.documents, account, &preferred).await?;
    let mut switches = state.catalog.watch();
    let followed = switches.wait_for(|all| all.choices.preferred_by(account) == preferred);
    drop(timeout(CATALOG_WAIT, followed).await);
    show(request).await
}
