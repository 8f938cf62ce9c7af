//! A request to an application's server. Its fields have Kazoo's names.

use fipple_model::{Device, view};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Occasion, Parties, Status, results};
use crate::engine::{Fields, Turn};
use crate::modules::{DEFAULT_COLLECTION, PREFIX, collections};

/// The channel variable with the epoch of a call's last transfer. Its steps count from the start
/// again after each.
pub const ARRIVED: &str = "fipple_arrived";

/// How many of an INVITE's headers are passed on, and the longest, in bytes. Callers choose them,
/// and a GET has to fit them into its URL.
const HEADERS_MAX: usize = 16;
const HEADER_MAX_BYTES: usize = 256;

/// What to send, and where.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Request {
    /// The URL.
    pub uri: String,
    /// `get` or `post`.
    pub http_verb: String,
    /// `json` or `form-data`.
    pub format: String,
    /// How long the server may take.
    pub timeout_ms: u64,
    /// What the server learns: see [`Report`].
    pub fields: Fields,
    /// Whether the server is written for Twilio.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_twiml: bool,
    /// The API key that signs it; empty for none.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub api_key_id: String,
    /// What servers have set during the call, by host and name.
    #[serde(skip_serializing_if = "Fields::is_empty")]
    pub cookies: Fields,
    /// The channel variables that it reports, and that the next request must not repeat.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub consumed: Vec<String>,
}

view! {
    /// The fields of a request to a server that is written for Twilio.
    pub struct Report {
        /// The account's ID.
        account: &'a str = "Account-ID";
        /// The UUID of the call.
        call: &'a str = "Call-ID";
        /// A [`Status`].
        status: &'a str = "Call-Status";
        /// `inbound`; `outbound` for a call that an application has placed; `dialed` for the leg of
        /// a `dial`.
        direction: &'a str = "Direction";
        /// The call that has dialed this leg.
        parent: Option<&'a str> = "Parent-Call-ID";
        /// The calling number.
        from: &'a str = "From";
        /// The caller's name.
        caller_name: &'a str = "Caller-ID-Name";
        /// The called number.
        to: &'a str = "To";
        /// The account's SIP realm.
        realm: &'a str = "To-Realm";
        /// The digits of the last unnamed collection.
        digits: Option<&'a str> = "Digits";
        /// What the caller has said instead.
        speech: Option<&'a str> = "Speech-Result";
        /// Headers of the INVITE.
        headers: Option<&'a Fields> = "Custom-SIP-Headers";
        /// The [`Status`] of the last dial.
        dial_status: Option<&'a str> = "Dial-Status";
        /// How long its conversation took.
        dial_seconds: Option<u64> = "Dial-Duration";
        /// Its leg.
        dial_leg: Option<&'a str> = "Dial-Call-ID";
        /// The ID of the last recording.
        recording: Option<&'a str> = "Recording-ID";
        /// Its length.
        recording_seconds: u64 = "Recording-Duration";
        /// The digit that has ended it, or `hangup`.
        recording_end: Option<&'a str> = "Recording-Ended-By";
        /// What has made it, in Twilio's words.
        recording_source: &'a str = "Recording-Source" or "RecordVerb";
        /// Its text; none if it has none.
        transcript: Option<&'a str> = "Transcript";
        /// The ID of a text message.
        message: Option<&'a str> = "Message-ID";
        /// Its text.
        body: &'a str = "Body";
        /// How many SMS it has taken.
        parts: u64 = "Parts";
        /// Its state, in Twilio's words.
        message_status: &'a str = "Message-Status";
        /// The [`Occasion`] of a callback.
        event: Option<&'a str> = "Event";
        /// How long a call that has ended was answered.
        seconds: Option<u64> = "Call-Duration";
        /// When the occasion of a callback was, in Unix milliseconds.
        time_ms: Option<u64> = "Time-Ms";
        /// The order of a call's status callbacks.
        sequence: Option<u64> = "Sequence";
    }

    /// What only a TwiML response puts into its steps.
    struct Inherited {
        cookies: Option<&'a Fields> = "pvt_cookies";
    }
}

/// The ID of the request after so many steps. Every node that asks gives the same one.
pub fn request_id(call: &str, done: u32, arrived: &str) -> String {
    let dash = if arrived.is_empty() { "" } else { "-" };
    format!("{call}-{done}{dash}{arrived}")
}

/// The channel variables with what the next request of a call would report.
pub fn unreported(call: &str) -> [String; 3] {
    [results::DIAL.into(), results::RECORDING.into(), Occasion::Action.variable(call)]
}

/// A server, as the settings of a step name it.
#[derive(Clone, Copy)]
pub(crate) struct Server<'a> {
    pub(crate) url: &'a str,
    pub(crate) is_post: bool,
    pub(crate) is_json: bool,
    pub(crate) is_twiml: bool,
    pub(crate) api_key_id: &'a str,
    pub(crate) timeout_ms: u64,
    /// All settings of the step.
    pub(crate) data: &'a Fields,
}

impl Server<'_> {
    /// A request that only says which call it is about.
    pub(crate) fn request(self, turn: &Turn<'_>) -> Request {
        self.with(call_fields(turn, self.is_twiml))
    }

    /// One that also has the digits, variables, headers and results.
    pub(crate) fn full_request(self, turn: &Turn<'_>) -> Request {
        let channel = &turn.facts.channel;
        let mut fields = call_fields(turn, self.is_twiml);
        fields.extend(variables(turn, self.is_twiml));
        fields.insert("Custom-SIP-Headers".to_owned(), headers(turn).into());
        fields.extend(results::fields(turn.facts));
        let mut consumed = Vec::from(unreported(&turn.facts.call));
        // Kazoo's servers get earlier digits again, as a variable.
        consumed.extend(self.is_twiml.then(|| format!("{PREFIX}{DEFAULT_COLLECTION}")));
        consumed.push(results::SPEECH.to_owned());
        consumed.retain(|name| channel.contains_key(name));
        Request { consumed, ..self.with(fields) }
    }

    fn with(self, mut fields: Fields) -> Request {
        let is_json = self.is_post && self.is_json && !self.is_twiml;
        fields.retain(|_, value| *value != "" && *value != json!({}));
        Request {
            uri: self.url.to_owned(),
            http_verb: if self.is_post { "post" } else { "get" }.to_owned(),
            format: if is_json { "json" } else { "form-data" }.to_owned(),
            timeout_ms: self.timeout_ms,
            fields: if is_json || self.is_twiml { fields } else { flattened(fields) },
            is_twiml: self.is_twiml,
            api_key_id: self.api_key_id.to_owned(),
            cookies: Inherited(self.data).cookies().cloned().unwrap_or_default(),
            consumed: Vec::new(),
        }
    }
}

fn call_fields(turn: &Turn<'_>, is_twiml: bool) -> Fields {
    let (facts, account) = (turn.facts, &turn.program.account);
    let party = turn.calling_party();
    let parties = Parties::of(turn, is_twiml);
    let caller_name = if parties.is_inbound() { &*facts.caller_name } else { "" };
    let Parties { direction, from, to, parent } = parties;
    let status = if facts.is_answered { Status::InProgress } else { Status::Ringing };
    let all = json!({
        "Account-ID": account.id,
        "Api-Version": "4.x",
        "Call-ID": facts.call,
        "Call-Status": if is_twiml { status.word() } else { "" },
        "Caller-ID-Name": caller_name,
        "Caller-ID-Number": from,
        "Direction": direction,
        "From": from,
        "From-Realm": account.realm,
        "Language": party.language().unwrap_or_default(),
        "Parent-Call-ID": parent,
        "Request": to,
        "Request-Realm": account.realm,
        "To": to,
        "To-Realm": account.realm,
        "User-ID": party.device.and_then(Device::user_id).unwrap_or_default(),
    });
    all.as_object().cloned().unwrap_or_default()
}

fn variables(turn: &Turn<'_>, is_twiml: bool) -> [(String, Value); 2] {
    let (mut digits, mut variables) = (Fields::new(), Fields::new());
    for (name, value) in turn.facts.variables.iter().filter(|(_, value)| !value.is_empty()) {
        let is_collected = collections(turn.program).any(|collection| collection == name);
        let all = if is_collected { &mut digits } else { &mut variables };
        all.insert(name.clone(), value.as_str().into());
    }
    let digits = match digits.get(DEFAULT_COLLECTION) {
        Some(only) if digits.len() == 1 || is_twiml => only.clone(),
        _ => digits.into(),
    };
    [("Digits".to_owned(), digits), ("Custom-Application-Vars".to_owned(), variables.into())]
}

/// The headers of the INVITE that carry an application's data. Those between switches do not.
fn headers(turn: &Turn<'_>) -> Fields {
    let is_passed = |name: &str| {
        let name = name.to_ascii_lowercase();
        let is_internal = name.starts_with("x-fipple-") || name.starts_with("x-fs-");
        name.starts_with("x-") && !is_internal || ["diversion", "user-to-user"].contains(&&*name)
    };
    let all = turn.facts.channel.iter().filter(|(_, value)| value.len() <= HEADER_MAX_BYTES);
    let all = all.filter_map(|(name, value)| Some((name.strip_prefix("sip_h_")?, value)));
    let passed = all.filter(|(name, _)| is_passed(name)).take(HEADERS_MAX);
    passed.map(|(name, value)| (name.to_owned(), value.as_str().into())).collect()
}

/// A form has `Digits[pin]` for a field of an object.
fn flattened(fields: Fields) -> Fields {
    let mut flat = Fields::new();
    for (name, value) in fields {
        match value {
            Value::Object(inner) => {
                flat.extend(inner.into_iter().map(|(key, one)| (format!("{name}[{key}]"), one)));
            }
            value => _ = flat.insert(name, value),
        }
    }
    flat
}
