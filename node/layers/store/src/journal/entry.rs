//! An entry of the log.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// What an entry is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Somebody has changed a document.
    Change,
    /// What happened during a call.
    Story,
    /// Something could not be delivered.
    Attempt,
    /// Something needs attention, or has cleared.
    Notice,
    /// Somebody has used a click-to-call button.
    Click,
    /// An event for the webhooks of an account.
    Event,
    /// An email.
    Mail,
    /// The taxes on the price of a leg.
    Tax,
    /// A copy of the prepaid money that an account has on a switch.
    Pot,
    /// What a call or a message has cost a prepaid account.
    Booking,
    /// A text message.
    Sms,
    /// The result of a probe's call.
    Probe,
    /// An emergency call.
    Alert,
}

impl Kind {
    /// Kinds that cost money, are money or raise alarms. Only full members write them, because an
    /// edge can be stolen.
    const GUARDED: [Self; 4] = [Self::Pot, Self::Booking, Self::Sms, Self::Probe];

    /// Whether this is the name of such a kind.
    pub(super) fn is_guarded(name: &str) -> bool {
        Self::GUARDED.iter().any(|kind| kind.name() == name)
    }

    /// Its name in the lines.
    pub fn name(self) -> &'static str {
        match self {
            Self::Change => "change",
            Self::Story => "story",
            Self::Attempt => "attempt",
            Self::Notice => "notice",
            Self::Click => "click",
            Self::Event => "event",
            Self::Mail => "mail",
            Self::Tax => "tax",
            Self::Pot => "pot",
            Self::Booking => "booking",
            Self::Sms => "sms",
            Self::Probe => "probe",
            Self::Alert => "alert",
        }
    }
}

/// Something that a machine has written. Account, kind and ID name it: storing the same one again
/// changes nothing, and one with a higher revision replaces it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// The account that it belongs to; empty if it is about the cluster.
    pub account: String,
    pub kind: Kind,
    pub id: String,
    /// When it happened, in Unix milliseconds. All revisions have the same time.
    pub at_ms: u64,
    #[serde(default)]
    pub revision: u64,
    /// The node that stored it first, and how many microseconds after 1970. Both are filled in.
    #[serde(default)]
    pub node: String,
    #[serde(default)]
    pub number: u64,
    /// Words by which it is found, besides its kind and ID.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub terms: Vec<String>,
    pub content: Map<String, Value>,
}

impl Entry {
    pub fn new(
        account: &str,
        kind: Kind,
        id: impl Into<String>,
        at_ms: u64,
        content: Map<String, Value>,
    ) -> Self {
        Self {
            account: account.to_owned(),
            kind,
            id: id.into(),
            at_ms,
            revision: 0,
            node: String::new(),
            number: 0,
            terms: Vec::new(),
            content,
        }
    }

    /// Reads a line; none if it is damaged, or of a kind that this release does not know.
    pub(super) fn read(line: &str) -> Option<Self> {
        serde_json::from_str(line).ok()
    }

    pub(super) fn fields(&self) -> Map<String, Value> {
        match serde_json::to_value(self) {
            Ok(Value::Object(fields)) => fields,
            // Strings and numbers always serialise.
            _ => Map::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_are_called_by_their_names() {
        use Kind::*;
        let all = [
            Change, Story, Attempt, Notice, Click, Event, Mail, Tax, Pot, Booking, Sms, Probe,
            Alert,
        ];
        for kind in all {
            assert_eq!(serde_json::to_value(kind).unwrap(), kind.name());
        }
    }
}
