//! Generates the OpenAPI schemas of Rust types. Only unit tests link this crate, which keeps
//! schemars out of the binary and its build.
//!
//! A type derives `schemars::JsonSchema` under `cfg(test)`, and its module lists it in
//! [`generate!`]. Doc comments become descriptions. The node merges all files in `generated` into
//! `/openapi.json`. After a change, run
//! `UPDATE_SCHEMAS=1 cargo test --package CRATE --lib schemas_are_up_to_date`.
//!
//! | with `schemars(extend(...))` | means |
//! |---|---|
//! | `"x-nullable" = true` | this optional field can also be null |
//! | `"x-variants" = "Command"` | this enum's variants get names, such as `PlayCommand` |
//! | `"x-adds-to" = "accounts"` | the node adds this struct's fields to that schema's documents |

#![expect(clippy::disallowed_methods, reason = "it runs in a test, not in a node")]

#[cfg(test)]
mod tests;
mod tidy;
mod variants;

use std::path::Path;
use std::{env, fs};

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Map, Value};

use self::variants::name_variants;

/// Schemas by their names.
pub type Schemas = Map<String, Value>;

/// Adds types to a generator. The types of their fields follow.
pub type Describe = fn(&mut SchemaGenerator);

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/generated");

/// Declares the test that keeps `generated/NAME.json` in line with the types that the node
/// serializes (`writes`) and deserializes (`reads`).
///
/// ```text
/// #[cfg(test)]
/// fipple_schemas::generate!("sms", writes: [Sms], reads: [NewSms]);
/// ```
///
/// A property that may be missing is not described as nullable too, unless its field has
/// `schemars(extend("x-nullable" = true))`.
#[macro_export]
macro_rules! generate {
    (
        $name:literal
        $(, writes: [$($written:ty),* $(,)?])?
        $(, reads: [$($read:ty),* $(,)?])?
        $(,)?
    ) => {
        #[test]
        fn schemas_are_up_to_date() {
            let schemas = $crate::of_types(
                |_generator| { $($(_generator.subschema_for::<$written>();)*)? },
                |_generator| { $($(_generator.subschema_for::<$read>();)*)? },
            );
            $crate::check($name, schemas);
        }
    };
}

/// Declares a stand-in for a type of another crate, whose derive exists only in that crate's tests.
/// Its schema is a reference. A field names it with `schemars(with = "Vec<NoticeSchema>")`.
///
/// ```text
/// #[cfg(test)]
/// fipple_schemas::elsewhere!(NoticeSchema = "Notice");
/// ```
#[macro_export]
macro_rules! elsewhere {
    ($stand_in:ident = $name:literal) => {
        struct $stand_in;

        impl schemars::JsonSchema for $stand_in {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> std::borrow::Cow<'static, str> {
                $name.into()
            }

            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                schemars::Schema::new_ref(concat!("#/components/schemas/", $name).into())
            }
        }
    };
}

/// The schemas for [`generate!`]. A type that is both written and read is described as it is read,
/// because that requires fewer properties.
pub fn of_types(written: Describe, read: Describe) -> Schemas {
    let mut schemas = of_responses(written);
    schemas.extend(definitions(SchemaSettings::draft2020_12().for_deserialize(), read));
    name_variants(&mut schemas);
    schemas.values_mut().for_each(tidy::remove_optional_nulls);
    schemas
}

/// The schemas of types that the node writes, in which every `Option` is nullable.
pub fn of_responses(describe: Describe) -> Schemas {
    definitions(SchemaSettings::draft2020_12().for_serialize(), describe)
}

/// The schema of one written type, for a `schemars(transform = ...)` that needs its properties.
pub fn of_type<T: JsonSchema>() -> Value {
    T::json_schema(&mut SchemaSettings::draft2020_12().for_serialize().into_generator()).to_value()
}

/// For `schemars(untagged, transform = one_of)`: no value fits two variants.
pub fn one_of(schema: &mut Schema) {
    if let Some(variants) = schema.remove("anyOf") {
        schema.insert("oneOf".into(), variants);
    }
}

fn definitions(settings: SchemaSettings, describe: Describe) -> Schemas {
    let mut generator = settings
        .with(|settings| settings.definitions_path = "/components/schemas".into())
        .with_transform(RecursiveTransform(tidy::tidy))
        .into_generator();
    describe(&mut generator);
    generator.take_definitions(true)
}

/// Compares the schemas with `generated/NAME.json`, which `UPDATE_SCHEMAS=1` writes first.
///
/// # Panics
/// If they differ, or if two types have the same name.
pub fn check(name: &str, schemas: Schemas) {
    for name in schemas.keys() {
        // schemars numbers the second one, and its route would refer to the first.
        assert!(!schemas.contains_key(&format!("{name}2")), "two types are named {name}");
    }
    let file = Path::new(FOLDER).join(format!("{name}.json"));
    let generated = format!("{:#}\n", Value::Object(schemas));
    if env::var_os("UPDATE_SCHEMAS").is_some() {
        assert!(fs::write(&file, &generated).is_ok(), "cannot write {}", file.display());
    }
    let committed = fs::read_to_string(&file).unwrap_or_default();
    assert!(committed == generated, "{name}.json is outdated: run this with UPDATE_SCHEMAS=1");
}
