//! The test buttons for the mail server, webhooks and trunks.

use serde::{Deserialize, Serialize};

/// A test email.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EmailTest {
    /// An email address.
    pub to: String,
}

/// The outcome of a test delivery.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub struct TestDelivery {
    /// Whether the server has accepted it.
    pub delivered: bool,
    /// Why not.
    pub problem: Option<String>,
}

/// The mail server's response to a test email.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EmailTestResult(pub TestDelivery);

/// A webhook's response to an example.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct WebhookTest(pub TestDelivery);

/// What the test of a trunk includes.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct TrunkTest {
    /// An outside number to call. Without one, there is no call.
    pub number: Option<String>,
}

#[cfg(test)]
fipple_schemas::generate!(
    "trials",
    writes: [EmailTestResult, WebhookTest],
    reads: [EmailTest, TrunkTest],
);
