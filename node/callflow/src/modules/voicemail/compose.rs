//! Takes a message. Most callers hang up when they have said it, so the file's name tells whose it
//! is: `<sounds>/<account>/<mailbox>/<call>-<step>.wav`.

use fipple_model::{Greeting, Mailbox, view};

use super::super::answer::answer;
use super::super::do_not_disturb::say;
use super::State::Done;
use super::{MESSAGE, check, folder_of, make_folder, menu, named, record};
use crate::engine::{Move, Turn, states};
use crate::language::Sentence;
use crate::prompts::{prompt, sentence};

/// The digit that reaches reception during a greeting, and its usual extension, as in Kazoo.
const OPERATOR: &str = "0";

/// How long a message can be, in seconds, as in Kazoo.
pub(super) const MESSAGE_MAX_S: u64 = 500;

view! {
    pub(crate) struct Settings {
        longest_seconds: u64 = "max_message_length" or MESSAGE_MAX_S;
    }
}

states! {
    /// What the step has done last.
    enum State {
        Answered = "compose answered",
        AnsweredAfterBusy = "compose busy",
        Greeted = "compose greeted",
        /// The folder exists. The step names the file.
        Ready(step: u64) = "compose ready ",
        Spoken(step: u64) = "compose spoken ",
        /// The caller has chosen what to do with the recording.
        Reviewed(step: u64) = "compose recorded ",
    }
}

pub(super) fn arrive(turn: &Turn<'_>) -> Option<Move> {
    let mailbox = named(turn)?;
    let is_busy = turn.failure == "USER_BUSY";
    let state = if is_busy { State::AnsweredAfterBusy } else { State::Answered };
    answer(turn, state).or_else(|| greet(turn, mailbox, is_busy))
}

pub(super) fn next(turn: &Turn<'_>) -> Option<Move> {
    let state = turn.state()?;
    let mailbox = named(turn)?;
    let folder = folder_of(turn, mailbox.id)?;
    match state {
        State::Answered => greet(turn, mailbox, false),
        State::AnsweredAfterBusy => greet(turn, mailbox, true),
        // The owner calls her own number, to hear her messages.
        State::Greeted if turn.outcome.digits == "*" => Some(check::open(turn, mailbox)),
        State::Greeted => {
            if turn.outcome.digits == OPERATOR
                && let Some(number) = reception(turn, mailbox)
            {
                return Some(Move::Route(number.to_owned(), false));
            }
            // The folder's step comes first.
            let step = u64::from(turn.facts.step) + 1;
            Some(make_folder(folder, State::Ready(step)))
        }
        State::Ready(step) => Some(take_message(turn, &folder, step)),
        State::Reviewed(step) => match turn.outcome.digits.as_str() {
            "2" => {
                let file = file(turn, &folder, step);
                Some(review(turn, vec![file], step))
            }
            "3" => Some(take_message(turn, &folder, step)),
            _ => Some(say(turn, "vm-recording_saved", Done)),
        },
        State::Spoken(step) => Some(review(turn, Vec::new(), step)),
    }
}

/// None if no callflow takes it: the caller can then still leave a message.
fn reception<'a>(turn: &Turn<'a>, mailbox: Mailbox<'a>) -> Option<&'a str> {
    let chosen = [mailbox.operator_number(), turn.program.account.view().operator_number()];
    // A pattern for 0 is an outside line.
    let usual = || turn.callflow(OPERATOR)?.has_number(OPERATOR).then_some(OPERATOR);
    chosen.into_iter().flatten().find(|number| turn.callflow(number).is_some()).or_else(usual)
}

fn file(turn: &Turn<'_>, folder: &str, step: u64) -> String {
    format!("{folder}/{}-{step}.wav", turn.facts.call)
}

/// Records the message, over an earlier attempt.
fn take_message(turn: &Turn<'_>, folder: &str, step: u64) -> Move {
    let longest = Settings(turn.data).longest_seconds().max(1);
    let file = file(turn, folder, step);
    let application = record(&file, longest).with(&format!("{MESSAGE}{step}"), file);
    Move::run(application, State::Spoken(step))
}

/// Asks whether to save the message, to play it or to record it again. Silence saves it.
fn review(turn: &Turn<'_>, mut files: Vec<String>, step: u64) -> Move {
    files.extend(prompt(turn, "vm-review_recording"));
    menu(files, State::Reviewed(step))
}

fn greet(turn: &Turn<'_>, mailbox: Mailbox<'_>, is_busy: bool) -> Option<Move> {
    folder_of(turn, mailbox.id)?;
    if super::listen::count(turn, mailbox.id) as u64 >= mailbox.messages_max() {
        return Some(say(turn, "vm-mailbox_full", Done));
    }
    let mut files = Vec::new();
    if !mailbox.skips_greeting() {
        files.extend(greeting(turn, mailbox, is_busy));
    }
    if !mailbox.skips_instructions() {
        files.extend(prompt(turn, "vm-record_message"));
    }
    // Any digit but * and 0 leads to the beep.
    Some(menu_without_wait(files))
}

/// Plays files until a key is pressed, without waiting for one afterwards.
fn menu_without_wait(files: Vec<String>) -> Move {
    let sound = crate::sound::question(files);
    let mut question = super::Question::new(&sound, 1, 1);
    question.terminators = "none";
    Move::run(question.application(), State::Greeted)
}

/// The greeting that the owner has recorded: the temporary one, or the one that fits.
fn greeting(turn: &Turn<'_>, mailbox: Mailbox<'_>, is_busy: bool) -> Vec<String> {
    let own = |which| super::greeting_of(turn, mailbox, which);
    let busy = || if is_busy { own(Greeting::Busy) } else { None };
    if let Some(greeting) =
        own(Greeting::Temporary).or_else(busy).or_else(|| own(Greeting::Unavailable))
    {
        return vec![greeting];
    }
    match own(Greeting::Name) {
        Some(name) => [vec![name], prompt(turn, "vm-not_available")].concat(),
        None => sentence(turn, Sentence::Absent(mailbox.number())),
    }
}
