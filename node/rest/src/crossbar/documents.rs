//! An account's documents: found, counted, changed in bulk, or in parts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// A list of IDs.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Ids(pub Vec<String>);

/// The most important fields of a document.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Summary {
    /// Its ID.
    pub id: String,
    /// The others, which depend on its type.
    #[serde(flatten)]
    pub fields: Map<String, Value>,
}

/// The documents that were found, by field.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SearchResults(
    #[cfg_attr(test, schemars(with = "BTreeMap<String, Vec<Summary>>"))] pub Map<String, Value>,
);

/// How many there are, in all or by name.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Count {
    /// In all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<usize>,
    /// For each language or prompt.
    #[serde(flatten)]
    pub by_name: Map<String, Value>,
}

/// What an account has, and what it may have.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Services {
    /// How many documents of each kind the account has.
    #[cfg_attr(test, schemars(with = "BTreeMap<String, usize>"))]
    pub quantities: Map<String, Value>,
    /// How many it may have, where that is limited.
    pub maximums: BTreeMap<String, u64>,
}

/// The field of a document that the path names.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Setting(#[cfg_attr(test, schemars(with = "Map<String, Value>"))] pub Value);

#[cfg(test)]
fipple_schemas::elsewhere!(StoredCarrier = "resources");
#[cfg(test)]
fipple_schemas::elsewhere!(CarrierInput = "ResourceInput");

/// The carriers that were created.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Carriers(#[cfg_attr(test, schemars(with = "Vec<StoredCarrier>"))] pub Vec<Value>);

/// The carriers to create.
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NewCarriers(
    #[cfg_attr(test, schemars(with = "Vec<CarrierInput>"))] pub Vec<Map<String, Value>>,
);

fipple_model::words! {
    /// The emails whose wording an account can change.
    pub enum NotificationKind {
        PasswordRecovery = "password_recovery",
        VoicemailToEmail = "voicemail_to_email",
    }
}

/// The wording of an email. A request can change only `subject` and `plain`.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Notification {
    /// Which email it is.
    #[serde(default, deserialize_with = "super::lenient")]
    #[cfg_attr(test, schemars(extend("enum" = NotificationKind::WORDS)))]
    pub id: String,
    /// Its name for people.
    #[serde(default, deserialize_with = "super::lenient")]
    pub friendly_name: String,
    /// Always `user`.
    #[serde(default, deserialize_with = "super::lenient")]
    pub category: String,
    /// Always true.
    #[serde(default, deserialize_with = "super::lenient")]
    pub enabled: bool,
    /// Whether the account has its own wording.
    #[serde(default, deserialize_with = "super::lenient")]
    pub account_overridden: bool,
    /// The subject.
    #[serde(default, deserialize_with = "super::lenient")]
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub subject: Option<String>,
    /// The text.
    #[serde(default, deserialize_with = "super::lenient")]
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub plain: Option<String>,
    /// What both can contain, in braces.
    #[serde(default, deserialize_with = "super::lenient")]
    pub macros: Map<String, Value>,
}

/// What tasks can do.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TaskCatalogue {
    /// The actions, by kind of document.
    pub tasks: Map<String, Value>,
}

/// A row that a task could not carry out.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TaskFailure {
    /// As the spreadsheet numbers it.
    pub row: String,
    /// Why not.
    pub error: String,
}
