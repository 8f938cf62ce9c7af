//! Gives the variants of a tagged enum names, which become types in clients.

use serde_json::{Value, json};

use crate::Schemas;

/// With `schemars(extend("x-variants" = "Command"))`, the variant `play` becomes `PlayCommand`.
const SUFFIX: &str = "x-variants";

pub(crate) fn name_variants(schemas: &mut Schemas) {
    let mut named = Schemas::new();
    for schema in schemas.values_mut().filter_map(Value::as_object_mut) {
        let Some(Value::String(suffix)) = schema.remove(SUFFIX) else { continue };
        for variant in schema.get_mut("oneOf").and_then(Value::as_array_mut).into_iter().flatten() {
            let Some(tag) = preset_tag(variant) else { continue };
            let words = tag.split('_').filter_map(|word| word.split_at_checked(1));
            let stem: String = words.map(|(first, rest)| first.to_uppercase() + rest).collect();
            let reference = json!({ "$ref": format!("#/components/schemas/{stem}{suffix}") });
            named.insert(stem + &suffix, std::mem::replace(variant, reference));
        }
    }
    schemas.extend(named);
}

/// Returns a variant's tag, and makes it the default, so that clients fill it in.
fn preset_tag(variant: &mut Value) -> Option<String> {
    let mut properties = variant.get_mut("properties")?.as_object_mut()?.values_mut();
    let property = properties.find(|property| property.get("const").is_some())?;
    let tag = property["const"].as_str()?.to_owned();
    property["default"] = tag.as_str().into();
    Some(tag)
}
