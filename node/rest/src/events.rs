//! The events of `/v2/events`. Each is an [`EventHead`] joined with one of the other structs, or
//! with a CDR, a notice or an emergency call. Fields without a value are left out.

use std::collections::BTreeMap;

use serde::Serialize;

#[cfg(test)]
use self::schemas::{of_node, of_switch};
#[cfg(test)]
use crate::hooks::ApplicationVars;

/// What every event has.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EventHead<'a> {
    /// Its name.
    pub event: &'a str,
    /// What a client resumes after.
    pub id: &'a str,
    /// When it happened, in Unix time.
    pub time_ms: u64,
    /// Missing if it belongs to no account.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account_id: Option<&'a str>,
}

/// Something has happened to a leg.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(transform = schemas::of_leg))]
pub struct ChannelEvent<'a> {
    /// The UUID of the call's first leg.
    pub call_id: &'a str,
    /// The leg's UUID.
    pub leg_id: &'a str,
    /// The UUID of the other leg.
    pub other_leg_id: Option<&'a str>,
    /// `inbound` or `outbound`, as the switch sees it.
    pub direction: Option<&'a str>,
    /// The caller's number.
    pub from: Option<&'a str>,
    /// The caller's name.
    pub from_name: Option<&'a str>,
    /// The dialed number.
    pub to: Option<&'a str>,
    /// The callee's name.
    pub callee_id_name: Option<&'a str>,
    /// The callee's number.
    pub callee_id_number: &'a str,
    /// The application's own data.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(test, schemars(with = "ApplicationVars"))]
    pub custom_application_vars: BTreeMap<String, String>,
    /// The device's ID.
    pub device_id: Option<&'a str>,
    /// On an agent's leg: the queue.
    pub queue_id: Option<&'a str>,
    /// The flow that controls it.
    pub flow: Option<&'a str>,
    /// In `dtmf`.
    pub digit: Option<&'a str>,
    /// In `channel_destroy`.
    pub cause: Option<&'a str>,
}

/// A phone has registered, or is no longer registered.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(transform = of_switch("device_registered device_unregistered")))]
pub struct RegistrationEvent<'a> {
    /// The device's ID.
    pub device_id: &'a str,
    /// Its IP address and port.
    pub address: String,
    /// Its User-Agent header.
    pub user_agent: Option<String>,
    /// How long the registration lasts.
    pub expires_s: Option<u64>,
}

/// A document has changed.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(transform = of_node("doc_created doc_edited doc_deleted")))]
pub struct DocumentEvent<'a> {
    /// Its type, such as `device`.
    #[serde(rename = "type")]
    pub kind: &'a str,
    /// Its ID.
    pub document_id: &'a str,
}

/// A pivot's server has given no steps.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(transform = of_node("pivot_failed")))]
pub struct PivotFailedEvent<'a> {
    /// The call's ID.
    pub call_id: &'a str,
    /// What went wrong.
    pub reason: &'a str,
}

// Whatever a switch reports has this too.
/// A node has attached to a switch, or lost it.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(transform = of_node("switch_attached switch_detached")))]
pub struct SwitchEvent<'a> {
    /// The switch's name.
    pub switch: &'a str,
}

/// How busy a switch is.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(transform = of_switch("switch_load")))]
pub struct SwitchLoadEvent {
    /// How many channels it has.
    pub channels: Option<f64>,
    /// How many it allows.
    pub channels_max: Option<f64>,
    /// Its latest CPS.
    pub calls_per_second: Option<f64>,
    /// Its machine's idle CPU time.
    pub idle_cpu_percent: Option<f64>,
}

/// A trunk goes up or down.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(transform = of_switch("gateway_state")))]
pub struct GatewayEvent<'a> {
    /// Its name on the switch.
    pub gateway: &'a str,
    /// The state of its registration.
    pub state: Option<String>,
    /// The result of its latest OPTIONS request.
    pub ping: Option<String>,
    /// The SIP reason phrase.
    pub reason: Option<String>,
}

/// Events were lost.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MissedEvent {
    /// Its name.
    #[cfg_attr(test, schemars(extend("const" = "missed")))]
    pub event: &'static str,
    /// How many, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u64>,
}

#[cfg(test)]
#[expect(dead_code, reason = "these only say which structs are joined")]
mod schemas {
    use schemars::{JsonSchema, Schema};
    use serde_json::{Value, json};

    use super::*;
    use crate::account::EmergencyCall;
    use crate::hooks::HangupHook;
    use crate::operator::Notice;

    fipple_schemas::generate!("events", writes: [LiveEvent<'_>]);

    /// An event of /v2/events. A client that reads slowly gets few of the optional fields.
    #[derive(JsonSchema)]
    #[schemars(untagged, transform = fipple_schemas::one_of)]
    enum LiveEvent<'a> {
        Channel(ChannelEvent<'a>),
        CallRecord(CallRecordEvent<'a>),
        Registration(RegistrationEvent<'a>),
        Document(DocumentEvent<'a>),
        PivotFailed(PivotFailedEvent<'a>),
        EmergencyCall(EmergencyCallEvent),
        Notice(NoticeEvent),
        Switch(SwitchEvent<'a>),
        SwitchLoad(SwitchLoadEvent),
        Gateway(GatewayEvent<'a>),
        Missed(MissedEvent),
    }

    /// A leg's CDR is ready.
    #[derive(JsonSchema)]
    #[schemars(transform = add_switch, transform = of_node("call_record"))]
    struct CallRecordEvent<'a> {
        #[schemars(flatten)]
        record: HangupHook<'a>,
    }

    /// Someone has dialed an emergency number.
    #[derive(JsonSchema)]
    #[schemars(transform = of_node("emergency_call"))]
    struct EmergencyCallEvent {
        #[schemars(flatten)]
        call: EmergencyCall,
    }

    /// A notice is raised or cleared.
    #[derive(JsonSchema)]
    #[schemars(transform = of_node("notice"))]
    struct NoticeEvent {
        #[schemars(flatten)]
        notice: Notice,
    }

    /// Adds the head, which is all that a slow client is sure to get. Spaces separate the names.
    pub(super) fn of_node(names: &str) -> impl FnMut(&mut Schema) {
        move |schema| {
            let mut head = fipple_schemas::of_type::<EventHead<'_>>();
            head["properties"]["event"] = match names.split(' ').collect::<Vec<_>>().as_slice() {
                [name] => json!({ "const": name }),
                names => json!({ "enum": names }),
            };
            add_properties(schema, &head);
            schema.insert("required".into(), head["required"].take());
        }
    }

    /// The same for what a switch reports. A client can ask for the switch's own headers.
    pub(super) fn of_switch(names: &str) -> impl FnMut(&mut Schema) {
        move |schema| {
            let headers = fipple_schemas::of_type::<BTreeMap<String, String>>();
            add_properties(schema, &json!({ "properties": { "headers": headers } }));
            add_switch(schema);
            of_node(names)(schema);
        }
    }

    /// The same for a leg. A slow client also learns which one it is.
    pub(super) fn of_leg(schema: &mut Schema) {
        of_switch(
            "channel_create channel_answer channel_bridge channel_unbridge channel_park \
             channel_hold channel_unhold channel_destroy dtmf",
        )(schema);
        let required = schema.get_mut("required").and_then(Value::as_array_mut).unwrap();
        required.extend(["call_id".into(), "leg_id".into()]);
    }

    fn add_switch(schema: &mut Schema) {
        add_properties(schema, &fipple_schemas::of_type::<SwitchEvent<'_>>());
    }

    fn add_properties(schema: &mut Schema, other: &Value) {
        let own = schema.get_mut("properties").and_then(Value::as_object_mut).unwrap();
        own.extend(other["properties"].as_object().cloned().unwrap());
    }
}
