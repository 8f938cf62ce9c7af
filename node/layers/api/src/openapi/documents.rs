//! The schemas of documents, from their declarations.

use fipple_callflow::schema::{Effect, Field, Kind, Writer};
use fipple_pbx::accounts::types::{APP_PERMISSION_FIELDS, LIST_ENTRY_FIELDS, Type};
use serde_json::{Map, Value, json};

use super::schemas::{Schemas, named, type_name};

/// Where a value occurs. Each has types of its own, as far as they differ.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Usage {
    /// In a PUT or POST: as declared.
    Input,
    /// In a PATCH: nothing is required, and null removes a field.
    Patch,
    /// In a response: secrets are masked, and what got only a warning is as it was sent.
    Stored,
}

impl Usage {
    /// Whether values of this kind differ from input.
    fn changes(self, kind: &Kind) -> bool {
        match (self, kind) {
            (Self::Patch, Kind::Object(_) | Kind::Map(_)) | (Self::Stored, Kind::Step) => true,
            (Self::Stored, Kind::Object(fields)) => {
                fields.iter().any(|it| it.is_secret || !it.is_strict() || self.changes(&it.kind))
            }
            (Self::Stored, Kind::List(kind) | Kind::Map(kind)) => self.changes(kind),
            (Self::Stored, Kind::Either(kinds)) => kinds.iter().any(|kind| self.changes(kind)),
            _ => false,
        }
    }

    pub(super) fn name(self, stem: &str) -> String {
        match self {
            Self::Input => stem.to_owned(),
            Self::Patch => format!("{stem}Patch"),
            Self::Stored => format!("Stored{stem}"),
        }
    }
}

impl Schemas {
    /// Defines `DeviceInput`, `DevicePatch` or `devices`, and returns that name.
    pub(super) fn document(&mut self, kind: &Type, usage: Usage) -> String {
        let stem = type_name(kind.name);
        let mut schema = self.object(&stem, kind.fields, usage);
        schema["description"] = kind.about.into();
        let name = match usage {
            Usage::Input => format!("{stem}Input"),
            Usage::Patch => usage.name(&stem),
            Usage::Stored => {
                // Python's classes are named by the title.
                schema["title"] = format!("{stem}Document").into();
                schema["properties"]["id"] = id();
                schema["properties"]["_read_only"] = named("ReadOnly");
                schema["required"] = required(kind.fields).chain(["id"]).collect();
                kind.collection.to_owned()
            }
        };
        self.define(&name, schema);
        name
    }

    /// Defines an entry of a list, such as `DeviceSummary`, and returns its name.
    pub(super) fn summary(&mut self, kind: &Type) -> String {
        let stem = type_name(kind.name);
        let listed = kind.fields.iter().filter(|field| kind.summary.contains(&field.name));
        let mut schema = self.object(&stem, &listed.copied().collect::<Vec<_>>(), Usage::Stored);
        for name in kind.summary {
            if !kind.fields.iter().any(|field| field.name == *name) {
                schema["properties"][name] = json!({ "description": "As it was stored" });
            }
        }
        schema["description"] = format!("What lists show of {}", kind.one).into();
        schema["properties"]["id"] = id();
        schema["required"] = json!(["id"]);
        let name = format!("{stem}Summary");
        self.define(&name, schema);
        name
    }

    pub(super) fn list_entry(&mut self) {
        let mut schema = self.object("ListEntry", &LIST_ENTRY_FIELDS, Usage::Stored);
        schema["properties"]["id"] = id();
        self.define("ListEntry", schema);
    }

    /// Defines what stands for a document that every account has, until it is written.
    pub(super) fn unset(&mut self) {
        let schema = json!({
            "title": "UnwrittenDocument",
            "description": "A document that has not been written yet.",
            "type": "object",
            "required": ["id"],
            "properties": { "id": { "type": "string" } },
            "additionalProperties": false,
        });
        self.define("Unset", schema);
    }

    pub(super) fn app_permission(&mut self) {
        let schema = self.object("AppPermission", &APP_PERMISSION_FIELDS, Usage::Input);
        self.define("AppPermission", schema);
    }

    /// An object with these fields. The names of their types begin with `stem`.
    pub(super) fn object(&mut self, stem: &str, fields: &[Field], usage: Usage) -> Value {
        let properties: Map<_, _> =
            fields.iter().map(|it| (it.name.to_owned(), self.field(stem, it, usage))).collect();
        let mut schema = json!({ "type": "object", "properties": properties });
        if usage != Usage::Patch && required(fields).next().is_some() {
            schema["required"] = required(fields).collect();
        }
        schema
    }

    fn field(&mut self, stem: &str, field: &Field, usage: Usage) -> Value {
        let stem = format!("{stem}{}", type_name(field.name));
        let mut schema = match usage {
            Usage::Stored if !field.is_strict() => {
                json!({ "anyOf": [self.value(&stem, &field.kind, Usage::Input), {}] })
            }
            Usage::Stored if field.is_secret => json!({ "type": "string" }),
            _ if field.is_required => self.value(&stem, &field.kind, usage),
            _ => self.removable(&stem, &field.kind, usage),
        };
        let unit = field.unit.map(|unit| format!(" ({})", unit.word().replace('_', " ")));
        let mut about = format!("{}{}", field.about, unit.unwrap_or_default());
        if field.effect == Effect::Ignored {
            about += ". Stored only: it has no effect on calls";
            schema["x-stored-only"] = true.into();
        }
        if field.writer == Writer::User {
            schema["x-self-service"] = true.into();
        }
        if let Some(default) = field.default.value() {
            schema["default"] = default;
        }
        schema["description"] = about.into();
        schema
    }

    fn removable(&mut self, stem: &str, kind: &Kind, usage: Usage) -> Value {
        let value = self.value(stem, kind, usage);
        if usage == Usage::Patch { json!({ "anyOf": [value, { "type": "null" }] }) } else { value }
    }

    /// Objects and enums get names, so that requests and responses share their types.
    fn value(&mut self, stem: &str, kind: &Kind, usage: Usage) -> Value {
        let usage = if usage.changes(kind) { usage } else { Usage::Input };
        let schema = match kind {
            Kind::Word(words) => enumeration(words),
            Kind::Object(fields) => self.object(stem, fields, usage),
            Kind::Map(kind) => {
                let entry = self.removable(&format!("{stem}Entry"), kind, usage);
                json!({ "type": "object", "additionalProperties": entry })
            }
            Kind::List(kind) => {
                let item = self.value(&format!("{stem}Item"), kind, usage);
                return json!({ "type": "array", "items": item });
            }
            Kind::Either(kinds) => {
                let each: Value = kinds.iter().map(|kind| self.value(stem, kind, usage)).collect();
                return json!({ "anyOf": each });
            }
            Kind::Step => return named(&usage.name("Step")),
            _ => return kind.schema(),
        };
        self.define(&usage.name(stem), schema)
    }
}

fn enumeration(words: &[&str]) -> Value {
    let mut schema = json!({ "type": "string", "enum": words });
    // Python would give `get` and `GET` the same name.
    let is_twin = |word: &str| words.iter().any(|it| *it != word && *it == word.to_lowercase());
    if words.iter().copied().any(is_twin) {
        let name = |word| format!("{word}{}", if is_twin(word) { "_UPPERCASE" } else { "" });
        schema["x-enum-varnames"] = words.iter().copied().map(name).collect();
    }
    schema
}

fn required(fields: &[Field]) -> impl Iterator<Item = &'static str> {
    fields.iter().filter(|field| field.is_required).map(|field| field.name)
}

fn id() -> Value {
    json!({ "type": "string", "description": "Its ID in paths and references" })
}
