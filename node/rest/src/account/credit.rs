//! Prepaid credit and fraud alarms.

use fipple_rates::Money;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// An account's prepaid credit. See docs/provider/credit.md.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Credit {
    /// Whether its outside calls and text messages need credit.
    pub prepaid: bool,
    /// Empty if it has no rate deck.
    pub currency: String,
    /// Payments less charges and withdrawals. Calls in progress are not charged yet.
    #[cfg_attr(test, schemars(with = "String"))]
    pub balance: Money,
    /// The part of the balance that calls in progress have reserved.
    #[cfg_attr(test, schemars(with = "String"))]
    pub reserved: Money,
    /// The sum of all top-ups.
    #[cfg_attr(test, schemars(with = "String"))]
    pub paid: Money,
    /// The sum of all charges.
    #[cfg_attr(test, schemars(with = "String"))]
    pub spent: Money,
    /// The sum of all withdrawals.
    #[cfg_attr(test, schemars(with = "String"))]
    pub withdrawn: Money,
    /// The switch that gets top-ups. Null before the first one.
    pub home_switch: Option<String>,
    /// The balance on each switch.
    pub pots: Vec<SwitchBalance>,
}

/// The part of an account's credit that is on one switch.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SwitchBalance {
    /// The switch's name.
    pub switch: String,
    /// A switch that is out of reach shows its last known figures.
    #[cfg_attr(test, schemars(extend("enum" = [
        "open", "out_of_reach", "written_off",
    ])))]
    pub state: String,
    /// What it can still spend.
    #[cfg_attr(test, schemars(with = "String"))]
    pub free: Money,
    /// What its calls in progress have reserved.
    #[cfg_attr(test, schemars(with = "String"))]
    pub reserved: Money,
    /// The time of these figures, in Unix milliseconds; 0 if it has never reported any.
    pub as_of_ms: u64,
}

impl SwitchBalance {
    /// Whether the operator has given the switch up.
    pub fn is_written_off(&self) -> bool {
        self.state == "written_off"
    }
}

/// A payment, or the charge for a call or a text message. See docs/provider/credit.md.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LedgerEntry {
    /// The entry's ID.
    pub id: String,
    /// What caused it.
    pub source: LedgerSource,
    /// Negative for charges and withdrawals.
    pub amount: f64,
    /// A payment's description, or the called number.
    pub description: Option<String>,
    /// `type`, `quantity` and `unit`, or the object that came with a payment.
    pub usage: Value,
    /// `start` and `end` in Gregorian seconds, or the object that came with a payment.
    pub period: Value,
    /// In Gregorian seconds.
    pub created: u64,
    /// Further details.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Value>,
    /// Only in lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account: Option<LedgerAccount>,
}

impl LedgerEntry {
    /// The billed seconds, if it is for calls.
    pub fn seconds(&self) -> Option<&Value> {
        (self.usage["unit"] == "sec").then(|| &self.usage["quantity"])
    }
}

/// The cause of a ledger entry.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LedgerSource {
    /// Such as `per-minute-voip`, `sms` or `payments`.
    pub service: String,
    /// Unique within the service.
    pub id: String,
}

/// The account that a ledger entry belongs to.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LedgerAccount {
    /// Its ID.
    pub id: String,
}

/// An account's fraud alarm.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FraudAlarm {
    /// Whether there is an alarm.
    pub is_raised: bool,
    /// What raised it.
    pub reason: Option<String>,
    /// The calls that it blocks: `abroad` or `all`. Null if it only warns.
    pub stops: Option<String>,
    /// When it was raised, in Unix milliseconds.
    pub since_ms: Option<u64>,
}
