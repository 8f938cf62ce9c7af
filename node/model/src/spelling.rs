//! Misspellings. New ones in restrictions and privacy modes are refused, and stored ones are read
//! on the safe side.

use crate::fields::{Fields, nonempty, object};

/// The classes that `call_restriction` can bar.
pub const NUMBER_CLASSES: [&str; 7] =
    ["internal", "toll_free", "national", "mobile", "international", "premium", "satellite"];

/// The values of `outbound_privacy` that hide nothing, with those of Kazoo's clients.
const NO_PRIVACY: [&str; 5] = ["none", "default", "no", "off", "false"];

/// The class that a key names, allowing for case and one typo per six letters. Other keys, such as
/// `caribbean` or `mobile2`, are classifiers of a Kazoo installation.
pub(crate) fn class_meant(key: &str) -> Option<&'static str> {
    let key = key.trim().to_ascii_lowercase();
    NUMBER_CLASSES.into_iter().find(|class| {
        let suffix = key.strip_prefix(class).unwrap_or_default();
        let typos = class.len() / 6;
        suffix.bytes().all(|byte| byte.is_ascii_alphabetic())
            && key.len().abs_diff(class.len()) <= typos
            && strsim::osa_distance(&key, class) <= typos
    })
}

/// The name that `written` most likely misspells. Case and separators do not count as typos.
pub fn name_meant<'a>(written: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let plain = |name: &str| name.to_ascii_lowercase().replace(['_', '-', ' '], "");
    let written = plain(written);
    let distance = |name: &str| {
        let name = plain(name);
        let typos = match name.len().min(written.len()) {
            0..3 => 0,
            3..8 => 1,
            _ => 2,
        };
        let is_near = name.len().abs_diff(written.len()) <= typos;
        is_near.then(|| strsim::osa_distance(&written, &name)).filter(|found| *found <= typos)
    };
    names.into_iter().filter_map(|name| Some((distance(name)?, name))).min().map(|(_, name)| name)
}

/// The keys of `call_restriction` that deny calls.
pub(crate) fn denied(fields: &Fields) -> impl Iterator<Item = &str> {
    let rules = object(fields, "call_restriction").into_iter().flatten();
    rules.filter(|(_, rule)| rule["action"] == "deny").map(|(key, _)| key.as_str())
}

pub(crate) fn privacy(fields: &Fields) -> Option<&str> {
    nonempty(object(fields, "caller_id_options")?, "outbound_privacy")
}

/// None if the word is unknown.
pub(crate) fn privacy_meant(word: &str) -> Option<&'static str> {
    let mut modes = ["full", "yes", "name", "number"].into_iter().chain(NO_PRIVACY);
    modes.find(|mode| mode.eq_ignore_ascii_case(word))
}

/// The field that an edit misspells, and what to write instead.
pub fn new_typo(before: &Fields, after: &Fields) -> Option<(String, String)> {
    let mode = privacy(after).filter(|mode| Some(*mode) != privacy(before));
    if mode.is_some_and(|mode| privacy_meant(mode).is_none()) {
        let why = "must be full, name, number or none";
        return Some(("caller_id_options.outbound_privacy".to_owned(), why.to_owned()));
    }
    let had = |key: &str| object(before, "call_restriction").is_some_and(|it| it.contains_key(key));
    denied(after).filter(|key| !had(key)).find_map(|key| {
        let class = class_meant(key).filter(|class| *class != key)?;
        Some((format!("call_restriction.{key}"), format!("is not a number class: use {class}")))
    })
}
