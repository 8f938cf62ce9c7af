//! `<Dial>` and its nouns.

use fipple_callflow::BRIDGE_TIMEOUT_MAX_SECONDS;
use fipple_message::{Message, message};
use serde_json::json;

use crate::document::{Context, Step};
use crate::element::Element;
use crate::prompts::audio;

/// How many numbers ring at once, as at Twilio.
const NUMBERS_MAX: usize = 10;

/// The longest conversation, in seconds.
const LONGEST_S: u64 = 86_400;

/// An application that has had its phones at Twilio names them there.
const TWILIO_DOMAINS: &str = ".twilio.com";

/// Twilio's samples get their hold music from this service, which sends TwiML.
const TWIMLETS: &str = "twimlets.com/";

pub(crate) fn steps(verb: &Element<'_>, context: Context<'_>) -> Result<Vec<Step>, Message> {
    let nouns = Vec::from_iter(verb.children());
    let answers = verb.flag("answerOnBridge") != Some(true);
    let step = match &nouns[..] {
        [room] if room.name() == "Conference" => {
            // They mean nothing for a conference at Twilio either.
            _ = ["callerId", "timeout"].map(|name| verb.attribute(name));
            conference(room, context)?
        }
        _ => numbers(verb, &nouns, context)?,
    };
    nouns.iter().try_for_each(Element::finish)?;
    let step = match verb.filled("action") {
        Some(url) => step.before(context.request(verb, url)?.with("after_hangup", true), None),
        None => step,
    };
    verb.attribute("method");
    Ok(answers.then(|| Step::new("answer", json!({}))).into_iter().chain([step]).collect())
}

fn numbers(
    verb: &Element<'_>,
    nouns: &[Element<'_>],
    context: Context<'_>,
) -> Result<Step, Message> {
    let mut all = Vec::from_iter(Some(verb.text()).filter(|number| !number.is_empty()));
    for noun in nouns {
        all.push(match noun.name() {
            "Number" => noun.text(),
            "Sip" => sip_user(&noun.text(), context.realm)?,
            _ => return Err(noun.unsupported()),
        });
    }
    if all.is_empty() || all.len() > NUMBERS_MAX || all.iter().any(String::is_empty) {
        return Err(verb.lacks("one to ten numbers"));
    }
    let data = json!({
        "to": all,
        "caller_id": verb.filled("callerId"),
        "timeout": verb.number("timeout", 1..=BRIDGE_TIMEOUT_MAX_SECONDS.into()),
        "time_limit": verb.number("timeLimit", 1..=LONGEST_S),
        "end_on_star": verb.flag("hangupOnStar"),
    });
    Ok(Step::new("dial", data))
}

/// The user in a SIP URI of the account. Any other server would bypass the outbound policy.
///
/// # Errors
/// If it names another server, or has headers.
pub fn sip_user(uri: &str, realm: &str) -> Result<String, Message> {
    let address = uri.strip_prefix("sip:").or_else(|| uri.strip_prefix("sips:"));
    let own = address.filter(|it| !it.contains('?')).and_then(|it| it.split_once('@'));
    let is_own = |(_, rest): &(&str, &str)| {
        let host = rest.split([':', ';']).next().unwrap_or_default().to_ascii_lowercase();
        host.eq_ignore_ascii_case(realm) || host.ends_with(TWILIO_DOMAINS)
    };
    let why = || message!("a SIP URI must be sip:USER@{0}, without headers", realm);
    own.filter(is_own).map(|(user, _)| user.to_owned()).ok_or_else(why)
}

fn conference(noun: &Element<'_>, context: Context<'_>) -> Result<Step, Message> {
    let name = Some(noun.text()).filter(|name| !name.is_empty());
    let music = match noun.attribute("waitUrl") {
        Some("") => Some("silence_stream://1000".to_owned()),
        Some(url) if !url.contains(TWIMLETS) => Some(audio(noun, context, url)?),
        _ => None,
    };
    noun.attribute("waitMethod");
    let data = json!({
        "name": name.ok_or_else(|| noun.lacks("a name"))?,
        "wait_for_moderator": true,
        "moderator": noun.flag("startConferenceOnEnter").unwrap_or(true),
        "end_on_exit": noun.flag("endConferenceOnExit"),
        "join_muted": noun.flag("muted"),
        "beep": noun.flag("beep"),
        "max_participants": noun.number("maxParticipants", 2..=10_000),
        "wait_media": music,
    });
    Ok(Step::new("conference", data))
}
