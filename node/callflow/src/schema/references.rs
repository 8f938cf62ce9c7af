//! Finds and rewrites what a document or a flow refers to, by ID or by number.

use fipple_model::{ComboKey, FeatureKey, Fields, KeyKind, Step, is_media_id};
use serde_json::Value;

use super::{BranchKeys, Effect, Field, Kind, Preset, StepType, step_type};
use crate::engine::Node;

/// What a value names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// A document of the account with this `pvt_type`, by ID.
    Document(&'static str),
    /// A document of any of these types.
    OneOf(&'static [&'static str]),
    /// A document of this type in an account above.
    Inherited(&'static str),
    /// A number as a phone dials it: an extension or a PSTN number.
    Number,
    /// A number that one of the account's callflows must take.
    Extension,
    /// A number that always goes to a trunk.
    Outside,
    /// A document whose type is in this field: beside the ID, or inside the entry whose key it is.
    /// A [`Reference`] has the resulting `Document`.
    ChosenBy(&'static str),
    /// What a phone's programmable key dials or watches. A [`Reference`] has the resulting `Number`
    /// or `Document`.
    PhoneKey,
}

impl Target {
    /// Calls evaluate a set wherever a step names a rule, and the reverse.
    pub const TIME_RULE: Self = Self::OneOf(&["temporal_rule", "temporal_rule_set"]);

    /// The types of the account's documents that it can be. Empty for anything else.
    pub fn kinds(&self) -> &[&'static str] {
        match self {
            Self::Document(kind) => std::slice::from_ref(kind),
            Self::OneOf(kinds) => kinds,
            _ => &[],
        }
    }
}

/// How a field refers to something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Link {
    /// What it names.
    pub target: Target,
    /// Whether a write is refused if it names another type of document, or a colleague's media.
    /// Any other fault of a reference is a warning.
    pub is_guarded: bool,
}

/// One place that names a document or a number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    /// The keys and list indexes that lead there. A key can contain dots.
    pub segments: Vec<String>,
    /// What it names.
    pub target: Target,
    /// The ID, or the number as it was entered.
    pub value: String,
    /// Whether the value is the last segment itself, as in a group's `endpoints`.
    pub is_key: bool,
    /// See [`Link::is_guarded`].
    pub is_guarded: bool,
    /// False inside a field that is only stored.
    pub has_effect: bool,
}

/// What becomes of a reference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rewrite {
    /// It names this instead. If its list of IDs or its map has that already, it is removed.
    To(String),
    /// Removes its field, list item, group member or branch.
    Remove,
}

/// Every reference in a document. Blanks, tones and streams name nothing.
pub fn references(declared: &[Field], document: &Fields) -> Vec<Reference> {
    let mut walk = Walk::default();
    walk.fields(declared, document);
    walk.found
}

/// Every reference in a step and those below it, with paths from that step.
pub fn references_in_flow(first: Step<'_>) -> Vec<Reference> {
    let mut walk = Walk::default();
    walk.flow(first);
    walk.found
}

/// The references of one compiled step.
pub(crate) fn references_of_node(node: &Node) -> Vec<Reference> {
    let mut walk = Walk::default();
    if let Some(declared) = step_type(&node.module) {
        walk.step(declared, &node.data, node.children.keys().map(String::as_str));
    }
    walk.found
}

/// Changes the references for which `change` returns something. Returns how many those were.
pub fn rewrite(
    declared: &[Field],
    document: &mut Fields,
    mut change: impl FnMut(&Reference) -> Option<Rewrite>,
) -> usize {
    let found = references(declared, document);
    let mut whole = Value::Object(std::mem::take(document));
    // Backward, so that no change moves a reference that is still to come.
    let count = found.iter().rev().filter_map(|it| it.apply(&mut whole, change(it)?)).count();
    if let Value::Object(changed) = whole {
        *document = changed;
    }
    count
}

impl Reference {
    /// Such as `flow.data.endpoints.0.id`.
    pub fn path(&self) -> String {
        self.segments.join(".")
    }

    fn apply(&self, whole: &mut Value, change: Rewrite) -> Option<()> {
        // A member of a list is nothing without its ID.
        if let (Rewrite::Remove, [list @ .., place, name]) = (&change, &self.segments[..])
            && name == "id"
            && let Some(Value::Array(members)) = descend(whole, list)
        {
            members.remove(place.parse().ok()?);
            return Some(());
        }
        let (last, above) = self.segments.split_last()?;
        match (descend(whole, above)?, change) {
            (Value::Array(items), Rewrite::To(new)) if !items.iter().any(|it| *it == new) => {
                *items.get_mut(last.parse::<usize>().ok()?)? = new.into();
            }
            (_, Rewrite::To(new)) if new == self.value => return None,
            (Value::Array(items), _) => _ = items.remove(last.parse().ok()?),
            (Value::Object(fields), Rewrite::Remove) => _ = fields.remove(last),
            (Value::Object(fields), Rewrite::To(new)) if self.is_key => {
                let entry = fields.remove(last)?;
                fields.entry(new).or_insert(entry);
            }
            (Value::Object(fields), Rewrite::To(new)) => {
                let old = fields.get_mut(last)?;
                // A phone's key keeps its `queue+`.
                let prefix = old.as_str().and_then(|it| it.strip_suffix(self.value.as_str()));
                *old = format!("{}{new}", prefix.unwrap_or_default()).into();
            }
            _ => return None,
        }
        Some(())
    }
}

fn descend<'a>(whole: &'a mut Value, segments: &[String]) -> Option<&'a mut Value> {
    segments.iter().try_fold(whole, |value, name| match value {
        Value::Array(items) => items.get_mut(name.parse::<usize>().ok()?),
        other => other.get_mut(name),
    })
}

/// Finds a key before anything below it, and the items of a list in order.
#[derive(Default)]
struct Walk {
    segments: Vec<String>,
    is_ignored: bool,
    found: Vec<Reference>,
}

impl Walk {
    fn below(&mut self, name: &str, visit: impl FnOnce(&mut Self)) {
        let was_ignored = self.is_ignored;
        self.segments.push(name.to_owned());
        visit(self);
        self.segments.pop();
        self.is_ignored = was_ignored;
    }

    fn add(&mut self, Link { target, is_guarded }: Link, value: &str, is_key: bool) {
        if value.is_empty() || target == Target::Document("media") && !is_media_id(value) {
            return;
        }
        let (segments, value) = (self.segments.clone(), value.to_owned());
        let has_effect = !self.is_ignored;
        self.found.push(Reference { segments, target, value, is_key, is_guarded, has_effect });
    }

    fn fields(&mut self, declared: &[Field], fields: &Fields) {
        for field in declared {
            let Some(value) = fields.get(field.name) else { continue };
            self.below(field.name, |walk| {
                walk.is_ignored |= field.effect == Effect::Ignored;
                walk.keys(field, value);
                match field.link.map(|link| link.chosen(declared, Some(fields))) {
                    Some(Link { target: Target::PhoneKey, .. }) => {
                        walk.phone_key(ComboKey(fields), value);
                    }
                    link => walk.value(&field.kind, link, value),
                }
            });
        }
    }

    fn keys(&mut self, field: &Field, value: &Value) {
        let (Some(link), Some(entries)) = (field.key_link, value.as_object()) else { return };
        let declared: &[Field] = match field.kind {
            Kind::Map(Kind::Object(inner)) => inner,
            _ => &[],
        };
        // Until the document is written, removed entries are null.
        for (key, entry) in entries.iter().filter(|(_, entry)| !entry.is_null()) {
            self.below(key, |walk| walk.add(link.chosen(declared, entry.as_object()), key, true));
        }
    }

    fn value(&mut self, kind: &Kind, link: Option<Link>, value: &Value) {
        match (kind, value, link) {
            (Kind::Text { .. }, Value::String(text), Some(link)) => self.add(link, text, false),
            (Kind::Object(declared), Value::Object(inner), _) => self.fields(declared, inner),
            (Kind::Map(kind), Value::Object(entries), _) => {
                for (key, entry) in entries {
                    self.below(key, |walk| walk.value(kind, link, entry));
                }
            }
            (Kind::List(kind), Value::Array(items), _) => {
                for (place, item) in items.iter().enumerate() {
                    self.below(&place.to_string(), |walk| walk.value(kind, link, item));
                }
            }
            (Kind::Either(kinds), ..) => kinds.iter().for_each(|it| self.value(it, link, value)),
            (Kind::Step, ..) => self.flow(Step::of(value)),
            _ => {}
        }
    }

    fn flow(&mut self, step: Step<'_>) {
        let children = || step.children().filter(|(_, child)| !child.is_placeholder());
        if let Some(declared) = step_type(step.module()) {
            self.step(declared, step.data().0, children().map(|(key, _)| key));
        }
        self.below("children", |walk| {
            children().for_each(|(key, child)| walk.below(key, |walk| walk.flow(child)));
        });
    }

    fn step<'a>(
        &mut self,
        declared: &StepType,
        data: &Fields,
        keys: impl Iterator<Item = &'a str>,
    ) {
        self.below("data", |walk| walk.fields(declared.settings, data));
        if declared.keys == Some(BranchKeys::TimeRule) {
            let link = Link { target: Target::TIME_RULE, is_guarded: false };
            for key in keys.filter(|key| !declared.has_fixed_branch(key)) {
                self.below("children", |walk| walk.below(key, |walk| walk.add(link, key, true)));
            }
        }
    }

    fn phone_key(&mut self, key: ComboKey<'_>, value: &Value) {
        let dials = matches!(key.kind(), Some(KeyKind::Presence | KeyKind::SpeedDial));
        let Some(written) = key.target().filter(|_| dials) else { return };
        let Some((target, named)) = behind_key(&written) else { return };
        let add = |walk: &mut Self| walk.add(Link { target, is_guarded: false }, named, false);
        if value.is_object() { self.below("value", add) } else { add(self) }
    }
}

/// None for a parking slot or a SIP username.
fn behind_key(written: &str) -> Option<(Target, &str)> {
    if let Some((key, id)) = FeatureKey::parse(written) {
        return Some((Target::Document(key.kind()), id));
    }
    let is_id = |text: &str| text.len() == 32 && text.bytes().all(|it| it.is_ascii_hexdigit());
    let (kind, name) = match written.split_once('+') {
        Some(("conf", name)) => ("conference", name),
        Some(("queue", name)) => ("queue", name),
        // Monster UI writes these.
        _ if is_id(written) => ("user", written),
        _ if written.contains(char::is_alphabetic) => return None,
        _ => return Some((Target::Number, written)),
    };
    let after_account = name.split_once('-').filter(|(account, _)| is_id(account));
    Some((Target::Document(kind), after_account.map_or(name, |(_, id)| id)))
}

impl Link {
    /// Resolves [`Target::ChosenBy`]. Calls read an unknown word as the default, too.
    fn chosen(self, declared: &[Field], fields: Option<&Fields>) -> Self {
        let Target::ChosenBy(name) = self.target else { return self };
        let chooser = declared.iter().find(|it| it.name == name).map(|it| (it.kind, it.default));
        let Some((Kind::Word(words), Preset::Word(usual))) = chooser else { return self };
        let written = fields.and_then(|fields| fields.get(name)?.as_str());
        let kind = words.iter().copied().find(|word| Some(*word) == written).unwrap_or(usual);
        Self { target: Target::Document(kind), ..self }
    }
}
