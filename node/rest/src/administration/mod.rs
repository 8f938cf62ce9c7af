//! The requests with which an operator runs the cluster, and the short responses to them.

mod backups;
mod databases;
mod members;
mod retention;

pub use backups::{BackupKey, BackupSetup, NewRecoveryKey, Restore, RestoreLog, SavedDocument};
pub use databases::{DatabaseName, Deleted, Resolution, SinkStatus};
pub use members::{
    MemberAction, NewToken, RevokedToken, SupportReport, SwitchApiCommand,
    TOKEN_TTL_DEFAULT_SECONDS, TokenRole, ZoneChange,
};
pub use retention::{Category, NewErasure, NewRetention};

#[cfg(test)]
fipple_schemas::generate!(
    "administration",
    writes: [BackupKey, DatabaseName, Deleted, NewRecoveryKey, RevokedToken, SupportReport<'_>],
    reads: [
        BackupSetup, MemberAction, NewErasure, NewRetention, NewToken, Resolution, Restore,
        RestoreLog, SinkStatus, SwitchApiCommand, ZoneChange,
    ],
);

/// Describes an enum as one object with the properties of all its variants, so that a generated
/// client has one type for it. A tag becomes an `enum`, which the variants' doc comments describe.
#[cfg(test)]
fn as_one_object(schema: &mut schemars::Schema) {
    use serde_json::{Value, json};

    let variants = schema.remove("oneOf").unwrap();
    let mut properties = json!({});
    for variant in variants.as_array().unwrap() {
        for (name, property) in variant["properties"].as_object().unwrap() {
            let Value::String(word) = &property["const"] else {
                properties[name] = property.clone();
                continue;
            };
            let tag = &mut properties[name];
            if tag.is_null() {
                *tag = json!({ "type": "string", "enum": [], "description": "" });
                schema.insert("required".into(), json!([name]));
            }
            tag["enum"].as_array_mut().unwrap().push(json!(word));
            let before = tag["description"].as_str().unwrap();
            let about = variant["description"].as_str().unwrap();
            tag["description"] = format!("{before} `{word}`: {about}").trim().into();
        }
    }
    schema.insert("type".into(), "object".into());
    schema.insert("properties".into(), properties);
}
