//! An account's DIDs, and the classes of numbers.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Several phone numbers. Other fields are set in each of them.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PhoneNumbers {
    /// In any spelling.
    #[cfg_attr(test, schemars(with = "Vec<String>"))]
    pub numbers: Vec<Value>,
}

/// What became of each number.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ChangedPhoneNumbers {
    /// The document of each number that was changed.
    pub success: Map<String, Value>,
    /// The `error` and `message` for each other number.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub error: Map<String, Value>,
}

/// `success` for each number that can be added, and `error` for others.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AvailableNumbers(
    #[cfg_attr(test, schemars(with = "std::collections::BTreeMap<String, Availability>"))]
    pub  Map<String, Value>,
);

/// Whether a number can be added.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
#[cfg_attr(test, schemars(inline))]
pub enum Availability {
    /// It can.
    Success,
    /// It is taken.
    Error,
}

/// The account of a phone number.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PhoneNumberOwner<'a> {
    /// The account's ID.
    pub account_id: &'a str,
    /// The number as it is stored.
    pub number: &'a str,
}

/// The classes, by the name in call_restriction.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Classifiers(pub Map<String, Value>);

/// The class of a number.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Classifier<'a> {
    /// The class, as in call_restriction.
    pub name: &'a str,
    /// Its name for people.
    pub friendly_name: &'a str,
    /// What its numbers look like.
    pub regex: String,
    /// The number as it was sent.
    pub number: &'a str,
    /// The same in E.164, if it is a public number.
    pub e164: String,
}
