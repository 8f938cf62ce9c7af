//! Corrects and completes what clients send, as its fields are declared.

pub(super) use fipple_callflow::schema::correct;
use fipple_callflow::schema::{Field, Kind};
use serde_json::{Map, Value};

pub(super) use super::checker::validate;

/// Adds the default values of fields that a new document does not have.
pub(super) fn fill_in(fields: &[Field], document: &mut Map<String, Value>) {
    for field in fields {
        if let Some(default) = field.default.value().filter(|_| field.stores_default) {
            document.entry(field.name).or_insert(default);
        }
        if let (Kind::Object(inner), Some(Value::Object(present))) =
            (field.kind, document.get_mut(field.name))
        {
            fill_in(inner, present);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::types::type_of_collection;
    use super::*;

    #[test]
    fn values_of_the_wrong_type_are_taken_as_they_are_meant() {
        let corrected = |collection: &str, mut document: Value| {
            let fields = type_of_collection(collection).unwrap().fields;
            correct(fields, document.as_object_mut().unwrap());
            document
        };
        let menu = json!({ "name": 7, "timeout": "10000", "retries": 3.0, "hunt": "True" });
        let meant = json!({ "name": "7", "timeout": 10_000, "retries": 3, "hunt": true });
        assert_eq!(corrected("menus", menu), meant);
        assert_eq!(corrected("menus", meant.clone()), meant);
        let device = json!({ "sip": { "expire_seconds": " 300" }, "enabled": "maybe", "own": "1" });
        let meant = json!({ "sip": { "expire_seconds": 300 }, "enabled": "maybe", "own": "1" });
        assert_eq!(corrected("devices", device), meant);
        let half = json!({ "timeout": 1.5 });
        assert_eq!(corrected("menus", half.clone()), half);
    }

    fn problems(collection: &str, document: Value) -> Value {
        let fields = type_of_collection(collection).unwrap().fields;
        validate(fields, document.as_object().unwrap()).to_json()
    }

    #[test]
    fn all_errors_are_listed_at_once_with_the_broken_rule() {
        let found = problems(
            "devices",
            json!({
                "sip": { "username": "a b", "method": "telepathy", "expire_seconds": "soon" },
                "enabled": "yes", "call_forward": { "number": "1".repeat(40) }, "colour": ["red"],
            }),
        );
        let found: Vec<_> = found
            .as_object()
            .unwrap()
            .iter()
            .map(|(path, rules)| {
                format!("{path} {}", rules.as_object().unwrap().keys().next().unwrap())
            })
            .collect();
        let expected = [
            "call_forward.number maxLength",
            "enabled type",
            "name required",
            "sip.expire_seconds type",
            "sip.method enum",
            "sip.username pattern",
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn a_value_without_an_effect_is_refused_only_if_it_is_new() {
        let fields = type_of_collection("users").unwrap().fields;
        let user = json!({
            "first_name": "Ann", "last_name": "Lee", "timezone": "Europe/Wien", "email": "a@x,b@x",
        });
        let before = json!({ "email": "a@x,b@x" });
        let found =
            |change| validate(fields, user.as_object().unwrap()).only_new(change).to_string();
        let zone = "timezone: must be a time zone such as Europe/Vienna";
        assert_eq!(found(Some([&before, &user])), zone);
        assert!(found(Some([&Value::Null, &user])).contains("notify_email_addresses"));
        assert_eq!(found(None), "");
    }

    #[test]
    fn an_object_that_a_change_adds_needs_its_required_fields() {
        let fields = type_of_collection("devices").unwrap().fields;
        let after = json!({ "name": "Desk", "access_lists": { "cidrs": [] } });
        let found = |before| {
            validate(fields, after.as_object().unwrap())
                .only_new(Some([&before, &after]))
                .to_string()
        };
        assert_eq!(found(json!({ "name": "Desk" })), "access_lists.order: this field is required");
        assert_eq!(found(json!({ "name": "Imported", "access_lists": {} })), "");
    }

    #[test]
    fn a_flow_is_checked_to_its_last_step() {
        let children = json!({ "1": { "data": {} }, "_": { "module": "voicemail" } });
        let flow = json!({ "module": "menu", "data": {}, "children": children });
        let found = problems("callflows", json!({ "numbers": ["100"], "flow": flow }));
        assert_eq!(
            found["flow.children.1.module"]["required"]["message"],
            "this field is required"
        );
        assert_eq!(found.as_object().unwrap().len(), 1);
    }

    #[test]
    fn missing_fields_get_their_defaults_and_others_stay() {
        let fields = type_of_collection("devices").unwrap().fields;
        let Value::Object(mut device) = json!({ "name": "Desk", "sip": { "expire_seconds": 60 } })
        else {
            unreachable!()
        };
        fill_in(fields, &mut device);
        assert_eq!(device["enabled"], true);
        assert_eq!(device["sip"]["expire_seconds"], 60);
        assert_eq!(validate(fields, &device).or_none(), None);
    }
}
