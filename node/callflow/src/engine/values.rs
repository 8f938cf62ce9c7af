//! Checks the values of a step's settings, also inside lists. A module takes a value that it cannot
//! read for a missing one, so nobody would notice the mistake.

use fipple_model::fields::{flag, list, number, text};
use fipple_model::{Endpoint, Fields};
use serde_json::Value;

use crate::modules::twiml_problem;
use crate::time::is_timezone;

/// Settings have the same type in all modules.
const NUMBERS: [&str; 14] = [
    "code",
    "default_callback_timeout",
    "default_ringback_timeout",
    "delay",
    "duration",
    "interdigit_timeout",
    "loop_count",
    "max_digits",
    "max_message_length",
    "repeats",
    "req_timeout_ms",
    "time_limit",
    "timeout",
    "weight",
];
const FLAGS: [&str; 8] = [
    "announce",
    "answer",
    "endless_playback",
    "fail_on_single_reject",
    "ignore_early_media",
    "skip_module",
    "suppress_clid",
    "use_account_caller_id",
];
const LISTS: [&str; 5] = ["endpoints", "lists", "outbound_flags", "rules", "terminators"];
const TEXTS: [&str; 6] = ["id", "ringback", "rule_set", "target", "text", "to_did"];
const WORDS: [(&str, &[&str]); 8] = [
    ("apply_to", &["current", "original"]),
    ("audio", &["one-way", "two-way"]),
    ("endpoint_type", &["device", "user", "group"]),
    ("method", &["get", "post", "GET", "POST"]),
    ("mode", &["full", "name", "number", "yes"]),
    ("req_body_format", &["form", "json"]),
    ("strategy", &["simultaneous", "single", "weighted_random"]),
    ("unit", &["ms", "s", "m", "h"]),
];

const MEMBER_SETTINGS: [&str; 5] = ["delay", "endpoint_type", "id", "timeout", "weight"];

/// What is wrong with the values of these settings, and what to do.
pub(super) fn wrong_values(data: &Fields) -> Vec<String> {
    let mut texts: Vec<_> = data.keys().filter_map(|name| wrong_value(data, name)).collect();
    for (place, member) in members(data) {
        let Some(member) = member.as_object() else {
            texts.push(format!("member {place}: write it as an object with `id`"));
            continue;
        };
        let unknown = member.keys().filter(|name| !MEMBER_SETTINGS.contains(&name.as_str()));
        let unknown = unknown.map(|name| format!("members have no setting `{name}`: remove it"));
        let wrong = member.keys().filter_map(|name| wrong_value(member, name));
        let all = missing_id(member).into_iter().chain(wrong).chain(unknown);
        texts.extend(all.map(|text| format!("member {place}: {text}")));
    }
    texts
}

/// Why a member of a group in these settings can never ring, if there is such a member.
pub fn silent_member(data: &Fields) -> Option<String> {
    members(data).find_map(|(place, member)| {
        let member = member.as_object().cloned().unwrap_or_default();
        let why = missing_id(&member).or_else(|| wrong_value(&member, "endpoint_type"))?;
        Some(format!("member {place}: {why}"))
    })
}

/// Why a step can never work, whatever documents the account has.
pub fn useless_step(module: &str, data: &Fields) -> Option<String> {
    silent_member(data).or_else(|| twiml_problem(data).filter(|_| module == "pivot"))
}

/// With their places, from 1.
fn members(data: &Fields) -> impl Iterator<Item = (usize, &Value)> {
    (1..).zip(list(data, "endpoints"))
}

fn missing_id(member: &Fields) -> Option<String> {
    Endpoint(member).id().is_empty().then(|| "it names nobody: set `id`".to_owned())
}

fn wrong_value(data: &Fields, name: &str) -> Option<String> {
    // Forms send these for a field that was left empty.
    let value = data.get(name).filter(|value| !value.is_null() && **value != "")?;
    let words = WORDS.iter().find(|(own, _)| *own == name).map(|(_, words)| *words);
    let wanted = match words {
        Some(words) if !words.contains(&text(data, name)) => format!("one of {}", words.join(", ")),
        _ if NUMBERS.contains(&name) && number(data, name).is_none() => "a whole number".into(),
        _ if FLAGS.contains(&name) && flag(data, name).is_none() => "true or false".into(),
        _ if LISTS.contains(&name) && !value.is_array() => "a list".into(),
        _ if TEXTS.contains(&name) && !value.is_string() => "a text in quotes".into(),
        _ if name == "timezone" && !is_timezone(text(data, name)) => {
            "a time zone, such as Europe/Vienna".into()
        }
        _ => return None,
    };
    Some(format!("`{name}` is {value}: set it to {wanted}"))
}
