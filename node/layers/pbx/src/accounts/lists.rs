//! What lists of documents show.

use std::collections::BTreeSet;

use fipple_model::{Account, Callflow, Device, Group, Media, Step, Webhook, is_enabled};
use fipple_rest::computed::{
    ListedAccount, ListedCallflow, ListedDevice, ListedGroup, ListedMedia, ListedUser,
    ListedWebhook,
};
use fipple_store::documents::redacted;
use serde_json::{Map, Value, json};

use super::collections::show;
use super::types::{ACCOUNT, RATEDECK, Type, USER};
use super::{Query, webhook_login};
use crate::rates::Stored;

impl Query {
    /// A document as this list has it.
    pub(super) fn shown(&self, kind: &Type, id: &str, fields: Map<String, Value>) -> Value {
        if self.is_full { show(id, fields) } else { summary(kind, id, fields) }
    }
}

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
    let device = Device::new("", fields);
    match kind {
        ACCOUNT => json!(ListedAccount { tree: Account::new("", fields).ancestors().collect() }),
        USER => json!(ListedUser { features: features(fields) }),
        "device" => json!(ListedDevice {
            device_type: device.device_type(),
            mac_address: device.mac_address().unwrap_or_default(),
            username: device.sip_username(),
        }),
        "callflow" => {
            let (callflow, mut modules) = (Callflow(fields), BTreeSet::new());
            collect_modules(callflow.first_step().unwrap_or_default(), &mut modules);
            json!(ListedCallflow {
                featurecode: callflow.feature_code().unwrap_or(&Value::Bool(false)),
                modules: modules.into_iter().collect(),
            })
        }
        "group" => {
            let endpoints = Group(fields).members().keys().count();
            json!(ListedGroup { endpoints, features: features(fields) })
        }
        "media" => json!(ListedMedia { is_prompt: Media(fields).prompt_id().is_some() }),
        RATEDECK => json!(Stored::listed(fields)),
        "webhook" => {
            let disable_reason = Webhook(fields).last_problem().filter(|_| !is_enabled(fields));
            json!(ListedWebhook { disable_reason })
        }
        _ => Value::Null,
    }
}

fn collect_modules<'a>(step: Step<'a>, modules: &mut BTreeSet<&'a str>) {
    modules.extend(Some(step.module()).filter(|module| !module.is_empty()));
    step.children().for_each(|(_, child)| collect_modules(child, modules));
}

/// The features that are set up for a user or a group.
fn features(fields: &Map<String, Value>) -> Vec<&'static str> {
    let is_filled = |name: &str| fipple_model::Document(fields).has_feature(name);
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
