//! The named schemas of `/openapi.json`, in the form that client generators need.

use fipple_base::embedded::Packed;
use fipple_base::packed;
use serde::Deserialize;
use serde_json::{Map, Value, json};

/// The files of `node/schemas/generated`, as an array.
const GENERATED: Packed = packed!("schemas.json");

/// The fields that the node adds to a document.
#[derive(Deserialize)]
struct Computed {
    /// The name of that document's schema.
    #[serde(rename = "x-adds-to")]
    adds_to: String,
    properties: Value,
}

/// `components.schemas`, while it is built. Each name becomes a type in a client.
pub(super) struct Schemas {
    named: Map<String, Value>,
    computed: Vec<Computed>,
}

impl Schemas {
    /// Starts with those that were generated from types.
    pub(super) fn new() -> Self {
        let mut schemas = Self { named: Map::new(), computed: Vec::new() };
        let files: Vec<Map<String, Value>> =
            serde_json::from_str(&GENERATED.text()).unwrap_or_default();
        for (name, schema) in files.into_iter().flatten() {
            if let Ok(computed) = Computed::deserialize(&schema) {
                schemas.computed.push(computed);
            } else {
                schemas.define(&name, schema);
            }
        }
        schemas
    }

    /// Adds a schema, and returns a reference to it.
    pub(super) fn define(&mut self, name: &str, mut schema: Value) -> Value {
        for computed in self.computed.iter().filter(|computed| computed.adds_to == name) {
            add_properties(&mut schema, &computed.properties);
        }
        debug_assert!(self.named.get(name).is_none_or(|it| *it == schema), "two are named {name}");
        self.named.insert(name.to_owned(), schema);
        named(name)
    }

    /// Adds a variant to a union.
    pub(super) fn add_variant(&mut self, union: &str, variant: Value) {
        if let Some(Value::Array(variants)) = self.named.get_mut(union).map(|all| &mut all["oneOf"])
        {
            variants.push(variant);
        }
    }

    pub(super) fn finish(mut self) -> Value {
        self.named.values_mut().for_each(tidy);
        Value::Object(self.named)
    }
}

pub(super) fn parsed(file: Packed) -> Map<String, Value> {
    // A file that is not JSON leaves references that lead nowhere, which a test finds.
    serde_json::from_str(&file.text()).unwrap_or_default()
}

pub(super) fn pointer(name: &str) -> String {
    format!("#/components/schemas/{name}")
}

/// A reference to a schema.
pub(super) fn named(name: &str) -> Value {
    json!({ "$ref": pointer(name) })
}

/// `ring_group` as `RingGroup`.
pub(super) fn type_name(words: &str) -> String {
    let words = words.split(['_', '-']).filter_map(|word| word.split_at_checked(1));
    words.map(|(first, rest)| first.to_uppercase() + rest).collect()
}

fn add_properties(schema: &mut Value, properties: &Value) {
    for (name, property) in properties.as_object().into_iter().flatten() {
        schema["properties"][name] = property.clone();
    }
}

/// Rewrites what is valid JSON Schema, but what generators reject or misread.
fn tidy(schema: &mut Value) {
    if *schema == true {
        *schema = json!({});
    }
    let Some(keywords) = schema.as_object_mut() else { return };
    let (mut is_object, mut has_properties, mut is_constant) = (false, false, false);
    for (keyword, value) in keywords.iter_mut() {
        match (keyword.as_str(), value) {
            ("type", Value::Array(types)) => is_object = types.iter().any(|it| it == "object"),
            ("type", value) => is_object = value == "object",
            ("const", _) => is_constant = true,
            ("items" | "additionalProperties", inner) => tidy(inner),
            ("allOf" | "anyOf" | "oneOf", Value::Array(all)) => all.iter_mut().for_each(tidy),
            ("properties", Value::Object(all)) => {
                has_properties = !all.is_empty();
                all.values_mut().for_each(tidy);
            }
            _ => {}
        }
    }
    // TypeScript would get an object that must be empty.
    if is_object && !has_properties {
        keywords.entry("additionalProperties").or_insert(true.into());
    }
    // Clients would require the field, or always send it: a PATCH would then reset it.
    if !is_constant && let Some(default) = keywords.remove("default") {
        let about = keywords.entry("description").or_insert(Value::Null);
        let before = about.as_str().map(|about| format!("{about}. ")).unwrap_or_default();
        *about = format!("{before}Default: {default}").into();
    }
}
