//! What the owner of a mailbox can change by phone: greetings, the name and the PIN.

use fipple_model::Greeting;
use serde_json::{Value, json};

use super::super::do_not_disturb::say;
use super::State::Done;
use super::{TRIES, ask_for_number, check, folder_of, listen, mailbox, make_folder, record};
use crate::engine::{Move, Turn, states};
use crate::prompts::prompt;

/// How long a greeting can be, in seconds: callers wait for the beep.
const GREETING_MAX_S: u64 = 120;

/// The shortest PIN, in digits, as in the account API.
const PIN_MIN: usize = 4;

states! {
    /// What the step has done last.
    enum State<'a> {
        Menu(mailbox: &'a str, times: u64) = "settings menu ",
        Told(mailbox: &'a str, which: Greeting) = "settings told ",
        /// The folder exists. The step names the file.
        Ready(mailbox: &'a str, which: Greeting, step: u64) = "settings ready ",
        Spoken(mailbox: &'a str, which: Greeting, step: u64) = "settings spoken ",
        /// The owner has chosen what to do with the recording.
        Reviewed(mailbox: &'a str, which: Greeting, step: u64) = "settings recorded ",
        AskedPin(mailbox: &'a str) = "settings pin ",
        AskedAgain(mailbox: &'a str, pin: &'a str) = "settings again ",
    }
}

pub(super) fn menu(turn: &Turn<'_>, mailbox: &str, mut files: Vec<String>, times: u64) -> Move {
    files.extend(prompt(turn, "vm-settings_menu"));
    super::menu(files, State::Menu(mailbox, times))
}

pub(super) fn next(turn: &Turn<'_>) -> Option<Move> {
    let state = turn.state()?;
    let (State::Menu(id, _)
    | State::Told(id, _)
    | State::Ready(id, ..)
    | State::Spoken(id, ..)
    | State::Reviewed(id, ..)
    | State::AskedPin(id)
    | State::AskedAgain(id, _)) = state;
    mailbox(turn, id)?;
    let digits = turn.outcome.digits.as_str();
    let step = u64::from(turn.facts.step);
    let next = match state {
        State::Menu(_, times) => return choose(turn, id, times),
        State::Told(_, which) => {
            make_folder(folder_of(turn, id)?, State::Ready(id, which, step + 1))
        }
        State::Ready(_, which, name) => speak(turn, id, which, name)?,
        State::Spoken(_, which, name) => review(turn, Vec::new(), id, which, name),
        State::Reviewed(_, which, name) => match digits {
            "2" => review(turn, vec![file(turn, id, name)?], id, which, name),
            "3" => speak(turn, id, which, name)?,
            _ => {
                let media = format!("greeting-{}-{name}", turn.facts.call);
                let fields = json!({
                    "pvt_type": "media",
                    "name": format!("Mailbox greeting: {}", which.word()),
                    "media_source": "recording",
                    "switch": turn.facts.switch,
                    "uncollected": turn.facts.switch,
                    "path": file(turn, id, name)?,
                });
                menu(turn, id, prompt(turn, "vm-recording_saved"), 1)
                    .after_writing(id, json!({ "media": { which.word(): media } }))
                    .after_creating(&media, fields)
            }
        },
        State::AskedPin(_) if digits.is_empty() => menu(turn, id, Vec::new(), 1),
        State::AskedPin(_) if digits.len() < PIN_MIN => {
            menu(turn, id, prompt(turn, "vm-pin_too_short"), 1)
        }
        State::AskedPin(_) => {
            ask_for_number(prompt(turn, "vm-enter_pass"), State::AskedAgain(id, digits))
        }
        State::AskedAgain(_, pin) if pin == digits => {
            menu(turn, id, prompt(turn, "vm-pin_changed"), 1)
                // An attacker has to start over, and the owner can open it from anywhere again.
                .after_writing(
                    id,
                    json!({ "pin": digits, "wrong_pins": null, "locked_until": null }),
                )
        }
        State::AskedAgain(..) => menu(turn, id, prompt(turn, "vm-pin_invalid"), 1),
    };
    Some(next)
}

fn choose(turn: &Turn<'_>, id: &str, times: u64) -> Option<Move> {
    let tell = |words, which| Some(say(turn, words, State::Told(id, which)));
    let opened = mailbox(turn, id)?;
    // With a PIN of their own choice, a member could let others in, or outlast their membership.
    let reserved = if opened.owner_id().is_some() { "1"..="6" } else { "3"..="3" };
    match turn.outcome.digits.as_str() {
        digit if reserved.contains(&digit) && check::is_member(turn, opened) => {
            Some(menu(turn, id, prompt(turn, "vm-no_access"), 1))
        }
        "1" => tell("vm-record_greeting", Greeting::Unavailable),
        "2" => tell("vm-record_name", Greeting::Name),
        "3" => Some(ask_for_number(prompt(turn, "vm-enter_new_pin"), State::AskedPin(id))),
        "4" => tell("vm-record_greeting", Greeting::Busy),
        "5" => tell("vm-record_greeting", Greeting::Temporary),
        "6" => {
            let removed = json!({ "media": { "temporary_unavailable": Value::Null } });
            Some(menu(turn, id, prompt(turn, "vm-deleted_greeting"), 1).after_writing(id, removed))
        }
        "0" | "#" | "*" => Some(listen::main_menu(turn, id, Vec::new(), 1)),
        _ if times >= TRIES => Some(say(turn, "vm-goodbye", Done)),
        "" => Some(menu(turn, id, Vec::new(), times + 1)),
        _ => Some(menu(turn, id, prompt(turn, "menu-invalid_entry"), times + 1)),
    }
}

fn file(turn: &Turn<'_>, id: &str, name: u64) -> Option<String> {
    Some(format!("{}/greeting-{}-{name}.wav", folder_of(turn, id)?, turn.facts.call))
}

fn speak(turn: &Turn<'_>, id: &str, which: Greeting, name: u64) -> Option<Move> {
    let application = record(&file(turn, id, name)?, GREETING_MAX_S);
    Some(Move::run(application, State::Spoken(id, which, name)))
}

fn review(turn: &Turn<'_>, mut files: Vec<String>, id: &str, which: Greeting, name: u64) -> Move {
    files.extend(prompt(turn, "vm-review_recording"));
    super::menu(files, State::Reviewed(id, which, name))
}
