//! The differences between two versions of a document.

use std::collections::BTreeSet;

use fipple_model::Fields;
use fipple_rest::account::FieldChange;
use fipple_store::documents::{SECRET_FIELDS, redacted};
use serde_json::Value;

use crate::accounts::credentials::{KEY_PRINTS, PRINTS};

/// Both versions have their secrets sealed, and the result shows none.
pub(super) fn differences(before: &Fields, after: &Fields) -> Vec<FieldChange> {
    let mut changes = Vec::new();
    compare_fields("", before, after, &mut changes);
    // They follow from a password or key, and no export shows them.
    changes.retain(|change| ![PRINTS, KEY_PRINTS].iter().any(|name| change.path.starts_with(name)));
    changes
}

fn compare_fields(above: &str, before: &Fields, after: &Fields, changes: &mut Vec<FieldChange>) {
    for name in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
        compare(format!("{above}{name}"), before.get(name), after.get(name), changes);
    }
}

fn compare(
    path: String,
    before: Option<&Value>,
    after: Option<&Value>,
    changes: &mut Vec<FieldChange>,
) {
    let is_secret = path.rsplit('.').next().is_some_and(|name| SECRET_FIELDS.contains(&name));
    match (before, after) {
        _ if before == after => {}
        (Some(Value::Object(before)), Some(Value::Object(after))) if !is_secret => {
            compare_fields(&format!("{path}."), before, after, changes);
        }
        (Some(Value::Array(before)), Some(Value::Array(after))) if before.len() == after.len() => {
            for (position, (before, after)) in before.iter().zip(after).enumerate() {
                compare(format!("{path}.{position}"), Some(before), Some(after), changes);
            }
        }
        _ => changes.push(FieldChange {
            path,
            before: before.cloned().map(redacted),
            after: after.cloned().map(redacted),
        }),
    }
}
