//! Business hours and public holidays.

use serde::Serialize;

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
fipple_schemas::generate!("hours", writes: [Holiday, Hours<'_>, Region]);
