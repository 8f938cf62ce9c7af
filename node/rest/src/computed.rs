//! Fields that the node adds to a document when it shows it. Each struct's `x-adds-to` names the
//! document's schema, which gets them as optional properties.

use serde::Serialize;
use serde_json::Value;

/// Adds the fields of one of these structs to a document, replacing those of the same name.
pub fn add_fields(document: &mut Value, computed: Value) {
    if let (Value::Object(document), Value::Object(computed)) = (document, computed) {
        document.extend(computed);
    }
}

/// What Kazoo's clients read in an account.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "accounts")))]
pub struct AccountExtras<'a> {
    /// Always `manual`.
    pub billing_mode: &'a str,
    /// In Gregorian seconds.
    pub created: Option<u64>,
    /// Always true.
    pub is_reseller: bool,
    /// Always false.
    pub superduper_admin: bool,
    /// The ID of the account above it, or else its own.
    pub reseller_id: &'a str,
}

/// An API key that has just been created.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "api_keys")))]
pub struct NewApiKey {
    /// The key. Only the response to its creation has it.
    #[cfg_attr(test, schemars(with = "String"))]
    pub api_key: Value,
}

/// What a callflow's chart needs.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "callflows")))]
pub struct CallflowExtras {
    /// The name and `pvt_type` of each document in the flow, by ID.
    pub metadata: Value,
}

/// An account in a list.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "AccountSummary")))]
pub struct ListedAccount<'a> {
    /// The IDs of the accounts above.
    pub tree: Vec<&'a str>,
}

/// A callflow in a list.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "CallflowSummary")))]
pub struct ListedCallflow<'a> {
    /// The modules of its steps.
    pub modules: Vec<&'a str>,
    /// The name and number of its star code, or false.
    pub featurecode: &'a Value,
}

/// A device in a list.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "DeviceSummary")))]
pub struct ListedDevice<'a> {
    /// The declared field, with its default.
    #[cfg_attr(test, schemars(skip))]
    pub device_type: &'a str,
    /// Empty if it has none.
    pub mac_address: &'a str,
    /// Its SIP username.
    pub username: Option<&'a str>,
}

/// A device in a list with `with_status=true`.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "DeviceSummary")))]
pub struct ListedRegistration {
    /// With `with_status=true`.
    pub registered: bool,
    /// With `with_status=true`.
    pub registrable: bool,
}

/// A group in a list.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "GroupSummary")))]
pub struct ListedGroup<'a> {
    /// How many members it has. With `full_docs=true`, the members.
    #[cfg_attr(test, schemars(with = "CountOrMembers"))]
    pub endpoints: usize,
    /// Those that are set up, such as `call_forward`.
    pub features: Vec<&'a str>,
}

/// A prompt or recording in a list.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "MediaSummary")))]
pub struct ListedMedia {
    /// Whether it replaces a built-in prompt.
    pub is_prompt: bool,
}

/// A rate deck in a list.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "RatedeckSummary")))]
pub struct ListedRateDeck {
    /// Missing until rates are imported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
    /// How many it has.
    pub prefixes: usize,
    /// In Unix time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub imported_at_ms: Option<u64>,
}

/// A user in a list.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "UserSummary")))]
pub struct ListedUser<'a> {
    /// Those that are set up, such as `call_forward`.
    pub features: Vec<&'a str>,
}

/// A mailbox in a list.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "VmboxSummary")))]
pub struct ListedMailbox {
    /// How many it has.
    pub messages: usize,
    /// How many messages are new and saved.
    #[cfg_attr(test, schemars(with = "std::collections::BTreeMap<String, usize>"))]
    pub folders: Value,
}

/// A webhook in a list.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-adds-to" = "WebhookSummary")))]
pub struct ListedWebhook<'a> {
    /// Its last problem, if it is disabled.
    pub disable_reason: Option<&'a str>,
}

#[cfg(test)]
#[derive(schemars::JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "only its schema is used")]
enum CountOrMembers {
    Count(usize),
    Members(serde_json::Map<String, Value>),
}

#[cfg(test)]
fipple_schemas::generate!(
    "computed",
    writes: [
        AccountExtras<'_>,
        NewApiKey,
        CallflowExtras,
        ListedAccount<'_>,
        ListedCallflow<'_>,
        ListedDevice<'_>,
        ListedRegistration,
        ListedGroup<'_>,
        ListedMedia,
        ListedRateDeck,
        ListedUser<'_>,
        ListedMailbox,
        ListedWebhook<'_>,
    ]
);
