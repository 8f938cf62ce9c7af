//! One thing that happened to a call or a phone, as programs read it.

use std::collections::BTreeMap;

use fipple_callflow::application_vars;
use fipple_control::switch::is_trunk;
use fipple_protocol::esl::{Event, names};
use fipple_rest::events::{
    ChannelEvent, EventHead, GatewayEvent, MissedEvent, RegistrationEvent, SwitchEvent,
    SwitchLoadEvent,
};
use minicbor::{Decode, Encode};
use serde::de::IgnoredAny;
use serde_json::{Map, Value, json};

use super::leg_event::{LegEvent, Stamp};
use crate::directory::device_of_registration;

/// The events about phones and gateways.
pub(super) const SUBCLASSES: [&str; 4] =
    ["sofia::register", "sofia::unregister", "sofia::expire", GATEWAY_STATE];

/// The event about a gateway.
const GATEWAY_STATE: &str = "sofia::gateway_state";

/// Tells a program that events are missing. Everybody gets it.
pub const MISSED: &str = "missed";

/// The longest event without the switch's own headers, in bytes. Most have 400.
const TEXT_MAX_BYTES: usize = 16 * 1024;

/// The longest headers. Most have 4 KB, and those of a callflow with many variables 20.
const HEADERS_MAX_BYTES: usize = 48 * 1024;

/// What a program that reads slowly still gets of an event.
const ESSENTIAL: [&str; 8] =
    ["event", "id", "time_ms", "account_id", "call_id", "leg_id", "digit", "cause"];

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct LiveEvent {
    /// Empty if the call belongs to no account.
    #[n(0)]
    pub(crate) account: String,
    /// Empty for phones.
    #[n(1)]
    pub(crate) call: String,
    #[n(2)]
    pub name: String,
    /// The event as JSON.
    #[n(3)]
    pub text: String,
    /// When the node heard of it, in Unix milliseconds, and what distinguishes it from others.
    #[n(4)]
    pub id: String,
    /// The headers of the switch's own event as JSON, if a program wants them.
    #[n(5)]
    pub(crate) headers: Option<String>,
    /// Listeners to all accounts have had it already, before its account was known.
    #[n(6)]
    pub(crate) is_late: Option<bool>,
}

/// Which events a program wants.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    pub account: Option<String>,
    pub call: Option<String>,
    /// Empty for all.
    pub names: Vec<String>,
    /// The group in which each event goes to one program only.
    pub group: Option<String>,
    /// Also the headers of the switch's own events.
    pub has_headers: bool,
}

impl Filter {
    pub(super) fn fits(&self, live_event: &LiveEvent) -> bool {
        live_event.name == MISSED
            || self
                .account
                .as_ref()
                .map_or(live_event.is_late.is_none(), |it| *it == live_event.account)
                && self.call.as_ref().is_none_or(|call| *call == live_event.call)
                && (self.names.is_empty() || self.names.contains(&live_event.name))
    }
}

impl LiveEvent {
    /// The notice that events are missing: how many, if that is known.
    pub(super) fn missed(count: Option<u64>) -> Self {
        let text = serde_json::to_string(&MissedEvent { event: MISSED, count }).unwrap_or_default();
        Self { name: MISSED.to_owned(), text, ..Self::default() }
    }

    /// Whether this account gets it.
    pub(super) fn is_for(&self, account: &str) -> bool {
        self.account == account || self.name == MISSED
    }

    /// Whether another node may send this.
    pub(super) fn is_acceptable(&self) -> bool {
        let Self { account, call, name, text, id, headers, is_late: _ } = self;
        let bytes: usize = [account, call, name, text, id].iter().map(|field| field.len()).sum();
        // Server-sent events end with a line.
        let is_object = |text: &str| {
            text.starts_with('{')
                && !text.contains('\n')
                && serde_json::from_str::<IgnoredAny>(text).is_ok()
        };
        let has_headers =
            |headers: &String| headers.len() <= HEADERS_MAX_BYTES && is_object(headers);
        bytes <= TEXT_MAX_BYTES && is_object(text) && headers.as_ref().is_none_or(has_headers)
    }

    /// The switch that the text names, which may be empty. None if the text names another account
    /// than the one whose programs get it.
    pub(super) fn switch(&self) -> Option<String> {
        let text: Value = serde_json::from_str(&self.text).ok()?;
        let event = fipple_model::Event::of(&text);
        (event.account_id() == self.account).then(|| event.switch().unwrap_or_default().to_owned())
    }

    /// Adds the switch's own headers.
    pub(super) fn with_headers(self, event: Event<'_>) -> Self {
        let all = event.headers().iter();
        let all: BTreeMap<_, _> =
            all.map(|(name, value)| (String::from_utf8_lossy(name), value.text())).collect();
        let headers = serde_json::to_string(&all).ok();
        Self { headers: headers.filter(|headers| headers.len() <= HEADERS_MAX_BYTES), ..self }
    }

    /// The event without the switch's own headers.
    pub(super) fn without_headers(&self) -> Self {
        let Self { account, call, name, text, id, headers: _, is_late } = self;
        let [account, call, name, text, id] = [account, call, name, text, id].map(String::clone);
        Self { account, call, name, text, id, headers: None, is_late: *is_late }
    }

    /// The event as JSON, with the switch's own headers if they are wanted.
    pub fn full(&self, has_headers: bool) -> String {
        match self.headers.as_ref().filter(|_| has_headers) {
            Some(headers) => {
                let text = self.text.strip_suffix('}').unwrap_or_default();
                format!("{text},\"headers\":{headers}}}")
            }
            None => self.text.clone(),
        }
    }

    /// Only what a program needs to follow the calls, as JSON.
    pub fn essential(&self) -> String {
        let mut fields: Map<String, Value> = serde_json::from_str(&self.text).unwrap_or_default();
        fields.retain(|name, _| ESSENTIAL.contains(&name.as_str()) || self.name == MISSED);
        Value::Object(fields).to_string()
    }

    /// Reads an event that is not about a leg; none if programs do not hear of it.
    pub(super) fn read(now_ms: u64, switch: &str, event: Event<'_>) -> Option<Self> {
        let name = event.name()?;
        if name.is("CUSTOM") {
            return Self::of_phone(now_ms, switch, event);
        }
        name.is("HEARTBEAT").then(|| Self::of_switch(now_ms, switch, event))
    }

    pub(super) fn of_leg(now_ms: u64, switch: &str, event: &LegEvent) -> Self {
        let LegEvent { name, stamp, leg, identity, .. } = event;
        let content = json!(ChannelEvent {
            call_id: event.call(),
            leg_id: leg,
            other_leg_id: event.other_leg.as_deref(),
            direction: event.direction.as_deref(),
            from: event.caller_number.as_deref(),
            from_name: event.caller_name.as_deref(),
            to: event.destination.as_deref(),
            callee_id_number: &event.callee_number,
            callee_id_name: event.callee_name.as_deref(),
            device_id: Some(&*identity.device).filter(|device| !device.is_empty()),
            queue_id: identity.queue_id(),
            digit: event.digit.as_deref(),
            cause: event.cause.as_deref(),
            flow: event.flow.as_deref(),
            custom_application_vars: application_vars::read(&identity.variables),
        });
        let new = Self::new(now_ms, switch, *stamp, name, identity.account.clone(), leg, content);
        Self { call: event.call().to_owned(), ..new }
    }

    /// How busy a switch is.
    fn of_switch(now_ms: u64, switch: &str, event: Event<'_>) -> Self {
        let number = |name: &str| event.get(name).and_then(|value| value.parse::<f64>());
        let content = json!(SwitchLoadEvent {
            channels: number("Session-Count"),
            channels_max: number("Max-Sessions"),
            calls_per_second: number("Session-Per-Sec-Last"),
            idle_cpu_percent: number("Idle-CPU"),
        });
        Self::new(now_ms, switch, Stamp::of(event), "switch_load", String::new(), switch, content)
    }

    /// Something that no switch reports. `at` is the time and the node's own number for it.
    pub(super) fn own(
        at: (u64, u64),
        name: &str,
        account: &str,
        subject: &str,
        content: Value,
    ) -> Self {
        let (now_ms, number) = at;
        let id = format!("{now_ms}-{number}-{}", subject.chars().take(8).collect::<String>());
        let common = json!(EventHead {
            event: name,
            id: &id,
            time_ms: now_ms,
            account_id: Some(account).filter(|account| !account.is_empty()),
        });
        let (account, name) = (account.to_owned(), name.to_owned());
        Self { account, name, text: joined(vec![common, content]), id, ..Self::default() }
    }

    /// A phone has registered, or is no longer registered.
    fn of_phone(now_ms: u64, switch: &str, event: Event<'_>) -> Option<Self> {
        let header = |name: &str| event.get(name).map(|value| value.text().into_owned());
        let subclass = header(names::EVENT_SUBCLASS)?;
        let position = SUBCLASSES.iter().position(|own| *own == subclass)?;
        if subclass == GATEWAY_STATE {
            let gateway = header("Gateway").filter(|gateway| is_trunk(gateway))?;
            let content = json!(GatewayEvent {
                gateway: &gateway,
                state: header("State"),
                ping: header("Ping-Status"),
                reason: header("Phrase"),
            });
            let (name, account) = ("gateway_state", String::new());
            return Some(Self::new(
                now_ms,
                switch,
                Stamp::of(event),
                name,
                account,
                &gateway,
                content,
            ));
        }
        let is_registered = position == 0;
        let login = header("from-user").or_else(|| header("user"))?;
        let (account, device) = device_of_registration(&login)?;
        let address = format!("{}:{}", header("network-ip")?, header("network-port")?);
        let content = json!(RegistrationEvent {
            device_id: device,
            address,
            user_agent: header("user-agent"),
            expires_s: header("expires")
                .filter(|_| is_registered)
                .and_then(|seconds| seconds.parse::<u64>().ok()),
        });
        let name = if is_registered { "device_registered" } else { "device_unregistered" };
        Some(Self::new(now_ms, switch, Stamp::of(event), name, account.to_owned(), device, content))
    }

    fn new(
        now_ms: u64,
        switch: &str,
        Stamp { time_us, sequence }: Stamp,
        name: &str,
        account: String,
        subject: &str,
        content: Value,
    ) -> Self {
        let mut id = format!("{now_ms}-{sequence}-");
        // The switch gives several events the same number.
        id.extend(subject.chars().take(8));
        let common = json!(EventHead {
            event: name,
            id: &id,
            time_ms: time_us / 1_000,
            account_id: Some(&*account).filter(|account| !account.is_empty()),
        });
        let text = joined(vec![common, json!(SwitchEvent { switch }), content]);
        Self { account, name: name.to_owned(), text, id, ..Self::default() }
    }
}

/// One JSON object with the fields of all parts that have a value.
fn joined(parts: Vec<Value>) -> String {
    let mut fields = Map::new();
    for part in parts {
        if let Value::Object(part) = part {
            fields.extend(part.into_iter().filter(|(_, value)| !value.is_null()));
        }
    }
    Value::Object(fields).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_lets_through_what_fits_all_its_parts() {
        let live_event = LiveEvent {
            account: "a".into(),
            call: "c".into(),
            name: "dtmf".into(),
            ..LiveEvent::default()
        };
        let filter = |account: &str, call: Option<&str>, names: &[&str]| Filter {
            account: Some(account.to_owned()),
            call: call.map(str::to_owned),
            names: names.iter().map(|name| (*name).to_owned()).collect(),
            ..Filter::default()
        };
        assert!(Filter::default().fits(&live_event));
        assert!(filter("a", Some("c"), &["channel_create", "dtmf"]).fits(&live_event));
        for other in [
            filter("b", None, &[]),
            filter("a", Some("x"), &[]),
            filter("a", None, &["channel_create"]),
        ] {
            assert!(!other.fits(&live_event), "{other:?}");
            assert!(other.fits(&LiveEvent::missed(Some(3))), "everybody learns of a gap");
        }
    }

    #[test]
    fn only_its_account_gets_a_late_event() {
        let late = LiveEvent { account: "a".into(), is_late: Some(true), ..LiveEvent::default() };
        assert!(Filter { account: Some("a".into()), ..Filter::default() }.fits(&late));
        assert!(!Filter::default().fits(&late.without_headers()));
    }

    #[test]
    fn other_nodes_cannot_send_what_programs_cannot_read() {
        assert!(LiveEvent::missed(None).is_acceptable());
        let of = |text: String| LiveEvent { text, ..LiveEvent::default() };
        assert!(!of("{\"a\":1}\ndata: {}".to_owned()).is_acceptable());
        assert!(!of("{\"a\":\n1}".to_owned()).is_acceptable());
        assert!(!of(format!("{{\"a\":\"{}\"}}", "x".repeat(TEXT_MAX_BYTES))).is_acceptable());
        let headers =
            |headers: &str| LiveEvent { headers: Some(headers.to_owned()), ..of("{}".to_owned()) };
        assert!(headers("{\"a\":1}").is_acceptable() && !headers("1").is_acceptable());
    }

    #[test]
    fn headers_are_added_for_those_who_want_them_and_slow_programs_get_less() {
        let live_event = LiveEvent {
            text: r#"{"event":"dtmf","digit":"5","from":{"a":1}}"#.into(),
            headers: Some(r#"{"Event-Name":"DTMF"}"#.into()),
            ..LiveEvent::default()
        };
        assert_eq!(live_event.full(false), live_event.text);
        let full: Value = serde_json::from_str(&live_event.full(true)).unwrap();
        assert_eq!(
            (&full["headers"]["Event-Name"], &full["from"]["a"]),
            (&json!("DTMF"), &json!(1))
        );
        assert_eq!(live_event.essential(), r#"{"digit":"5","event":"dtmf"}"#);
        assert_eq!(LiveEvent::missed(Some(2)).essential(), r#"{"count":2,"event":"missed"}"#);
    }
}
