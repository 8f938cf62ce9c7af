//! A new customer, and what an account's people dial.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::account::Person;

/// A customer who was added.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Customer {
    /// The new account.
    pub id: String,
    /// Its admin.
    #[cfg_attr(test, schemars(with = "PersonSchema"))]
    pub admin: Person,
}

/// How phone numbers are written.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NumberFormats {
    /// That of the account's country, such as 49. Its layouts are national; the others follow their
    /// calling code.
    pub calling_code: &'static str,
    /// Lists by calling code, in which the first match applies. Each entry has a regular expression
    /// for the leading digits, one that captures all digits in groups, and a layout such as
    /// `0$1 $2`.
    pub formats: BTreeMap<&'static str, Vec<[&'static str; 3]>>,
}

/// A callflow with star codes.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ListedStarCode<'a> {
    /// The callflow's name.
    pub name: &'a str,
    /// Its numbers that are codes.
    pub numbers: Vec<&'a str>,
    /// Its patterns that are codes.
    pub patterns: Vec<&'a str>,
    /// Whether its callflow has a `featurecode`.
    pub is_feature: bool,
    /// Of its first step.
    pub module: &'a str,
    /// Of its first step.
    pub action: &'a str,
}

#[cfg(test)]
fipple_schemas::elsewhere!(PersonSchema = "Person");

#[cfg(test)]
fipple_schemas::generate!("office", writes: [Customer, ListedStarCode<'_>, NumberFormats]);
