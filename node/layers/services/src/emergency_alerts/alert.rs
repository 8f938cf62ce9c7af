//! What the office is told about an emergency call.

use fipple_callflow::{GREGORIAN_1970_S, local_time};
use serde_json::{Value, json};

use super::Alert;

fn or_unknown(text: &str) -> &str {
    if text.is_empty() { "unknown" } else { text }
}

/// The subject says who and where, because lock screens and SMS gateways show little else.
pub(super) fn email(alert: &Alert, to: &str, office: &str, timezone: &str) -> Value {
    let names = [&alert.user_name, &alert.device_name, &alert.caller_number];
    let who = names.into_iter().find(|name| !name.is_empty()).map_or("A caller", |it| it);
    let (label, note) = match alert.is_test {
        true => ("TEST emergency call", "This was the test number. No action is needed."),
        false => ("EMERGENCY CALL", "This alert does not confirm that the call connected."),
    };
    let site = if alert.site.is_empty() { office } else { &alert.site };
    let subject = format!("{label}: {who} dialed {} at {site}", alert.number);
    let [address, callback, phone, caller] =
        [&alert.address, &alert.callback_number, &alert.device_name, &alert.caller_number]
            .map(|text| or_unknown(text));
    let time = local_time(alert.started_at_ms / 1_000 + GREGORIAN_1970_S, timezone);
    let text = format!(
        "{subject}\n\nAddress: {address}\nCallback number: {callback}\nPhone: {phone}\n\
             Caller: {caller}\nOffice: {office}\nTime: {time}\n\n{note}\n"
    );
    json!({ "to": to, "subject": subject, "text": text })
}
