//! The settings that a new switch starts with. They are copied once.

use std::net::IpAddr;

use fipple_base::{Error, own_addresses};
use fipple_pbx::catalog::{Listed, Switches};
use fipple_store::documents::Documents;
use serde_json::{Map, Value};

use super::document::{self, Place};
use super::settings::{ADDRESSES, Choice, PhoneAddress, Settings, addresses_in};

/// What holds at any site.
const OF_CLUSTER: [&str; 10] = [
    "call_recovery",
    "codecs",
    "emergency_numbers",
    "local_networks",
    "log_level",
    "prack",
    "restart_hour",
    "sip_capture",
    "stun_server",
    "tls",
];

/// What holds within a zone.
const OF_ZONE: [&str; 2] = ["carrier_networks", "proxies"];

/// The changes that give a new switch the settings of its predecessor with the same name, or else
/// of the first switch in its zone or its cluster.
pub(super) async fn changes(
    documents: &Documents,
    switches: &Switches,
    new: &Listed,
) -> Result<Map<String, Value>, Error> {
    if let Some(before) = document::chosen(documents, Place::of(new)).await? {
        let reset = ADDRESSES.map(|name| (name.to_owned(), Value::Null));
        let changes = reset.into_iter().chain(shared(before.clone(), true));
        let own = own_addresses::ips()?;
        let stays = |name: &str| before.get(name).is_some_and(|value| is_here(value, &own));
        return Ok(changes.filter(|(name, _)| !stays(name)).collect());
    }
    // An edge must not choose whose calls a switch elsewhere accepts.
    let is_trusted = |it: &&Listed| it.edge.is_none() || new.edge.is_some() && it.zone == new.zone;
    let others = switches.iter().filter(|it| it.home().is_some() && it.name != new.name);
    let first = others.filter(is_trusted).min_by_key(|it| (it.zone != new.zone, it.since_ms));
    let Some(first) = first else { return Ok(Map::new()) };
    let mut chosen = document::chosen(documents, Place::of(first)).await?.unwrap_or_default();
    if first.shares_site(new) && chosen.contains_key(document::GATEWAY) {
        // `emergency` keeps these current, and a copy would hide later changes.
        chosen.remove("emergency_numbers");
    }
    Ok(shared(chosen, first.zone == new.zone))
}

/// Whether a setting names addresses of this machine, as after a reinstallation.
fn is_here(value: &Value, own: &[IpAddr]) -> bool {
    let named = addresses_in(value);
    !named.is_empty() && named.iter().all(|ip| own.contains(ip))
}

fn shared(chosen: Map<String, Value>, is_same_zone: bool) -> Map<String, Value> {
    let settings = Settings::salvage(chosen);
    let mut fields = settings.customized();
    fields.retain(|name, _| {
        OF_CLUSTER.contains(&&**name) || is_same_zone && OF_ZONE.contains(&&**name)
    });
    // If the first switch is hosted, or has no NAT, so is its neighbor. Its address is another.
    let phones = match (&settings.phone_address, &settings.public_address) {
        (PhoneAddress::Local, _) => Some(("phone_address", "local")),
        (PhoneAddress::Public, _) | (_, Choice::Fixed(_)) => Some(("phone_address", "public")),
        _ => None,
    };
    let no_nat = (settings.public_address == Choice::None).then_some(("public_address", "none"));
    let network = phones.into_iter().chain(no_nat).filter(|_| is_same_zone);
    fields.extend(network.map(|(name, value)| (name.to_owned(), value.into())));
    fields
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_neighbor_is_hosted_too_and_a_branch_is_not() {
        let first = json!({
            "address": "10.0.0.5", "public_address": "203.0.113.7", "max_sessions": 50,
            "codecs": ["PCMA"], "proxies": ["10.0.0.9/32"],
        });
        let shared = |is_near| Value::from(shared(first.as_object().unwrap().clone(), is_near));
        assert_eq!(
            shared(true),
            json!({ "codecs": ["PCMA"], "proxies": ["10.0.0.9/32"], "phone_address": "public" })
        );
        assert_eq!(shared(false), json!({ "codecs": ["PCMA"] }));
    }
}
