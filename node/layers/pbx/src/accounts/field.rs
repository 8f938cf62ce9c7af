//! Declares the fields of documents in Rust, where the compiler checks them. JSON Schema is
//! generated from these declarations.

use std::net::IpAddr;

use fipple_base::email_address::is_address;
use fipple_base::hex::mac;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_callflow::number::country_of;
use fipple_callflow::{REGIONS, is_date, is_timezone};
use serde_json::{Map, Value, json};

/// A field of a document.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// Its name, as in Kazoo's documents.
    pub name: &'static str,
    /// What it means.
    pub about: &'static str,
    /// Which values it can have.
    pub kind: Kind,
    /// Whether every document must have it.
    pub is_required: bool,
    /// Its value in new documents, if the client sends none.
    pub default: Preset,
    /// Whether users may change it, and everything in it, in their own documents. Otherwise only
    /// admins may.
    pub is_self_service: bool,
    /// The `pvt_type` of the documents that it names: in its text, its items or its keys.
    pub refers_to: Option<&'static str>,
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
}

/// The form of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// Anything.
    Free,
    /// A DNS name.
    Realm,
    /// A username.
    Username,
    /// The username of a phone.
    SipUsername,
    /// An email address.
    Email,
    /// An HTTP or HTTPS URL.
    Url,
    /// A ws or wss URL, or nothing.
    WebSocket,
    /// An IP network, such as 192.0.2.0/24, or a single address.
    Network,
    /// The name of a time zone.
    Timezone,
    /// The code of a country.
    Country,
    /// A country or state whose holidays fipple knows.
    Region,
    /// A day.
    Date,
    /// A time of day.
    Time,
    /// A MAC address, or nothing.
    Mac,
}

/// The value of a field in new documents, if the client sends none.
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

/// What Monster UI writes for "the time zone of the account".
pub(super) const INHERIT: &str = "inherit";

/// The default maximum length of a text: enough for a URL with a long query.
const TEXT_MAX: usize = 2048;

impl Field {
    const fn new(name: &'static str, about: &'static str, kind: Kind) -> Self {
        Self {
            name,
            about,
            kind,
            is_required: false,
            default: Preset::Absent,
            is_self_service: false,
            refers_to: None,
        }
    }

    /// Every document must have it.
    pub(super) const fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    /// Sets the default.
    pub(super) const fn or(self, default: Preset) -> Self {
        Self { default, ..self }
    }

    pub(super) const fn self_service(self) -> Self {
        Self { is_self_service: true, ..self }
    }

    pub(super) const fn refers_to(self, kind: &'static str) -> Self {
        Self { refers_to: Some(kind), ..self }
    }

    /// Whether users may change it or a field in it.
    pub(super) fn has_self_service(&self) -> bool {
        self.is_self_service
            || matches!(self.kind, Kind::Object(inner) if inner.iter().any(Self::has_self_service))
    }
}

pub(super) const fn text(name: &'static str, about: &'static str) -> Field {
    text_of(name, about, 0, TEXT_MAX)
}

pub(super) const fn text_of(
    name: &'static str,
    about: &'static str,
    min: usize,
    max: usize,
) -> Field {
    formed(name, about, min, max, Form::Free)
}

pub(super) const fn formed(
    name: &'static str,
    about: &'static str,
    min: usize,
    max: usize,
    form: Form,
) -> Field {
    Field::new(name, about, Kind::Text { min, max, form })
}

pub(super) const fn word(
    name: &'static str,
    about: &'static str,
    words: &'static [&'static str],
) -> Field {
    Field::new(name, about, Kind::Word(words))
}

pub(super) const fn integer(name: &'static str, about: &'static str, min: i64, max: i64) -> Field {
    Field::new(name, about, Kind::Integer { min, max })
}

pub(super) const fn amount(name: &'static str, about: &'static str) -> Field {
    Field::new(name, about, Kind::Amount)
}

pub(super) const fn flag(name: &'static str, about: &'static str) -> Field {
    Field::new(name, about, Kind::Flag)
}

pub(super) const fn object(
    name: &'static str,
    about: &'static str,
    fields: &'static [Field],
) -> Field {
    Field::new(name, about, Kind::Object(fields))
}

pub(super) const fn map(name: &'static str, about: &'static str, kind: &'static Kind) -> Field {
    Field::new(name, about, Kind::Map(kind))
}

pub(super) const fn list(name: &'static str, about: &'static str, kind: &'static Kind) -> Field {
    Field::new(name, about, Kind::List(kind))
}

pub(super) const fn step(name: &'static str, about: &'static str) -> Field {
    Field::new(name, about, Kind::Step)
}

impl Preset {
    /// The default as JSON, if there is one.
    pub(super) fn value(self) -> Option<Value> {
        match self {
            Self::Absent => None,
            Self::Flag(flag) => Some(flag.into()),
            Self::Integer(number) => Some(number.into()),
            Self::Word(word) => Some(word.into()),
        }
    }
}

impl Form {
    /// Whether a text has this form.
    pub(super) fn fits(self, text: &str) -> bool {
        let all = |also: &[u8]| {
            text.bytes().all(|byte| byte.is_ascii_alphanumeric() || also.contains(&byte))
        };
        match self {
            Self::Free
            | Self::Timezone
            | Self::Country
            | Self::Region
            | Self::Date
            | Self::Time
            | Self::Mac => true,
            Self::Realm => all(b".-_") && text.split('.').all(|label| !label.is_empty()),
            Self::Username | Self::SipUsername => all(b"+@.-_"),
            Self::Network => {
                let (address, length) = text.split_once('/').unwrap_or((text, "0"));
                let longest = address.parse().map(|ip: IpAddr| if ip.is_ipv4() { 32 } else { 128 });
                longest.is_ok_and(|longest| length.parse::<u8>().is_ok_and(|bits| bits <= longest))
            }
            Self::Email => text.split_once('@').is_some_and(|(name, host)| {
                !name.is_empty()
                    && !host.is_empty()
                    && !text.contains(|c: char| c.is_whitespace() || c.is_control())
            }),
            Self::WebSocket => text.is_empty() || fipple_callflow::is_stream_url(text),
            Self::Url => {
                let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
                rest.is_some_and(|rest| {
                    !rest.is_empty()
                        && !rest.contains(|c: char| c.is_whitespace() || c.is_control())
                })
            }
        }
    }

    /// Whether such a text can have an effect. Only new values have to, because older documents and
    /// imports have others.
    pub(super) fn is_usable(self, text: &str) -> bool {
        match self {
            Self::Email => is_address(text),
            Self::Timezone => is_timezone(text) || text == INHERIT,
            Self::Country => country_of(text) == text,
            Self::Region => text.is_empty() || REGIONS.iter().any(|(code, _)| *code == text),
            Self::Date => is_date(text),
            Self::Time => text.contains(':') && text.parse::<jiff::civil::Time>().is_ok(),
            // The switch would take what follows `@` for the realm.
            Self::SipUsername => !text.contains('@') && !text.ends_with('.'),
            Self::Mac => text.is_empty() || mac(text).is_some(),
            Self::Free
            | Self::Realm
            | Self::Username
            | Self::Url
            | Self::WebSocket
            | Self::Network => true,
        }
    }

    /// What a text of this form must be, for people.
    pub(super) const fn rule(self) -> &'static str {
        match self {
            Self::Free => "any text",
            Self::Realm => "a domain name",
            Self::Username => "made of letters, digits and + @ . - _",
            Self::Email => "an email address. A mailbox takes several in notify_email_addresses",
            Self::Timezone => "a time zone such as Europe/Vienna",
            Self::Country => "the code of a country, such as DE",
            Self::Region => "a region from GET /v2/accounts/ID/holidays, such as DE-BY",
            Self::Date => "a day such as 2026-12-24",
            Self::Time => "a time such as 13:00",
            Self::SipUsername => "made of letters, digits and + . - _, without @ or a final dot",
            Self::Mac => "a MAC address such as 80:5e:c0:12:34:56",
            Self::Url => "a URL that starts with http:// or https://",
            Self::WebSocket => "a URL that starts with ws:// or wss://, without a password",
            Self::Network => "an IP network such as 192.0.2.0/24",
        }
    }

    /// The error for a text of another form. The console has its own words for the usual ones.
    pub(super) fn problem(self) -> Message {
        match self {
            Self::Email | Self::Timezone | Self::Mac => format!("must be {}", self.rule()).into(),
            _ => message!("must be {0}", Message::from(self.rule())),
        }
    }

    /// The form as a regular expression, for JSON Schema.
    pub(super) const fn pattern(self) -> Option<&'static str> {
        match self {
            Self::Realm => Some(r"^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$"),
            Self::Username | Self::SipUsername => Some("^[A-Za-z0-9+@._-]*$"),
            Self::Email => Some(r"^[^@\s]+@\S+$"),
            Self::Url => Some(r"^https?://\S+$"),
            Self::WebSocket => Some(r"^(wss?://\S+)?$"),
            _ => None,
        }
    }
}

/// The paths of these fields and of those inside them, such as `sip.username`.
pub(super) fn paths_of(fields: &[Field]) -> Vec<String> {
    let paths = fields.iter().flat_map(|field| {
        let inner = if let Kind::Object(inner) = field.kind { paths_of(inner) } else { Vec::new() };
        let inner = inner.into_iter().map(|path| format!("{}.{path}", field.name));
        std::iter::once(field.name.to_owned()).chain(inner)
    });
    paths.collect()
}

/// Whether a path leads into a field in which clients choose the names.
pub(super) fn is_open_at(fields: &[Field], path: &str) -> bool {
    let Some((first, rest)) = path.split_once('.') else { return false };
    fields.iter().filter(|field| field.name == first).any(|field| match field.kind {
        Kind::Map(_) | Kind::Step | Kind::Object([]) => true,
        Kind::Object(inner) => is_open_at(inner, rest),
        _ => false,
    })
}

/// Whether a path leads to a flag.
pub(super) fn is_flag_at(fields: &[Field], path: &str) -> bool {
    let (first, rest) = path.split_once('.').unwrap_or((path, ""));
    fields.iter().filter(|field| field.name == first).any(|field| match field.kind {
        Kind::Object(inner) => is_flag_at(inner, rest),
        kind => matches!(kind, Kind::Flag),
    })
}

/// The JSON Schema of an object with these fields.
pub(super) fn schema_of(fields: &[Field]) -> Value {
    let properties =
        fields.iter().map(|field| (field.name.to_owned(), field.schema())).collect::<Map<_, _>>();
    let required: Vec<_> =
        fields.iter().filter(|field| field.is_required).map(|field| field.name).collect();
    let mut schema = json!({ "type": "object", "properties": properties });
    if !required.is_empty() {
        schema["required"] = json!(required);
    }
    schema
}

impl Field {
    fn schema(&self) -> Value {
        let mut schema = self.kind.schema();
        schema["description"] = self.about.into();
        if let Some(default) = self.default.value() {
            schema["default"] = default;
        }
        if self.is_self_service {
            schema["x-self-service"] = true.into();
        }
        schema
    }
}

impl Kind {
    fn schema(&self) -> Value {
        match self {
            Self::Text { min, max, form } => {
                let mut schema = json!({ "type": "string", "maxLength": max });
                if *min > 0 {
                    schema["minLength"] = json!(min);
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
            Self::Step => {
                let mut schema = schema_of(&STEP);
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

/// The fields of a step, except `children`.
pub(super) static STEP: [Field; 2] =
    [text_of("module", "What to do", 1, 64).required(), object("data", "Its settings", &[])];
