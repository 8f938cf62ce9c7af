//! Walks a document or a flow along its declarations, and lists all faults at once.

use fipple_message::{Message, message};
use fipple_model::{Fields, Step, name_meant};
use serde_json::Value;

use super::advice::{self, Advice};
use super::values::{correct_value, fault};
use super::{
    Effect, Field, Finding, Form, Kind, STEP, Strictness, Target, Unit, Writer, step_type,
    step_types,
};
use crate::engine::step_findings;

/// The most findings in a document. A strict write compares each with the stored document's.
pub const FINDINGS_MAX: usize = 1_000;

/// How much memory findings may take, counted at the current path. Each has a copy of its path, in
/// which clients choose the names.
const FINDINGS_MAX_BYTES: usize = 1024 * 1024;
const FINDING_BYTES: usize = 256;

/// How many texts of a document get advice. Each can be a regular expression to compile.
pub const ADVISED_MAX: usize = 2_000;

/// Nobody means to wait for less, in milliseconds. Such a value was written in seconds.
const WAIT_MIN_MS: u64 = 100;

/// Whether the node can use a text of this form, as its mailer has to an email address.
pub type Usable = fn(Form, &str) -> bool;

/// The faults that refuse a write, each with what its rule requires.
pub fn errors(
    declared: &[Field],
    document: &Fields,
    usable: Usable,
) -> Vec<(Finding, Option<Value>)> {
    let mut walk = Walk::new(usable);
    walk.fields(declared, document, Scope { refuses: true, ..Scope::default() });
    if walk.is_cut_short {
        // At the top, so that it counts even if the faults before it were already stored.
        let why = message!("has too many faults to list them all");
        walk.errors.push((Finding::new("", "invalid", why), None));
    }
    walk.errors
}

/// All faults that show without other documents.
pub fn findings(declared: &[Field], document: &Fields, usable: Usable) -> Vec<Finding> {
    let mut walk = Walk::new(usable);
    walk.fields(declared, document, Scope { warns: true, ..Scope::default() });
    walk.found
}

/// The same for a step and those below it.
pub fn flow_findings(first: &Fields) -> Vec<Finding> {
    let mut walk = Walk::new(|_, _| true);
    walk.step(first, Scope { warns: true, ..Scope::default() });
    walk.found
}

/// Whether a field of this name is hidden from clients.
pub fn is_private(name: &str) -> bool {
    name.starts_with("pvt_") || name.starts_with('_')
}

/// The rules for a part of a document.
#[derive(Clone, Copy, Default)]
struct Scope {
    /// Whether errors are wanted. Otherwise values count as calls read them, such as `"20"`.
    refuses: bool,
    warns: bool,
    /// Whether it is a step's settings, where clients keep no data of their own.
    is_closed: bool,
    advice: Option<Advice>,
}

struct Walk {
    usable: Usable,
    path: String,
    errors: Vec<(Finding, Option<Value>)>,
    found: Vec<Finding>,
    advised: usize,
    is_cut_short: bool,
}

impl Walk {
    fn new(usable: Usable) -> Self {
        Self {
            usable,
            path: String::new(),
            errors: Vec::new(),
            found: Vec::new(),
            advised: 0,
            is_cut_short: false,
        }
    }

    fn below(&mut self, name: &str, visit: impl FnOnce(&mut Self)) {
        let length = self.path.len();
        self.path.extend([if length == 0 { "" } else { "." }, name]);
        if self.found.len() < FINDINGS_MAX && self.room() > 0 {
            visit(self);
        } else {
            self.is_cut_short = true;
        }
        self.path.truncate(length);
    }

    /// How many more findings fit at this path.
    fn room(&self) -> usize {
        let most = FINDINGS_MAX_BYTES / (FINDING_BYTES + self.path.len());
        most.saturating_sub(self.found.len() + self.errors.len())
    }

    fn finding(&self, rule: &'static str, message: Message, cause: &Value) -> Finding {
        Finding { cause: cause.to_string(), ..Finding::new(&self.path, rule, message) }
    }

    fn warn(&mut self, rule: &'static str, message: Message, cause: &Value) {
        self.found.push(self.finding(rule, message, cause));
    }

    fn fields(&mut self, declared: &[Field], fields: &Fields, scope: Scope) {
        for field in declared {
            let value = fields.get(field.name).unwrap_or(&Value::Null);
            self.below(field.name, |walk| walk.field(field, value, scope));
        }
        if scope.warns && !declared.is_empty() {
            let names: Vec<_> = declared.iter().map(|field| field.name).collect();
            self.unknown_names(&names, fields, scope.is_closed);
        }
    }

    fn unknown_names(&mut self, known: &[&str], fields: &Fields, is_closed: bool) {
        let set = fields.iter().filter(|(_, value)| !value.is_null()).map(|(name, _)| name);
        for name in set.filter(|name| !known.contains(&name.as_str()) && !is_private(name)) {
            // A client may take `sip.password` for a path.
            let (word, known) = (name.split('.').next().unwrap_or_default(), known.iter().copied());
            if is_closed || name_meant(word, known.clone()).is_some() {
                self.below(name, |walk| {
                    let why = message!("`{0}` is unknown here, and has no effect", name);
                    let finding = Finding::new(&walk.path, "unknown_field", why);
                    walk.found.push(finding.suggesting(word, known));
                });
            }
        }
    }

    fn field(&mut self, field: &Field, value: &Value, scope: Scope) {
        const REQUIRED: &str = "this field is required";
        // Clients send null for a field without a value, and forms an empty text.
        let is_empty = *value == "" || value.as_array().is_some_and(Vec::is_empty);
        if scope.refuses {
            match field.strictness {
                Strictness::Lenient => {}
                _ if value.is_null() && field.is_required => {
                    self.errors.push((Finding::new(&self.path, "required", REQUIRED.into()), None));
                }
                _ if value.is_null() => {}
                Strictness::Shallow => self.value(&Kind::Object(&[]), value, scope),
                Strictness::Strict => self.value(&field.kind, value, scope),
            }
        } else if value.is_null() || is_empty {
            if field.is_required && (scope.is_closed || value.is_null()) {
                self.warn("required", REQUIRED.into(), &Value::Null);
            }
        } else if field.effect == Effect::Ignored {
            if !is_off(value) && field.default.value().as_ref() != Some(value) {
                self.warn("no_effect", message!("is stored, but has no effect in fipple"), value);
            }
        } else if scope.is_closed && field.writer == Writer::Node {
            self.warn("reserved", message!("is reserved for fipple: remove it"), value);
        } else if let Some(ms) = mistaken_for_seconds(field, value) {
            let why = message!("is too short: this is {0} milliseconds, not seconds", ms);
            self.warn("unusable", why, value);
        } else if !field.is_secret {
            let plays = field.link.is_some_and(|link| link.target == Target::Document("media"));
            let advice = field.advice.or(plays.then_some(advice::media as Advice));
            self.value(&field.kind, value, Scope { advice, ..scope });
        }
    }

    fn value(&mut self, kind: &Kind, value: &Value, scope: Scope) {
        if let Kind::Either(kinds) = kind {
            let meant = kinds.iter().find(|kind| kind.has_type_of(value)).or(kinds.first());
            return self.value(meant.unwrap_or(&Kind::Any), value, scope);
        }
        let is_lax = !scope.refuses && matches!(kind, Kind::Integer { .. } | Kind::Flag);
        let mut read = is_lax.then(|| value.clone());
        read.iter_mut().for_each(|read| correct_value(kind, read));
        match (fault(kind, read.as_ref().unwrap_or(value), self.usable), scope.refuses) {
            (Some((rule, why, target)), true) => {
                self.errors.push((Finding::new(&self.path, rule, why), Some(target)));
            }
            (Some((rule, why, _)), false) => self.warn(rule, why, value),
            (None, _) => self.inside(kind, value, scope),
        }
    }

    fn inside(&mut self, kind: &Kind, value: &Value, scope: Scope) {
        for key in value.as_object().into_iter().flat_map(Fields::keys) {
            self.below(key, |walk| walk.advise(key, scope));
        }
        match (kind, value) {
            (_, Value::String(text)) => self.advise(text, scope),
            (Kind::Object(declared), Value::Object(inner)) => self.fields(declared, inner, scope),
            (Kind::Map(kind), Value::Object(inner)) => {
                let scope = Scope { advice: None, ..scope };
                // Until the document is written, removed entries are null.
                for (name, value) in inner.iter().filter(|(_, value)| !value.is_null()) {
                    self.below(name, |walk| walk.value(kind, value, scope));
                }
            }
            (Kind::List(kind), Value::Array(items)) => {
                for (place, item) in items.iter().enumerate() {
                    self.below(&place.to_string(), |walk| walk.value(kind, item, scope));
                }
            }
            // Editors write `{}` for an empty branch.
            (Kind::Step, Value::Object(step)) if scope.refuses || !step.is_empty() => {
                self.step(step, scope);
            }
            _ => {}
        }
    }

    fn advise(&mut self, text: &str, scope: Scope) {
        let Some(advice) = scope.advice.filter(|_| self.advised < ADVISED_MAX) else { return };
        self.advised += 1;
        if let Some(why) = advice(text) {
            self.warn("unusable", why, &text.into());
        }
    }

    fn step(&mut self, step: &Fields, scope: Scope) {
        self.fields(&STEP, step, Scope { warns: false, ..scope });
        if scope.warns {
            self.unknown_names(&["module", "data", "children"], step, true);
            self.module(Step(step), Scope { is_closed: true, ..scope });
        }
        // PHP writes an empty object as `[]`.
        if let Some(children) = step.get("children").filter(|it| scope.refuses || !is_off(it)) {
            self.below("children", |walk| walk.value(&Kind::Map(&Kind::Step), children, scope));
        }
    }

    fn module(&mut self, step: Step<'_>, scope: Scope) {
        let name = step.module();
        let Some(declared) = step_type(name) else {
            let why = message!("fipple has no module `{0}`, so calls skip this step", name);
            let finding = Finding::new("module", "unknown_module", why).below(&self.path);
            let finding = finding.suggesting(name, step_types().map(|it| it.name));
            return self.found.extend((!step.is_placeholder()).then_some(finding));
        };
        let settings: Vec<_> = declared.fields().copied().collect();
        self.below("data", |walk| walk.fields(&settings, step.data().0, scope));
        for own in step_findings(step).into_iter().take(FINDINGS_MAX.min(self.room())) {
            // The module knows better why.
            let own = own.below(&self.path);
            self.found.retain(|other| other.path != own.path);
            self.found.push(own);
        }
    }
}

fn mistaken_for_seconds(field: &Field, value: &Value) -> Option<u64> {
    let count = value.as_u64().or_else(|| value.as_str()?.parse().ok())?;
    (field.unit == Some(Unit::Milliseconds) && (1..WAIT_MIN_MS).contains(&count)).then_some(count)
}

/// Whether a value asks for nothing, as forms send it for what nobody has filled in.
fn is_off(value: &Value) -> bool {
    match value {
        Value::Object(inner) => inner.values().all(is_off),
        Value::Array(items) => items.is_empty(),
        _ => value.is_null() || *value == "" || value.as_bool() == Some(false),
    }
}
