//! What the office is told about an emergency call.

use fipple_callflow::GREGORIAN_1970_S;
use fipple_callflow::language::Language;
use fipple_model::Account;
use serde_json::{Value, json};

use super::Alert;

/// The subject says who and where, because lock screens and SMS gateways show little else.
pub(super) fn email(alert: &Alert, to: &str, account: Account<'_>) -> Value {
    let language = Language::or_english(account.settings().language());
    let kind = if alert.is_test { "emergency_test" } else { "emergency" };
    let [label, note] = ["label", "note"].map(|part| language.email(&format!("{kind}.{part}")));
    let [somebody, unknown] = ["a_caller", "unknown"].map(|name| language.email(name));
    let names = [&alert.user_name, &alert.device_name, &alert.caller_number];
    let who = names.into_iter().find(|name| !name.is_empty()).unwrap_or(&somebody);
    let site = if alert.site.is_empty() { account.name() } else { &alert.site };
    let values = [("label", &*label), ("who", who), ("number", &alert.number), ("site", site)];
    let subject = language.filled("emergency.subject", &values);
    let [address, callback, phone, caller] =
        [&alert.address, &alert.callback_number, &alert.device_name, &alert.caller_number]
            .map(|text| if text.is_empty() { &unknown } else { text });
    let started_s = alert.started_at_ms / 1_000 + GREGORIAN_1970_S;
    let values = [
        ("subject", &*subject),
        ("address", address),
        ("callback", callback),
        ("phone", phone),
        ("caller", caller),
        ("office", account.name()),
        ("time", &language.written_time(started_s, account.timezone())),
        ("note", &note),
    ];
    json!({ "to": to, "subject": subject, "text": language.filled("emergency.text", &values) })
}
