//! What webhooks send, with Kazoo's names. A leg's user and missing SIP addresses are looked up
//! when its event is queued.

use std::collections::BTreeMap;

use fipple_rates::Money;
use serde::Serialize;
use serde_json::{Map, Value};

use crate::account::EmergencyCall;
use crate::operator::Notice;
use crate::sms::Sms;

/// A leg begins, is answered or is bridged.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ChannelHook<'a> {
    /// The hook's name.
    #[cfg_attr(test, schemars(extend("enum" = CHANNEL_HOOKS)))]
    pub hook_event: &'a str,
    /// The account's ID.
    pub account_id: &'a str,
    /// The leg's UUID.
    pub call_id: &'a str,
    /// The other leg's UUID, or empty.
    pub other_leg_call_id: &'a str,
    /// The device's ID, or empty.
    pub authorizing_id: &'a str,
    /// Its user's ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner_id: Option<&'a str>,
    /// `inbound` or `outbound`, as the switch sees it.
    pub call_direction: &'a str,
    /// In Gregorian seconds.
    pub timestamp: u64,
    /// The caller's name.
    pub caller_id_name: &'a str,
    /// The caller's number.
    pub caller_id_number: &'a str,
    /// The callee's number.
    pub callee_id_number: &'a str,
    /// The application's own data.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(test, schemars(with = "ApplicationVars"))]
    pub custom_application_vars: BTreeMap<String, String>,
    /// On an agent's leg: the queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub queue_id: Option<&'a str>,
    /// A SIP address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<&'a str>,
    /// A SIP address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<&'a str>,
    /// A SIP address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<&'a str>,
}

/// The hooks that send a [`ChannelHook`].
pub const CHANNEL_HOOKS: [&str; 3] = ["channel_create", "channel_answer", "channel_bridge"];

/// A leg has ended.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct HangupHook<'a> {
    /// The hook's name.
    #[cfg_attr(test, schemars(extend("const" = "channel_destroy")))]
    pub hook_event: &'a str,
    /// The account's ID.
    pub account_id: &'a str,
    /// The leg's UUID.
    pub call_id: &'a str,
    /// The other leg's UUID, or empty.
    pub other_leg_call_id: &'a str,
    /// The device's ID, or empty.
    pub authorizing_id: &'a str,
    /// Its user's ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner_id: Option<&'a str>,
    /// `inbound` or `outbound`, as the switch sees it.
    pub call_direction: &'a str,
    /// In Gregorian seconds.
    pub timestamp: u64,
    /// The caller's name.
    pub caller_id_name: &'a str,
    /// The caller's number.
    pub caller_id_number: &'a str,
    /// The callee's number.
    pub callee_id_number: &'a str,
    /// The application's own data.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(test, schemars(with = "ApplicationVars"))]
    pub custom_application_vars: BTreeMap<String, String>,
    /// The callee's name.
    pub callee_id_name: &'a str,
    /// A SIP address.
    pub from: &'a str,
    /// A SIP address.
    pub to: &'a str,
    /// A SIP address.
    pub request: &'a str,
    /// As dialed.
    pub dialed_number: &'a str,
    /// How long the leg existed.
    pub duration_seconds: u64,
    /// Until the answer, or the end.
    pub ringing_seconds: u64,
    /// From the answer.
    pub billing_seconds: u64,
    /// Such as `NORMAL_CLEARING`.
    pub hangup_cause: &'a str,
    /// `answered`, `busy`, `no_answer`, `canceled` or `failed`.
    pub disposition: &'a str,
    /// Of two events for one leg, keep the higher.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub term: Option<u64>,
    /// A decimal.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub price: Option<Money>,
    /// With a price: its currency.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub currency: Option<&'a str>,
    /// With a price: the destination in the rate deck.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate_name: Option<&'a str>,
    /// With a price: the seconds that it is for.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub charged_seconds: Option<Option<u64>>,
}

/// A document has changed.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DocumentHook<'a> {
    /// The hook's name.
    #[cfg_attr(test, schemars(extend("const" = "object")))]
    pub hook_event: &'a str,
    /// The account's ID.
    pub account_id: &'a str,
    /// What has happened.
    #[cfg_attr(test, schemars(extend("enum" = ["doc_created", "doc_edited", "doc_deleted"])))]
    pub action: &'a str,
    /// The document's type, such as `device`.
    #[serde(rename = "type")]
    pub kind: &'a str,
    /// Its ID.
    pub id: &'a str,
    /// In Gregorian seconds.
    pub timestamp: u64,
}

/// A notice is raised or cleared.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NoticeHook<'a> {
    /// The hook's name.
    #[cfg_attr(test, schemars(extend("const" = "notice")))]
    pub hook_event: &'a str,
    /// The notice.
    #[serde(flatten)]
    #[cfg_attr(test, schemars(with = "NoticeSchema"))]
    pub notice: &'a Notice,
}

/// Someone has dialed an emergency number.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EmergencyCallHook<'a> {
    /// The hook's name.
    #[cfg_attr(test, schemars(extend("const" = "emergency_call")))]
    pub hook_event: &'a str,
    /// The call.
    #[serde(flatten)]
    #[cfg_attr(test, schemars(with = "EmergencyCallSchema"))]
    pub call: &'a EmergencyCall,
}

/// A text message has arrived, or has a new state.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SmsHook<'a> {
    /// The hook's name.
    #[cfg_attr(test, schemars(extend("enum" = ["inbound_sms", "sms_state"])))]
    pub hook_event: &'a str,
    /// The message.
    #[serde(flatten)]
    #[cfg_attr(test, schemars(with = "SmsSchema"))]
    pub sms: Sms<'a>,
}

/// Rated calls are ready to be taxed.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TaxHook<'a> {
    /// The hook's name.
    #[cfg_attr(test, schemars(extend("const" = "tax")))]
    pub hook_event: &'a str,
    /// The same if the request is repeated.
    pub batch: String,
    /// The customer.
    pub account: TaxedAccount<'a>,
    /// The calls.
    pub records: Vec<TaxedCall<'a>>,
}

/// The customer whose calls are taxed.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TaxedAccount<'a> {
    /// The account's ID.
    pub id: &'a str,
    /// Its name.
    pub name: Option<&'a str>,
    /// Its country, such as `US`.
    pub country: &'a str,
    /// The `billing_address` in its limits.
    pub address: Option<Map<String, Value>>,
    /// The `customer_type` in its limits.
    pub customer_type: Option<&'a str>,
}

/// A call that is taxed.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TaxedCall<'a> {
    /// The leg's UUID.
    pub uuid: &'a str,
    /// In RFC 3339.
    pub answered_at: Option<String>,
    /// In Unix time.
    pub ended_at_ms: u64,
    /// The seconds that the price is for.
    pub charged_seconds: Option<u64>,
    /// The caller's number.
    pub from: String,
    /// The rated number.
    pub to: &'a str,
    /// The caller's country code.
    pub from_country_code: Option<&'a str>,
    /// The callee's country code.
    pub to_country_code: Option<&'a str>,
    /// The class of the rated number.
    pub class: &'a str,
    /// A decimal.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub price: Option<Money>,
    /// The price's currency.
    pub currency: &'a str,
}

/// The variables that the application has set: up to 1,000 bytes of names and values.
#[cfg(test)]
#[derive(schemars::JsonSchema)]
#[expect(dead_code, reason = "it gives the map's schema a name")]
pub(crate) struct ApplicationVars(BTreeMap<String, String>);

/// What a webhook sends, apart from its `custom_data`.
#[cfg(test)]
#[derive(schemars::JsonSchema)]
#[schemars(untagged, transform = fipple_schemas::one_of)]
#[expect(dead_code, reason = "it gives the union's schema a name")]
enum WebhookEvent<'a> {
    Channel(ChannelHook<'a>),
    Hangup(HangupHook<'a>),
    Document(DocumentHook<'a>),
    Notice(NoticeHook<'a>),
    EmergencyCall(EmergencyCallHook<'a>),
    Sms(SmsHook<'a>),
    Tax(TaxHook<'a>),
}

// With references, clients can treat these hooks as what REST returns.
#[cfg(test)]
fipple_schemas::elsewhere!(NoticeSchema = "Notice");
#[cfg(test)]
fipple_schemas::elsewhere!(EmergencyCallSchema = "EmergencyCall");
#[cfg(test)]
fipple_schemas::elsewhere!(SmsSchema = "Sms");

#[cfg(test)]
fipple_schemas::generate!("hooks", writes: [WebhookEvent<'_>]);
