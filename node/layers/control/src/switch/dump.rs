//! What the switch says about a channel, in an event or in a `uuid_dump`.

use std::borrow::Cow;

use fipple_protocol::esl::{Event, names};
use serde_json::{Map, Value};

/// The longest text of one header that is kept of a channel, in bytes. Callers choose their names.
pub const CHANNEL_TEXT_MAX_BYTES: usize = 256;

/// The header that says when a channel was created, in microseconds since 1970.
pub(crate) const CREATED_TIME: &str = "Caller-Channel-Created-Time";

/// The header that says when a channel was answered, in microseconds since 1970; 0 before that.
pub(crate) const ANSWERED_TIME: &str = "Caller-Channel-Answered-Time";

/// The header that says how the channel's extension was found.
pub(crate) const DIALPLAN: &str = "Caller-Dialplan";

/// The header that identifies a channel's last transfer. Its value is unique to that transfer.
pub(crate) const TRANSFER_SOURCE: &str = "Caller-Transfer-Source";

/// All headers that are read from a channel that existed before this node attached.
pub(crate) const HEADERS: &[&str] = &[
    names::UNIQUE_ID,
    names::CORE_UUID,
    names::EVENT_DATE_TIMESTAMP,
    names::CHANNEL_STATE,
    names::CHANNEL_CALL_STATE,
    names::CHANNEL_CALL_UUID,
    names::CALL_DIRECTION,
    names::CALLER_CALLER_ID_NAME,
    names::CALLER_CALLER_ID_NUMBER,
    names::CALLER_DESTINATION_NUMBER,
    CREATED_TIME,
    ANSWERED_TIME,
    TRANSFER_SOURCE,
    "variable_current_application",
    "variable_bridge_to",
    "variable_fipple_epoch",
    "variable_fipple_owner",
    "variable_fipple_done",
    "variable_fipple_run",
    "variable_fipple_core",
    "variable_fipple_saved",
    "variable_fipple_format",
    "variable_fipple_call",
    "variable_fipple_timer",
    "variable_fipple_flow",
    "variable_fipple_request",
    "variable_fipple_place",
    "variable_fipple_account",
    "variable_fipple_device",
    "variable_fipple_carrier",
    "variable_fipple_realm",
    "variable_fipple_actor",
    "variable_fipple_after_emergency",
];

/// A description of a channel: an event, or a `uuid_dump`.
pub(crate) trait ChannelData {
    /// A header's value.
    fn header(&self, name: &str) -> Option<Cow<'_, str>>;
    /// A variable's value.
    fn variable(&self, name: &str) -> Option<Cow<'_, str>>;

    /// A header's value as a number.
    fn number(&self, name: &str) -> Option<u64> {
        self.header(name)?.parse().ok()
    }
}

impl ChannelData for Event<'_> {
    fn header(&self, name: &str) -> Option<Cow<'_, str>> {
        self.get(name).map(|value| value.text())
    }

    fn variable(&self, name: &str) -> Option<Cow<'_, str>> {
        Event::variable(*self, name).map(|value| value.text())
    }
}

/// A `uuid_dump <uuid> json`.
pub(crate) struct ChannelDump(Map<String, Value>);

impl ChannelDump {
    /// Reads what the switch answered; none if it is no dump.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok().map(Self)
    }

    /// A channel from the values of [`HEADERS`] that the switch has reported, in this order.
    pub(crate) fn of_headers(values: &[&str]) -> Self {
        let headers = HEADERS.iter().zip(values).filter(|(_, value)| !value.is_empty());
        Self(headers.map(|(name, value)| ((*name).to_owned(), Value::from(*value))).collect())
    }

    /// Which channel it is.
    pub(crate) fn uuid(&self) -> Option<String> {
        self.header(names::UNIQUE_ID).map(Cow::into_owned)
    }
}

impl ChannelData for ChannelDump {
    fn header(&self, name: &str) -> Option<Cow<'_, str>> {
        self.0.get(name)?.as_str().map(Cow::Borrowed)
    }

    fn variable(&self, name: &str) -> Option<Cow<'_, str>> {
        self.0.get(&format!("{}{name}", names::VARIABLE_PREFIX))?.as_str().map(Cow::Borrowed)
    }
}

/// Truncates a text to the length that is kept of one header.
pub(crate) fn bounded(text: Cow<'_, str>) -> String {
    let mut end = text.len().min(CHANNEL_TEXT_MAX_BYTES);
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    text[..end].to_owned()
}
