//! The two forms in which REST shows a call record.

use std::collections::BTreeMap;

use fipple_callflow::GREGORIAN_1970_S;
use fipple_rates::Money;
use fipple_store::journal::time_text;
use serde::Serialize;
use serde_json::Value;

use super::media::Media;
use super::record::Record;
use super::taxes::Tax;

/// A leg's CDR, as it is stored. Times are Unix milliseconds, and amounts decimal strings.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CallRecord<'a> {
    #[serde(flatten)]
    record: &'a Record,
    /// `clear`, `some_gaps`, `hard_to_understand`, `no_audio`, `one_way` or `interrupted`.
    #[serde(skip_serializing_if = "Option::is_none")]
    sound: Option<&'static str>,
}

impl<'a> CallRecord<'a> {
    pub fn new(record: &'a Record) -> Self {
        Self { record, sound: record.sound() }
    }
}

/// A leg's CDR, with Kazoo's field names.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Cdr<'a> {
    id: String,
    /// The leg's UUID.
    call_id: &'a str,
    /// The UUID of the call's first leg.
    interaction_id: &'a str,
    /// The UUID of the call's first leg.
    bridge_id: &'a str,
    other_leg_call_id: &'a str,
    sip_call_id: &'a str,
    /// `inbound` or `outbound`, as the switch sees it.
    direction: &'a str,
    caller_id_name: &'a str,
    caller_id_number: &'a str,
    callee_id_name: &'a str,
    callee_id_number: &'a str,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(test, schemars(with = "ApplicationVars"))]
    custom_application_vars: &'a BTreeMap<String, String>,
    /// A SIP address.
    from: &'a str,
    /// A SIP address.
    to: &'a str,
    /// A SIP address.
    request: &'a str,
    /// The same as `caller_id_number`.
    calling_from: &'a str,
    dialed_number: &'a str,
    /// The device's ID, or empty.
    authorizing_id: &'a str,
    /// The user's ID, or empty.
    owner_id: &'a str,
    /// The start, in Gregorian seconds.
    timestamp: u64,
    unix_timestamp: u64,
    /// Such as 2026-12-20 10:54:43, in UTC.
    datetime: String,
    /// The date alone.
    iso_8601: String,
    /// How long the leg existed.
    duration_seconds: u64,
    /// Until the answer, or the end.
    ringing_seconds: u64,
    /// From the answer.
    billing_seconds: u64,
    /// Such as `NORMAL_CLEARING`.
    hangup_cause: &'a str,
    /// `answered`, `busy`, `no_answer`, `canceled` or `failed`.
    disposition: &'a str,
    /// `caller`, `callee`, `system` or empty.
    hung_up_by: &'a str,
    /// Dropped for lack of an ACK.
    ack_timeout: bool,
    /// The switch's name.
    media_server: &'a str,
    media: Option<&'a Media>,
    /// `clear`, `some_gaps`, `hard_to_understand`, `no_audio`, `one_way` or `interrupted`.
    sound: Option<&'static str>,
    lost_percent: Option<f32>,
    mos: Option<f32>,
    jitter_ms: Option<u32>,
    /// What the account pays.
    #[cfg_attr(test, schemars(with = "f64"))]
    cost: Value,
    /// Per minute.
    #[cfg_attr(test, schemars(with = "f64"))]
    rate: Value,
    rate_name: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    currency: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    charged_seconds: Option<Option<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    taxes: Option<Option<&'a [Tax]>>,
    /// Always empty.
    call_type: &'static str,
    /// Always empty.
    recording_url: &'static str,
}

impl<'a> Cdr<'a> {
    /// `owner_id` is the leg's user, or empty.
    pub fn new(record: &'a Record, owner_id: &'a str) -> Self {
        let start_s = record.created_at_ms / 1_000;
        let time = time_text(record.created_at_ms);
        // Without a price, it is 0 and not 0.0.
        let amount =
            |money: Option<Money>| money.map_or(0.into(), |money| money.to_number().into());
        let has_price = record.price.is_some();
        Self {
            id: record.key().to_string(),
            call_id: &record.uuid,
            interaction_id: &record.call,
            bridge_id: &record.call,
            other_leg_call_id: &record.other_leg,
            sip_call_id: &record.sip_call_id,
            direction: &record.direction,
            caller_id_name: &record.caller_id_name,
            caller_id_number: &record.caller_id_number,
            callee_id_name: &record.callee_id_name,
            callee_id_number: &record.callee_id_number,
            custom_application_vars: &record.custom_application_vars,
            from: &record.from,
            to: &record.to,
            request: &record.request,
            calling_from: &record.caller_id_number,
            dialed_number: &record.destination_number,
            authorizing_id: &record.device,
            owner_id,
            timestamp: start_s + GREGORIAN_1970_S,
            unix_timestamp: start_s,
            datetime: time.replace('T', " ").trim_end_matches('Z').to_owned(),
            iso_8601: time.split('T').next().unwrap_or_default().to_owned(),
            duration_seconds: record.duration_seconds,
            ringing_seconds: record.ringing_seconds,
            billing_seconds: record.billing_seconds,
            hangup_cause: &record.hangup_cause,
            disposition: &record.disposition,
            hung_up_by: &record.hung_up_by,
            ack_timeout: record.ack_timeout,
            media_server: &record.switch,
            media: record.media.as_ref(),
            sound: record.sound(),
            lost_percent: record.lost_percent,
            mos: record.mos,
            jitter_ms: record.jitter_ms,
            cost: amount(record.price),
            rate: amount(record.rate),
            rate_name: &record.rate_name,
            currency: has_price.then_some(&*record.currency),
            charged_seconds: has_price.then_some(record.charged_seconds),
            taxes: has_price.then_some(record.taxes.as_deref()),
            call_type: "",
            recording_url: "",
        }
    }
}

#[cfg(test)]
fipple_schemas::elsewhere!(ApplicationVars = "ApplicationVars");

#[cfg(test)]
fipple_schemas::generate!("records", writes: [CallRecord<'_>, Cdr<'_>]);
