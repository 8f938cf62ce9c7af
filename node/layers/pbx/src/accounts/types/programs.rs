//! What programs use, and what the node keeps for them.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_callflow::schema::{
    ANY_TEXT, Field, Form, Preset, Target, Unit, Writer, advice, flag, formed, integer, list, map,
    text, text_of, word,
};
use serde_json::Value;

use super::shared::{ENABLED, INTEGER_MAX, name};
use super::{CLICK_TO_CALL, Naming, RECORDING, SMS_OPT_OUT, TASK, Type, kind};

static WEBHOOK_FIELDS: [Field; 11] = [
    name("The name"),
    formed("uri", "URL", "The URL to call", 8, 2048, Form::Url).required(),
    text_of("hook", "When", "The event", 1, 64).suggests(&HOOK_NAMES).required(),
    word("http_verb", "HTTP method", "The HTTP method", &["get", "post", "put"])
        .or(Preset::Word("post")),
    integer("retries", "Retries", "How many times to retry", 0, 4)
        .stored_only()
        .or(Preset::Integer(2)),
    ENABLED,
    map(
        "custom_data",
        "Custom data",
        "Additional data to send. For the hook `object`, `type` and `action` also filter the \
         events",
        &ANY_TEXT,
    )
    .suggests(&["type", "action"]),
    text_of("secret", "Signing secret", "The key that signs the request (write-only)", 8, 256)
        .secret(),
    text("format", "Format", "The format of the body: form-data or json")
        .advised(|text| advice::one_of(text, &["form-data", "json"]))
        .suggests(&["form-data", "json"])
        .labeled(&["As a web form", "JSON"]),
    integer(
        "lost_events",
        "Lost events",
        "Consecutive events that could not be delivered",
        0,
        INTEGER_MAX,
    )
    .written_by(Writer::Node),
    text("last_problem", "Last failure", "Why the last event could not be delivered")
        .written_by(Writer::Node),
];
pub(super) const WEBHOOKS: Type = kind(
    ("webhook", "webhooks"),
    ("a webhook", "webhooks"),
    "A URL to call when something happens",
    &WEBHOOK_FIELDS,
    &["name", "uri", "hook", "enabled"],
);

/// What a webhook can have in `hook`.
pub(crate) const HOOK_NAMES: [&str; 11] = [
    "channel_create",
    "channel_answer",
    "channel_bridge",
    "channel_destroy",
    "object",
    "notice",
    "emergency_call",
    "inbound_sms",
    "sms_state",
    "tax",
    "all",
];

/// The field that a change of a webhook gives a value without effect, and why.
pub(in crate::accounts) fn webhook_problem(
    before: &Value,
    after: &Value,
) -> Option<(&'static str, Message)> {
    let is_new = |name: &str| before[name] != after[name];
    if is_new("hook") && !HOOK_NAMES.iter().any(|hook| after["hook"] == *hook) {
        return Some(("hook", message!("must be one of {0}", HOOK_NAMES.join(", "))));
    }
    let why = "a webhook gets the events of its own account only: create one in each account";
    let field = "include_subaccounts";
    (is_new(field) && after[field] == true).then(|| (field, why.into()))
}

static CLICK_TO_CALL_FIELDS: [Field; 8] = [
    name("The name"),
    text_of("extension", "Extension", "The extension that the visitor talks to", 1, 35)
        .points_at(Target::Number)
        .required(),
    flag("auth_required", "Require a token", "Whether the call can only be started with a token")
        .or(Preset::Flag(true)),
    word("dial_first", "Call first", "Who is called first", &["extension", "contact"])
        .labeled(&["Extension", "Visitor"])
        .assumes(Preset::Word("extension")),
    text_of("caller_id_number", "Caller ID", "The number that the visitor sees", 0, 35),
    list(
        "whitelist",
        "Allowed numbers",
        "Regular expressions for the numbers that can be called. Each has to fit the whole number, \
         or its beginning if it starts with ^ and has no $. Without any, a button that needs no \
         token calls only extensions of the account",
        &ANY_TEXT,
    )
    .advised(advice::number_pattern),
    integer("throttle", "Pause between calls", "Seconds between two calls", 0, 86_400)
        .unit(Unit::Seconds),
    integer("timeout", "Ring time", "Seconds to let the first phone ring", 1, 120)
        .unit(Unit::Seconds)
        .assumes(Preset::Integer(30)),
];
pub(super) const CLICKTOCALL: Type = kind(
    (CLICK_TO_CALL, "clicktocall"),
    ("a click-to-call button", "click-to-call buttons"),
    "A website button that calls an extension",
    &CLICK_TO_CALL_FIELDS,
    &["name", "extension"],
);

static CALL_BUTTON_FIELDS: [Field; 4] = [
    name("The name, which phones show as the caller"),
    list(
        "numbers",
        "Numbers that visitors can call",
        "The numbers of the callflows that visitors can call",
        &ANY_TEXT,
    )
    .points_at(Target::Extension)
    .required(),
    integer("max_calls", "Concurrent calls", "The most calls at the same time", 1, 1_000)
        .or(Preset::Integer(5)),
    ENABLED,
];
pub(super) const CALL_BUTTONS: Type = kind(
    ("call_button", "call_buttons"),
    ("a call button", "call buttons"),
    "A button that lets visitors call from a web page",
    &CALL_BUTTON_FIELDS,
    &["name", "numbers", "enabled"],
);

static TASK_FIELDS: [Field; 11] = [
    text("category", "Category", "The kind of documents"),
    text("action", "Action", "What happens to them: create or delete"),
    text("file_name", "File", "The name of the CSV file"),
    text("status", "Status", "pending, executing, stopped, success, partial or failure"),
    integer("total_count", "Total", "How many lines there are", 0, INTEGER_MAX),
    integer("success_count", "Done", "How many were carried out", 0, INTEGER_MAX),
    integer("failure_count", "Failed", "How many failed", 0, INTEGER_MAX),
    integer(
        "submit_timestamp",
        "Submitted",
        "When it was added, in seconds since the year 0",
        0,
        INTEGER_MAX,
    )
    .unit(Unit::GregorianSeconds),
    integer("start_timestamp", "Start time", "When it was started", 0, INTEGER_MAX)
        .unit(Unit::GregorianSeconds),
    integer("end_timestamp", "End time", "When it ended", 0, INTEGER_MAX)
        .unit(Unit::GregorianSeconds),
    integer("progress_timestamp", "Progress", "When it last advanced", 0, INTEGER_MAX)
        .unit(Unit::GregorianSeconds)
        .lenient(),
];
pub(super) const TASKS: Type = Type {
    naming: Naming::ReadOnly,
    writer: Writer::Node,
    ..kind(
        (TASK, "tasks"),
        ("a task", "tasks"),
        "The same change for each line of a CSV file",
        &TASK_FIELDS,
        &[
            "category",
            "action",
            "file_name",
            "status",
            "total_count",
            "success_count",
            "failure_count",
            "start_timestamp",
            "end_timestamp",
        ],
    )
};

static RECORDING_FIELDS: [Field; 11] = [
    text("call", "Call ID", "The UUID of the call"),
    text("caller_name", "Caller name", "The caller's name"),
    text("caller_number", "Caller number", "The caller's number"),
    text("dialled_number", "Dialed number", "The number that the caller dialed"),
    text("callee_name", "Called name", "The name of the party that the caller talks to"),
    text("callee_number", "Called number", "That party's number"),
    integer(
        "timestamp",
        "Time",
        "When the call ended, in seconds since the year 0",
        0,
        INTEGER_MAX,
    )
    .unit(Unit::GregorianSeconds),
    integer("duration", "Duration", "How long it is, if `record_caller` made it", 0, INTEGER_MAX)
        .unit(Unit::Seconds),
    text("switch", "Switch", "The switch that recorded it"),
    text("transcript", "Transcript", "Its text, if `record_caller` has asked for that"),
    list("users", "People", "The IDs of the users who talk in it", &ANY_TEXT),
];
pub(super) const RECORDINGS: Type = Type {
    naming: Naming::ReadOnly,
    writer: Writer::Node,
    ..kind(
        (RECORDING, "recordings"),
        ("a recording", "call recordings"),
        "A call recording",
        &RECORDING_FIELDS,
        &["call", "caller_name", "caller_number", "dialled_number", "timestamp"],
    )
};

static SMS_OPT_OUT_FIELDS: [Field; 2] = [
    text("number", "Number", "The number"),
    integer("timestamp", "Time", "When it replied, in Gregorian seconds", 0, INTEGER_MAX)
        .unit(Unit::GregorianSeconds),
];
pub(super) const SMS_OPT_OUTS: Type = Type {
    naming: Naming::ReadOnly,
    writer: Writer::Node,
    ..kind(
        (SMS_OPT_OUT, "sms_opt_outs"),
        ("an SMS opt-out", "SMS opt-outs"),
        "A number that has replied STOP, and gets no SMS",
        &SMS_OPT_OUT_FIELDS,
        &["number", "timestamp"],
    )
};

static SWITCH_FIELDS: [Field; 5] = [
    name("The name from the nodes' configuration"),
    text_of("address", "Event Socket", "The address of its Event Socket, as HOST:PORT", 3, 261)
        .note(),
    text_of("password", "Password", "The password of its Event Socket (write-only)", 1, 128)
        .note()
        .secret(),
    text_of("zone", "Zone", "The zone", 1, 63).note(),
    text("description", "Description", "Notes"),
];
pub(super) const SWITCHES: Type = kind(
    ("switch", "switches"),
    ("a switch", "switches"),
    "Notes about a FreeSWITCH server. Nodes attach to the switches in their own configuration",
    &SWITCH_FIELDS,
    &["name", "address", "zone"],
);
