//! A request as Twilio would send it.

use std::collections::BTreeMap;
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_callflow::application::{Occasion, Report};
use fipple_model::Fields;
use jiff::Timestamp;
use ring::hmac;

use crate::sid;

/// The version in Twilio's paths and requests.
pub const API_VERSION: &str = "2010-04-01";

/// Twilio's parameters for a request's fields. `api` is the base URL of the REST API.
pub fn parameters(fields: &Fields, api: &str) -> BTreeMap<String, String> {
    let report = Report(fields);
    if let Some(id) = report.message() {
        return of_message(report, id);
    }
    let direction = match report.direction() {
        "outbound" => "outbound-api",
        "dialed" => "outbound-dial",
        _ => "inbound",
    };
    let mut all = BTreeMap::new();
    let mut set = |name: &str, value: &dyn ToString| {
        all.insert(name.to_owned(), value.to_string());
    };
    set("AccountSid", &sid::of_account(report.account()));
    set("ApiVersion", &API_VERSION);
    set("CallSid", &sid::of_call(report.call()));
    set("CallStatus", &report.status());
    set("Direction", &direction);
    report.parent().inspect(|parent| set("ParentCallSid", &sid::of_call(parent)));
    // No empty `FromCity` and the like: a form parser that drops them would reject the signature.
    for (names, number) in [(["From", "Caller"], report.from()), (["To", "Called"], report.to())] {
        names.into_iter().for_each(|name| set(name, &number));
    }
    if !report.caller_name().is_empty() {
        set("CallerName", &report.caller_name());
    }
    for (name, value) in report.headers().into_iter().flatten() {
        let value = value.as_str().unwrap_or_default();
        match forwarder(value).filter(|_| name.eq_ignore_ascii_case("diversion")) {
            Some(number) => set("ForwardedFrom", &number),
            None => set(&format!("SipHeader_{name}"), &value),
        }
    }
    if let Some(digits) = report.recording_end().or(report.digits()) {
        set("Digits", &digits);
    }
    if let Some(text) = report.speech() {
        set("SpeechResult", &text);
        // The service gives none, and many applications fail without it.
        set("Confidence", &"1.0");
    }
    if let Some(status) = report.dial_status() {
        set("DialCallStatus", &status);
        set("DialBridged", &report.dial_seconds().is_some());
        report.dial_seconds().inspect(|seconds| set("DialCallDuration", seconds));
        report.dial_leg().inspect(|leg| set("DialCallSid", &sid::of_call(leg)));
    }
    if let Some(id) = report.recording() {
        set("RecordingSid", &sid::of_recording(id));
        set("RecordingUrl", &format!("{api}{}", recording_path(report.account(), id)));
        set("RecordingDuration", &report.recording_seconds());
        if report.event() == Some(Occasion::Transcription.word()) {
            let account = sid::of_account(report.account());
            let own = sid::of_transcription(id);
            let status = if report.transcript().is_some() { "completed" } else { "failed" };
            set(
                "TranscriptionUrl",
                &format!("{api}/{API_VERSION}/Accounts/{account}/Transcriptions/{own}"),
            );
            set("TranscriptionSid", &own);
            set("TranscriptionStatus", &status);
            report.transcript().inspect(|text| set("TranscriptionText", text));
        }
    }
    if report.event() == Some(Occasion::Recording.word()) {
        set("RecordingStatus", &"completed");
        set("RecordingSource", &report.recording_source());
        set("RecordingChannels", &1);
    }
    if let Some(sequence) = report.sequence() {
        set("SequenceNumber", &sequence);
        set("CallbackSource", &"call-progress-events");
        set("Timestamp", &date(report.time_ms().unwrap_or_default()));
    }
    if let Some(seconds) = report.seconds() {
        set("CallDuration", &seconds);
        set("Duration", &seconds.div_ceil(60));
    }
    all
}

fn of_message(report: Report<'_>, id: &str) -> BTreeMap<String, String> {
    let sid = sid::of_message(id);
    let mut all = vec![
        ("AccountSid", sid::of_account(report.account())),
        ("ApiVersion", API_VERSION.to_owned()),
        ("From", report.from().to_owned()),
        ("MessageSid", sid.clone()),
        ("SmsSid", sid.clone()),
        ("SmsStatus", report.message_status().to_owned()),
        ("To", report.to().to_owned()),
    ];
    match report.event() == Some(Occasion::Message.word()) {
        true => all.extend([
            ("Body", report.body().to_owned()),
            ("NumMedia", "0".to_owned()),
            ("NumSegments", report.parts().max(1).to_string()),
            ("SmsMessageSid", sid),
        ]),
        false => all.push(("MessageStatus", report.message_status().to_owned())),
    }
    all.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// The Unix milliseconds that a filter's date or time covers. Dates are in UTC.
pub fn period(text: &str) -> Option<Range<u64>> {
    let day = || format!("{text}T00:00:00Z").parse().ok().map(|start| (start, 86_400_000));
    let time = text.parse().or_else(|_| format!("{text}Z").parse()).ok();
    let (start, length_ms): (Timestamp, u64) = day().or(time.map(|start| (start, 1_000)))?;
    let start_ms = u64::try_from(start.as_millisecond()).ok()?;
    Some(start_ms..start_ms + length_ms)
}

/// The user in a `Diversion` header's URI.
fn forwarder(header: &str) -> Option<&str> {
    let (_, uri) = header.split_once("sip:").or_else(|| header.split_once("tel:"))?;
    uri.split(['@', ';', '>']).next()
}

/// Where the REST API has a recording's audio.
pub fn recording_path(account: &str, id: &str) -> String {
    let (account, recording) = (sid::of_account(account), sid::of_recording(id));
    format!("/{API_VERSION}/Accounts/{account}/Recordings/{recording}")
}

/// A time as Twilio writes it: RFC 2822, in UTC.
pub fn date(unix_ms: u64) -> String {
    let time = i64::try_from(unix_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    time.unwrap_or_default().strftime("%a, %d %b %Y %H:%M:%S +0000").to_string()
}

/// `X-Twilio-Signature` for a URL with its query, and the parameters in the body.
pub fn signature(key: &str, url: &str, form: &BTreeMap<String, String>) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, key.as_bytes());
    let mut signed = url.to_owned();
    signed.extend(form.iter().flat_map(|(name, value)| [name.as_str(), value]));
    STANDARD.encode(hmac::sign(&key, signed.as_bytes()))
}
