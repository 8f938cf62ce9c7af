//! The dry run of a call.

use fipple_rates::{Money, Tariff};
use serde::{Deserialize, Serialize};

/// How a call would be routed.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CallRoute {
    /// Where it would end up.
    #[cfg_attr(test, schemars(extend("enum" = [
        "internal", "outside", "emergency", "refused",
    ])))]
    pub outcome: String,
    /// The phone's name, or the caller's number.
    pub from: String,
    /// Null for a caller from the PSTN.
    pub device_id: Option<String>,
    /// The dialed number, normalized.
    pub number: String,
    /// Its class, such as `national`.
    pub class: String,
    /// What matches the number.
    pub rule: RouteRule,
    /// Why the call would fail.
    pub refusal: Option<RouteRefusal>,
    /// The outside legs. A ring group can have several.
    pub legs: Vec<RouteLeg>,
}

/// How a call would be routed.
// A new field in `CallRoute` would break the code that builds one.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "CallRoute"))]
pub struct RouteReport {
    /// Up to the first step that waits for somebody.
    #[serde(flatten)]
    pub route: CallRoute,
    /// The called person's rules that apply to this caller.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub call_rules: Vec<RouteForward>,
}

/// A call rule.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RouteForward {
    /// When it forwards the call.
    #[cfg_attr(test, schemars(extend("enum" = ["always", "busy", "no_answer", "unreachable"])))]
    pub when: String,
    /// Its target.
    pub number: String,
    /// How long the person's own phones ring, if the rule decides that.
    pub after_seconds: Option<u64>,
    /// Whether the target would be called.
    pub is_callable: bool,
}

/// What matches a dialed number.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RouteRule {
    /// `inherited` is a parent account's default route.
    #[cfg_attr(test, schemars(extend("enum" = [
        "callflow", "inherited", "emergency", "none",
    ])))]
    pub kind: String,
    /// A callflow's ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// A callflow's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The module that a callflow leads to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub module: Option<String>,
    /// The name of that module's document.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    /// The switch that routes an emergency call.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub switch: Option<String>,
    /// Whether an emergency number is the test number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_test: Option<bool>,
    /// An emergency caller's street address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
}

impl RouteRule {
    /// A rule without details.
    pub fn new(kind: &str) -> Self {
        Self { kind: kind.to_owned(), ..Self::default() }
    }
}

/// Why a call or a leg would fail.
#[derive(Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RouteRefusal {
    /// The reason as a keyword. docs/office/outbound.md lists them.
    pub code: String,
    /// The reason as a sentence.
    pub message: String,
    /// The setting that decides.
    pub setting: Option<String>,
    /// The ID of the device, user or account that has the setting.
    pub set_by: Option<String>,
    /// Its name, if the client may see it.
    pub set_by_name: Option<String>,
}

impl RouteRefusal {
    /// The code for an inbound call to a DID that is not assigned to the account.
    pub const FOREIGN_NUMBER: &str = "foreign_number";

    /// A refusal that no setting causes.
    pub fn new(code: &str, message: &str) -> Self {
        Self { code: code.to_owned(), message: message.to_owned(), ..Self::default() }
    }
}

/// An outside leg.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RouteLeg {
    /// The called number.
    pub number: String,
    /// Its class.
    pub class: String,
    /// Why the outbound policy denies it.
    pub refusal: Option<RouteRefusal>,
    /// Whether the caller ID is withheld.
    pub is_private: bool,
    /// What the account pays.
    pub price: Option<RoutePrice>,
    /// The lowest limit on concurrent calls in the account chain.
    pub call_limit: Option<u64>,
    /// In the order in which they are tried.
    pub trunks: Vec<RouteTrunk>,
}

/// A trunk that a leg would try. Of a provider's trunk, a tenant gets only `caller_id` and
/// `is_down`, because a tech prefix is a credential.
#[derive(Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RouteTrunk {
    /// The caller ID that the carrier gets. Empty if it gets none, and so shows the trunk's own.
    pub caller_id: String,
    /// Whether the switch reports it as down.
    pub is_down: bool,
    /// The carrier's name.
    pub name: Option<String>,
    /// The gateway's name on the switch.
    pub gateway: Option<String>,
    /// The carrier's rule that matches.
    pub rule: Option<String>,
    /// The number as it is sent.
    pub dials: Option<String>,
    /// What the carrier charges.
    pub cost: Option<RoutePrice>,
}

/// The rate for a leg.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RoutePrice {
    /// The price of a minute.
    #[cfg_attr(test, schemars(with = "String"))]
    pub per_minute: Money,
    /// The fee for each charged call.
    #[cfg_attr(test, schemars(with = "String"))]
    pub connection_fee: Money,
    /// The minimum billed duration.
    pub minimum_seconds: u16,
    /// The billing increment.
    pub increment_seconds: u16,
    /// Calls up to this duration are free.
    pub free_seconds: u16,
    /// Such as `EUR`.
    pub currency: String,
    /// The destination in the rate deck.
    pub destination: String,
}

impl From<&Tariff> for RoutePrice {
    fn from(Tariff { rate, currency, name, .. }: &Tariff) -> Self {
        Self {
            per_minute: rate.per_minute,
            connection_fee: rate.connection_fee,
            minimum_seconds: rate.minimum_seconds,
            increment_seconds: rate.increment_seconds,
            free_seconds: rate.free_seconds,
            currency: currency.clone(),
            destination: name.clone(),
        }
    }
}
