//! The events that webhooks can get, and the deliveries that have failed.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// A kind of event.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Hook {
    /// What to write into `hook`.
    pub id: &'static str,
    /// Its name for people.
    pub name: &'static str,
    /// When it is sent.
    pub description: &'static str,
    /// What custom_data can filter by.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<Map<String, Value>>"))]
    pub modifiers: Option<Value>,
}

/// A failed delivery.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default)]
pub struct WebhookAttempt {
    /// The webhook's ID.
    pub hook_id: String,
    /// The kind of event.
    pub hook_event: Option<String>,
    /// The event's ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event_id: Option<String>,
    /// Seconds since the year 0.
    pub timestamp: u64,
    /// Always `failure`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<String>,
    /// What went wrong.
    pub reason: String,
    /// Whether this was the last attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub given_up: Option<bool>,
    /// The HTTP status, if there was a response.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resp_status_code: Option<String>,
    /// The webhook's HTTP method.
    pub method: String,
    /// Its URL; empty if it has been deleted.
    pub uri: String,
    /// What else a release without a journal has stored.
    #[serde(flatten)]
    pub others: Map<String, Value>,
}

/// Enables the webhooks that were disabled after failures.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(title = "WebhookActivation"))]
pub struct ReEnable {
    /// Confirms it.
    #[serde(rename = "re-enable")]
    #[cfg_attr(test, schemars(extend("const" = true)))]
    pub re_enable: bool,
}
