//! `voicemail`: takes a message, or plays the messages of a mailbox.
//!
//! Each file below has its own states, which are stored with its name in front.

mod check;
pub(super) mod compose;
mod forward;
mod listen;
mod settings;

use fipple_model::{Greeting, Mailbox, is_media_id, words};

use super::Module;
use super::collect_dtmf::Question;
use super::transfer::capture;
use crate::engine::{Application, Move, Stored, Turn, Wanted, states};
use crate::schema::{Category, Preset, StepType, THEN, Unit, id_of, ignored, integer, word};
use crate::sound::{folder, question, sound};
use crate::text::is_plain;

/// A channel variable for each message: this name and the step, with the path of the sound. Call
/// records keep it, so the message is found even if the caller hangs up.
pub const MESSAGE: &str = "fipple_message_";

/// What counts as silence, and how many seconds of it end a recording: FreeSWITCH's own voicemail
/// has the same threshold.
const SILENCE_LEVEL: u32 = 200;
const SILENCE_S: u64 = 5;

/// Half a second at 640 Hz.
const BEEP: &str = "tone_stream://%(500,0,640)";

/// How long to wait for a key, in milliseconds.
const FIRST_DIGIT_MS: u64 = 5_000;

/// The longest mailbox number or PIN, in digits.
const DIGITS_MAX: u64 = 30;

/// How often a menu is played to somebody who presses nothing, and a question to somebody who
/// answers it wrongly, as in Kazoo.
const TRIES: u64 = 3;

static VOICEMAIL_STEP: StepType = StepType {
    name: "voicemail",
    label: "Send to voicemail",
    about: "Takes a message, or plays a mailbox's messages",
    category: Category::Talk,
    settings: &[
        id_of(
            "id",
            "Mailbox",
            "By default the one with the captured number, or for `check` the caller's own",
            "vmbox",
        ),
        word("action", "Action", "Whether the caller hears messages or leaves one", &Action::WORDS)
            .labeled(&["Check messages", "Leave a message"])
            .assumes(Preset::Word("compose")),
        integer(
            "max_message_length",
            "Maximum length",
            "The longest message",
            1,
            crate::RECORD_MAX_SECONDS as i64,
        )
        .unit(Unit::Seconds)
        .assumes(Preset::Integer(compose::MESSAGE_MAX_S as i64)),
        ignored("callerid_match_login"),
        ignored("interdigit_timeout"),
        ignored("single_mailbox_login"),
    ],
    branches: THEN,
    keys: None,
};

words! {
    enum Action {
        Check = "check",
        Compose = "compose",
    }
}

states! {
    /// What the step has done last.
    enum State {
        /// The caller is finished.
        Done = "done",
    }
}

pub(super) struct Voicemail;

impl Module for Voicemail {
    fn declaration(&self) -> &'static StepType {
        &VOICEMAIL_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let decided = if !turn.is_first() {
            let parts = [compose::next, check::next, listen::next, forward::next, settings::next];
            parts.into_iter().find_map(|next| next(turn))
        } else if Action::of(turn.node.action()) == Some(Action::Check) {
            Some(check::arrive(turn))
        } else {
            compose::arrive(turn)
        };
        decided.unwrap_or_else(Move::next)
    }
}

fn mailbox<'a>(turn: &Turn<'a>, id: &'a str) -> Option<Mailbox<'a>> {
    Some(Mailbox::new(id, turn.document_of("vmbox", id)?))
}

/// A mailbox's greeting, if it has one that its owner may play.
pub(super) fn greeting_of(
    turn: &Turn<'_>,
    mailbox: Mailbox<'_>,
    which: Greeting,
) -> Option<String> {
    let id = mailbox.greeting_id(which);
    let may_play = !is_media_id(id) || turn.media(id, mailbox.owner_id()).is_some();
    may_play.then(|| sound(turn, id))?
}

/// The mailbox that the step names, or else the one whose number the caller has dialled after a
/// star code.
fn named<'a>(turn: &Turn<'a>) -> Option<Mailbox<'a>> {
    let id = turn.node.id();
    if id.is_empty() { numbered(turn, &capture(turn)?) } else { mailbox(turn, id) }
}

fn numbered<'a>(turn: &Turn<'a>, number: &str) -> Option<Mailbox<'a>> {
    if number.is_empty() {
        return None;
    }
    let found = turn.look(Wanted::Mailbox(number.to_owned())).first();
    found.map(|(id, fields)| Mailbox::new(id, fields))
}

/// Plays files, and waits for one key.
pub(super) fn menu<'a>(files: Vec<String>, state: impl Stored<'a>) -> Move {
    let sound = question(files);
    let mut question = Question::new(&sound, 1, FIRST_DIGIT_MS);
    question.terminators = "none";
    Move::run(question.application(), state)
}

/// Plays files, and waits for a number that `#` ends.
fn ask_for_number<'a>(files: Vec<String>, state: impl Stored<'a>) -> Move {
    let sound = question(files);
    Move::run(Question::new(&sound, DIGITS_MAX, FIRST_DIGIT_MS).application(), state)
}

/// The folder for the recordings of a mailbox.
pub(super) fn folder_of(turn: &Turn<'_>, mailbox: &str) -> Option<String> {
    let is_safe = is_plain(mailbox, "-_") && is_plain(&turn.facts.call, "-");
    folder(turn).filter(|_| is_safe).map(|folder| format!("{folder}/{mailbox}"))
}

/// Creates a folder. The switch hangs up if it cannot write a recording.
pub(super) fn make_folder<'a>(folder: String, state: impl Stored<'a>) -> Move {
    Move::run(Application::new("mkdir", folder), state)
}

/// Records until the caller is silent or presses a key. The beep is a part of the step: without it,
/// nobody would know when to speak.
pub(super) fn record(file: &str, longest_s: u64) -> Application {
    record_until(file, longest_s, SILENCE_S)
}

/// The same, with the seconds of silence that end it; 0 if none do.
pub(super) fn record_until(file: &str, longest_s: u64, silence_s: u64) -> Application {
    let silence =
        if silence_s > 0 { format!(" {SILENCE_LEVEL} {silence_s}") } else { String::new() };
    Application::new("record", format!("{file} {longest_s}{silence}"))
        .with("record_indication", BEEP)
        // Wideband phones would need up to six times as much, and nodes keep files of up to 32 MB.
        .with("record_sample_rate", "8000")
        .with("playback_terminators", "any")
}
