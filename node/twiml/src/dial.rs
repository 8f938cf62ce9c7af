//! `<Dial>` and its nouns.

use fipple_callflow::{BRIDGE_TIMEOUT_MAX_SECONDS, screening_branch};
use fipple_message::{Message, message};
use serde_json::json;

use crate::document::{Context, Step};
use crate::element::Element;
use crate::prompts::audio;
use crate::recording;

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
    let mut recording = recording::around(verb, context);
    let mut step = match &nouns[..] {
        [room] if room.name() == "Conference" => {
            // They mean nothing for a conference at Twilio either.
            _ = ["callerId", "timeout"].map(|name| verb.attribute(name));
            recording = recording::around(room, context).or(recording);
            conference(room, context)?
        }
        _ => numbers(verb, &nouns, context)?,
    };
    nouns.iter().try_for_each(Element::finish)?;
    if let Some(seconds) = verb.number("timeLimit", 1..=LONGEST_S) {
        step = step.with("time_limit", seconds);
    }
    if verb.flag("hangupOnStar") == Some(true) {
        step = step.with("end_on_star", true);
    }
    // `Answer` and the action read these.
    verb.flag("answerOnBridge");
    verb.attribute("method");
    let (mut steps, last) = match recording {
        Some([start, stop]) => (vec![start, step], stop),
        None => (Vec::new(), step),
    };
    steps.push(match verb.filled("action") {
        Some(url) => last.before(context.request(verb, url)?.with("after_hangup", true), None),
        None => last,
    });
    Ok(steps)
}

fn numbers(
    verb: &Element<'_>,
    nouns: &[Element<'_>],
    context: Context<'_>,
) -> Result<Step, Message> {
    let mut all = Vec::from_iter(Some(e164(&verb.text())).filter(|number| !number.is_empty()));
    let mut screenings = Vec::new();
    let mut unreachable = Vec::new();
    for noun in nouns {
        let number = match noun.name() {
            "Number" => Ok(e164(&noun.text())),
            "Sip" => sip_user(&noun.text(), context.realm),
            _ => Err(noun.unsupported()),
        };
        match number {
            Ok(number) => {
                screenings.push((screening_branch(all.len()), screening(noun, context)?));
                all.push(number);
            }
            Err(why) => unreachable.push(why),
        }
    }
    // The call can do without some of its parties.
    match unreachable.first() {
        Some(why) if all.is_empty() => return Err(why.clone()),
        _ => unreachable.into_iter().for_each(|why| verb.leave_out(why)),
    }
    if all.is_empty() || all.len() > NUMBERS_MAX || all.iter().any(String::is_empty) {
        return Err(verb.lacks("one to ten numbers"));
    }
    let data = json!({
        "to": all,
        "caller_id": verb.filled("callerId").map(e164),
        "timeout": verb.number("timeout", 1..=BRIDGE_TIMEOUT_MAX_SECONDS.into()),
    });
    let add = |step: Step, (name, steps)| step.with_branch(name, steps);
    Ok(screenings.into_iter().fold(Step::new("dial", data), add))
}

/// The steps for whoever answers, before the bridge.
fn screening(noun: &Element<'_>, context: Context<'_>) -> Result<Vec<Step>, Message> {
    let digits = noun.dtmf("sendDigits");
    let mut steps =
        Vec::from_iter(digits.map(|it| Step::new("send_dtmf", json!({ "digits": it }))));
    if let Some(url) = noun.filled("url") {
        // If the request fails, the party is bridged without an apology.
        let request = context.request(noun, url)?;
        steps.push(request.before(Step::new("noop", json!({})), None));
    }
    Ok(steps)
}

/// Twilio reads a long number as E.164 even without its plus. The account's dial plan reads others.
pub fn e164(number: &str) -> String {
    let is_long = (11..=15).contains(&number.len()) && number.bytes().all(|it| it.is_ascii_digit());
    if is_long && !number.starts_with('0') { format!("+{number}") } else { number.to_owned() }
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
