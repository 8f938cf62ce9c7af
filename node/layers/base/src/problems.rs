//! The validation errors of a document.

use std::fmt;

use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::message;
use crate::message::{Codes, Message};

/// The rule that a value breaks which could have no effect.
pub const UNUSABLE: &str = "format";

/// The most errors in a sentence that has a code. The codes of each repeat all before it.
const JOINED_MAX: usize = 8;

/// The errors in a document, by field (such as `sip.username`) and by the rule that it breaks. The
/// JSON has the form of Kazoo's Crossbar.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Problems(Map<String, Value>, Codes);

impl Problems {
    /// A single error.
    pub fn one(path: &str, rule: &str, message: impl Into<String>) -> Self {
        let mut problems = Self::default();
        problems.add(path, rule, message, None);
        problems
    }

    /// Adds an error. `target` is what the rule requires.
    pub fn add(
        &mut self,
        path: &str,
        rule: &str,
        message: impl Into<String>,
        target: Option<Value>,
    ) {
        let mut problem = json!({ "message": message.into() });
        if let Some(target) = target {
            problem["target"] = target;
        }
        let of_field = self.0.entry(path).or_insert_with(|| json!({}));
        of_field[rule] = problem;
    }

    /// A single error that keeps its code.
    pub fn coded(path: &str, rule: &str, message: Message) -> Self {
        let mut problems = Self::default();
        problems.add_coded(path, rule, message, None);
        problems
    }

    /// Adds an error that keeps its code.
    pub fn add_coded(&mut self, path: &str, rule: &str, message: Message, target: Option<Value>) {
        let text = message.into_part(&mut self.1);
        self.add(path, rule, text, target);
    }

    /// All errors in one sentence.
    pub(crate) fn message(&self) -> Message {
        #[derive(Default, Deserialize)]
        struct Wording<'a> {
            message: &'a str,
            holder: Option<&'a str>,
        }
        let rules = self.0.iter().flat_map(|(path, rules)| {
            rules.as_object().into_iter().flatten().map(move |(_, problem)| (path, problem))
        });
        let mut all = Message::default();
        for (place, (path, problem)) in rules.enumerate() {
            let Wording { message, holder } = Wording::deserialize(problem).unwrap_or_default();
            let mut why = Message::from(message);
            if let Some(holder) = holder {
                why = message!("{0} by the document {1}", why, holder);
            }
            let one = message!("{0}: {1}", Message::plain(path), why);
            match place {
                0 => all = one,
                1..JOINED_MAX => all = message!("{0}; {1}", all, one),
                _ => all.value.extend(["; ", one.as_str()]),
            }
        }
        all.codes.include(&self.1);
        all
    }

    /// Adds the refused value to the error of a field.
    pub fn caused_by(mut self, path: &str, rule: &str, cause: impl Into<Value>) -> Self {
        if let Some(problem) = self.0.get_mut(path) {
            problem[rule]["cause"] = cause.into();
        }
        self
    }

    /// The errors as JSON.
    pub fn to_json(&self) -> Value {
        Value::Object(self.0.clone())
    }

    /// Leaves out what a change has not caused, so that an imported document with a wrong field can
    /// still be edited. Without `change`, it leaves out the values that only have no effect.
    pub fn only_new(mut self, change: Option<[&Value; 2]>) -> Self {
        self.0.retain(|path, rules| {
            let pointer = format!("/{}", path.replace('.', "/"));
            let is_new = |[before, after]: [&Value; 2]| {
                let value = after.pointer(&pointer);
                let is_missing = rules.get("required").is_some();
                // A name with a dot in it hides the value.
                let is_hidden = value.is_none() && !is_missing;
                let (object, _) = pointer.rsplit_once('/').unwrap_or_default();
                let is_object_new = !before.pointer(object).is_some_and(Value::is_object);
                *before == json!({})
                    || is_hidden
                    || is_missing && is_object_new
                    || before.pointer(&pointer) != value
            };
            change.map_or_else(|| rules.get(UNUSABLE).is_none(), is_new)
        });
        self
    }

    /// Names the document that has the value of a field already.
    pub(crate) fn held_by(mut self, holder: &str) -> Self {
        self.0.values_mut().for_each(|rules| rules["unique"]["holder"] = holder.into());
        self
    }

    /// `None` if there are no errors.
    pub fn or_none(self) -> Option<Self> {
        (!self.0.is_empty()).then_some(self)
    }
}

impl fmt::Display for Problems {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message())
    }
}
