//! Validates emergency addresses. Which one applies to a phone is up to [`Party::location`].

use fipple_callflow::number::{is_possible, normalized};
use fipple_model::{Address, Fields, Party};
use serde_json::Value;

/// The field with an account's main address, or with a device's site or own address.
pub const LOCATION: &str = "emergency_location";

/// The field with an account's other sites, by name.
pub const SITES: &str = "emergency_sites";

/// The fewest digits of a number that can be called back. Extensions are shorter.
const NUMBER_DIGITS: usize = 7;

/// Where a phone is. What is unknown is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Location {
    pub site: String,
    /// On one line, with floor and room.
    pub address: String,
    pub callback_number: String,
    /// Whether this is the account's main address.
    pub is_main: bool,
}

/// Whether a number is long enough to be reached from the PSTN.
pub fn is_callable(number: &str, country: &str) -> bool {
    normalized(number, country).bytes().filter(u8::is_ascii_digit).count() >= NUMBER_DIGITS
}

/// Where a phone is whose callback number is `number`, in E.164. `e911` is that field of the
/// number's document.
pub fn locate<'a>(phone: Party<'a>, number: &str, e911: Option<Address<'a>>) -> Location {
    let found = phone.location(number, e911);
    Location {
        site: found.site.to_owned(),
        address: found.address,
        callback_number: number.to_owned(),
        is_main: found.is_main,
    }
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
        let (field, why) = address_problem(Address(new.as_object()?), path != LOCATION)?;
        Some((format!("{path}.{field}"), why))
    })
}

fn address_problem(address: Address<'_>, is_site: bool) -> Option<(&'static str, &'static str)> {
    let has = |text: &str| !text.trim().is_empty();
    let (street, city) = (address.street(), address.locality());
    let number = address.callback_number().unwrap_or_default();
    if has(number) && !is_possible(number) {
        return Some(("callback_number", "is not a valid phone number: check its digits"));
    }
    if !is_site && ![street, city, address.region(), address.postal_code()].into_iter().any(has) {
        return None;
    }
    if address.site().is_some_and(has) {
        return Some(("site", "a phone has either a site or its own address"));
    }
    let required = [("street_address", street), ("locality", city), ("callback_number", number)];
    let (missing, _) = required.into_iter().find(|(_, text)| !has(text))?;
    Some((missing, "an address needs a street, a city and a callback number"))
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
        let phone = Party::of(device, None, account);
        let number = phone.callback_number().unwrap_or_default();
        let e911 = address("9 Kazoo St", "");
        let found = locate(phone, number, (number == "+19").then(|| Address::of(&e911)));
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
