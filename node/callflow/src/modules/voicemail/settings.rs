//! What the owner of a mailbox can change by phone: greetings, the name and the PIN.
//!
//! The memory is a word and the mailbox: `menu MAILBOX TIMES`; for a recording `told`, `ready`,
//! `spoken` and `recorded` with `MAILBOX WHICH`, and the step that it has its name from;
//! `pin MAILBOX` and `again MAILBOX PIN` for a new PIN.

use serde_json::{Value, json};

use super::super::do_not_disturb::say;
use super::{DONE, TRIES, ask_for_number, folder_of, listen, mailbox, make_folder, record};
use crate::engine::{Application, Move, Turn};
use crate::sound::{playlist, prompt};

/// How long a greeting can be, in seconds: callers wait for the beep.
const GREETING_MAX_S: u64 = 120;

/// The shortest PIN, in digits, as in the account API.
const PIN_MIN: usize = 4;

pub(super) fn menu(turn: &Turn<'_>, mailbox: &str, mut files: Vec<String>, times: u64) -> Move {
    files.extend(prompt(turn, "vm-settings_menu"));
    super::menu(files, format!("settings menu {mailbox} {times}"))
}

pub(super) fn next(turn: &Turn<'_>, words: &[&str]) -> Option<Move> {
    let id = words.get(1)?;
    mailbox(turn, id)?;
    let digits = turn.outcome.digits.as_str();
    let step = turn.facts.step;
    let next = match words {
        ["menu", _, times] => return choose(turn, id, times.parse().unwrap_or(TRIES)),
        ["told", _, which] => {
            make_folder(folder_of(turn, id)?, format!("settings ready {id} {which} {}", step + 1))
        }
        ["ready", _, which, name] => speak(turn, id, which, name)?,
        ["spoken", _, which, name] => review(turn, Vec::new(), id, which, name),
        ["recorded", _, which, name] => match digits {
            "2" => review(turn, vec![file(turn, id, name)?], id, which, name),
            "3" => speak(turn, id, which, name)?,
            _ => {
                let media = format!("greeting-{}-{name}", turn.facts.call);
                let fields = json!({
                    "pvt_type": "media",
                    "name": format!("Mailbox greeting: {which}"),
                    "media_source": "recording",
                    "switch": turn.facts.switch,
                    "uncollected": turn.facts.switch,
                    "path": file(turn, id, name)?,
                });
                menu(turn, id, prompt(turn, "vm-recording_saved"), 1)
                    .after_writing(id, json!({ "media": { *which: media } }))
                    .after_creating(&media, fields)
            }
        },
        ["pin", _] if digits.is_empty() => menu(turn, id, Vec::new(), 1),
        ["pin", _] if digits.len() < PIN_MIN => menu(turn, id, prompt(turn, "vm-pin_too_short"), 1),
        ["pin", _] => {
            ask_for_number(prompt(turn, "vm-enter_pass"), format!("settings again {id} {digits}"))
        }
        ["again", _, pin] if *pin == digits => menu(turn, id, prompt(turn, "vm-pin_changed"), 1)
            // An attacker has to start over, and the owner can open it from anywhere again.
            .after_writing(id, json!({ "pin": digits, "wrong_pins": null, "locked_until": null })),
        ["again", ..] => menu(turn, id, prompt(turn, "vm-pin_invalid"), 1),
        _ => return None,
    };
    Some(next)
}

fn choose(turn: &Turn<'_>, id: &str, times: u64) -> Option<Move> {
    let tell = |words, which| {
        let application = Application::new("playback", playlist(&prompt(turn, words)));
        let application = application.with("playback_terminators", "any");
        Some(Move::run(application, format!("settings told {id} {which}")))
    };
    match turn.outcome.digits.as_str() {
        "1" => tell("vm-record_greeting", "unavailable"),
        "2" => tell("vm-record_name", "name"),
        "3" => Some(ask_for_number(prompt(turn, "vm-enter_new_pin"), format!("settings pin {id}"))),
        "4" => tell("vm-record_greeting", "busy"),
        "5" => tell("vm-record_greeting", "temporary_unavailable"),
        "6" => {
            let removed = json!({ "media": { "temporary_unavailable": Value::Null } });
            Some(menu(turn, id, prompt(turn, "vm-deleted_greeting"), 1).after_writing(id, removed))
        }
        "0" | "#" | "*" => Some(listen::main_menu(turn, id, Vec::new(), 1)),
        _ if times >= TRIES => Some(say(turn, "vm-goodbye", DONE)),
        "" => Some(menu(turn, id, Vec::new(), times + 1)),
        _ => Some(menu(turn, id, prompt(turn, "menu-invalid_entry"), times + 1)),
    }
}

fn file(turn: &Turn<'_>, id: &str, name: &str) -> Option<String> {
    Some(format!("{}/greeting-{}-{name}.wav", folder_of(turn, id)?, turn.facts.call))
}

fn speak(turn: &Turn<'_>, id: &str, which: &str, name: &str) -> Option<Move> {
    let application = record(&file(turn, id, name)?, GREETING_MAX_S);
    Some(Move::run(application, format!("settings spoken {id} {which} {name}")))
}

fn review(turn: &Turn<'_>, mut files: Vec<String>, id: &str, which: &str, name: &str) -> Move {
    files.extend(prompt(turn, "vm-review_recording"));
    super::menu(files, format!("settings recorded {id} {which} {name}"))
}
