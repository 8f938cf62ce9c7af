//! The named schemas of `/openapi.json`, in the form that client generators need.

use fipple_base::embedded::Packed;
use fipple_base::packed;
use serde_json::{Map, Value, json};

/// The files of `node/schemas/generated`, as an array.
const GENERATED: Packed = packed!("schemas.json");

/// The files with schemas that are written by hand.
const FILES: &[Packed] = &[
    packed!("openapi_accounts.json"),
    packed!("openapi_calls.json"),
    packed!("openapi_crossbar.json"),
    packed!("openapi_events.json"),
    packed!("openapi_records.json"),
];

/// What the node adds to the declared fields, by the name of the schema.
const COMPUTED: Packed = packed!("openapi_computed.json");

/// Names a schema whose properties this one has too, all optional.
const FIELDS_OF: &str = "x-fields-of";

/// `components.schemas`, while it is built. Each name becomes a type in a client.
pub(super) struct Schemas {
    named: Map<String, Value>,
    computed: Map<String, Value>,
}

impl Schemas {
    /// Starts with those of openapi.json and the other files.
    pub(super) fn new(named: Map<String, Value>) -> Self {
        let mut schemas = Self { named, computed: parsed(COMPUTED) };
        let mut files: Vec<Map<String, Value>> =
            serde_json::from_str(&GENERATED.text()).unwrap_or_default();
        files.extend(FILES.iter().copied().map(parsed));
        for (name, schema) in files.into_iter().flatten() {
            schemas.define(&name, schema);
        }
        schemas
    }

    /// Adds a schema, and returns a reference to it.
    pub(super) fn define(&mut self, name: &str, mut schema: Value) -> Value {
        add_properties(&mut schema, self.computed.get(name));
        debug_assert!(self.named.get(name).is_none_or(|it| *it == schema), "two are named {name}");
        self.named.insert(name.to_owned(), schema);
        named(name)
    }

    pub(super) fn finish(self) -> Value {
        let finished = self.named.iter().map(|(name, schema)| {
            let mut schema = schema.clone();
            if let Some(Value::String(other)) =
                schema.as_object_mut().and_then(|it| it.remove(FIELDS_OF))
            {
                let other = self.named.get(&other);
                add_properties(&mut schema, other.and_then(|it| it.get("properties")));
            }
            tidy(&mut schema);
            (name.as_str(), schema)
        });
        finished.collect()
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

fn add_properties(schema: &mut Value, properties: Option<&Value>) {
    for (name, property) in properties.and_then(Value::as_object).into_iter().flatten() {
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
