//! The emergency path of a dry run. The switch routes these calls, so it has to be asked.

use fipple_base::Error;
use fipple_callflow::number::without_end_key;
use fipple_model::{Device, Party, no_fields};
use fipple_pbx::carriers::emergency::{Route, Site, standard_test_number};
use fipple_pbx::catalog::preference::zone_of;
use fipple_pbx::emergency_numbers::{EVERYWHERE, country, may_be_emergency, ranges};
use fipple_services::notices::Notices;
use fipple_services::runtime::state::ApiState;
use fipple_store::documents::database_of;

use super::caller::Caller;

/// How many switches are asked, each with a timeout: a phone's own, and a backup.
const SWITCHES_ASKED: usize = 2;

/// The name and emergency settings of a switch: the given one, or else the caller's.
pub(super) async fn site(
    state: &ApiState,
    account: &str,
    caller: &Caller,
    switch: Option<&str>,
) -> Option<(String, Site)> {
    let preference = state.catalog.preference(account);
    let zone =
        zone_of(&state.documents, &database_of(account), Device::new("", &caller.device)).await;
    let preferred = preference.order(zone.unwrap_or_default().as_deref());
    let own = switch.or(Device::new("", &caller.device).last_switch());
    let others = preferred.iter().map(|it| it.name.as_str()).filter(|it| Some(*it) != own);
    let switches: Vec<_> = own.into_iter().chain(others).take(SWITCHES_ASKED).collect();
    for switch in switches {
        if let Some(site) = state.services.find::<Notices>()?.site(switch).await {
            return Some((switch.to_owned(), site));
        }
    }
    None
}

/// Whether the switch puts a number on the emergency path before any callflow sees it.
pub(super) async fn is_intercepted(
    state: &ApiState,
    account: &str,
    caller: &Caller,
    site: Option<&Site>,
    number: &str,
) -> Result<bool, Error> {
    if EVERYWHERE.contains(&number) || site.is_some_and(|site| site.takes(number)) {
        return Ok(true);
    }
    let country = country(&caller.account);
    let is_national =
        may_be_emergency(number, &country) || standard_test_number(&country) == Some(number);
    let bare = without_end_key(number);
    let has = |number| state.accounts.has_callflow(account, number);
    Ok(is_national
        && !has(number).await?
        && !has(bare).await?
        && !ranges(&state.documents, account, &country).await?.takes_alias(bare))
}

pub(super) fn is_test(caller: &Caller, site: &Site, number: &str) -> bool {
    [site.test_number.as_deref(), standard_test_number(&country(&caller.account))]
        .contains(&Some(number))
}

/// The gateways that the switch would try, in order.
pub(super) async fn routes(
    state: &ApiState,
    account: &str,
    caller: &Caller,
    site: &Site,
) -> Result<Vec<Route>, Error> {
    // `emergency_routes` adds the account's gateway.
    let own = Party::of(&caller.device, Some(&caller.user), no_fields()).emergency_gateway();
    state.router.carriers.emergency_routes(site, account, own).await
}
