//! Text messages. The journal stores the two enums too.

use fipple_rates::Money;
use serde::{Deserialize, Serialize};

/// A text message.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Sms<'a> {
    /// Its ID.
    pub id: &'a str,
    /// The account's ID.
    pub account_id: &'a str,
    /// Which way it goes.
    pub direction: Direction,
    /// The sender's number.
    pub from: &'a str,
    /// The recipient's number.
    pub to: &'a str,
    /// The text.
    pub body: &'a str,
    /// Its SMS segments.
    pub parts: u8,
    /// How far it has come.
    pub state: State,
    /// Why it failed, or empty.
    pub reason: &'a str,
    /// A decimal.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub price: Option<Money>,
    /// The price's currency.
    pub currency: &'a str,
    /// The phone that sent it, or empty.
    pub device_id: &'a str,
    /// In Gregorian seconds.
    pub created: u64,
}

/// Which way a text message goes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// From a phone or an application to a phone of the same account.
    #[default]
    Internal,
    /// From a carrier.
    Inbound,
    /// To a carrier.
    Outbound,
    /// Tells a phone that its message has failed. The switch has answered it with 202.
    Report,
}

/// How far a text message has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// Parts of it are still to come from the SMSC.
    Receiving,
    /// It waits to be sent.
    #[default]
    Queued,
    /// The SMSC has it.
    Sent,
    /// It has arrived.
    Delivered,
    /// It will not arrive.
    Failed,
    /// Nobody has said what became of it.
    Unknown,
}

#[cfg(test)]
fipple_schemas::generate!("sms", writes: [Sms<'_>]);
