//! What follows from the declarations: schemas, leniency and references.

use fipple_callflow::schema::{Field, Kind, Rewrite, references, rewrite, step_types};
use fipple_store::documents::SECRET_FIELDS;
use serde_json::{Value, json};

use super::{TYPES, schema_named};
use crate::accounts::tests::{fields, kind};
use crate::accounts::validation::{correct, fill_in, validate};

/// The fields inside a kind at any depth, with their paths.
fn inside(kind: Kind, above: &str) -> Vec<(String, Field)> {
    let with_inner = |field: &Field| {
        let path = format!("{above}{}", field.name);
        inside(field.kind, &format!("{path}.")).into_iter().chain([(path, *field)])
    };
    match kind {
        Kind::Object(fields) => fields.iter().flat_map(with_inner).collect(),
        Kind::List(kind) | Kind::Map(kind) => inside(*kind, above),
        Kind::Either(kinds) => kinds.iter().flat_map(|kind| inside(*kind, above)).collect(),
        _ => Vec::new(),
    }
}

#[test]
fn every_declaration_is_consistent() {
    let all = TYPES.iter().map(|it| it.fields).chain(step_types().map(|it| it.settings));
    for (path, field) in all.flat_map(|fields| inside(Kind::Object(fields), "")) {
        assert!((1..=40).contains(&field.label.len()), "{path}");
        assert!([0, field.words().len()].contains(&field.word_labels.len()), "{path}");
        assert_eq!(field.is_secret, SECRET_FIELDS.contains(&field.name), "{path}");
        assert!(field.default.value().is_none_or(|it| field.kind.has_type_of(&it)), "{path}");
        for link in field.link.iter().chain(&field.key_link) {
            let exists = |name: &&str| TYPES.iter().any(|kind| kind.name == *name);
            assert!(link.target.kinds().iter().all(exists), "{path}");
        }
    }
}

#[test]
fn one_schema_has_all_others() {
    let all = &schema_named("all").unwrap()["$defs"];
    assert_eq!(all["callflows.play"]["properties"]["id"]["x-refers-to"]["types"][0], "media");
    assert_eq!(all["callflows.menu"]["x-branch-keys"], "digits");
    assert_eq!(all["webhooks"]["properties"]["retries"]["x-stored-only"], true);
    assert_eq!(schema_named("callflows.paly"), None);
}

#[test]
fn lenient_fields_are_neither_refused_nor_changed() {
    let declared = kind("resources").fields;
    let sent = fields(json!({
        "name": "Telco", "gateways": [], "enabled": true, "weight_cost": 1, "ping": "often",
        "classifiers": { "mobile": { "weight_cost": "900" } },
    }));
    let mut trunk = sent.clone();
    correct(declared, &mut trunk);
    fill_in(declared, &mut trunk);
    assert_eq!(trunk, sent);
    assert!(validate(declared, &trunk).or_none().is_none());
    trunk["classifiers"] = json!(7);
    assert!(validate(declared, &trunk).or_none().is_some());
}

fn found(collection: &str, document: Value) -> Vec<String> {
    let all = references(kind(collection).fields, &fields(document));
    all.iter()
        .map(|it| format!("{} {} {}", it.path(), it.target.kinds().join("|"), it.value))
        .collect()
}

fn flow(rule: &str, members: &[&str], number: &str) -> Value {
    let members: Value =
        members.iter().map(|id| json!({ "id": id, "endpoint_type": "user" })).collect();
    json!({ "flow": { "module": "temporal_route", "children": { rule: {
        "module": "ring_group",
        "data": { "endpoints": members, "ringback": "tone_stream://%(1,0,1)" },
        "children": { "_": { "module": "transfer", "data": { "target": number } } },
    } } } })
}

fn keys(number: Value, queue: &str) -> Value {
    json!({ "provision": { "combo_keys": {
        "1": { "type": "presence", "value": { "value": number, "label": "Ann" } },
        "2": { "type": "presence", "value": format!("queue+{queue}") },
        "3": { "type": "parking", "value": "103" },
    } } })
}

#[test]
fn references_are_found_in_values_keys_and_branches() {
    let expected = [
        "flow.children.open temporal_rule|temporal_rule_set open",
        "flow.children.open.data.endpoints.0.id user ann",
        "flow.children.open.children._.data.target  103",
    ];
    assert_eq!(found("callflows", flow("open", &["ann"], "103")), expected);
    let group = json!({ "endpoints": { "a": { "type": "user" }, "b": {}, "c": null } });
    assert_eq!(found("groups", group), ["endpoints.a user a", "endpoints.b device b"]);
    let user = json!({ "directories": { "d": "c" }, "call_forward": { "number": "" } });
    assert_eq!(found("users", user), ["directories.d directory d", "directories.d callflow c"]);
}

#[test]
fn references_are_rewritten_in_one_pass() {
    let order = |ids: &[&str]| json!({ "agent_order": ids });
    for (collection, before, after) in [
        ("callflows", flow("old", &["gone", "old"], "103"), flow("new", &["new"], "104")),
        ("devices", keys(json!(103), "old"), keys(json!("104"), "new")),
        ("queues", order(&["gone", "old", "bob", "new"]), order(&["bob", "new"])),
    ] {
        let mut document = fields(before);
        rewrite(kind(collection).fields, &mut document, |it| match it.value.as_str() {
            "old" => Some(Rewrite::To("new".into())),
            "103" => Some(Rewrite::To("104".into())),
            "gone" => Some(Rewrite::Remove),
            _ => None,
        });
        assert_eq!(document, fields(after));
    }
}
