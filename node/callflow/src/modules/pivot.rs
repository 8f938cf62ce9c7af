//! `pivot`: asks a web server what the call does next. The request has Kazoo's fields.

use fipple_model::{Device, view, words};
use serde_json::{Map, Value, json};

use super::Module;
use super::collect_dtmf::{DEFAULT_COLLECTION, collections};
use crate::engine::{Application, Fields, Move, Turn, Wanted, states};
use crate::schema::{
    Branch, Category, Form, Preset, StepType, Unit, formed, ignored, integer, word,
};

/// How long the server may take, in milliseconds: as in Kazoo, and at most. The caller hears
/// nothing meanwhile.
const TIMEOUT_MS: u64 = 5_000;
const TIMEOUT_MAX_MS: u64 = 10_000;

static PIVOT_STEP: StepType = StepType {
    name: "pivot",
    label: "Ask a web server (Pivot)",
    about: "Continues with the steps that your server returns",
    category: Category::Branch,
    settings: &[
        formed("voice_url", "URL", "The URL to request", 8, 2048, Form::Url).required(),
        word(
            "method",
            "HTTP method",
            "How the call's fields are sent",
            &["get", "post", "GET", "POST"],
        )
        .labeled(&["GET", "POST", "", ""])
        .assumes(Preset::Word("get")),
        word("req_body_format", "Format", "The body of a POST", &BodyFormat::WORDS)
            .labeled(&["As a web form", "JSON"])
            .assumes(Preset::Word("form")),
        integer(
            "req_timeout_ms",
            "Timeout",
            "How long the server may take",
            1,
            TIMEOUT_MAX_MS as i64,
        )
        .unit(Unit::Milliseconds)
        .assumes(Preset::Integer(TIMEOUT_MS as i64)),
        word("req_format", "Response format", "TwiML is not supported", &["kazoo"])
            .assumes(Preset::Word("kazoo")),
        ignored("cdr_url"),
        ignored("custom_request_headers"),
        ignored("debug"),
        ignored("req_timeout"),
    ],
    branches: &[Branch { key: "_", label: "The request fails" }],
    keys: None,
};

view! {
    pub(super) struct Settings {
        url: &'a str = "voice_url";
        method: &'a str = "method";
        body_format: BodyFormat = "req_body_format" or BodyFormat::Form;
        dialect: Dialect = "req_format" or Dialect::Kazoo;
        timeout_ms: u64 = "req_timeout_ms" or TIMEOUT_MS;
    }
}

words! {
    pub(super) enum BodyFormat {
        Form = "form",
        Json = "json",
    }
}

words! {
    pub(super) enum Dialect {
        Kazoo = "kazoo",
        Twiml = "twiml",
    }
}

states! {
    /// What the step has done last.
    enum State {
        Ready = "ask",
    }
}

pub(super) struct Pivot;

impl Module for Pivot {
    fn declaration(&self) -> &'static StepType {
        &PIVOT_STEP
    }

    /// The request is a decision of its own, so that the switch knows that a node has the call.
    fn next(&self, turn: &Turn<'_>) -> Move {
        if turn.is_first() {
            return Move::run(Application::new("eval", ""), State::Ready);
        }
        let request = request(turn).to_string();
        // The server is asked once, so it has to wait for the complete request.
        if turn.lacks_facts() {
            return Move::next();
        }
        match turn.look(Wanted::Pivot(request)).first() {
            Some((_, step)) if step.is_empty() => Move::HangUp("NORMAL_CLEARING".to_owned()),
            Some((_, step)) => Move::Follow(step.clone()),
            None => Move::Failed("NORMAL_TEMPORARY_FAILURE".to_owned()),
        }
    }
}

pub(crate) fn twiml_problem(data: &Fields) -> Option<String> {
    let why = "fipple reads no TwiML: let the server answer with a callflow, and set `req_format` \
               to `kazoo`";
    (Settings(data).dialect() == Dialect::Twiml).then(|| why.to_owned())
}

fn request(turn: &Turn<'_>) -> Value {
    let is_post = Settings(turn.data).method().eq_ignore_ascii_case("post");
    let is_json = is_post && Settings(turn.data).body_format() == BodyFormat::Json;
    let timeout_ms = Settings(turn.data).timeout_ms();
    json!({
        "uri": Settings(turn.data).url(),
        "http_verb": if is_post { "post" } else { "get" },
        "format": if is_json { "json" } else { "form-data" },
        "timeout_ms": timeout_ms.min(TIMEOUT_MAX_MS),
        "fields": if is_json { fields(turn) } else { flattened(fields(turn)) },
    })
}

/// What the server learns about the call.
fn fields(turn: &Turn<'_>) -> Fields {
    let (facts, account, dialled) = (turn.facts, &turn.program.account, &turn.route.number);
    let party = turn.calling_party();
    let (mut digits, mut variables) = (Map::new(), Map::new());
    for (name, value) in facts.variables.iter().filter(|(_, value)| !value.is_empty()) {
        let is_collected = collections(turn.program).any(|collection| collection == name);
        let all = if is_collected { &mut digits } else { &mut variables };
        all.insert(name.clone(), value.as_str().into());
    }
    let digits = match digits.get(DEFAULT_COLLECTION) {
        Some(only) if digits.len() == 1 => only.clone(),
        _ => digits.into(),
    };
    let all = json!({
        "Account-ID": account.id,
        "Api-Version": "4.x",
        "Call-ID": facts.call,
        "Caller-ID-Name": facts.caller_name,
        "Caller-ID-Number": facts.caller_as_received(),
        "Custom-Application-Vars": variables,
        "Digits": digits,
        "Direction": "inbound",
        "From": facts.caller_as_received(),
        "From-Realm": account.realm,
        "Language": party.language().unwrap_or_default(),
        "Request": dialled,
        "Request-Realm": account.realm,
        "To": dialled,
        "To-Realm": account.realm,
        "User-ID": party.device.and_then(Device::user_id).unwrap_or_default(),
    });
    let mut all = all.as_object().cloned().unwrap_or_default();
    all.retain(|_, value| *value != "" && *value != json!({}));
    all
}

/// A form has `Digits[pin]` for a field of an object.
fn flattened(fields: Fields) -> Fields {
    let mut flat = Map::new();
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
