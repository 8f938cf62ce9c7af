//! Emergency calls.

use serde::{Deserialize, Serialize};

use crate::operator::Notice;

/// Whether an account's next emergency call would work.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EmergencyStatus {
    /// What would go wrong.
    pub problems: Vec<Notice>,
    /// The switches that would route it.
    pub switches: Vec<EmergencySwitch>,
    /// All phones that can call.
    pub phones: Vec<PhoneLocation>,
    /// Who is alerted by email.
    pub emails: Vec<String>,
}

/// A switch that routes an account's emergency calls.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EmergencySwitch {
    /// The switch's name.
    pub name: String,
    /// The number that tests its emergency route.
    pub test_number: Option<String>,
}

/// Where a phone is. Unknown values are empty.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PhoneLocation {
    /// The device's ID.
    pub id: String,
    /// Its name.
    pub name: String,
    /// Its user's name.
    pub user_name: String,
    /// The site's name.
    pub site: String,
    /// The street address, with floor and room.
    pub address: String,
    /// The caller ID that the PSAP gets.
    pub callback_number: String,
}

/// An emergency call, as it is listed and stored. Unknown values are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default)]
pub struct EmergencyCall {
    /// The call's ID.
    pub call_id: String,
    /// The account's ID.
    pub account_id: String,
    /// The switch that routed it.
    pub switch: String,
    /// In Unix milliseconds, by the switch's clock.
    pub started_at_ms: u64,
    /// The dialed number.
    pub number: String,
    /// Whether that was the test number.
    pub is_test: bool,
    /// The phone that dialed, or that transferred an outside caller.
    pub device_id: String,
    /// That phone's name.
    pub device_name: String,
    /// Its user's name.
    pub user_name: String,
    /// The caller's own number.
    pub caller_number: String,
    /// The site's name.
    pub site: String,
    /// The street address, with floor and room.
    pub address: String,
    /// The caller ID that the switch sent.
    pub callback_number: String,
}
