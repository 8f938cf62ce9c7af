//! How long data is kept, and orders to erase it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A kind of data that has its own period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Category {
    /// Call detail records.
    Cdrs,
    /// Payments and charges.
    Ledger,
    /// SMS.
    Texts,
    /// Who has changed which document.
    Changes,
    /// The results of probes.
    Probes,
    /// Call recordings.
    Recordings,
    /// Voicemail messages.
    Voicemail,
    /// Faxes.
    Faxes,
}

impl Category {
    /// In the order in which they are listed.
    pub const ALL: [Self; 8] = [
        Self::Cdrs,
        Self::Ledger,
        Self::Texts,
        Self::Changes,
        Self::Probes,
        Self::Recordings,
        Self::Voicemail,
        Self::Faxes,
    ];

    /// The word for it in REST and in documents.
    pub fn name(self) -> &'static str {
        match self {
            Self::Cdrs => "cdrs",
            Self::Ledger => "ledger",
            Self::Texts => "texts",
            Self::Changes => "changes",
            Self::Probes => "probes",
            Self::Recordings => "recordings",
            Self::Voicemail => "voicemail",
            Self::Faxes => "faxes",
        }
    }

    /// Without a period, media stay forever, and the rest for `record_days`.
    pub fn is_media(self) -> bool {
        matches!(self, Self::Recordings | Self::Voicemail | Self::Faxes)
    }
}

/// New retention periods, by kind of data.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NewRetention(
    #[cfg_attr(test, schemars(schema_with = "days_by_category"))]
    pub  BTreeMap<Category, Option<u16>>,
);

#[cfg(test)]
fn days_by_category(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let days = serde_json::json!({
        "type": ["integer", "null"],
        "x-nullable": true,
        "description": "Days; 0 is forever, and null inherits",
    });
    let properties = Category::ALL.map(|category| (category.name().to_owned(), days.clone()));
    let properties = serde_json::Map::from_iter(properties);
    schemars::json_schema!({ "type": "object", "properties": properties })
}

/// An order to erase a caller or an account.
#[derive(Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct NewErasure {
    /// Without it, /v2/erasures erases the caller in all accounts.
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub account_id: Option<String>,
    /// The caller's number, in any spelling.
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub number: Option<String>,
    /// Erase the account instead of a caller.
    pub whole_account: bool,
    /// Without it, the response is only a preview.
    pub confirm: bool,
}
