//! What lists of documents show.

use std::collections::BTreeSet;

use fipple_model::is_enabled;
use serde_json::{Map, Value, json};

use super::types::{ACCOUNT, RATEDECK, Type, USER};
use super::webhook_login;
use crate::pbx::rates::Stored;
use crate::store::documents::redacted;

/// A document with the fields that lists show.
pub(super) fn summary(kind: &Type, id: &str, mut fields: Map<String, Value>) -> Value {
    webhook_login::hide(&mut fields);
    let computed = computed(kind.name, &fields);
    let shown = fields.into_iter().filter(|(name, _)| kind.summary.contains(&name.as_str()));
    let mut shown: Map<_, _> = shown.map(|(name, value)| (name, redacted(value))).collect();
    shown.extend(computed.as_object().cloned().unwrap_or_default());
    shown.insert("id".into(), id.into());
    Value::Object(shown)
}

/// What Kazoo computes for its lists. Monster UI relies on it.
fn computed(kind: &str, fields: &Map<String, Value>) -> Value {
    let field = |name: &str| fields.get(name).cloned();
    match kind {
        ACCOUNT => json!({ "tree": field("pvt_tree").unwrap_or_else(|| json!([])) }),
        USER => json!({ "features": features(fields) }),
        "device" => json!({
            "device_type": field("device_type").unwrap_or_else(|| "sip_device".into()),
            "mac_address": field("mac_address").unwrap_or_else(|| "".into()),
            "username": fields.get("sip").and_then(|sip| sip.get("username")),
        }),
        "callflow" => {
            let mut modules = BTreeSet::new();
            fields.get("flow").into_iter().for_each(|flow| collect_modules(flow, &mut modules));
            json!({
                "featurecode": field("featurecode").unwrap_or(false.into()),
                "modules": modules,
            })
        }
        "group" => {
            let members = fields.get("endpoints").and_then(Value::as_object).map_or(0, Map::len);
            json!({ "endpoints": members, "features": features(fields) })
        }
        "media" => json!({ "is_prompt": fields.contains_key("prompt_id") }),
        RATEDECK => Stored::shown(fields),
        "webhook" => {
            json!({ "disable_reason": field("last_problem").filter(|_| !is_enabled(fields)) })
        }
        _ => Value::Null,
    }
}

fn collect_modules<'a>(step: &'a Value, modules: &mut BTreeSet<&'a str>) {
    modules.extend(step.get("module").and_then(Value::as_str));
    let children = step.get("children").and_then(Value::as_object).into_iter().flatten();
    children.for_each(|(_, child)| collect_modules(child, modules));
}

/// The features that are set up for a user or a group.
fn features(fields: &Map<String, Value>) -> Vec<&'static str> {
    let is_filled = |name: &str| match fields.get(name) {
        Some(Value::Object(settings)) => {
            let enabled = settings.get("enabled");
            !settings.is_empty() && enabled.is_none_or(|enabled| *enabled == true)
        }
        Some(value) => *value == true,
        None => false,
    };
    let all = [
        ("call_forward", "call_forward"),
        ("call_recording", "call_recording"),
        ("caller_id", "caller_id"),
        ("do_not_disturb", "do_not_disturb"),
        ("hotdesk", "hotdesk"),
        ("music_on_hold", "music_on_hold"),
        ("vm_to_email_enabled", "vm_to_email"),
    ];
    all.into_iter().filter(|(name, _)| is_filled(name)).map(|(_, feature)| feature).collect()
}

#[cfg(test)]
mod tests {
    use super::super::types::type_of_collection;
    use super::*;

    #[test]
    fn lists_have_what_kazoo_computes() {
        let summary = |collection: &str, fields: Value| {
            let kind = type_of_collection(collection).unwrap();
            summary(kind, "x", fields.as_object().unwrap().clone())
        };
        let flow = json!({ "module": "menu", "children": { "1": { "module": "user" } } });
        let callflow = summary("callflows", json!({ "numbers": ["100"], "flow": flow }));
        let expected = json!({
            "id": "x", "numbers": ["100"], "modules": ["menu", "user"], "featurecode": false,
        });
        assert_eq!(callflow, expected);
        let device = summary("devices", json!({ "name": "Desk", "sip": { "username": "101" } }));
        assert_eq!(
            (&device["device_type"], &device["username"]),
            (&json!("sip_device"), &json!("101"))
        );
        let forward = json!({ "enabled": false, "number": "1" });
        let user = json!({ "call_forward": forward, "vm_to_email_enabled": true });
        assert_eq!(summary("users", user)["features"], json!(["vm_to_email"]));
        let group = json!({ "endpoints": { "a": {}, "b": {} } });
        assert_eq!(summary("groups", group)["endpoints"], 2);
    }
}
