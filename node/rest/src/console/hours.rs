//! Business hours, public holidays, and what overrides them.

use serde::{Deserialize, Serialize};

/// The time rules that apply at a moment.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Hours<'a> {
    /// The time in the account's zone.
    pub at: String,
    /// The same in Gregorian seconds.
    pub timestamp: u64,
    /// The IDs of the time rules and sets that apply.
    pub applying: Vec<&'a str>,
}

/// What changes an account's routing for a while.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Overrides {
    /// Each night service, whether it is on or not.
    pub night_services: Vec<NightService>,
    /// The numbers that first ring a phone which has made an emergency call.
    pub emergency_callbacks: Vec<CallbackWindow>,
}

/// A time rule that applies only while it is switched on.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NightService {
    /// The ID of the rule.
    pub id: String,
    /// Its name.
    pub name: String,
    /// Whether it applies now.
    pub is_on: bool,
    /// Whether it applies, but nothing refers to it.
    pub is_unused: bool,
    /// When it switches itself off, in Unix milliseconds.
    pub until_ms: Option<u64>,
    /// Whether the caller may switch it.
    pub may_switch: bool,
}

/// Switches night service.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NightSwitch {
    /// Whether it is to apply.
    pub is_on: bool,
}

/// The time in which a dispatcher may call back.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CallbackWindow {
    /// The callback number, in E.164.
    pub number: String,
    /// The name of the phone that it rings first.
    pub phone: String,
    /// When that ends, in Unix milliseconds.
    pub until_ms: u64,
}

/// A country, or a part of one, whose public holidays are known.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Region {
    /// Such as FR or DE-BY.
    pub id: &'static str,
    /// The name of the part of the country, if it is one.
    pub state: &'static str,
}

/// A public holiday.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Holiday {
    /// Such as 2026-12-25.
    pub date: String,
    /// Its name.
    pub name: &'static str,
}

#[cfg(test)]
fipple_schemas::generate!(
    "hours",
    writes: [Holiday, Hours<'_>, Overrides, Region],
    reads: [NightSwitch]
);
