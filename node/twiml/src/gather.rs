//! `<Gather>`.

use fipple_callflow::{DIGITS_MAX, DIGITS_TIMEOUT_MAX_MS};
use fipple_message::Message;
use serde_json::json;

use crate::document::{Context, Step};
use crate::element::Element;
use crate::prompts;

/// The silence that ends speech, in seconds: for `speechTimeout="auto"`, and at most.
const PAUSE_AUTO_S: u64 = 1;
const PAUSE_MAX_S: u64 = 60;

/// What `collect_dtmf` takes, in characters.
const HINTS_MAX: usize = 800;

/// What the caller can answer with.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Input {
    Digits,
    Speech,
    Both,
}

impl Input {
    fn read(words: &str) -> Option<Self> {
        let words = words.to_ascii_lowercase();
        let mut words = Vec::from_iter(words.split([' ', ',']).filter(|word| !word.is_empty()));
        words.sort_unstable();
        match words[..] {
            ["dtmf"] => Some(Self::Digits),
            ["speech"] => Some(Self::Speech),
            ["dtmf", "speech"] => Some(Self::Both),
            _ => None,
        }
    }
}

pub(crate) fn steps(verb: &Element<'_>, context: Context<'_>) -> Result<Vec<Step>, Message> {
    let input = verb.parsed("input", Input::read).unwrap_or(Input::Digits);
    let mut steps = Vec::new();
    for prompt in verb.children() {
        let own = prompts::steps(&prompt, context, input != Input::Speech)?;
        steps.extend(own.ok_or_else(|| prompt.unsupported())?);
        prompt.finish()?;
    }
    let most = u64::from(DIGITS_MAX) - 1;
    let longest_s = u64::from(DIGITS_TIMEOUT_MAX_MS) / 1_000;
    let wait_s = verb.number("timeout", 1..=longest_s).unwrap_or(5);
    let keys = end_keys(verb);
    let data = json!({
        "max_digits": verb.number("numDigits", 1..=most).unwrap_or(most),
        "timeout": 1_000 * wait_s,
        "interdigit_timeout": 1_000 * wait_s,
        "any_digit": keys.as_ref().is_some_and(Vec::is_empty).then_some(true),
        "terminators": keys,
    });
    let mut question = Step::new("collect_dtmf", data);
    if input == Input::Digits {
        // As at Twilio, these say nothing about digits.
        for name in ["hints", "language", "speechTimeout"] {
            verb.attribute(name);
        }
    } else {
        question = listening(question, verb, wait_s)
            .with("speech", if input == Input::Both { "also" } else { "only" });
    }
    let action = context.request(verb, verb.attribute("action").unwrap_or_default())?;
    let otherwise = (verb.flag("actionOnEmptyResult") != Some(true)).then_some("timeout");
    steps.push(question.before(action, otherwise));
    Ok(steps)
}

fn listening(question: Step, verb: &Element<'_>, wait_s: u64) -> Step {
    let pause_s = match verb.attribute("speechTimeout") {
        Some("auto") => PAUSE_AUTO_S,
        _ => verb.number("speechTimeout", 1..=PAUSE_MAX_S).unwrap_or(wait_s.min(PAUSE_MAX_S)),
    };
    let question = question
        .with("speech_timeout", pause_s)
        .with("language", prompts::language(verb).unwrap_or("en-US"));
    match verb.parsed("hints", |hints| (hints.chars().count() <= HINTS_MAX).then_some(hints)) {
        Some(hints) => question.with("hints", hints),
        None => question,
    }
}

/// The digits of `finishOnKey`, which can be empty.
pub(crate) fn end_keys(verb: &Element<'_>) -> Option<Vec<String>> {
    let is_key = |key: char| key.is_ascii_digit() || "*#".contains(key);
    let read =
        |keys: &str| keys.chars().all(is_key).then(|| keys.chars().map(String::from).collect());
    match verb.attribute("finishOnKey")? {
        "" => Some(Vec::new()),
        _ => verb.parsed("finishOnKey", read),
    }
}
