//! `record_greeting`: a phone of the account records a new media, which an admin can then choose
//! for a menu or an announcement.

use serde_json::json;

use super::Module;
use super::answer::answer;
use super::do_not_disturb::say;
use super::voicemail::{folder_of, make_folder, menu, record};
use crate::engine::{Move, Stored, Turn, states};
use crate::prompts::prompt;
use crate::schema::{Category, StepType, THEN};
use crate::time::{GREGORIAN_1970_S, local_time};

/// How long a greeting can be, in seconds. Callers do not listen for longer.
const GREETING_MAX_S: u64 = 120;

static RECORD_GREETING_STEP: StepType = StepType {
    name: "record_greeting",
    label: "Record a greeting",
    about: "Records a media document from one of the account's phones",
    category: Category::Talk,
    settings: &[],
    branches: THEN,
    keys: None,
};

states! {
    /// What the step has done last.
    pub(super) enum State {
        Arrived = "",
        Answered = "answered",
        Told = "told",
        /// The folder exists.
        Ready = "ready",
        Spoken = "spoken",
        /// The caller has chosen to save, hear or repeat the recording.
        Asked = "asked",
        Over = "over",
    }
}

pub(super) struct RecordGreeting;

impl Module for RecordGreeting {
    fn declaration(&self) -> &'static StepType {
        &RECORD_GREETING_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let phone = turn.calling_device();
        let greeting = phone.and_then(|phone| Greeting::new(turn, phone.name(), State::stored));
        greeting.and_then(|greeting| greeting.next(turn, turn.state()?)).unwrap_or_else(Move::next)
    }
}

/// A greeting that the caller records.
pub(super) struct Greeting<'a> {
    /// The ID of the new media.
    pub(super) media: String,
    name: &'a str,
    folder: String,
    /// How the step that records stores these states among its own.
    store: fn(State) -> String,
}

impl<'a> Greeting<'a> {
    /// None if the switch has no folder for it.
    pub(super) fn new(turn: &Turn<'_>, name: &'a str, store: fn(State) -> String) -> Option<Self> {
        let media = format!("greeting-{}-{}", turn.facts.call, turn.route.hops);
        Some(Self { media, name, folder: folder_of(turn, "greetings")?, store })
    }

    /// None at the end.
    pub(super) fn next(&self, turn: &Turn<'_>, state: State) -> Option<Move> {
        let file = format!("{}/{}.wav", self.folder, self.media);
        let done = self.store;
        let ask = |mut files: Vec<String>| {
            files.extend(prompt(turn, "vm-review_recording"));
            menu(files, &*done(State::Asked))
        };
        Some(match (state, turn.outcome.digits.as_str()) {
            (State::Arrived | State::Answered, _) => answer(turn, &*done(State::Answered))
                .unwrap_or_else(|| say(turn, "vm-record_greeting", &*done(State::Told))),
            (State::Told, _) => make_folder(self.folder.clone(), &*done(State::Ready)),
            (State::Ready, _) | (State::Asked, "3") => {
                Move::run(record(&file, GREETING_MAX_S), &*done(State::Spoken))
            }
            (State::Spoken, _) => ask(Vec::new()),
            (State::Asked, "2") => ask(vec![file]),
            (State::Asked, _) => {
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
                say(turn, "vm-recording_saved", &*done(State::Over))
                    .after_creating(&self.media, fields)
            }
            (State::Over, _) => return None,
        })
    }
}
