//! What a switch reports about a leg, as live events and webhooks need it.

use fipple_callflow::application_vars;
use fipple_protocol::esl::{Event, names};
use fipple_protocol::inert::plain_name;

use crate::carriers::caller_forms::in_event;

/// The names of events at the switch, and what applications know them by, as in Kazoo.
const NAMES: [(&str, &str); 9] = [
    ("CHANNEL_CREATE", "channel_create"),
    ("CHANNEL_ANSWER", "channel_answer"),
    ("CHANNEL_BRIDGE", "channel_bridge"),
    ("CHANNEL_UNBRIDGE", "channel_unbridge"),
    ("CHANNEL_PARK", "channel_park"),
    ("CHANNEL_HOLD", "channel_hold"),
    ("CHANNEL_UNHOLD", "channel_unhold"),
    ("DTMF", "dtmf"),
    // `CHANNEL_DESTROY` comes later, and without the cause.
    ("CHANNEL_HANGUP", "channel_destroy"),
];

/// Whose a leg is. Each text is empty if it is unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) account: String,
    pub(crate) call: String,
    pub(crate) device: String,
    /// The value of [`application_vars::VARIABLE`].
    pub(crate) variables: String,
    /// On an agent's leg, the name of the queue on the switch.
    queue: String,
}

impl Identity {
    /// What the event's own variables say. Many events have none.
    pub(crate) fn of(event: Event<'_>) -> Self {
        let variable = |name| event.variable(name).map(|it| it.text().into()).unwrap_or_default();
        Self {
            account: variable("fipple_account"),
            call: variable("fipple_call"),
            device: variable("fipple_device"),
            variables: variable(application_vars::VARIABLE),
            queue: variable("fipple_offer_queue"),
        }
    }

    /// The queue whose call an agent's leg takes.
    pub(crate) fn queue_id(&self) -> Option<&str> {
        self.queue.strip_prefix(&self.account)?.strip_prefix('-')
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LegEvent {
    pub(crate) name: &'static str,
    pub(crate) stamp: Stamp,
    pub(crate) leg: String,
    pub(crate) identity: Identity,
    /// The leg that the switch takes for the call.
    pub(crate) a_leg: Option<String>,
    pub(crate) other_leg: Option<String>,
    pub(crate) direction: Option<String>,
    pub(crate) caller_name: Option<String>,
    pub(crate) caller_number: Option<String>,
    pub(crate) destination: Option<String>,
    pub(crate) callee_name: Option<String>,
    pub(crate) callee_number: String,
    pub(crate) digit: Option<String>,
    pub(crate) cause: Option<String>,
    pub(crate) flow: Option<String>,
}

/// When an event happened by the switch's clock, and the switch's number for it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stamp {
    pub(crate) time_us: u64,
    pub(crate) sequence: u64,
}

impl Stamp {
    pub(crate) fn of(event: Event<'_>) -> Self {
        let number = |name| event.get(name).and_then(|it| it.parse()).unwrap_or_default();
        let time_us = number(names::EVENT_DATE_TIMESTAMP);
        Self { time_us, sequence: number(names::EVENT_SEQUENCE) }
    }
}

impl LegEvent {
    /// None if applications do not get such events.
    pub(crate) fn read(event: Event<'_>) -> Option<Self> {
        let name = event.name()?;
        let (_, name) = NAMES.iter().find(|(own, _)| name.is(own))?;
        let header = |name: &str| event.get(name).map(|value| value.text().into_owned());
        let variable = |name: &str| event.variable(name).map(|value| value.text().into_owned());
        let (identity, direction) = (Identity::of(event), header(names::CALL_DIRECTION));
        // The switch calls a phone by the name in its registration, which tells people nothing. The
        // leg also has the caller ID with which that phone would call others.
        let is_called = direction.as_deref() == Some("outbound") && !identity.device.is_empty();
        let own = |name| if is_called { variable(name) } else { None };
        let destination = header(names::CALLER_DESTINATION_NUMBER);
        let own_number = own("effective_caller_id_number").filter(|it| !it.is_empty());
        let as_received = |it: String| in_event(&it, |name| header(name).unwrap_or_default());
        Some(Self {
            name,
            stamp: Stamp::of(event),
            leg: header(names::UNIQUE_ID)?,
            identity,
            a_leg: header(names::CHANNEL_CALL_UUID).filter(|it| !it.is_empty()),
            other_leg: header(names::OTHER_LEG_UNIQUE_ID),
            direction,
            caller_name: header(names::CALLER_CALLER_ID_NAME).as_deref().map(plain_name),
            caller_number: header(names::CALLER_CALLER_ID_NUMBER).map(as_received),
            callee_name: own("effective_caller_id_name").as_deref().map(plain_name),
            callee_number: own_number.or_else(|| destination.clone()).unwrap_or_default(),
            destination,
            digit: header(names::DTMF_DIGIT),
            cause: header(names::HANGUP_CAUSE),
            flow: variable("fipple_flow"),
        })
    }

    /// The UUID of its call's first leg.
    pub(crate) fn call(&self) -> &str {
        if self.identity.call.is_empty() { &self.leg } else { &self.identity.call }
    }
}
