//! The steps for each verb.

use fipple_callflow::{is_stream_url, stream_wish};
use fipple_message::{Message, message};
use fipple_model::Fields;
use serde_json::json;

use crate::document::{Context, Step};
use crate::element::Element;
use crate::{dial, gather, prompts, recording};

/// Verbs that only accompany a call, so that it can continue without them.
const SIDE_VERBS: [&str; 3] = ["Message", "Sms", "Stop"];

/// The steps for a child of `<Response>`.
pub(crate) fn steps(verb: &Element<'_>, context: Context<'_>) -> Result<Vec<Step>, Message> {
    let steps = match verb.name() {
        "Gather" => gather::steps(verb, context)?,
        "Record" => vec![recording::of_caller(verb, context)?],
        "Dial" => dial::steps(verb, context)?,
        "Connect" => vec![connect(verb, context)?],
        "Start" => start(verb, context),
        "Redirect" => vec![context.request(verb, &verb.text())?],
        "Reject" => {
            let read =
                |reason| [("busy", 486), ("rejected", 603)].into_iter().find(|it| it.0 == reason);
            let code = verb.parsed("reason", read).map_or(603, |(_, code)| code);
            vec![Step::new("response", json!({ "code": code })).last()]
        }
        "Hangup" => vec![Step::new("hangup", json!({})).last()],
        name if SIDE_VERBS.contains(&name) => {
            verb.leave_out(verb.unsupported());
            return Ok(Vec::new());
        }
        _ => prompts::steps(verb, context, false)?.ok_or_else(|| verb.unsupported())?,
    };
    let has_children = ["Connect", "Dial", "Gather", "Say", "Start"].contains(&verb.name());
    if let Some(child) = verb.children().next().filter(|_| !has_children) {
        child.leave_out(child.unsupported());
    }
    verb.finish().map(|()| steps)
}

/// `<Connect>` lets the caller talk to an application.
fn connect(verb: &Element<'_>, context: Context<'_>) -> Result<Step, Message> {
    let mut nouns = verb.children();
    let noun = nouns.next().ok_or_else(|| verb.lacks("a <Stream>"))?;
    if let Some(other) = nouns.next() {
        return Err(other.unsupported());
    }
    let step = stream(&noun, context, false)?;
    Ok(match verb.filled("action") {
        Some(action) => step.before(context.request(verb, action)?, None),
        None => step,
    })
}

/// Whatever `<Start>` begins runs beside the call, which can do without it.
fn start(verb: &Element<'_>, context: Context<'_>) -> Vec<Step> {
    let step = |noun: Element<'_>| {
        let step = match noun.name() {
            "Recording" => recording::of_call(&noun, context),
            _ => stream(&noun, context, true),
        };
        step.map_err(|why| noun.leave_out(why)).ok()
    };
    verb.children().filter_map(step).collect()
}

fn stream(noun: &Element<'_>, context: Context<'_>, listens: bool) -> Result<Step, Message> {
    if noun.name() != "Stream" {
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
    Ok(Step::new(if listens { "listen" } else { "stream" }, data))
}
