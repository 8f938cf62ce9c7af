//! What the office is told about an emergency call.

use fipple_callflow::{GREGORIAN_1970_S, local_time};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// One emergency call. What is unknown is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Alert {
    pub(crate) call_id: String,
    pub(crate) account_id: String,
    pub(crate) switch: String,
    /// By the switch's clock.
    pub(crate) started_at_ms: u64,
    /// The number that was dialed.
    pub(crate) number: String,
    pub(crate) is_test: bool,
    /// The phone that dialed, or that transferred an outside caller.
    pub(crate) device_id: String,
    pub(crate) device_name: String,
    pub(crate) user_name: String,
    pub(crate) caller_number: String,
    pub(crate) site: String,
    pub(crate) address: String,
    /// The caller ID that the switch sent.
    pub(crate) callback_number: String,
}

fn or_unknown(text: &str) -> &str {
    if text.is_empty() { "unknown" } else { text }
}

impl Alert {
    /// The subject says who and where, because lock screens and SMS gateways show little else.
    pub(super) fn email(&self, to: &str, office: &str, timezone: &str) -> Value {
        let names = [&self.user_name, &self.device_name, &self.caller_number];
        let who = names.into_iter().find(|name| !name.is_empty()).map_or("A caller", |it| it);
        let (label, note) = match self.is_test {
            true => ("TEST emergency call", "This was the test number. No action is needed."),
            false => ("EMERGENCY CALL", "This alert does not confirm that the call connected."),
        };
        let site = if self.site.is_empty() { office } else { &self.site };
        let subject = format!("{label}: {who} dialed {} at {site}", self.number);
        let [address, callback, phone, caller] =
            [&self.address, &self.callback_number, &self.device_name, &self.caller_number]
                .map(|text| or_unknown(text));
        let time = local_time(self.started_at_ms / 1_000 + GREGORIAN_1970_S, timezone);
        let text = format!(
            "{subject}\n\nAddress: {address}\nCallback number: {callback}\nPhone: {phone}\n\
             Caller: {caller}\nOffice: {office}\nTime: {time}\n\n{note}\n"
        );
        json!({ "to": to, "subject": subject, "text": text })
    }
}
