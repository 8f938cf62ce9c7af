//! Where phones are registered, or why they are not.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use fipple_model::{Device, Party, Summary, is_enabled};
use fipple_pbx::accounts::types::type_of_collection;
use fipple_pbx::accounts::{Below, Query, Rejection, Rights};
use fipple_pbx::directory::{
    notes_command, read_notes, read_unknown_logins, unknown_logins_command,
};
use fipple_rest::account::{DeviceStatus, Phone, PhoneListing, RefusedLogin};
use fipple_services::runtime::broadcast::ask_all;
use fipple_services::runtime::http::lists::Paging;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::query::Parameters;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::state::ApiState;
use fipple_store::documents::database_of;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::registered::{all_rows, ask_about};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/v2/phones", list, "List the phones of all accounts")
            .describe("`refused_logins` beside `data` lists logins that match no phone.")
            .parameters(&["RecordAccount"])
            .paged_by(Paging::AfterOnly)
            .returns(List("Phone"))
            .errors(&[400, 404]),
    ]
}

/// How many accounts are on a page of `/v2/phones`. Each page asks the switches for all phones.
const PAGE_ACCOUNTS: usize = 2_000;

/// How many accounts are read at a time. This leaves the disk and the switches room for calls.
const ACCOUNTS_AT_ONCE: usize = 16;

/// The reason if the device, its current user or the account is disabled.
const DISABLED: &str = "disabled";

/// Why a phone is not registered.
#[derive(Clone, Copy)]
struct Absence {
    reason: &'static str,
    since_ms: Option<u64>,
}

fn status(
    device_id: String,
    switch: Option<String>,
    address: Option<String>,
    absence: Option<Absence>,
) -> DeviceStatus {
    let (reason, since_ms) = absence.map(|it| (it.reason.to_owned(), it.since_ms)).unzip();
    DeviceStatus { device_id, registered: absence.is_none(), switch, address, reason, since_ms }
}

/// Where a phone has registered.
#[derive(Clone)]
struct Binding {
    switch: String,
    address: String,
    /// Why calls do not reach it there.
    absence: Option<Absence>,
}

/// What the switches say about phones.
pub(crate) struct Registrations {
    /// By account and device.
    found: BTreeMap<(String, String), Vec<Binding>>,
    /// The switches that have answered.
    answered: Vec<String>,
}

impl Registrations {
    /// Asks each switch once, about one account or about all.
    pub(crate) async fn ask(state: &ApiState, account: Option<&str>) -> Self {
        let (mut found, mut answered) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
        let mut reports = state.health.reports().await;
        for (switch, answer) in ask_about(state, account).await {
            let Some(Ok(answer)) = answer else { continue };
            let report = reports.remove(&switch).unwrap_or_default();
            let unreachable = state.health.unreachable(&switch, &report).await;
            for (phone, row) in all_rows(&answer) {
                let address = format!("{}:{}", row.network_ip, row.network_port);
                let since_ms = unreachable.get(&row.reg_user).copied();
                let absence = match report.serves_phones() {
                    true => since_ms.map(|_| Absence { reason: "unreachable", since_ms }),
                    false => Some(Absence { reason: "sip_down", since_ms: None }),
                };
                found.entry(phone).or_default().push(Binding {
                    switch: switch.clone(),
                    address,
                    absence,
                });
            }
            answered.push(switch);
        }
        Self { found, answered }
    }

    pub(crate) fn is_reachable(&self, account: &str, device: &str) -> bool {
        let bindings = self.found.get(&(account.to_owned(), device.to_owned()));
        bindings.into_iter().flatten().any(|binding| binding.absence.is_none())
    }

    /// The states of an account's devices, in their order.
    pub(crate) async fn states(
        &self,
        state: &ApiState,
        account: &str,
        devices: &BTreeMap<String, Map<String, Value>>,
    ) -> Vec<DeviceStatus> {
        let place = |id: &String| self.found.get(&(account.to_owned(), id.clone()));
        let mut notes = Vec::new();
        if devices.keys().any(|id| place(id).is_none()) {
            let answers = ask_all(state, &notes_command(account)).await.into_values();
            notes.extend(answers.flatten().flatten().map(|answer| read_notes(account, &answer)));
        }
        let state_of = |(id, device): (&String, &Map<String, Value>)| {
            let device_id = id.clone();
            // A phone may be registered with its backup too, or have left a dead registration.
            let order = Device::new(id, device).switches();
            let rings_at = place(id).into_iter().flatten().rev().min_by_key(|it| {
                let rank = order.iter().position(|switch| *switch == it.switch);
                (it.absence.is_some(), rank.unwrap_or(usize::MAX))
            });
            if let Some(Binding { switch, address, absence }) = rings_at.cloned() {
                return status(device_id, Some(switch), Some(address), absence);
            }
            let last = notes.iter().filter_map(|notes| notes.get(id)).max_by_key(|note| note.at_ms);
            let switch = Device::new(id, device).last_switch().map(str::to_owned);
            let reason = match (&switch, last) {
                (Some(switch), _) if !self.answered.contains(switch) => "switch_unreachable",
                (_, Some(note)) => note.reason.word(),
                (_, None) => "never_registered",
            };
            let absence = Some(Absence { reason, since_ms: last.map(|note| note.at_ms) });
            let address = last.map(|note| note.address.clone());
            status(device_id, switch, address, absence)
        };
        let mut states: Vec<_> = devices.iter().map(state_of).collect();
        let database = database_of(account);
        let account = state.document(&database, account).await;
        for (phone, device) in states.iter_mut().zip(devices.values()) {
            let lost = state.documents.lost_values(&database, &phone.device_id).await;
            let has_conflict = lost.iter().flatten().any(|(index, _)| *index == "sip_username");
            let user = match Device::new("", device).user_id() {
                Some(user) => Some(state.document(&database, user).await),
                None => None,
            };
            overrule(phone, Party::of(device, user.as_ref(), &account), has_conflict);
        }
        states
    }
}

/// Replaces what the switches have seen with a cause that only the documents show.
fn overrule(phone: &mut DeviceStatus, party: Party<'_>, has_conflict: bool) {
    if !party.is_enabled() {
        // A suspended account's phone stays registered for an emergency callback.
        phone.reason = (!phone.registered).then(|| DISABLED.to_owned());
    } else if has_conflict {
        phone.registered = false;
        phone.reason = Some("username_conflict".to_owned());
        phone.since_ms = Some(None);
    }
}

/// The unknown logins that the switches have refused lately: in an account's realm, or in the
/// realms that no account has.
pub(crate) async fn unknown_logins(state: &ApiState, account: Option<&str>) -> Vec<RefusedLogin> {
    let answers = ask_all(state, &unknown_logins_command(account)).await.into_values();
    answers.flatten().flatten().flat_map(|answer| read_unknown_logins(account, &answer)).collect()
}

/// Selects phones.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PhoneFilter {
    account: Option<String>,
    /// `next` of the previous page.
    after: Option<String>,
}

/// `GET /v2/phones`
pub(crate) async fn list(
    State(state): State<Arc<ApiState>>,
    Parameters(PhoneFilter { account, after }): Parameters<PhoneFilter>,
) -> Result<Success, Failure> {
    let size = if account.is_some() { 1 } else { PAGE_ACCOUNTS };
    let mut query = Query::first(size);
    query.start_key = account.clone().or(after);
    let page = state.accounts.accounts(Below::Everything, &query).await?;
    if let Some(id) = &account
        && page.entries.first().is_none_or(|found| Summary::of(found).id() != id)
    {
        return Err(Rejection::Unknown(format!("account {id:?}")).into());
    }
    let registrations = Registrations::ask(&state, account.as_deref()).await;
    let phones = page.entries.into_iter().map(|account| phones_of(&state, &registrations, account));
    let phones: Vec<_> = stream::iter(phones).buffered(ACCOUNTS_AT_ONCE).try_concat().await?;
    let mut refused = unknown_logins(&state, None).await;
    if account.is_some() {
        refused.extend(unknown_logins(&state, account.as_deref()).await);
    }
    let success = Success::ok(&phones)?.beside(json!(PhoneListing { refused_logins: refused }));
    Ok(success.next(page.next_start_key.filter(|_| account.is_none())))
}

async fn phones_of(
    state: &ApiState,
    registrations: &Registrations,
    account: Value,
) -> Result<Vec<Phone>, Failure> {
    let account = Summary::of(&account);
    let id = account.id();
    let kind = type_of_collection("devices").ok_or(Rejection::Unknown("devices".to_owned()))?;
    let devices = state.accounts.all_of(&Rights::All, id, kind).await?;
    let states = registrations.states(state, id, &devices).await;
    let named = |name: &str| (!name.is_empty()).then(|| name.to_owned());
    let phone = |(fields, status)| {
        let DeviceStatus { device_id, registered, switch, address, reason, since_ms } = status;
        let device = Device::new(&device_id, fields);
        Phone {
            account_id: id.to_owned(),
            account: named(account.name()),
            realm: account.realm().map(str::to_owned),
            name: named(device.name()),
            username: device.sip_username().map(str::to_owned),
            enabled: is_enabled(fields) && reason.as_deref() != Some(DISABLED),
            device_id,
            registered,
            switch,
            address,
            reason,
            since_ms,
        }
    };
    Ok(devices.values().zip(states).map(phone).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_phone_is_disabled_with_its_user_or_account() {
        for level in 0..3 {
            let mut all = [Map::new(), Map::new(), Map::new()];
            let absence = Absence { reason: "silent", since_ms: None };
            let mut phone = status("desk".into(), None, None, Some(absence));
            overrule(&mut phone, Party::of(&all[0], Some(&all[1]), &all[2]), false);
            assert_eq!(phone.reason.as_deref(), Some("silent"));
            all[level].insert("enabled".into(), json!("false"));
            overrule(&mut phone, Party::of(&all[0], Some(&all[1]), &all[2]), true);
            assert_eq!(phone.reason.as_deref(), Some(DISABLED));
        }
    }
}
