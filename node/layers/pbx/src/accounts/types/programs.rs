//! What programs use, and what the node keeps for them.

use fipple_base::message;
use fipple_base::message::Message;
use serde_json::Value;

use super::shared::{ANY_TEXT, ENABLED, INTEGER_MAX, name};
use super::{CLICK_TO_CALL, Naming, RECORDING, SMS_OPT_OUT, TASK, Type, kind};
use crate::accounts::field::{
    Field, Form, Preset, flag, formed, integer, list, map, text, text_of, word,
};

static WEBHOOK_FIELDS: [Field; 11] = [
    name("The name"),
    formed("uri", "The URL to call", 8, 2048, Form::Url).required(),
    text_of("hook", "The event", 1, 64).required(),
    word("http_verb", "The HTTP method", &["get", "post", "put"]).or(Preset::Word("post")),
    integer("retries", "How many times to retry", 0, 4).or(Preset::Integer(2)),
    ENABLED,
    map("custom_data", "Additional data to send", &ANY_TEXT),
    text_of("secret", "The key that signs the request (write-only)", 8, 256),
    text("format", "The format of the body: form-data or json"),
    integer("lost_events", "Consecutive events that could not be delivered", 0, INTEGER_MAX),
    text("last_problem", "Why the last event could not be delivered"),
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
    text_of("extension", "The extension that the visitor talks to", 1, 35).required(),
    flag("auth_required", "Whether the call can only be started with a token")
        .or(Preset::Flag(true)),
    word("dial_first", "Who is called first", &["extension", "contact"]),
    text_of("caller_id_number", "The number that the visitor sees", 0, 35),
    list(
        "whitelist",
        "Regular expressions for the numbers that can be called. Each has to fit the whole number, \
         or its beginning if it starts with ^ and has no $. Without any, a button that needs no \
         token calls only extensions of the account",
        &ANY_TEXT,
    ),
    integer("throttle", "Seconds between two calls", 0, 86_400),
    integer("timeout", "Seconds to let the first phone ring", 1, 120),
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
    list("numbers", "The numbers of the callflows that visitors can call", &ANY_TEXT).required(),
    integer("max_calls", "The most calls at the same time", 1, 1_000).or(Preset::Integer(5)),
    ENABLED,
];
pub(super) const CALL_BUTTONS: Type = kind(
    ("call_button", "call_buttons"),
    ("a call button", "call buttons"),
    "A button that lets visitors call from a web page",
    &CALL_BUTTON_FIELDS,
    &["name", "numbers", "enabled"],
);

static TASK_FIELDS: [Field; 10] = [
    text("category", "The kind of documents"),
    text("action", "What happens to them: create or delete"),
    text("file_name", "The name of the CSV file"),
    text("status", "pending, executing, stopped, success, partial or failure"),
    integer("total_count", "How many lines there are", 0, INTEGER_MAX),
    integer("success_count", "How many were carried out", 0, INTEGER_MAX),
    integer("failure_count", "How many failed", 0, INTEGER_MAX),
    integer("submit_timestamp", "When it was added, in seconds since the year 0", 0, INTEGER_MAX),
    integer("start_timestamp", "When it was started", 0, INTEGER_MAX),
    integer("end_timestamp", "When it ended", 0, INTEGER_MAX),
];
pub(super) const TASKS: Type = Type {
    naming: Naming::ReadOnly,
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

static RECORDING_FIELDS: [Field; 9] = [
    text("call", "The UUID of the call"),
    text("caller_name", "The caller's name"),
    text("caller_number", "The caller's number"),
    text("dialled_number", "The number that the caller dialed"),
    text("callee_name", "The name of the party that the caller talks to"),
    text("callee_number", "That party's number"),
    integer("timestamp", "When the call ended, in seconds since the year 0", 0, INTEGER_MAX),
    text("switch", "The switch that recorded it"),
    list("users", "The IDs of the users who talk in it", &ANY_TEXT),
];
pub(super) const RECORDINGS: Type = Type {
    naming: Naming::ReadOnly,
    ..kind(
        (RECORDING, "recordings"),
        ("a recording", "call recordings"),
        "A call recording",
        &RECORDING_FIELDS,
        &["call", "caller_name", "caller_number", "dialled_number", "timestamp"],
    )
};

static SMS_OPT_OUT_FIELDS: [Field; 2] = [
    text("number", "The number"),
    integer("timestamp", "When it replied, in Gregorian seconds", 0, INTEGER_MAX),
];
pub(super) const SMS_OPT_OUTS: Type = Type {
    naming: Naming::ReadOnly,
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
    text_of("address", "The address of its Event Socket, as HOST:PORT", 3, 261),
    text_of("password", "The password of its Event Socket (write-only)", 1, 128),
    text_of("zone", "The zone", 1, 63),
    text("description", "Notes"),
];
pub(super) const SWITCHES: Type = kind(
    ("switch", "switches"),
    ("a switch", "switches"),
    "Notes about a FreeSWITCH server. Nodes attach to the switches in their own configuration",
    &SWITCH_FIELDS,
    &["name", "address", "zone"],
);
