//! `record_greeting`: a phone of the account records a new media, which an admin can then choose
//! for a menu or an announcement.

use serde_json::json;

use super::Module;
use super::answer::answer;
use super::do_not_disturb::say;
use super::voicemail::{folder_of, make_folder, menu, record};
use crate::engine::{Move, Turn, text};
use crate::sound::prompt;
use crate::time::{GREGORIAN_1970_S, local_time};

/// How long a greeting can be, in seconds. Callers do not listen for longer.
const GREETING_MAX_S: u64 = 120;

pub(super) struct RecordGreeting;

impl Module for RecordGreeting {
    fn name(&self) -> &'static str {
        "record_greeting"
    }

    /// The memory is what was done last: `answered`, `told`, `ready`, `spoken`, `asked` and `over`.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let phone = turn.facts.device.as_deref().and_then(|device| turn.document(device));
        let Some((phone, folder)) = phone.zip(folder_of(turn, "greetings")) else {
            return Move::next();
        };
        let media = format!("greeting-{}-{}", turn.facts.call, turn.route.hops);
        let file = format!("{folder}/{media}.wav");
        let speak = || Move::run(record(&file, GREETING_MAX_S), "spoken");
        let ask = |mut files: Vec<String>| {
            files.extend(prompt(turn, "vm-review_recording"));
            menu(files, "asked")
        };
        match (turn.memory, turn.outcome.digits.as_str()) {
            ("" | "answered", _) => {
                answer(turn, "answered").unwrap_or_else(|| say(turn, "vm-record_greeting", "told"))
            }
            ("told", _) => make_folder(folder, "ready"),
            ("ready", _) | ("asked", "3") => speak(),
            ("spoken", _) => ask(Vec::new()),
            ("asked", "2") => ask(vec![file.clone()]),
            ("asked", _) => {
                let now_s = turn.facts.now_ms / 1_000 + GREGORIAN_1970_S;
                let time = local_time(now_s, &turn.program.account.timezone);
                let name: String = text(phone, "name").chars().take(64).collect();
                let fields = json!({
                    "pvt_type": "media",
                    "name": format!("{name}, {time}"),
                    "media_source": "recording",
                    "switch": turn.facts.switch,
                    "uncollected": turn.facts.switch,
                    "path": file,
                });
                say(turn, "vm-recording_saved", "over").after_creating(&media, fields)
            }
            _ => Move::next(),
        }
    }
}
