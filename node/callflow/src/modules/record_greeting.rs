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

    fn next(&self, turn: &Turn<'_>) -> Move {
        let phone = turn.facts.device.as_deref().and_then(|device| turn.document(device));
        let greeting = phone.and_then(|phone| Greeting::new(turn, text(phone, "name"), ""));
        greeting.and_then(|greeting| greeting.next(turn, turn.memory)).unwrap_or_else(Move::next)
    }
}

/// A greeting that the caller records.
pub(super) struct Greeting<'a> {
    /// The ID of the new media.
    pub(super) media: String,
    name: &'a str,
    folder: String,
    /// How the memory of the step begins meanwhile.
    prefix: &'a str,
}

impl<'a> Greeting<'a> {
    /// None if the switch has no folder for it.
    pub(super) fn new(turn: &Turn<'_>, name: &'a str, prefix: &'a str) -> Option<Self> {
        let media = format!("greeting-{}-{}", turn.facts.call, turn.route.hops);
        Some(Self { media, name, folder: folder_of(turn, "greetings")?, prefix })
    }

    /// The memory is what was done last: `answered`, `told`, `ready`, `spoken`, `asked` and `over`.
    /// None at the end.
    pub(super) fn next(&self, turn: &Turn<'_>, memory: &str) -> Option<Move> {
        let file = format!("{}/{}.wav", self.folder, self.media);
        let done = |what: &str| format!("{}{what}", self.prefix);
        let ask = |mut files: Vec<String>| {
            files.extend(prompt(turn, "vm-review_recording"));
            menu(files, done("asked"))
        };
        Some(match (memory, turn.outcome.digits.as_str()) {
            ("" | "answered", _) => answer(turn, &done("answered"))
                .unwrap_or_else(|| say(turn, "vm-record_greeting", &done("told"))),
            ("told", _) => make_folder(self.folder.clone(), done("ready")),
            ("ready", _) | ("asked", "3") => {
                Move::run(record(&file, GREETING_MAX_S), done("spoken"))
            }
            ("spoken", _) => ask(Vec::new()),
            ("asked", "2") => ask(vec![file]),
            ("asked", _) => {
                let now_s = turn.facts.now_ms / 1_000 + GREGORIAN_1970_S;
                let time = local_time(now_s, &turn.program.account.timezone);
                let name: String = self.name.chars().take(64).collect();
                let fields = json!({
                    "pvt_type": "media",
                    "name": format!("{name}, {time}"),
                    "media_source": "recording",
                    "switch": turn.facts.switch,
                    "uncollected": turn.facts.switch,
                    "path": file,
                });
                say(turn, "vm-recording_saved", &done("over")).after_creating(&self.media, fields)
            }
            _ => return None,
        })
    }
}
