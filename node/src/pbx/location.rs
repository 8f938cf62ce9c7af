//! Where a phone is: its dispatchable address, and the number that a dispatcher calls back.
//!
//! Only the phone's own account counts. A parent account is in another building, and a user takes
//! no address along to a hot desk.

use fipple_callflow::engine::{Fields, text};
use fipple_callflow::number::{is_possible, normalized};
use fipple_callflow::user_of;
use serde::Serialize;
use serde_json::Value;

use crate::pbx::catalog::preference::zone_of_phone;

/// The field with an account's main address, or with a device's site or own address.
pub(crate) const LOCATION: &str = "emergency_location";

/// The field with an account's other sites, by name.
pub(crate) const SITES: &str = "emergency_sites";

/// The fewest digits of a number that can be called back. Extensions are shorter.
const NUMBER_DIGITS: usize = 7;

/// Where a phone is. What is unknown is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Location {
    pub(crate) site: String,
    /// On one line, with floor and room.
    pub(crate) address: String,
    pub(crate) callback_number: String,
    /// Whether this is the account's main address.
    #[serde(skip)]
    pub(crate) is_main: bool,
}

/// Whether a number is long enough to be reached from the PSTN.
pub(crate) fn is_callable(number: &str, country: &str) -> bool {
    normalized(number, country).bytes().filter(u8::is_ascii_digit).count() >= NUMBER_DIGITS
}

fn object<'a>(fields: &'a Fields, name: &str) -> Option<&'a Fields> {
    fields.get(name)?.as_object()
}

fn filled<'a>(fields: &'a Fields, name: &str) -> Option<&'a str> {
    Some(text(fields, name)).filter(|text| !text.trim().is_empty())
}

fn has_street(address: &&Fields) -> bool {
    filled(address, "street_address").is_some()
}

/// The site that a device names, or else the one that is named after its zone.
fn site_of<'a>(device: &'a Fields, owner: Option<&'a Fields>, account: &Fields) -> Option<&'a str> {
    let own = object(device, LOCATION);
    let owner = owner.filter(|_| user_of(device) == text(device, "owner_id"));
    let is_site = |zone: &&str| object(account, SITES).is_some_and(|all| all.contains_key(*zone));
    let zone = zone_of_phone(device, owner).filter(is_site);
    own.and_then(|own| filled(own, "site")).or(zone).filter(|_| own.filter(has_street).is_none())
}

/// The address that a device was given: its site's, or its own.
fn assigned<'a>(device: &'a Fields, site: Option<&str>, account: &'a Fields) -> Option<&'a Fields> {
    match site {
        Some(site) => object(object(account, SITES)?, site),
        None => object(device, LOCATION).filter(has_street),
    }
}

fn caller_id<'a>(fields: &'a Fields, which: &str) -> Option<&'a str> {
    filled(object(object(fields, "caller_id")?, which)?, "number")
}

fn callback_in(address: Option<&Fields>) -> Option<&str> {
    filled(address?, "callback_number")
}

/// The caller ID of a phone's emergency calls. Carriers look up the address by it.
pub(crate) fn callback_number(
    device: &Fields,
    owner: Option<&Fields>,
    account: &Fields,
) -> Option<String> {
    let mut levels = [Some(device), owner, Some(account)].into_iter().flatten();
    callback_in(object(device, LOCATION))
        .or_else(|| callback_in(assigned(device, site_of(device, owner, account), account)))
        .or_else(|| caller_id(device, "emergency"))
        .or_else(|| caller_id(owner?, "emergency"))
        .or_else(|| callback_in(object(account, LOCATION)))
        .or_else(|| caller_id(account, "emergency"))
        .or_else(|| levels.find_map(|fields| caller_id(fields, "external")))
        .map(str::to_owned)
}

/// Where a phone is whose callback number is `number`, in E.164. `e911` is that field of the
/// number's document.
pub(crate) fn locate(
    device: &Fields,
    owner: Option<&Fields>,
    account: &Fields,
    number: &str,
    e911: Option<&Fields>,
) -> Location {
    let own = object(device, LOCATION);
    let main = object(account, LOCATION).filter(has_street).map(|main| ("", main));
    let site = site_of(device, owner, account);
    let found = match (site, assigned(device, site, account)) {
        (site, Some(address)) => Some((site.unwrap_or_default(), address)),
        // The site was deleted. No address is better than the wrong one.
        (Some(_), None) => None,
        (None, None) => {
            let sites = object(account, SITES).into_iter().flatten();
            let sites = sites.filter_map(|(name, site)| Some((name.as_str(), site.as_object()?)));
            let mut all = main.into_iter().chain(sites);
            all.find(|(_, address)| text(address, "callback_number") == number)
                .or(e911.filter(has_street).map(|address| ("", address)))
                .or(main)
        }
    };
    let room = own.and_then(|own| filled(own, "extended_address"));
    Location {
        site: found.map(|(site, _)| site.to_owned()).unwrap_or_default(),
        address: found.map(|(_, address)| one_line(address, room)).unwrap_or_default(),
        callback_number: number.to_owned(),
        is_main: found == main,
    }
}

fn one_line(address: &Fields, room: Option<&str>) -> String {
    let [street, floor, city, region, code] =
        ["street_address", "extended_address", "locality", "region", "postal_code"]
            .map(|name| filled(address, name));
    let parts = [street, floor, room.filter(|_| room != floor), city, region, code];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// The callback numbers of an account's main address and sites.
pub(crate) fn callback_numbers(account: &Fields) -> Vec<&str> {
    let sites = object(account, SITES).into_iter().flat_map(Fields::values);
    sites.chain(account.get(LOCATION)).filter_map(|it| callback_in(it.as_object())).collect()
}

/// Rewrites the callback numbers of an account or device in E.164.
pub(crate) fn normalize(fields: &mut Fields, country: &str) {
    let rewrite = |address: &mut Value| {
        if let Some(Value::String(number)) = address.get_mut("callback_number") {
            *number = normalized(number, country);
        }
    };
    fields.get_mut(LOCATION).into_iter().for_each(rewrite);
    let sites = fields.get_mut(SITES).and_then(Value::as_object_mut);
    sites.into_iter().flat_map(Fields::values_mut).for_each(rewrite);
}

/// The field that makes a changed address unusable, and why.
pub(crate) fn problem(before: &Value, after: &Value) -> Option<(String, &'static str)> {
    let sites = after[SITES].as_object().into_iter().flatten();
    let sites = sites.map(|(name, new)| (format!("{SITES}.{name}"), &before[SITES][name], new));
    let all = sites.chain([(LOCATION.to_owned(), &before[LOCATION], &after[LOCATION])]);
    all.filter(|(_, old, new)| old != new).find_map(|(path, _, new)| {
        let (field, why) = address_problem(new.as_object()?, path != LOCATION)?;
        Some((format!("{path}.{field}"), why))
    })
}

fn address_problem(address: &Fields, is_site: bool) -> Option<(&'static str, &'static str)> {
    let has = |name: &str| filled(address, name).is_some();
    if has("callback_number") && !is_possible(text(address, "callback_number")) {
        return Some(("callback_number", "is not a valid phone number: check its digits"));
    }
    if !is_site && !["street_address", "locality", "region", "postal_code"].into_iter().any(has) {
        return None;
    }
    if has("site") {
        return Some(("site", "a phone has either a site or its own address"));
    }
    let missing = ["street_address", "locality", "callback_number"].into_iter().find(|it| !has(it));
    Some((missing?, "an address needs a street, a city and a callback number"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn address(street: &str, number: &str) -> Value {
        json!({ "street_address": street, "locality": "Chicago", "callback_number": number })
    }

    fn place(device: &Value, account: &Value) -> String {
        let [device, account] = [device, account].map(|it| it.as_object().unwrap());
        let number = callback_number(device, None, account).unwrap_or_default();
        let e911 = address("9 Kazoo St", "");
        let found =
            locate(device, None, account, &number, e911.as_object().filter(|_| number == "+19"));
        format!("{} {}", found.callback_number, found.address)
    }

    #[test]
    fn the_address_and_the_callback_number_belong_together() {
        let shows = |number: &str| json!({ "caller_id": { "emergency": { "number": number } } });
        let account = json!({
            LOCATION: address("1 Main St", "+11"), SITES: { "Shop": address("2 Oak St", "+12") },
        });
        for (device, expected) in [
            (json!({ "caller_id": { "external": { "number": "+15" } } }), "+11 1 Main St, Chicago"),
            (
                json!({ LOCATION: { "site": "Shop", "extended_address": "Room 4" } }),
                "+12 2 Oak St, Room 4, Chicago",
            ),
            (json!({ LOCATION: address("3 Elm St", "+13") }), "+13 3 Elm St, Chicago"),
            (json!({ LOCATION: { "site": "Deleted" } }), "+11 "),
            (json!({ "zone": "Shop" }), "+12 2 Oak St, Chicago"),
            (shows("+12"), "+12 2 Oak St, Chicago"),
            (shows("+19"), "+19 9 Kazoo St, Chicago"),
        ] {
            assert_eq!(place(&device, &account), expected, "{device}");
        }
        assert_eq!(place(&json!({}), &shows("+19")), "+19 9 Kazoo St, Chicago");
    }

    #[test]
    fn an_incomplete_address_is_refused() {
        let wrong = |after: Value| problem(&json!({}), &after).unwrap_or_default().0;
        assert_eq!(wrong(json!({ LOCATION: address("1 Main St", "+13125550100") })), "");
        assert_eq!(wrong(json!({ LOCATION: { "extended_address": "Room 4" } })), "");
        assert_eq!(wrong(json!({ SITES: { "Shop": {} } })), "emergency_sites.Shop.street_address");
        for number in ["", "101", "+1312555${x}", "+1219555019", "+4402079460100", "+15550199"] {
            let field = wrong(json!({ LOCATION: address("1 Main St", number) }));
            assert_eq!(field, "emergency_location.callback_number");
        }
    }
}
