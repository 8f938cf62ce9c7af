//! Tells an account's configuration, which people decide, from what nodes and calls write.
//!
//! An export of the configuration alone changes only when somebody changes a setting. Importing it
//! leaves everything else as it is.

use fipple_callflow::schema::Writer;
use fipple_crdt::{KEPT_FIELD, UNDELETED_FIELD};
use fipple_model::{Document, Fields, Media, TimeRule, User};
use fipple_store::documents::BROWSER_DEVICE;
use serde_json::Value;

use super::credentials::LOGIN;
use super::second_factor::SECOND_FACTOR;
use super::types::{ACCOUNT, API_KEY, CLICK_TO_CALL, MEDIA, RATEDECK, RESOURCE, TYPES, USER};

/// How the IDs of photos and branding end. Other attachments belong to tasks.
const IMAGES: [&str; 4] = [".photo", ".logo", ".icon", ".welcome"];

/// The fields that nodes derive or note, by the type of their document.
const STATE: [(&str, &[&str]); 10] = [
    (ACCOUNT, &["pvt_account_name", "pvt_enabled_at", "pvt_realm"]),
    (API_KEY, &["pvt_enabled_at"]),
    (CLICK_TO_CALL, &["pvt_history"]),
    (
        "device",
        &["provision.secret", "provision.since_ms", "pvt_queues", "pvt_switch", "pvt_switches"],
    ),
    (MEDIA, &["path", "switch", "uncollected"]),
    (RESOURCE, &["pvt_verified_servers", "pvt_wildcard_names"]),
    ("temporal_rule", &[TimeRule::REPEATS]),
    (USER, &["pvt_enabled_at", "pvt_queues", "pvt_username", SECOND_FACTOR]),
    ("vmbox", &["email_problem", "locked_until", "wrong_pins"]),
    ("webhook", &["last_problem", "lost_events", "pvt_failures"]),
];

/// The same for every type. An old file must not decide an undone deletion.
const COMMON_STATE: [&str; 3] = ["pvt_modified", KEPT_FIELD, UNDELETED_FIELD];

/// Whether a document is configuration. One of an unknown type is not, so no import deletes it.
pub(super) fn is_configuration(id: &str, fields: &Fields) -> bool {
    match Document(fields).kind() {
        "device" => !id.starts_with(BROWSER_DEVICE),
        "attachment" => IMAGES.iter().any(|end| id.ends_with(end)),
        "probe" => true,
        // They have an import of their own, and an old file must not set prices back.
        RATEDECK => false,
        name => TYPES.iter().any(|kind| kind.name == name && kind.writer != Writer::Node),
    }
}

fn state_of(fields: &Fields) -> Vec<&'static str> {
    let own = STATE.iter().filter(|(kind, _)| *kind == Document(fields).kind());
    own.flat_map(|(_, paths)| paths.iter().copied()).chain(COMMON_STATE).collect()
}

/// The configuration in a line of [`super::Accounts::export`], if it has any.
pub fn configuration_in(mut line: Value) -> Option<Value> {
    let id = Document::of(&line).id().to_owned();
    let fields = line.get_mut("fields")?.as_object_mut()?;
    if !is_configuration(&id, fields) {
        return None;
    }
    let is_rendered = Document(fields).kind() == MEDIA && Media(fields).is_typed();
    for path in state_of(fields).into_iter().chain(is_rendered.then_some("sound")) {
        remove(fields, path);
    }
    Some(line)
}

/// Adds to imported configuration what the stored document has besides.
pub(super) fn keep_state(stored: &Fields, fields: &mut Fields) {
    // These are configuration too, but they often arrive later, and not from the file's author.
    let kept = match Document(fields).kind() {
        "device" => Some("provision.password"),
        MEDIA if Media(stored).source() == Media(fields).source() => Some("sound"),
        USER if User::new("", stored).username() == User::new("", fields).username() => Some(LOGIN),
        _ => None,
    };
    for path in state_of(fields).into_iter().chain(kept) {
        fill_in(stored, fields, path);
    }
}

fn remove(fields: &mut Fields, path: &str) {
    let Some((name, rest)) = path.split_once('.') else {
        fields.remove(path);
        return;
    };
    if let Some(Value::Object(inner)) = fields.get_mut(name)
        && inner.remove(rest).is_some()
        && inner.is_empty()
    {
        fields.remove(name);
    }
}

/// Copies a field unless `fields` has it.
fn fill_in(stored: &Fields, fields: &mut Fields, path: &str) {
    let Some((name, rest)) = path.split_once('.') else {
        if let Some(value) = stored.get(path) {
            fields.entry(path).or_insert_with(|| value.clone());
        }
        return;
    };
    if let Some(Value::Object(stored)) = stored.get(name)
        && stored.contains_key(rest)
        && let Value::Object(inner) = fields.entry(name).or_insert_with(|| Fields::new().into())
    {
        fill_in(stored, inner, rest);
    }
}
