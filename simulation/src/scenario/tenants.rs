//! The settings of the tenants beside the office. Each brings rules of its own.

use std::ops::Not;

use serde::{Deserialize, Serialize};

use super::{Scenario, within};

/// What a customer with prepaid credit does. By default there is none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Prepaid {
    /// Calls through a carrier from all switches together, in 100 seconds.
    pub calls_per_100_s: u64,
    /// Payments, in 100 seconds. Each is enough for a few calls.
    pub payments_per_100_s: u64,
    /// Debits, in 100 seconds.
    pub debits_per_100_s: u64,
    /// An alias of [`Scenario::draws_faults`].
    #[serde(skip_serializing_if = "Not::not")]
    pub draws_faults: bool,
}

impl Prepaid {
    pub(crate) fn is_off(&self) -> bool {
        self.calls_per_100_s == 0 && self.payments_per_100_s == 0 && self.debits_per_100_s == 0
    }
}

/// Calls that a program answers. By default there are none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Streams {
    /// Such calls on all switches together, in 100 seconds. With any, all full members carry audio.
    pub calls_per_100_s: u64,
    /// An alias of [`Scenario::draws_faults`].
    #[serde(skip_serializing_if = "Not::not")]
    pub draws_faults: bool,
}

impl Streams {
    pub(crate) fn is_off(&self) -> bool {
        self.calls_per_100_s == 0
    }
}

/// Calls of an account's application. By default there are none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Applications {
    /// Callers who take a TwiML survey, in 100 seconds.
    pub surveys_per_100_s: u64,
    /// Calls that a client places with an idempotency key, in 100 seconds.
    pub placed_per_100_s: u64,
    /// An alias of [`Scenario::draws_faults`].
    #[serde(skip_serializing_if = "Not::not")]
    pub draws_faults: bool,
}

impl Applications {
    pub(crate) fn is_off(&self) -> bool {
        self.surveys_per_100_s == 0 && self.placed_per_100_s == 0
    }
}

/// What a tenant stores and reads back. By default there is no such tenant.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Archive {
    /// Recorded prepaid calls, in 100 seconds.
    pub calls_per_100_s: u64,
    /// Uploads of greetings and top-ups, in 100 seconds.
    pub writes_per_100_s: u64,
    /// An alias of [`Scenario::draws_faults`].
    #[serde(skip_serializing_if = "Not::not")]
    pub draws_faults: bool,
}

impl Archive {
    pub(crate) fn is_off(&self) -> bool {
        self.calls_per_100_s == 0 && self.writes_per_100_s == 0
    }
}

impl Scenario {
    /// A tenant does each thing once a tick at most, so a higher rate could not be honored.
    pub(super) fn check_tenants(&self) -> Result<(), String> {
        let rates = [
            ("prepaid.calls_per_100_s", self.prepaid.calls_per_100_s, 1_000),
            ("prepaid.payments_per_100_s", self.prepaid.payments_per_100_s, 1_000),
            ("prepaid.debits_per_100_s", self.prepaid.debits_per_100_s, 1_000),
            ("streams.calls_per_100_s", self.streams.calls_per_100_s, 20_000),
            ("applications.surveys_per_100_s", self.applications.surveys_per_100_s, 5_000),
            ("applications.placed_per_100_s", self.applications.placed_per_100_s, 5_000),
            ("archive.calls_per_100_s", self.archive.calls_per_100_s, 100),
            ("archive.writes_per_100_s", self.archive.writes_per_100_s, 100),
        ];
        rates.into_iter().try_for_each(|(name, rate, most)| within(name, rate, 0..=most))
    }
}
