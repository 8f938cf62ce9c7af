//! Generates `schemas.json`, which the node merges into `/openapi.json`.

#![expect(clippy::disallowed_methods, reason = "it runs in a test, not in a node")]

use std::{env, fs};

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{Schema, json_schema};
use serde_json::{Map, Value};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/schemas.json");

fn generate() -> Map<String, Value> {
    let mut schemas = SchemaSettings::draft2020_12()
        .for_serialize()
        .with(|settings| settings.definitions_path = "/components/schemas".into())
        .with_transform(RecursiveTransform(tidy))
        .into_generator();
    schemas.subschema_for::<crate::UnansweredNode>();
    crate::account::describe(&mut schemas);
    crate::operator::describe(&mut schemas);
    schemas.take_definitions(true)
}

/// Removes what says more about the Rust source than about the API.
fn tidy(schema: &mut Schema) {
    merge_variants(schema);
    if let Some(Value::String(description)) = schema.get_mut("description") {
        *description = description.replace('\n', " ");
    }
    let format = schema.get("format").and_then(Value::as_str).unwrap_or_default();
    if ["int", "uint", "float", "double"].iter().any(|number| format.starts_with(number)) {
        schema.remove("format");
    }
    schema.remove("default");
}

/// schemars writes an enum with doc comments as `oneOf`. Client generators do better with `enum`.
fn merge_variants(schema: &mut Schema) -> Option<()> {
    let (mut words, mut description) =
        (Vec::new(), schema.get("description")?.as_str()?.to_owned());
    for variant in schema.get("oneOf")?.as_array()? {
        let word = variant["const"].as_str()?;
        description += &format!(" `{word}`: {}", variant["description"].as_str()?);
        words.push(word);
    }
    *schema = json_schema!({ "type": "string", "enum": words, "description": description });
    Some(())
}

#[test]
fn the_committed_schemas_are_up_to_date() {
    let generated = Value::Object(generate());
    if env::var_os("UPDATE_SCHEMAS").is_some() {
        fs::write(FILE, format!("{generated:#}\n")).unwrap();
    }
    let committed: Value = serde_json::from_slice(&fs::read(FILE).unwrap()).unwrap();
    assert!(committed == generated, "run this test again with UPDATE_SCHEMAS=1");
}

#[test]
fn no_two_structs_have_the_same_name() {
    // schemars would number the second one, and its route would refer to the first.
    let schemas = generate();
    for name in schemas.keys() {
        assert!(!schemas.contains_key(&format!("{name}2")), "{name}");
    }
}
