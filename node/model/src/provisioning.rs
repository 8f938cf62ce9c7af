//! Desk phones' programmable keys, and the phones that wait to be accepted.

use crate::fields::at;
use crate::{Fields, view, words};

view! {
    /// A programmable key. Its `value` is the target, or an object with `value` and `label`.
    pub struct ComboKey {
        /// What it does. Other kinds are left to the phone.
        kind: Option<KeyKind> = "type";
    }

    /// The unknown phones that have asked an account for their configuration.
    pub struct WaitingPhones {
        /// Each is a [`WaitingPhone`].
        by_mac_address: Option<&'a Fields> = "phones";
    }

    /// One of them.
    pub struct WaitingPhone {
        /// When it asked, in Unix milliseconds.
        since_ms: u64 = "since_ms";
    }
}

words! {
    /// What a programmable key does.
    pub enum KeyKind {
        Presence = "presence",
        Parking = "parking",
        SpeedDial = "speed_dial",
        Cleared = "none",
    }
}

words! {
    /// A BLF key that shows a document's state. Its value is this word, `+` and the document's ID.
    pub enum FeatureKey {
        NightService = "night",
        Forwarding = "forward",
        Agent = "agent",
        Mailbox = "vm",
    }
}

impl FeatureKey {
    /// The feature and the ID in a key's value.
    pub fn parse(value: &str) -> Option<(Self, &str)> {
        let (word, id) = value.split_once('+')?;
        Some((Self::of(word)?, id))
    }

    /// The type of its document.
    pub fn kind(self) -> &'static str {
        match self {
            Self::NightService => "temporal_rule",
            Self::Forwarding | Self::Agent => "user",
            Self::Mailbox => "vmbox",
        }
    }
}

impl ComboKey<'_> {
    /// What it dials or watches.
    pub fn target(self) -> Option<String> {
        at(self.0, "value").or_else(|| at(self.0, "value.value"))
    }

    /// What the display shows beside it.
    pub fn label(self) -> String {
        at(self.0, "value.label").or_else(|| self.target()).unwrap_or_default()
    }
}
