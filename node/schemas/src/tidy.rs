//! Turns what schemars writes into what client generators read well.

use schemars::{Schema, json_schema};
use serde_json::{Value, json};

/// Marks an optional property that can also be null.
const NULLABLE: &str = "x-nullable";

/// Removes what says more about the Rust source than about the API.
pub(crate) fn tidy(schema: &mut Schema) {
    merge_variants(schema);
    separate_flattened_reference(schema);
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
    let mut words = Vec::new();
    let mut description = schema.get("description")?.as_str()?.to_owned();
    for variant in schema.get("oneOf")?.as_array()? {
        let word = variant["const"].as_str()?;
        description += &format!(" `{word}`: {}", variant["description"].as_str()?);
        words.push(word);
    }
    *schema = json_schema!({ "type": "string", "enum": words, "description": description });
    Some(())
}

/// A flattened stand-in leaves its `$ref` beside `properties`, which client generators then ignore.
fn separate_flattened_reference(schema: &mut Schema) -> Option<()> {
    schema.get("properties")?;
    let reference = schema.remove("$ref")?;
    let description = schema.remove("description");
    *schema = json_schema!({ "allOf": [schema.as_value(), { "$ref": reference }] });
    schema.insert("description".into(), description?);
    Some(())
}

/// An `Option` that is skipped when it is empty is missing, and never null.
pub(crate) fn remove_optional_nulls(schema: &mut Value) {
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    let Some(keywords) = schema.as_object_mut() else { return };
    for (keyword, value) in keywords {
        match (keyword.as_str(), value) {
            ("properties", Value::Object(properties)) => {
                for (name, property) in properties {
                    let mark = property.as_object_mut().and_then(|inner| inner.remove(NULLABLE));
                    if mark.is_none() && !required.contains(&json!(name)) {
                        remove_null(property);
                    }
                    remove_optional_nulls(property);
                }
            }
            ("items" | "additionalProperties", inner) => remove_optional_nulls(inner),
            ("allOf" | "anyOf" | "oneOf", Value::Array(all)) => {
                all.iter_mut().for_each(remove_optional_nulls);
            }
            _ => {}
        }
    }
}

fn remove_null(property: &mut Value) {
    let Some(keywords) = property.as_object_mut() else { return };
    if let Some(Value::Array(words)) = keywords.get_mut("enum") {
        words.retain(|word| !word.is_null());
    }
    if let Some(Value::Array(types)) = keywords.get_mut("type") {
        types.retain(|name| name != "null");
        if let [only] = types.as_slice() {
            keywords["type"] = only.clone();
        }
    }
    if let Some(Value::Array(choices)) = keywords.get_mut("anyOf") {
        choices.retain(|choice| choice["type"] != "null");
        if let [Value::Object(only)] = choices.as_slice() {
            let only = only.clone();
            keywords.remove("anyOf");
            for (keyword, value) in only {
                keywords.entry(keyword).or_insert(value);
            }
        }
    }
}

#[cfg(test)]
#[expect(dead_code, reason = "only their schemas are used")]
mod tests {
    use schemars::JsonSchema;

    use super::*;

    crate::elsewhere!(NoticeSchema = "Notice");

    #[derive(JsonSchema)]
    struct Request {
        name: Option<String>,
        notice: Option<NoticeSchema>,
        #[schemars(extend("x-nullable" = true))]
        zone: Option<String>,
    }

    #[derive(JsonSchema)]
    struct Hook {
        cause: Option<String>,
        #[schemars(flatten)]
        notice: NoticeSchema,
    }

    fn schemas() -> crate::Schemas {
        crate::of_types(
            |generator| drop(generator.subschema_for::<Hook>()),
            |generator| drop(generator.subschema_for::<Request>()),
        )
    }

    #[test]
    fn an_optional_property_is_nullable_only_if_it_says_so() {
        let expected = json!({
            "name": { "type": "string" },
            "notice": { "$ref": "#/components/schemas/Notice" },
            "zone": { "type": ["string", "null"] },
        });
        assert_eq!(schemas()["Request"]["properties"], expected);
    }

    #[test]
    fn a_flattened_type_of_another_crate_is_referred_to() {
        let own = json!({
            "type": "object",
            "required": ["cause"],
            "properties": { "cause": { "type": ["string", "null"] } },
        });
        let expected = json!({ "allOf": [own, { "$ref": "#/components/schemas/Notice" }] });
        assert_eq!(schemas()["Hook"], expected);
    }
}
