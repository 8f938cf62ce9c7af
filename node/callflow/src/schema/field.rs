//! The declaration of one field.

use fipple_model::words;
use serde_json::Value;

use super::advice::Advice;
use super::{Form, Link, Target};

/// A field of a document, or a setting of a step.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// Its name, as in Kazoo's documents.
    pub name: &'static str,
    /// What forms call it, without its unit.
    pub label: &'static str,
    /// What it means.
    pub about: &'static str,
    /// Which values it can have.
    pub kind: Kind,
    /// What its numbers count.
    pub unit: Option<Unit>,
    /// The usual values of a text, or the usual keys of a map. Others are valid too.
    pub suggestions: &'static [&'static str],
    /// What forms call its words or suggestions, in their order. They leave out a word whose label
    /// is empty. Without labels, they show the words.
    pub word_labels: &'static [&'static str],
    /// Whether every document must have it.
    pub is_required: bool,
    /// What applies if the client sends no value.
    pub default: Preset,
    /// Whether new documents store that default.
    pub stores_default: bool,
    /// Who changes it, and everything in it.
    pub writer: Writer,
    /// Whether it is stored encrypted.
    pub is_secret: bool,
    /// What it does, with everything in it.
    pub effect: Effect,
    /// Which of its faults refuse a write.
    pub strictness: Strictness,
    /// What its text, its items or the values of its map name.
    pub link: Option<Link>,
    /// What its keys name.
    pub key_link: Option<Link>,
    /// Finds what is valid but cannot work in its text, its items or its keys. Only a warning.
    pub advice: Option<Advice>,
}

/// Which values a field can have.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    /// A text. Lengths are in characters.
    Text {
        /// The minimum length.
        min: usize,
        /// The maximum length.
        max: usize,
        /// Its form.
        form: Form,
    },
    /// One of these words.
    Word(&'static [&'static str]),
    /// An integer.
    Integer {
        /// The minimum.
        min: i64,
        /// The maximum.
        max: i64,
    },
    /// A number that is not negative, such as a price.
    Amount,
    /// True or false.
    Flag,
    /// An object with these fields, and possibly others.
    Object(&'static [Field]),
    /// An object in which the client chooses the names. Each value is of this kind.
    Map(&'static Kind),
    /// A list of values of this kind.
    List(&'static Kind),
    /// A step of a call flow: a module, its data, and the steps that can follow.
    Step,
    /// Any of these kinds, which differ in their JSON type. Forms write the first.
    Either(&'static [Kind]),
    /// Any JSON value.
    Any,
}

/// The value of a field if the client sends none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Preset {
    /// There is no default.
    Absent,
    /// True or false.
    Flag(bool),
    /// An integer.
    Integer(i64),
    /// A word.
    Word(&'static str),
}

words! {
    /// What a number counts.
    pub enum Unit {
        Milliseconds = "milliseconds",
        Seconds = "seconds",
        Days = "days",
        Percent = "percent",
        SecondsAfterMidnight = "seconds_after_midnight",
        GregorianSeconds = "gregorian_seconds",
        UnixSeconds = "unix_seconds",
        UnixMilliseconds = "unix_milliseconds",
    }

    /// Who changes a field.
    pub enum Writer {
        /// Users in their own documents, and admins.
        User = "user",
        /// The account's admins.
        Admin = "admin",
        /// Admins of an account above, and the operator.
        Parent = "parent",
        /// The node. Forms do not offer it, but admins are not refused: clients send it back.
        Node = "node",
    }

    /// What a field does.
    pub enum Effect {
        /// fipple acts on it.
        Acts = "acts",
        /// It works, as Kazoo's other way to write another field. Forms do not offer it.
        Alias = "alias",
        /// It is a note for people or editors, so storing it is all that they expect.
        Note = "note",
        /// It is stored, but does not do what it does in Kazoo.
        Ignored = "ignored",
    }

    /// Which faults of a field refuse a write. The others are warnings, because a release has
    /// accepted them.
    pub enum Strictness {
        /// All.
        Strict = "strict",
        /// It must be an object, with any content.
        Shallow = "shallow",
        /// None.
        Lenient = "lenient",
    }
}

/// The default maximum length of a text: enough for a URL with a long query.
const TEXT_MAX: usize = 2048;

/// Any text, as an item of a list or map.
pub const ANY_TEXT: Kind = Kind::Text { min: 0, max: TEXT_MAX, form: Form::Free };
/// An ID or a short name, as an item of a list or map.
pub const ID: Kind = Kind::Text { min: 1, max: 64, form: Form::Free };

impl Field {
    const fn new(name: &'static str, label: &'static str, about: &'static str, kind: Kind) -> Self {
        Self {
            name,
            label,
            about,
            kind,
            unit: None,
            suggestions: &[],
            word_labels: &[],
            is_required: false,
            default: Preset::Absent,
            stores_default: false,
            writer: Writer::Admin,
            is_secret: false,
            effect: Effect::Acts,
            strictness: Strictness::Strict,
            link: None,
            key_link: None,
            advice: None,
        }
    }

    /// Every document must have it.
    pub const fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    /// Sets a default that new documents store.
    pub const fn or(self, default: Preset) -> Self {
        Self { default, stores_default: true, ..self }
    }

    /// States the default that its readers apply.
    pub const fn assumes(self, default: Preset) -> Self {
        Self { default, ..self }
    }

    /// Sets the unit.
    pub const fn unit(self, unit: Unit) -> Self {
        Self { unit: Some(unit), ..self }
    }

    /// Sets [`Self::suggestions`].
    pub const fn suggests(self, suggestions: &'static [&'static str]) -> Self {
        Self { suggestions, ..self }
    }

    /// Sets [`Self::word_labels`].
    pub const fn labeled(self, word_labels: &'static [&'static str]) -> Self {
        Self { word_labels, ..self }
    }

    /// Sets who changes it.
    pub const fn written_by(self, writer: Writer) -> Self {
        Self { writer, ..self }
    }

    /// See [`Writer::User`].
    pub const fn self_service(self) -> Self {
        Self { writer: Writer::User, ..self }
    }

    /// It is stored encrypted.
    pub const fn secret(self) -> Self {
        Self { is_secret: true, ..self }
    }

    /// See [`Effect::Alias`].
    pub const fn alias(self) -> Self {
        Self { effect: Effect::Alias, ..self }
    }

    /// See [`Effect::Note`].
    pub const fn note(self) -> Self {
        Self { effect: Effect::Note, ..self }
    }

    /// See [`Effect::Ignored`].
    pub const fn stored_only(self) -> Self {
        Self { effect: Effect::Ignored, ..self }
    }

    /// Sets [`Self::advice`].
    pub const fn advised(self, advice: Advice) -> Self {
        Self { advice: Some(advice), ..self }
    }

    /// Its faults are only warnings.
    pub const fn lenient(self) -> Self {
        Self { strictness: Strictness::Lenient, ..self }
    }

    /// The faults inside this map are only warnings.
    pub const fn lenient_inside(self) -> Self {
        Self { strictness: Strictness::Shallow, ..self }
    }

    /// It names documents of this type, and is [guarded](Link::is_guarded).
    pub const fn refers_to(self, kind: &'static str) -> Self {
        Self { link: Some(Link { target: Target::Document(kind), is_guarded: true }), ..self }
    }

    /// The same for its keys.
    pub const fn keys_refer_to(self, kind: &'static str) -> Self {
        Self { key_link: self.refers_to(kind).link, ..self }
    }

    /// It names this, and a wrong reference is only a warning.
    pub const fn points_at(self, target: Target) -> Self {
        Self { link: Some(Link { target, is_guarded: false }), ..self }
    }

    /// The same for its keys.
    pub const fn keys_point_at(self, target: Target) -> Self {
        Self { key_link: self.points_at(target).link, ..self }
    }

    /// Whether all of its faults refuse a write.
    pub fn is_strict(&self) -> bool {
        self.strictness == Strictness::Strict
    }

    /// Whether users may change it or a field in it.
    pub fn has_self_service(&self) -> bool {
        self.writer == Writer::User
            || matches!(self.kind, Kind::Object(inner) if inner.iter().any(Self::has_self_service))
    }
}

/// A text.
pub const fn text(name: &'static str, label: &'static str, about: &'static str) -> Field {
    text_of(name, label, about, 0, TEXT_MAX)
}

/// A text of limited length.
pub const fn text_of(
    name: &'static str,
    label: &'static str,
    about: &'static str,
    min: usize,
    max: usize,
) -> Field {
    formed(name, label, about, min, max, Form::Free)
}

/// A text of a certain form.
pub const fn formed(
    name: &'static str,
    label: &'static str,
    about: &'static str,
    min: usize,
    max: usize,
    form: Form,
) -> Field {
    Field::new(name, label, about, Kind::Text { min, max, form })
}

/// The ID of a document of this type. A wrong one is only a warning.
pub const fn id_of(
    name: &'static str,
    label: &'static str,
    about: &'static str,
    kind: &'static str,
) -> Field {
    text(name, label, about).points_at(Target::Document(kind))
}

/// One of these words.
pub const fn word(
    name: &'static str,
    label: &'static str,
    about: &'static str,
    words: &'static [&'static str],
) -> Field {
    Field::new(name, label, about, Kind::Word(words))
}

/// An integer in a range.
pub const fn integer(
    name: &'static str,
    label: &'static str,
    about: &'static str,
    min: i64,
    max: i64,
) -> Field {
    Field::new(name, label, about, Kind::Integer { min, max })
}

/// A number that is not negative.
pub const fn amount(name: &'static str, label: &'static str, about: &'static str) -> Field {
    Field::new(name, label, about, Kind::Amount)
}

/// True or false.
pub const fn flag(name: &'static str, label: &'static str, about: &'static str) -> Field {
    Field::new(name, label, about, Kind::Flag)
}

/// An object with these fields.
pub const fn object(
    name: &'static str,
    label: &'static str,
    about: &'static str,
    fields: &'static [Field],
) -> Field {
    Field::new(name, label, about, Kind::Object(fields))
}

/// An object whose keys the client chooses.
pub const fn map(
    name: &'static str,
    label: &'static str,
    about: &'static str,
    kind: &'static Kind,
) -> Field {
    Field::new(name, label, about, Kind::Map(kind))
}

/// A list.
pub const fn list(
    name: &'static str,
    label: &'static str,
    about: &'static str,
    kind: &'static Kind,
) -> Field {
    Field::new(name, label, about, Kind::List(kind))
}

/// A value of any of these kinds.
pub const fn either(
    name: &'static str,
    label: &'static str,
    about: &'static str,
    kinds: &'static [Kind],
) -> Field {
    Field::new(name, label, about, Kind::Either(kinds))
}

/// The first step of a flow.
pub const fn step(name: &'static str, label: &'static str, about: &'static str) -> Field {
    Field::new(name, label, about, Kind::Step)
}

/// A setting that Kazoo's clients write, and that fipple ignores.
pub const fn ignored(name: &'static str) -> Field {
    Field::new(name, name, "For Kazoo's clients", Kind::Any).stored_only().lenient()
}

impl Kind {
    /// Whether a value has its JSON type.
    pub fn has_type_of(&self, value: &Value) -> bool {
        match self {
            Self::Text { .. } | Self::Word(_) => value.is_string(),
            Self::Integer { .. } | Self::Amount => value.is_number(),
            Self::Flag => value.is_boolean(),
            Self::Object(_) | Self::Map(_) | Self::Step => value.is_object(),
            Self::List(_) => value.is_array(),
            Self::Either(kinds) => kinds.iter().any(|kind| kind.has_type_of(value)),
            Self::Any => true,
        }
    }
}

impl Preset {
    /// The default as JSON, if there is one.
    pub fn value(self) -> Option<Value> {
        match self {
            Self::Absent => None,
            Self::Flag(flag) => Some(flag.into()),
            Self::Integer(number) => Some(number.into()),
            Self::Word(word) => Some(word.into()),
        }
    }
}
