//! What clients of a WebSocket can subscribe to, and the events in the form of Kazoo's Blackhole.

use fipple_callflow::GREGORIAN_1970_S;
use fipple_model::{CallDirection, Event};
use fipple_pbx::webhook_events::add_parties;
use fipple_store::documents::Documents;
use serde_json::{Value, json};

const CHANGES: [&str; 3] = ["doc_created", "doc_edited", "doc_deleted"];

/// What a client subscribes to. `*` stands for anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Binding<'a> {
    /// `call.EVENT.CALL`
    Call { event: &'a str, call: &'a str },
    /// `object.ACTION.TYPE`, or `ACTION.*.TYPE.ID` as before Kazoo 4.
    Document { action: &'a str, kind: &'a str, id: &'a str },
}

impl<'a> Binding<'a> {
    pub(crate) fn read(text: &'a str) -> Option<Self> {
        if let Some(rest) = text.strip_prefix("call.") {
            return rest.split_once('.').map(|(event, call)| Self::Call { event, call });
        }
        let (action, kind, id) = match text.splitn(4, '.').collect::<Vec<_>>()[..] {
            ["object", action, kind] => (action, kind, "*"),
            [action, "*", kind, id] => (action, kind, id),
            _ => return None,
        };
        (action == "*" || CHANGES.contains(&action)).then_some(Self::Document { action, kind, id })
    }

    /// The message about an event, unless the client does not want it. `own` is the event as fipple
    /// names its fields, and `data` what the client gets.
    pub(crate) fn message(self, account: &str, own: &Value, data: &Value) -> Option<Value> {
        let own = Event::of(own);
        let fits = |wanted: &str, found: &str| wanted == "*" || wanted == found;
        let (name, subscription, routing) = match self {
            Self::Call { event, call } => {
                let name = own.name().unwrap_or_default().to_ascii_uppercase();
                let leg = Event::of(data).call_id();
                if !fits(event, &name) || !fits(call, own.call_id()) && call != leg {
                    return None;
                }
                let routing = format!("call.{account}.{name}.{leg}");
                (name, format!("call.{account}.{event}.{call}"), routing)
            }
            Self::Document { action, kind, id } => {
                let found =
                    [own.name().unwrap_or_default(), own.document_type(), own.document_id()];
                let is_wanted = [action, kind, id].iter().zip(found).all(|(a, b)| fits(a, b));
                if !is_wanted || !CHANGES.contains(&found[0]) {
                    return None;
                }
                let routing = format!("{}.{account}.{}.{}", found[0], found[1], found[2]);
                (found[0].to_owned(), format!("{action}.{account}.{kind}.{id}"), routing)
            }
        };
        Some(json!({
            "action": "event",
            "name": name,
            "subscription_key": subscription,
            "routing_key": routing,
            "data": data,
        }))
    }
}

/// An event with Kazoo's fields; none if Kazoo's programs do not know such events.
pub(crate) async fn as_in_kazoo(
    documents: &Documents,
    account: &str,
    own: &Value,
) -> Option<Value> {
    let own = Event::of(own);
    let name = own.name()?;
    let timestamp = own.time_ms() / 1_000 + GREGORIAN_1970_S;
    if CHANGES.contains(&name) {
        return Some(json!({
            "event_category": "configuration",
            "event_name": name,
            "account_id": account,
            "id": own.document_id(),
            "type": own.document_type(),
            "timestamp": timestamp,
        }));
    }
    let mut event = json!({
        "event_category": "call_event",
        "event_name": name.to_ascii_uppercase(),
        "msg_id": own.id(),
        "call_id": own.leg_id()?,
        "call_direction": own.direction().map(CallDirection::word),
        "other_leg_call_id": own.other_leg_id(),
        "caller_id_name": own.caller_name(),
        "caller_id_number": own.caller_number(),
        "callee_id_name": own.callee_name(),
        "callee_id_number": own.callee_number().unwrap_or(own.destination()),
        "authorizing_id": own.device_id(),
        "hangup_cause": own.cause(),
        "dtmf_digit": own.digit(),
        "custom_application_vars": own.application_vars(),
        "switch_hostname": own.switch(),
        "timestamp": timestamp,
    });
    add_parties(documents, account, &mut event).await;
    let fields = event.as_object_mut()?;
    let mut variables = json!({ "account_id": account, "bridge_id": own.call_id() });
    for name in ["authorizing_id", "owner_id"] {
        if let Some(value) = fields.remove(name).filter(|value| *value != "") {
            variables[name] = value;
            variables["authorizing_type"] = "device".into();
        }
    }
    fields.insert("custom_channel_vars".to_owned(), variables);
    fields.retain(|_, value| !value.is_null());
    Some(event)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_binding_chooses_changes_by_action_and_type() {
        let own = json!({ "event": "doc_edited", "type": "user", "document_id": "ann" });
        let fits = |text| Binding::read(text).map(|one| one.message("a", &own, &own).is_some());
        for text in ["object.doc_edited.user", "object.*.*", "doc_edited.*.user.*", "*.*.*.ann"] {
            assert_eq!(fits(text), Some(true), "{text}");
        }
        for text in ["object.doc_deleted.user", "object.*.device", "doc_edited.*.user.bob"] {
            assert_eq!(fits(text), Some(false), "{text}");
        }
        assert_eq!((fits("object.doc_read.user"), fits("fax.status.*")), (None, None));
    }
}
