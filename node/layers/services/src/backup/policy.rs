//! What a restore does with each document. It sets configuration back, but never money, revoked
//! access or erasures, and it sends nothing again.

use fipple_callflow::engine::text;
use fipple_model::{Fields, is_enabled};
use fipple_store::documents::{
    CLUSTER_DATABASE, NOTIFY_INDEX, PAYMENT_DOCUMENT, SOUND_INDEX, SavedDocument, TYPE_INDEX,
    UNCOLLECTED_INDEX,
};
use serde_json::{Map, Value};

/// The beginnings of the cluster's documents that record erasures and revocations, or that decide
/// what gets deleted.
const IRREVERSIBLE: [&str; 6] =
    ["correction.", "erasure.", "retention", "revocation.", "totals.", "backup"];

/// The fields that grant access, by the type of their document.
const CREDENTIALS: [(&str, &[&[&str]]); 5] = [
    ("account", &[&["pvt_enabled_at"]]),
    (
        "device",
        &[
            &["sip", "password"],
            &["provision", "password"],
            &["provision", "secret"],
            &["provision", "since_ms"],
        ],
    ),
    ("session", &[&["ended"], &["subjects"], &["all_of"], &["all_until_s"]]),
    (
        "user",
        &[
            &["username"],
            &["priv_level"],
            &["pvt_username"],
            &["pvt_login"],
            &["pvt_prints"],
            &["pvt_enabled_at"],
        ],
    ),
    ("vmbox", &[&["pin"]]),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Restore,
    /// It is bookkeeping, and the cluster knows better.
    Skip,
    /// As [`Verdict::Skip`], but the operator is told why.
    Withhold(&'static str),
    /// It is restored, and the operator is told about a difference or a consequence.
    Amend(&'static str),
}

fn is_of_cluster(saved: &SavedDocument) -> bool {
    saved.database.split('.').next() == Some(CLUSTER_DATABASE)
}

fn is_irreversible(saved: &SavedDocument) -> bool {
    is_of_cluster(saved) && IRREVERSIBLE.iter().any(|start| saved.document.starts_with(start))
}

/// Whether a document has to be there before all others. An erasure keeps them out, and a payment
/// that arrives before the balance could be spent again.
pub fn goes_first(saved: &SavedDocument) -> bool {
    is_irreversible(saved) || ["pot", "write_off"].contains(&text(&saved.fields, TYPE_INDEX))
}

/// Decides about a document, and amends it. `was_deleted` says why none is present.
pub fn review(saved: &mut SavedDocument, present: Option<&Fields>, was_deleted: bool) -> Verdict {
    let kind = &*text(&saved.fields, TYPE_INDEX).to_owned();
    let is_login = ["api_key", "operator"].contains(&kind);
    let is_for_one_use = ["recovery", "webhook_event"].contains(&kind)
        || is_of_cluster(saved) && saved.document == "invitation";
    let is_unfinished =
        [NOTIFY_INDEX, UNCOLLECTED_INDEX].iter().any(|it| !text(&saved.fields, it).is_empty());
    match present {
        Some(present) if *present == saved.fields => Verdict::Restore,
        _ if is_for_one_use => Verdict::Skip,
        None if was_deleted && is_login => Verdict::Withhold("it was revoked"),
        None if was_deleted && is_irreversible(saved) => Verdict::Withhold("it was removed"),
        None if was_deleted && ["user", "device"].contains(&kind) && is_enabled(&saved.fields) => {
            Verdict::Amend("it was deleted, and gets its old login back")
        }
        None if was_deleted && kind == "credit_home" => Verdict::Amend(
            "if the account was deleted over a week ago, repeat the payments since the backup",
        ),
        None if is_unfinished => finish(&mut saved.fields),
        None => Verdict::Restore,
        #[cfg(feature = "server")]
        Some(present) if crate::billing::credit::is_later_checkpoint(saved, present) => {
            Verdict::Restore
        }
        Some(_) if is_unfinished || saved.document.starts_with(PAYMENT_DOCUMENT) => Verdict::Skip,
        Some(_) if is_login || kind == "fraud_alarm" || is_irreversible(saved) => {
            Verdict::Withhold("it is never set back")
        }
        Some(present) => keep_credentials(kind, &mut saved.fields, present),
    }
}

/// Whatever was waiting has probably been sent since.
fn finish(fields: &mut Fields) -> Verdict {
    if fields.contains_key(SOUND_INDEX) {
        fields.retain(|name, _| name != UNCOLLECTED_INDEX && name != "path");
    }
    match fields.remove(NOTIFY_INDEX) {
        Some(request) if request == "send" => {
            let error = "it was restored from a backup, and may have been sent or not";
            fields.extend([("status".into(), "failed".into()), ("error".into(), error.into())]);
            Verdict::Amend("the fax was waiting, and is not sent again")
        }
        _ => Verdict::Restore,
    }
}

fn keep_credentials(kind: &str, fields: &mut Fields, present: &Fields) -> Verdict {
    let Some((_, paths)) = CREDENTIALS.iter().find(|(own, _)| *own == kind) else {
        return Verdict::Restore;
    };
    let before = fields.clone();
    paths.iter().for_each(|path| keep(path, fields, present));
    if is_enabled(fields) && !is_enabled(present) {
        keep(&["enabled"], fields, present);
        Verdict::Amend("it stays disabled")
    } else if *fields == before {
        Verdict::Restore
    } else {
        Verdict::Amend("it keeps its current credentials")
    }
}

/// Gives a field its present value, or removes it if it has none.
fn keep(path: &[&str], fields: &mut Fields, present: &Fields) {
    let [name, rest @ ..] = path else { return };
    match (fields.get_mut(*name), present.get(*name)) {
        (Some(Value::Object(own)), other) if !rest.is_empty() => {
            keep(rest, own, other.and_then(Value::as_object).unwrap_or(&Map::new()));
        }
        (_, Some(value)) => drop(fields.insert((*name).to_owned(), value.clone())),
        (_, None) => drop(fields.remove(*name)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn reviewed(place: &str, saved: &Value, present: &Value, is_deleted: bool) -> (Verdict, Value) {
        let (database, document) = place.split_once(' ').unwrap();
        let fields = saved.as_object().unwrap().clone();
        let mut saved =
            SavedDocument { database: database.into(), document: document.into(), fields };
        (review(&mut saved, present.as_object(), is_deleted), saved.fields.into())
    }

    #[test]
    fn a_stolen_phone_gets_its_name_back_but_not_its_access() {
        let phone = |name, password, enabled| {
            let sip = json!({ "password": password });
            json!({ "pvt_type": "device", "name": name, "enabled": enabled, "sip": sip })
        };
        let (saved, present) = (phone("Desk", "old", true), phone("Stolen", "new", false));
        assert_eq!(reviewed("account.a d", &saved, &present, false).1, phone("Desk", "new", false));
    }

    #[test]
    fn logouts_stay() {
        let saved = json!({ "pvt_type": "session", "ended": {} });
        let present = json!({ "pvt_type": "session", "ended": { "s": 9 }, "all_until_s": 7 });
        assert_eq!(reviewed("account.a sessions", &saved, &present, false).1, present);
    }

    #[test]
    fn a_deleted_api_key_returns_only_in_a_new_cluster() {
        let key = json!({ "pvt_type": "api_key" });
        let verdict = |was_deleted| reviewed("account.a k", &key, &Value::Null, was_deleted).0;
        assert!(matches!([false, true].map(verdict), [Verdict::Restore, Verdict::Withhold(_)]));
    }

    #[test]
    fn a_waiting_fax_is_not_sent_again() {
        let waiting = json!({ "pvt_type": "fax", "notify": "send", "status": "pending" });
        let sent = json!({ "pvt_type": "fax", "status": "completed" });
        assert_eq!(reviewed("account.a fax-1", &waiting, &sent, false).0, Verdict::Skip);
        let (_, restored) = reviewed("account.a fax-1", &waiting, &Value::Null, false);
        assert_eq!(restored["status"], "failed");
        assert!(restored.get("notify").is_none());
    }

    #[cfg(feature = "server")]
    #[test]
    fn a_balance_only_moves_forward() {
        let [old, new] = ["1 5 5 20 3", "1 9 9 20 12"]
            .map(|pot| json!({ "pvt_type": "pot", "pot": format!("pot {pot} 0 0 0\nend\n") }));
        assert_eq!(reviewed("account.a payment-pot-1", &old, &new, false).0, Verdict::Skip);
        assert_eq!(reviewed("account.a payment-pot-1", &new, &old, false).0, Verdict::Restore);
    }
}
