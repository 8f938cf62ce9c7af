//! The steps for each verb.

use fipple_callflow::{DIGITS_MAX, DIGITS_TIMEOUT_MAX_MS, is_stream_url, stream_wish};
use fipple_message::{Message, message};
use fipple_model::Fields;
use serde_json::json;

use crate::document::{Context, Step};
use crate::element::Element;
use crate::{dial, prompts};

/// The longest recording that `record_caller` makes, in seconds.
const RECORDING_MAX_S: u64 = 1_800;

/// The steps for a child of `<Response>`.
pub(crate) fn steps(
    verb: &Element<'_>,
    context: Context<'_>,
    is_first: bool,
) -> Result<Vec<Step>, Message> {
    let steps = match verb.name() {
        "Gather" => gather(verb, context)?,
        "Record" => vec![record(verb, context)?],
        "Dial" => dial::steps(verb, context)?,
        "Connect" | "Start" => vec![stream(verb, context)?],
        "Redirect" => vec![context.request(verb, &verb.text())?],
        "Reject" => {
            let read =
                |reason| [("busy", 486), ("rejected", 603)].into_iter().find(|it| it.0 == reason);
            let code = verb.parsed("reason", read).map_or(603, |(_, code)| code);
            vec![Step::new("response", json!({ "code": code })).last()]
        }
        // Only <Reject> refuses a call. A carrier would try a refused one again.
        "Hangup" => {
            let answer = is_first.then(|| Step::new("answer", json!({})));
            answer.into_iter().chain([Step::new("hangup", json!({})).last()]).collect()
        }
        _ => prompts::steps(verb, context, false)?.ok_or_else(|| verb.unsupported())?,
    };
    let has_children = ["Connect", "Dial", "Gather", "Say", "Start"].contains(&verb.name());
    match verb.children().next().filter(|_| !has_children) {
        Some(child) => Err(child.unsupported()),
        None => verb.finish().map(|()| steps),
    }
}

fn gather(verb: &Element<'_>, context: Context<'_>) -> Result<Vec<Step>, Message> {
    let mut steps = Vec::new();
    for prompt in verb.children() {
        steps.extend(prompts::steps(&prompt, context, true)?.ok_or_else(|| prompt.unsupported())?);
        prompt.finish()?;
    }
    let most = u64::from(DIGITS_MAX) - 1;
    let longest_s = u64::from(DIGITS_TIMEOUT_MAX_MS) / 1_000;
    let wait_ms = 1_000 * verb.number("timeout", 1..=longest_s).unwrap_or(5);
    let keys = end_keys(verb);
    let data = json!({
        "max_digits": verb.number("numDigits", 1..=most).unwrap_or(most),
        "timeout": wait_ms,
        "interdigit_timeout": wait_ms,
        "any_digit": keys.as_ref().is_some_and(Vec::is_empty).then_some(true),
        "terminators": keys,
    });
    let action = context.request(verb, verb.attribute("action").unwrap_or_default())?;
    let otherwise = (verb.flag("actionOnEmptyResult") != Some(true)).then_some("timeout");
    steps.push(Step::new("collect_dtmf", data).before(action, otherwise));
    Ok(steps)
}

/// The digits of `finishOnKey`, which can be empty.
fn end_keys(verb: &Element<'_>) -> Option<Vec<String>> {
    let is_key = |key: char| key.is_ascii_digit() || "*#".contains(key);
    let read =
        |keys: &str| keys.chars().all(is_key).then(|| keys.chars().map(String::from).collect());
    match verb.attribute("finishOnKey")? {
        "" => Some(Vec::new()),
        _ => verb.parsed("finishOnKey", read),
    }
}

fn record(verb: &Element<'_>, context: Context<'_>) -> Result<Step, Message> {
    let status = verb.filled("recordingStatusCallback").map(|url| context.resolve(verb, url));
    // fipple never trims.
    verb.parsed("trim", |trim| (trim == "do-not-trim").then_some(()));
    verb.parsed("recordingStatusCallbackMethod", |it| {
        it.eq_ignore_ascii_case("post").then_some(())
    });
    verb.parsed("recordingStatusCallbackEvent", |event| (event == "completed").then_some(()));
    let data = json!({
        "time_limit": verb.number("maxLength", 1..=RECORDING_MAX_S),
        "silence": verb.number("timeout", 0..=600),
        "terminators": end_keys(verb),
        "beep": verb.flag("playBeep"),
        "status_url": status.transpose()?.map(String::from),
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

/// `<Connect>` lets the caller talk to an application, and `<Start>` lets one listen.
fn stream(verb: &Element<'_>, context: Context<'_>) -> Result<Step, Message> {
    let (listens, mut nouns) = (verb.name() == "Start", verb.children());
    let noun = nouns.next().ok_or_else(|| verb.lacks("a <Stream>"))?;
    if let Some(other) = nouns.next() {
        return Err(other.unsupported());
    } else if noun.name() != "Stream" {
        return Err(noun.unsupported());
    }
    let url = noun.filled("url").filter(|url| is_stream_url(url));
    let url = url.ok_or_else(|| noun.lacks("a WebSocket URL"))?;
    let mut parameters = Fields::new();
    for parameter in noun.children() {
        if parameter.name() != "Parameter" {
            return Err(parameter.unsupported());
        }
        let [name, value] = ["name", "value"].map(|it| parameter.attribute(it).unwrap_or_default());
        parameters.insert(name.to_owned(), value.into());
        parameter.finish()?;
    }
    let track = noun.parsed("track", |track| match track {
        "inbound_track" => Some("inbound"),
        "outbound_track" if listens => Some("outbound"),
        "both_tracks" if listens => Some("both"),
        _ => None,
    });
    // Only <Stop> would use it.
    noun.attribute("name");
    noun.finish()?;
    let data = json!({
        "url": url,
        "parameters": parameters,
        "api_key_id": context.api_key_id,
        "track": listens.then_some(track.unwrap_or("inbound")),
    });
    if data.as_object().is_none_or(|data| stream_wish(data, listens, ("", "")).is_err()) {
        return Err(message!("the parameters of a <Stream> can have up to 1,000 bytes"));
    }
    let step = Step::new(if listens { "listen" } else { "stream" }, data);
    Ok(match verb.filled("action").filter(|_| !listens) {
        Some(action) => step.before(context.request(verb, action)?, None),
        None => step,
    })
}
