//! The JSON Schemas under `/v2/schemas`.

use fipple_callflow::schema::{DIALECT, schema_of, step_type, step_types};
use serde_json::{Map, Value, json};

use super::{LIST_ENTRY_FIELDS, TYPES, Type, type_of_collection};

/// What Kazoo puts before the name of a module.
const MODULE_PREFIX: &str = "callflows.";
const LIST_ENTRIES: &str = "list_entries";

impl Type {
    /// The JSON Schema of its documents, as clients see them.
    pub fn schema(&self) -> Value {
        let mut schema = schema_of(self.fields);
        schema["$schema"] = DIALECT.into();
        schema["title"] = self.collection.into();
        schema["description"] = self.about.into();
        schema["x-type"] = self.name.into();
        schema["x-writer"] = self.writer.word().into();
        schema
    }
}

/// The schema of a collection or of `callflows.MODULE`. `all` has each of them in `$defs`.
pub fn schema_named(name: &str) -> Option<Value> {
    Some(match (name, name.strip_prefix(MODULE_PREFIX)) {
        (_, Some(module)) => step_type(module)?.schema(),
        ("all", _) => all(),
        (LIST_ENTRIES, _) => schema_of(&LIST_ENTRY_FIELDS),
        _ => type_of_collection(name)?.schema(),
    })
}

fn all() -> Value {
    let collections = TYPES.iter().map(|kind| kind.collection).chain([LIST_ENTRIES]);
    let modules = step_types().map(|step| format!("{MODULE_PREFIX}{}", step.name));
    let each = collections.map(str::to_owned).chain(modules).filter_map(|name| {
        let mut schema = schema_named(&name)?;
        schema.as_object_mut()?.remove("$schema");
        Some((name, schema))
    });
    let mut all = json!({ "$schema": DIALECT });
    all["$defs"] = each.collect::<Map<_, _>>().into();
    all
}
