//! `<Say>`, `<Play>` and `<Pause>`.

use fipple_callflow::SPEECH_MAX;
use fipple_message::{Message, message};
use roxmltree::Node;
use serde_json::json;

use crate::document::{Context, Step};
use crate::element::{Element, short};
use crate::repeats::Repeat;
use crate::sid;
use crate::voices::Voice;

/// How often `loop="0"` plays, as at Twilio.
const LOOPS_MAX: u64 = 1_000;

/// The longest language tag, as in RFC 5646. Each step of a text has a copy.
const LANGUAGE_MAX_BYTES: usize = 35;

/// The longest pause, in seconds.
const PAUSE_MAX_S: u64 = 86_400;

/// The steps for a prompt; none if the element is another verb. Only in a `<Gather>` does a digit
/// stop them.
pub(crate) fn steps(
    element: &Element<'_>,
    context: Context<'_>,
    is_question: bool,
) -> Result<Option<Vec<Step>>, Message> {
    let mut bytes = 0;
    let mut first = None;
    let mut all = match element.name() {
        "Say" => {
            let parts = parts(element);
            bytes = parts.iter().map(String::len).sum();
            say(element, parts)
        }
        "Play" => {
            let digits = element.dtmf("digits");
            first = digits.map(|digits| Step::new("send_dtmf", json!({ "digits": digits })));
            let has_audio = element.filled("digits").is_none() || !element.text().is_empty();
            Vec::from_iter(has_audio.then(|| play(element, context)).transpose()?)
        }
        "Pause" => {
            let seconds = element.number("length", 0..=PAUSE_MAX_S).unwrap_or(1);
            return Ok(Some(vec![Step::new("sleep", json!({ "duration": seconds }))]));
        }
        _ => return Ok(None),
    };
    let loops = element.number("loop", 0..=LOOPS_MAX).unwrap_or(1);
    let steps = all.len();
    if loops != 1
        && let Some(mut last) = all.pop()
    {
        if steps == 1 {
            last = last.with("loop_count", if loops == 0 { LOOPS_MAX } else { loops });
        } else {
            let times = (loops > 0).then_some(loops as usize);
            last.repeat = Some(Repeat { steps, bytes, times, is_question });
        }
        all.push(last);
    }
    let whole = |step: Step| if is_question { step } else { step.with("terminators", json!([])) };
    Ok(Some(first.into_iter().chain(all.into_iter().map(whole)).collect()))
}

/// An element's `language`.
pub(crate) fn language<'a>(element: &Element<'a>) -> Option<&'a str> {
    element.parsed("language", |tag| (tag.len() <= LANGUAGE_MAX_BYTES).then_some(tag))
}

fn say(element: &Element<'_>, parts: Vec<String>) -> Vec<Step> {
    let named = Voice::named(element.filled("voice").unwrap_or_default());
    let voice = named.is_male.then_some("male");
    let language = language(element).or(named.language.filter(|it| it.len() <= LANGUAGE_MAX_BYTES));
    let step =
        |text| Step::new("tts", json!({ "text": text, "voice": voice, "language": language }));
    parts.into_iter().map(step).collect()
}

/// Adds the text in SSML. No engine gets the markup.
fn spoken(say: &Element<'_>, node: Node<'_, '_>, text: &mut String) {
    let is_spelled = |kind| ["characters", "digits", "spell-out", "telephone"].contains(&kind);
    for child in node.children() {
        match (child.tag_name().name(), child.attribute("alias")) {
            _ if child.is_text() => text.push_str(child.text().unwrap_or_default()),
            _ if !child.is_element() => {}
            ("sub", Some(alias)) => text.push_str(alias),
            ("say-as", _) if child.attribute("interpret-as").is_some_and(is_spelled) => {
                let signs = child.text().unwrap_or_default().chars();
                text.extend(signs.filter(|it| it.is_alphanumeric()).flat_map(|it| [' ', it, ' ']));
            }
            ("break" | "p" | "s", _) => {
                spoken(say, child, text);
                let is_open = text.trim_end().ends_with(char::is_alphanumeric);
                text.push_str(if is_open { ". " } else { " " });
            }
            (name, _) => {
                let tag = format!("<{}>", short(name));
                say.warn(message!("`{0}` is unknown here, and has no effect", tag));
                spoken(say, child, text);
            }
        }
    }
}

/// Divides a text into parts that one step can say, at the end of a sentence if there is one.
fn parts(say: &Element<'_>) -> Vec<String> {
    let mut text = String::new();
    spoken(say, say.node(), &mut text);
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    let (mut rest, mut parts) = (text.as_str(), Vec::new());
    while let Some((limit, _)) = rest.char_indices().nth(SPEECH_MAX) {
        let head = &rest[..limit];
        let sentence = [". ", "! ", "? "].iter().filter_map(|end| head.rfind(end)).max();
        let end = sentence.or_else(|| head.rfind(' ')).map_or(limit, |at| at + 1);
        parts.push(rest[..end].trim().to_owned());
        rest = rest[end..].trim_start();
    }
    parts.push(rest.to_owned());
    parts.retain(|part| part.contains(char::is_alphanumeric));
    parts
}

fn play(element: &Element<'_>, context: Context<'_>) -> Result<Step, Message> {
    let written = element.text();
    if written.is_empty() {
        return Err(element.lacks("an HTTP or HTTPS URL"));
    }
    Ok(Step::new("play", json!({ "id": audio(element, context, &written)? })))
}

/// The URL of audio, or the ID of one of the account's own recordings. That needs a login, and may
/// still be on the switch.
pub(crate) fn audio(
    element: &Element<'_>,
    context: Context<'_>,
    written: &str,
) -> Result<String, Message> {
    let url = context.resolve(element, written)?;
    let folder = format!("/Accounts/{}/Recordings/", sid::of_account(context.account));
    let file = url.path().split_once(&folder).map(|(_, file)| file);
    let own = file.and_then(|it| sid::recording_of(it.split('.').next()?));
    Ok(own.unwrap_or_else(|| url.into()))
}
