//! The declarations as JSON Schema. What that has no keyword for is in `x-` keys.

use serde_json::{Map, Value, json};

use super::{Effect, Field, Form, Kind, STEP, StepType, Target, Writer};

/// The value of `$schema`.
pub const DIALECT: &str = "https://json-schema.org/draft/2020-12/schema";

/// The JSON Schema of an object with these fields.
pub fn schema_of(fields: &[Field]) -> Value {
    let properties =
        fields.iter().map(|field| (field.name.to_owned(), field.schema())).collect::<Map<_, _>>();
    let required: Vec<_> =
        fields.iter().filter(|field| field.is_required).map(|field| field.name).collect();
    let mut schema = json!({ "type": "object", "properties": properties });
    if !required.is_empty() {
        schema["required"] = json!(required);
    }
    // JSON objects have no order, and forms need one.
    if fields.len() > 1 {
        schema["x-order"] = fields.iter().map(|field| field.name).collect();
    }
    schema
}

impl StepType {
    /// The JSON Schema of a step's `data`.
    pub fn schema(&self) -> Value {
        let mut schema = schema_of(&self.fields().copied().collect::<Vec<_>>());
        let branches = self.branches.iter().map(|it| json!({ "key": it.key, "title": it.label }));
        schema["$schema"] = DIALECT.into();
        schema["title"] = self.label.into();
        schema["description"] = self.about.into();
        schema["x-category"] = self.category.word().into();
        schema["x-branches"] = branches.collect();
        if let Some(keys) = self.keys {
            schema["x-branch-keys"] = keys.word().into();
        }
        schema
    }
}

impl Field {
    fn schema(&self) -> Value {
        let mut schema = self.kind.schema();
        let is_ignored = self.effect == Effect::Ignored;
        let remark = if is_ignored { ". Stored only: it has no effect on calls" } else { "" };
        schema["title"] = self.label.into();
        schema["description"] = format!("{}{remark}", self.about).into();
        let mark = |is_set: bool| is_set.then_some(Value::Bool(true));
        let unless = |is_usual: bool, word: &str| (!is_usual).then(|| Value::from(word));
        for (key, value) in [
            ("default", self.default.value()),
            ("x-choices", self.choices()),
            ("x-effect", unless(self.effect == Effect::Acts, self.effect.word())),
            ("x-keys-refer-to", self.key_link.map(|link| link.target.schema())),
            ("x-refers-to", self.link.map(|link| link.target.schema())),
            ("x-secret", mark(self.is_secret)),
            ("x-self-service", mark(self.writer == Writer::User)),
            ("x-stored-only", mark(is_ignored)),
            ("x-strictness", unless(self.is_strict(), self.strictness.word())),
            ("x-unit", self.unit.map(|unit| unit.word().into())),
            ("x-writer", unless(self.writer == Writer::Admin, self.writer.word())),
        ] {
            if let Some(value) = value {
                schema[key] = value;
            }
        }
        schema
    }

    /// The words that [`Self::word_labels`] belong to.
    pub fn words(&self) -> &'static [&'static str] {
        match self.kind {
            Kind::Word(words) | Kind::List(&Kind::Word(words)) => words,
            _ => self.suggestions,
        }
    }

    fn choices(&self) -> Option<Value> {
        let choice = |(place, word): (usize, &&str)| match self.word_labels.get(place).copied() {
            Some("") => None,
            Some(label) => Some(json!({ "value": word, "title": label })),
            None => Some(json!({ "value": word })),
        };
        let words = self.words();
        (!words.is_empty()).then(|| words.iter().enumerate().filter_map(choice).collect())
    }
}

impl Target {
    fn schema(self) -> Value {
        match self {
            Self::Document(_) | Self::OneOf(_) => json!({ "types": self.kinds() }),
            Self::Inherited(kind) => json!({ "types": [kind], "inherited": true }),
            Self::ChosenBy(name) => json!({ "type_from": name }),
            Self::Number => json!({ "number": "any" }),
            Self::Extension => json!({ "number": "extension" }),
            Self::Outside => json!({ "number": "outside" }),
            Self::PhoneKey => json!({ "number": "phone_key" }),
        }
    }
}

impl Kind {
    /// The JSON Schema of its values.
    pub fn schema(&self) -> Value {
        match self {
            Self::Text { min, max, form } => {
                let mut schema = json!({ "type": "string", "maxLength": max });
                if *min > 0 {
                    schema["minLength"] = json!(min);
                }
                if *form != Form::Free {
                    schema["x-form"] = format!("{form:?}").to_lowercase().into();
                }
                if let Some(pattern) = form.pattern() {
                    schema["pattern"] = json!(pattern);
                }
                schema
            }
            Self::Word(words) => json!({ "type": "string", "enum": words }),
            Self::Integer { min, max } => {
                json!({ "type": "integer", "minimum": min, "maximum": max })
            }
            Self::Amount => json!({ "type": "number", "minimum": 0 }),
            Self::Flag => json!({ "type": "boolean" }),
            Self::Object(fields) => schema_of(fields),
            Self::Map(kind) => json!({ "type": "object", "additionalProperties": kind.schema() }),
            Self::List(kind) => json!({ "type": "array", "items": kind.schema() }),
            Self::Either(kinds) => {
                json!({ "anyOf": kinds.iter().map(Self::schema).collect::<Value>() })
            }
            Self::Any => json!({}),
            Self::Step => {
                let mut schema = schema_of(&STEP);
                schema["x-step"] = true.into();
                schema["properties"]["children"] = json!({
                    "type": "object",
                    "description": "The next steps, by the outcome that leads to them, such as a \
                                    digit; _ is for any other outcome",
                    "additionalProperties": { "type": "object" },
                });
                schema
            }
        }
    }
}
