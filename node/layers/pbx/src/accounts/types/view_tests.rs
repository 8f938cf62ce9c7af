//! The views of `fipple-model` read the fields that are declared here, with the same types and
//! defaults.

use std::collections::BTreeSet;

use fipple_model::{self as model, Accessor};
use serde_json::{Value, json};

use super::type_of_collection;

/// Each view, and the places that it is used for. A field has to be declared in one of them.
const VIEWS: &[(&[Accessor], &str)] = &[
    (model::Account::ACCESSORS, "accounts"),
    (model::Address::ACCESSORS, "devices.emergency_location"),
    (model::Blacklist::ACCESSORS, "blacklists"),
    (model::CallButton::ACCESSORS, "call_buttons"),
    (model::CallForward::ACCESSORS, "users.call_forward users.call_forward.no_answer"),
    (model::Callflow::ACCESSORS, "callflows"),
    (model::ClickToCall::ACCESSORS, "clicktocall"),
    (model::Closure::ACCESSORS, "temporal_rules.closures"),
    (model::Conference::ACCESSORS, "conferences"),
    (model::ConferenceRole::ACCESSORS, "conferences.member"),
    (model::Connectivity::ACCESSORS, "connectivity"),
    (model::Contact::ACCESSORS, "contacts"),
    (model::Device::ACCESSORS, "devices"),
    (model::Directory::ACCESSORS, "directories"),
    (model::FraudLimits::ACCESSORS, "limits.fraud"),
    (model::Gateway::ACCESSORS, "resources.gateways"),
    (model::Group::ACCESSORS, "groups"),
    (model::Hotdesk::ACCESSORS, "users.hotdesk"),
    (model::Limits::ACCESSORS, "limits"),
    (model::Mailbox::ACCESSORS, "vmboxes"),
    (model::Media::ACCESSORS, "media"),
    (model::Menu::ACCESSORS, "menus"),
    (model::Pbx::ACCESSORS, "connectivity.servers"),
    (model::PbxCallerId::ACCESSORS, "connectivity.servers.options.caller_id"),
    (model::PhoneNumber::ACCESSORS, "phone_numbers"),
    (model::Queue::ACCESSORS, "queues"),
    (model::RateOverride::ACCESSORS, "rates"),
    (model::Recording::ACCESSORS, "recordings"),
    (model::RecordingRule::ACCESSORS, "users.call_recording.any.any"),
    (model::Settings::ACCESSORS, "devices users accounts"),
    (model::Smpp::ACCESSORS, "resources.smpp"),
    (model::SpeechService::ACCESSORS, "speech"),
    (model::Supervision::ACCESSORS, "queues"),
    (model::Supervisor::ACCESSORS, "users"),
    (model::TimeRule::ACCESSORS, "temporal_rules temporal_rules_sets"),
    (model::Trunk::ACCESSORS, "resources"),
    (model::User::ACCESSORS, "users"),
    (model::Voices::ACCESSORS, "speech"),
    (model::Webhook::ACCESSORS, "webhooks"),
];

/// The known differences.
const EXCEPTIONS: &[&str] = &[
    // Keys of a free-form map.
    "webhooks.custom_data.action is not declared",
    "webhooks.custom_data.type is not declared",
    // Only the cluster's document has these.
    "speech.characters_per_hour is not declared",
    "speech.transcription_minutes_per_hour is not declared",
    // Unset is a third mode: see docs/office/queues.md.
    "queues.enter_when_empty has another default",
];

/// The schema at a path such as `users.hotdesk.id`; null if there is none.
fn declared(path: &str) -> Value {
    let mut names = path.split('.');
    let schema = type_of_collection(names.next().unwrap()).unwrap().schema();
    names.fold(&schema, |at, name| &at.get("items").unwrap_or(at)["properties"][name]).clone()
}

/// Valid values that an accessor has to tell apart.
fn samples(schema: &Value) -> Value {
    match schema["type"].as_str().unwrap() {
        _ if schema["enum"].is_array() => schema["enum"].clone(),
        "boolean" => json!([true, false]),
        "integer" | "number" => json!([1, 2]),
        "array" => json!([[], [1]]),
        "object" => json!([{}, { "a": 1 }]),
        _ => json!(["a", "b"]),
    }
}

fn difference(schema: Option<Value>, read: fn(&Value) -> String) -> Option<&'static str> {
    let Some(schema) = schema else { return Some("is not declared") };
    let samples = samples(&schema).as_array().unwrap().clone();
    if samples.iter().map(read).collect::<BTreeSet<_>>().len() < samples.len() {
        return Some("has another type");
    }
    let unset = read(&Value::Null);
    let has_default = unset == "true" || unset.parse::<u64>().is_ok_and(|number| number > 0);
    if has_default && schema["default"].is_null() {
        return Some("has a default that is not declared");
    }
    (read(&schema["default"]) != unset).then_some("has another default")
}

#[test]
fn views_agree_with_the_declared_fields() {
    let mut found = BTreeSet::new();
    for (accessors, places) in VIEWS {
        for (path, read) in accessors.iter().filter(|(path, _)| !path.starts_with("pvt_")) {
            let paths: Vec<_> = places.split(' ').map(|place| format!("{place}.{path}")).collect();
            let schema = paths.iter().map(|path| declared(path)).find(Value::is_object);
            found.extend(difference(schema, *read).map(|what| format!("{} {what}", paths[0])));
        }
    }
    assert_eq!(found, EXCEPTIONS.iter().map(ToString::to_string).collect());
}
