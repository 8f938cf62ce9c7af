//! An account, and the documents that it has exactly one of.

use crate::Settings;
use crate::fields::{Fields, number, text, texts};

/// A tenant, a reseller or the provider.
#[derive(Clone, Copy, Debug)]
pub struct Account<'a> {
    /// The document's ID.
    pub id: &'a str,
    /// The document.
    pub fields: &'a Fields,
}

impl<'a> Account<'a> {
    /// Views a document.
    pub fn new(id: &'a str, fields: &'a Fields) -> Self {
        Self { id, fields }
    }

    /// The settings that devices, users and accounts have in common.
    pub fn settings(self) -> Settings<'a> {
        Settings { kind: "account", id: self.id, fields: self.fields }
    }

    /// The IDs of the accounts above it, from the top.
    pub fn ancestors(self) -> impl Iterator<Item = &'a str> {
        texts(self.fields, "pvt_tree")
    }

    /// The gateway that the operator has chosen for its emergency calls.
    pub fn emergency_gateway(self) -> Option<&'a str> {
        Some(text(self.fields, "pvt_emergency_gateway")).filter(|name| !name.is_empty())
    }

    /// The expensive number classes that the operator has unblocked. Tenants cannot write these.
    pub fn allowed_classes(self) -> impl Iterator<Item = &'a str> {
        texts(self.fields, "pvt_allowed_classes")
    }
}

/// An account's limits.
#[derive(Clone, Copy, Debug)]
pub struct Limits<'a>(pub &'a Fields);

impl Limits<'_> {
    /// The document's ID.
    pub const ID: &'static str = "limits";

    /// The maximum number of concurrent outbound calls; none if unlimited.
    pub fn concurrent_calls(self) -> Option<u64> {
        number(self.0, "resource_consuming_calls")
    }
}

/// An account's fraud alarm.
#[derive(Clone, Copy, Debug)]
pub struct FraudAlarm<'a>(pub &'a Fields);

/// The calls that a fraud alarm stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// International, premium and satellite calls.
    Abroad,
    /// All chargeable calls.
    All,
}

impl FraudAlarm<'_> {
    /// The document's ID.
    pub const ID: &'static str = "fraud-alarm";

    /// None if the alarm only warns, or has been cleared.
    pub fn stops(self) -> Option<Stop> {
        match text(self.0, "stops") {
            "abroad" => Some(Stop::Abroad),
            "all" => Some(Stop::All),
            _ => None,
        }
    }
}
