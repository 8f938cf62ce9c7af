//! `<Record>`, and the recording of conversations.

use fipple_message::{Message, message};
use serde_json::{Value, json};

use crate::document::{Context, Step};
use crate::element::Element;
use crate::gather::end_keys;

/// The longest recording that `record_caller` makes, in seconds.
const RECORDING_MAX_S: u64 = 1_800;

/// `<Record>`.
pub(crate) fn of_caller(verb: &Element<'_>, context: Context<'_>) -> Result<Step, Message> {
    read_defaults(verb);
    verb.parsed("recordingStatusCallbackMethod", |method| {
        method.eq_ignore_ascii_case("post").then_some(())
    });
    let transcribes = verb.flag("transcribe") == Some(true);
    let mut transcription_url = context.callback(verb, "transcribeCallback");
    if !transcribes && transcription_url.take().is_some() {
        verb.warn(message!("`transcribeCallback` has no effect without `transcribe`"));
    }
    let data = json!({
        "time_limit": verb.number("maxLength", 1..=RECORDING_MAX_S),
        "silence": verb.number("timeout", 0..=600),
        "terminators": end_keys(verb),
        "beep": verb.flag("playBeep"),
        "status_url": context.callback(verb, "recordingStatusCallback"),
        "transcribe": transcribes.then_some(true),
        "transcription_url": transcription_url,
        "req_format": "twiml",
        "api_key_id": context.api_key_id,
    });
    let step = Step::new("record_caller", data);
    // TwiML in a REST request has no URL to come back to.
    if context.url.is_none() && verb.filled("action").is_none() {
        return Ok(step);
    }
    let action = context.request(verb, verb.attribute("action").unwrap_or_default())?;
    Ok(step.before(action.with("after_hangup", true), Some("empty")))
}

/// fipple never trims, and reports only a finished recording.
fn read_defaults(element: &Element<'_>) {
    element.parsed("trim", |trim| (trim == "do-not-trim").then_some(()));
    element.parsed("recordingStatusCallbackEvent", |event| (event == "completed").then_some(()));
}

/// The settings of a pivot for an element's `recordingStatusCallback`.
fn callback(element: &Element<'_>, context: Context<'_>) -> Option<Value> {
    read_defaults(element);
    let method = element.method("recordingStatusCallbackMethod");
    Some(context.server(&context.callback(element, "recordingStatusCallback")?, method))
}

/// Records until the call ends. `source` is Twilio's name for what has asked for it.
pub(crate) fn until_hangup(source: &str, callback: Option<Value>) -> Step {
    Step::new("record_call", json!({ "pvt_twiml": { "source": source, "callback": callback } }))
}

/// `<Start><Recording>`.
pub(crate) fn of_call(noun: &Element<'_>, context: Context<'_>) -> Result<Step, Message> {
    let step = until_hangup("StartCallRecordingTwiML", callback(noun, context));
    noun.finish().map(|()| step)
}

/// The steps before and after a `<Dial>`, if this element has `record`: the verb or its conference.
pub(crate) fn around(element: &Element<'_>, context: Context<'_>) -> Option<[Step; 2]> {
    let callback = callback(element, context);
    let wanted = element.filled("record")?.to_ascii_lowercase();
    let from_answer = element.parsed("record", |_| match wanted.trim_end_matches("-dual") {
        "false" | "do-not-record" => Some(None),
        "true" | "record-from-answer" => Some(Some(true)),
        "record-from-ringing" | "record-from-start" => Some(Some(false)),
        _ => None,
    })??;
    if wanted.ends_with("-dual") {
        element.leave_out(message!("recordings have one channel, not two"));
    }
    // A conference is no bridge.
    let has_room = |node: roxmltree::Node<'_, '_>| node.has_tag_name("Conference");
    let terms = json!({
        "source": if element.name() == "Dial" { "DialVerb" } else { "Conference" },
        "for_verb": true,
        "from_answer": from_answer && !element.node().descendants().any(has_room),
        "callback": callback,
    });
    let start = Step::new("record_call", json!({ "pvt_twiml": terms }));
    Some([start, Step::new("record_call", json!({ "action": "stop", "pvt_twiml": {} }))])
}
