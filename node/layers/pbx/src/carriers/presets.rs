//! The settings that common carriers publish. None has been tried against the live service.

use fipple_rest::account::TrunkPreset;

/// All presets, by ID.
pub fn all() -> Vec<TrunkPreset> {
    serde_json::from_str(include_str!("presets.json")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::carriers::{ADDRESSES, GatewayPosition, problem};

    #[test]
    fn each_preset_makes_a_usable_gateway_with_what_it_asks_for() {
        assert!(!all().is_empty());
        for TrunkPreset { id, mut gateway, mut trunk, needs, source, .. } in all() {
            assert!(!source.is_empty(), "{id}");
            let given = needs.iter().map(String::as_str).chain(["username", "password"]);
            gateway.extend(given.map(|name| (name.to_owned(), json!("telco.example"))));
            trunk.insert("gateways".into(), json!([gateway]));
            trunk.insert(ADDRESSES.into(), json!(["telco.example"]));
            let place = GatewayPosition { account: "a", carrier: "c", index: 0 };
            assert_eq!(problem(&trunk, place, None), None, "{id}");
        }
    }
}
