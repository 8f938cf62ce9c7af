//! Reads the steps in a server's response.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_callflow::application::{Report, Request};
use fipple_callflow::schema::check::flow_findings;
use fipple_model::{Fields, Step};
use fipple_twiml::{Context, Translation, translate};
use serde_json::Value;
use url::Url;

/// The modules that send requests, and their settings with URLs.
const REQUESTING: [&str; 2] = ["pivot", "record_caller"];
const URLS: [&str; 3] = ["voice_url", "status_url", "transcription_url"];

/// The longest URL that others may be relative to: twice as long as a step may have. Each relative
/// URL becomes a copy of it.
const BASE_MAX_BYTES: usize = 4_096;

/// The first step, and the mistakes in all. An empty response has no step, and ends the call.
pub(super) fn read(
    body: &[u8],
    account: &str,
    request: &Request,
) -> Result<(Fields, Vec<(String, Message)>), Message> {
    // PHP sends the byte order mark of a script that was saved on Windows.
    let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body).trim_ascii();
    let url = base(request);
    if body.is_empty() {
        return Ok(Default::default());
    } else if request.is_twiml {
        let context = context(account, request, url.as_ref());
        let Translation { first, warnings } = translate(&text(body), context)?;
        return Ok((first, warnings));
    }
    let mut step = first_step(body)?;
    hand_down(&mut step, url.as_ref(), &request.api_key_id);
    let found = if step.is_empty() { Vec::new() } else { flow_findings(&step) };
    Ok((step, found.into_iter().map(|it| (it.path, it.message)).collect()))
}

/// What the URLs in a response are relative to.
pub(super) fn base(request: &Request) -> Option<Url> {
    Url::parse(&request.uri).ok().filter(|url| url.as_str().len() <= BASE_MAX_BYTES)
}

pub(super) fn context<'a>(
    account: &'a str,
    request: &'a Request,
    url: Option<&'a Url>,
) -> Context<'a> {
    let Request { fields, api_key_id, cookies, .. } = request;
    Context { url, account, realm: Report(fields).realm(), api_key_id, cookies }
}

/// What is not UTF-8 comes from an old server, in Latin-1.
pub(super) fn text(body: &[u8]) -> String {
    let latin = |_| encoding_rs::WINDOWS_1252.decode(body).0.into_owned();
    str::from_utf8(body).map_or_else(latin, str::to_owned)
}

fn first_step(body: &[u8]) -> Result<Fields, Message> {
    if body.starts_with(b"<") {
        return Err(message!("the answer is not a callflow in JSON: for TwiML, set `req_format`"));
    }
    let step: Fields = serde_json::from_slice(body)
        .map_err(|error| message!("the answer is not a callflow in JSON: {0}", error))?;
    if step.is_empty() || !Step(&step).module().is_empty() {
        return Ok(step);
    }
    Err(message!("the answer has no `module`"))
}

/// Gives the requests among some steps the key of the one before them, and makes their URLs
/// absolute.
pub fn hand_down(step: &mut Fields, base: Option<&Url>, api_key_id: &str) {
    let is_requesting = REQUESTING.contains(&Step(step).module());
    if let Some(Value::Object(data)) = step.get_mut("data").filter(|_| is_requesting) {
        for (_, url) in data.iter_mut().filter(|(name, _)| URLS.contains(&name.as_str())) {
            let relative = url.as_str().filter(|url| !url.is_empty() && Url::parse(url).is_err());
            if let Some(whole) = relative.and_then(|relative| base?.join(relative).ok()) {
                *url = whole.as_str().into();
            }
        }
        if !api_key_id.is_empty() {
            data.entry("api_key_id").or_insert(api_key_id.into());
        }
    }
    let children = step.get_mut("children").and_then(Value::as_object_mut);
    for child in children.into_iter().flat_map(Fields::values_mut).filter_map(Value::as_object_mut)
    {
        hand_down(child, base, api_key_id);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn step(body: &str) -> Result<Value, String> {
        let (uri, api_key_id) = ("https://a.example/ivr/start".into(), "key".into());
        let request = Request { uri, api_key_id, ..Request::default() };
        read(body.as_bytes(), "a", &request).map(|(step, _)| step.into()).map_err(|why| why.value)
    }

    #[test]
    fn an_answer_is_a_step_or_nothing() {
        assert_eq!(step("\u{feff}\n{\"module\":\"tts\"}").unwrap()["module"], "tts");
        assert_eq!(step(" \n"), Ok(json!({})));
        for (body, why) in [("<Response/>", "TwiML"), ("[]", "JSON"), (r#"{"a":1}"#, "module")] {
            assert!(step(body).unwrap_err().contains(why), "{body}");
        }
    }

    #[test]
    fn a_huge_url_is_not_copied_into_each_step() {
        let uri = format!("https://a.example/{}/", "x".repeat(60_000));
        let request = Request { uri, ..Request::default() };
        let body = br#"{"module":"pivot","data":{"voice_url":"next"}}"#;
        let (step, warnings) = read(body, "a", &request).unwrap();
        assert_eq!(step["data"]["voice_url"], "next");
        assert_eq!(warnings[0].0, "data.voice_url");
    }

    #[test]
    fn a_later_pivot_is_relative_to_the_request_and_has_its_key() {
        let pivot = json!({ "module": "pivot", "data": { "voice_url": "order?n=1" } });
        let flow = step(&json!({ "module": "answer", "children": { "_": pivot } }).to_string());
        let data = json!({ "voice_url": "https://a.example/ivr/order?n=1", "api_key_id": "key" });
        assert_eq!(flow.unwrap()["children"]["_"]["data"], data);
    }
}
