//! Modules read the settings that they declare, with the same types and defaults.

use std::collections::BTreeSet;

use fipple_model::{Accessor, Endpoint, RecordingRule, StepData};
use serde_json::{Value, json};

use super::*;
use crate::schema::{Effect, step_type, step_types};
use crate::stream::StreamSettings;

/// Each view, and the places that it is used for. A setting has to be declared in one of them.
const VIEWS: &[(&[Accessor], &str)] = &[
    (Endpoint::ACCESSORS, "ring_group.endpoints page_group.endpoints device user intercom"),
    (RecordingRule::ACCESSORS, "record_call"),
    (StreamSettings::ACCESSORS, "stream listen"),
    (branch_variable::Settings::ACCESSORS, "branch_variable"),
    (caller_id::FixedId::ACCESSORS, "dynamic_cid.caller_id"),
    (caller_id::Settings::ACCESSORS, "set_cid dynamic_cid prepend_cid"),
    (caller_list::Settings::ACCESSORS, "cidlistmatch lookupcidname"),
    (collect_dtmf::Settings::ACCESSORS, "collect_dtmf"),
    (conference::Settings::ACCESSORS, "conference"),
    (device::Settings::ACCESSORS, "device user ring_group"),
    (dial::Settings::ACCESSORS, "dial"),
    (disa::Settings::ACCESSORS, "disa"),
    (group_pickup::Settings::ACCESSORS, "group_pickup group_pickup_feature"),
    (menu::Settings::ACCESSORS, "menu"),
    (page_group::Settings::ACCESSORS, "page_group"),
    (park::Settings::ACCESSORS, "park"),
    (pivot::Settings::ACCESSORS, "pivot"),
    (play::Settings::ACCESSORS, "play say tts"),
    (privacy::Settings::ACCESSORS, "privacy"),
    (queue::Settings::ACCESSORS, "acdc_member"),
    (receive_fax::Settings::ACCESSORS, "receive_fax"),
    (record_caller::Settings::ACCESSORS, "record_caller"),
    (resources::Settings::ACCESSORS, "resources offnet"),
    (response::Settings::ACCESSORS, "response"),
    (say::Settings::ACCESSORS, "say"),
    (send_dtmf::Settings::ACCESSORS, "send_dtmf"),
    (set_variables::Settings::ACCESSORS, "set_variable set_variables"),
    (sleep::Settings::ACCESSORS, "sleep"),
    (speech_input::Settings::ACCESSORS, "collect_dtmf"),
    (stream::Settings::ACCESSORS, "stream listen"),
    (temporal_route::Settings::ACCESSORS, "temporal_route"),
    (tts::Settings::ACCESSORS, "tts"),
    (voicemail::compose::Settings::ACCESSORS, "voicemail"),
];

/// Documents share these views, and have these fields.
const EXCEPTIONS: [&str; 2] =
    ["record_call.enabled is not declared", "ring_group.endpoints.type is not declared"];

/// The schema at a path such as `receive_fax.media.fax_option`; null if there is none.
fn declared(path: &str) -> Value {
    let mut names = path.split('.');
    let schema = step_type(names.next().unwrap()).unwrap().schema();
    names.fold(&schema, |at, name| &at.get("items").unwrap_or(at)["properties"][name]).clone()
}

fn difference(schema: &Value, read: fn(&Value) -> String) -> Option<&'static str> {
    let samples = match (schema["type"].as_str()?, schema["x-choices"].as_array()) {
        ("boolean", _) => vec![json!(true), json!(false)],
        ("integer", _) => vec![json!(1), json!(2)],
        ("array", _) => vec![json!([]), json!([1])],
        ("object", _) => vec![json!({}), json!({ "a": 1 })],
        (_, Some(choices)) => choices.iter().map(|it| it["value"].clone()).collect(),
        _ => vec![json!("a"), json!("b")],
    };
    if samples.iter().map(read).collect::<BTreeSet<_>>().len() < samples.len() {
        return Some("has another type");
    }
    let unset = read(&Value::Null);
    let agrees = match schema.get("default") {
        // The module applies the default, and not its view.
        _ if ["None", r#""""#].contains(&unset.as_str()) => true,
        Some(default) => read(default) == unset,
        None => ["0", "false"].contains(&unset.as_str()) || schema["type"] == "array",
    };
    (!agrees).then_some("has another default")
}

#[test]
fn views_agree_with_the_declared_settings() {
    let mut found = BTreeSet::new();
    for (accessors, places) in VIEWS {
        for (path, read) in *accessors {
            let paths: Vec<_> = places.split(' ').map(|place| format!("{place}.{path}")).collect();
            if paths.iter().all(|path| declared(path).is_null()) {
                found.insert(format!("{} is not declared", paths[0]));
            }
            for path in paths {
                found.extend(difference(&declared(&path), *read).map(|it| format!("{path} {it}")));
            }
        }
    }
    assert_eq!(found, EXCEPTIONS.map(str::to_owned).into());
}

#[test]
fn every_setting_with_an_effect_has_an_accessor() {
    for step in step_types() {
        let own = VIEWS.iter().filter(|(_, places)| places.split(' ').any(|it| it == step.name));
        let accessors = own.flat_map(|(accessors, _)| *accessors).chain(StepData::ACCESSORS);
        let read: Vec<_> = accessors.filter_map(|(path, _)| path.split('.').next()).collect();
        for field in step.fields().filter(|it| matches!(it.effect, Effect::Acts | Effect::Alias)) {
            assert!(read.contains(&field.name), "{}.{}", step.name, field.name);
        }
    }
}
