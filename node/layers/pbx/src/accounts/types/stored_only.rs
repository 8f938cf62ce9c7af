//! The fields that fipple stores for other programs, and does not act on.

use serde_json::Value;

/// By collection. docs/provider/accounts.md has the same list.
const STORED_ONLY: [(&str, &[&str]); 9] = [
    ("accounts", &["org", "preflow"]),
    ("conferences", &["play_name"]),
    (
        "devices",
        &[
            "media.audio",
            "media.video",
            "media.fax_option",
            "media.encryption.methods",
            "sip.custom_sip_headers",
            "sip.route",
        ],
    ),
    ("groups", &["music_on_hold"]),
    (
        "limits",
        &[
            "allow_prepay",
            "burst_trunks",
            "calls",
            "inbound_trunks",
            "outbound_trunks",
            "twoway_trunks",
        ],
    ),
    ("lists", &["org"]),
    ("media", &["streamable"]),
    ("phone_numbers", &["carrier_name", "cnam"]),
    ("webhooks", &["retries"]),
];

/// Says so in the schema of a collection, for people and for programs.
pub(super) fn mark(collection: &str, schema: &mut Value) {
    let own = STORED_ONLY.iter().filter(|(name, _)| *name == collection);
    for path in own.flat_map(|(_, paths)| *paths) {
        let pointer = format!("/properties/{}", path.replace('.', "/properties/"));
        let Some(field) = schema.pointer_mut(&pointer) else { continue };
        let about = field["description"].as_str().unwrap_or_default();
        field["description"] = format!("{about}. Stored only: it has no effect on calls").into();
        field["x-stored-only"] = true.into();
    }
}

#[cfg(test)]
mod tests {
    use super::super::type_of_collection;
    use super::*;

    #[test]
    fn the_schema_and_the_manual_name_each_of_them() {
        let manual = include_str!("../../../../../../docs/provider/accounts.md");
        for (collection, paths) in STORED_ONLY {
            let schema = type_of_collection(collection).unwrap().schema().to_string();
            assert_eq!(schema.matches("x-stored-only").count(), paths.len(), "{collection}");
            let paths: Vec<_> = paths.iter().map(|path| format!("`{path}`")).collect();
            let row = format!("| {collection} | {} |", paths.join(", "));
            assert!(manual.contains(&row), "{row}");
        }
    }
}
