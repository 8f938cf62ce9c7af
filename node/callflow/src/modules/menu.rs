//! `menu`: plays a greeting, and continues with the branch whose digits the caller presses.

use fipple_model::{self as model, view};

use super::answer::answer;
use super::collect_dtmf::{Question, WAIT_MAX_MS};
use super::do_not_disturb::say;
use super::pins::Entered;
use super::{Module, menu_greeting, record_greeting};
use crate::engine::{Move, Node, Stored, Turn, states};
use crate::prompts::prompt;
use crate::routing::pattern;
use crate::schema::{Branch, BranchKeys, Category, StepType, Unit, id_of, integer};
use crate::sound::{question, sound};

/// The shortest `record_pin` that the schema accepts.
const PIN_MIN_DIGITS: usize = 3;

static MENU_STEP: StepType = StepType {
    name: "menu",
    label: "Menu (IVR)",
    about: "Plays a greeting, and continues with the branch whose digits the caller presses",
    category: Category::Talk,
    settings: &[
        id_of(
            "id",
            "Menu (IVR)",
            "The menu. Its `record_pin` records the greeting, from outside only with \
             `allow_record_from_offnet`",
            "menu",
        )
        .required(),
        integer(
            "interdigit_timeout",
            "Inter-digit timeout",
            "How long to wait for each further digit. By default as in the menu",
            1,
            WAIT_MAX_MS,
        )
        .unit(Unit::Milliseconds),
    ],
    branches: &[
        Branch { key: "timeout", label: "Presses nothing" },
        Branch { key: "max_retries", label: "Invalid input" },
        Branch { key: "_", label: "Anything else" },
    ],
    keys: Some(BranchKeys::Digits),
};

view! {
    pub(super) struct Settings {
        next_digit_ms: Option<u64> = "interdigit_timeout";
    }
}

states! {
    /// What the step has done last.
    pub(super) enum State<'a> {
        Answered = "answered",
        Asked(time: u64) = "ask",
        /// The caller has heard that the call is being transferred.
        Transfers(extension: &'a str) = "to",
        /// The switch has counted an attempt at the `record_pin`.
        Counted(pin: Entered, asked: u64) = "",
        Records(state: record_greeting::State) = "record ",
        Bye = "bye",
    }
}

pub(super) struct Menu;

impl Module for Menu {
    fn declaration(&self) -> &'static StepType {
        &MENU_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some(menu) = turn.program.menus.get(turn.node.id()).map(model::Menu) else {
            return Move::next();
        };
        if let Some(answer) = answer(turn, State::Answered) {
            return answer;
        }
        if let Some(step) = menu_greeting::record(turn, menu) {
            return step;
        }
        let asked = match turn.state() {
            Some(State::Asked(asked)) => asked,
            Some(State::Transfers(extension)) => return Move::Route(extension.to_owned(), false),
            Some(State::Counted(_, asked)) => return try_again(turn, menu, asked, true),
            Some(State::Bye) => return Move::next(),
            _ => return ask(turn, menu, 1, false),
        };
        let digits = turn.outcome.digits.as_str();
        let branch = if digits.is_empty() { "timeout" } else { digits };
        if turn.node.children.contains_key(branch) && branch != "_" {
            return Move::Child(branch.to_owned());
        }
        if can_hunt(menu, digits) && is_extension(turn, digits) {
            return say(turn, "menu-transferring_call", State::Transfers(digits));
        }
        menu_greeting::check(turn, menu, asked)
            .unwrap_or_else(|| try_again(turn, menu, asked, !digits.is_empty()))
    }
}

/// What a call's timeline may show of the `digits` that a step has collected in the state `memory`.
/// A longer entry that leads nowhere may be the `record_pin`, or a typo in it.
pub fn menu_choice<'a>(step: &Node, memory: &'a str, digits: &'a str) -> Option<&'a str> {
    let is_short = |digits: &str| digits.len() < PIN_MIN_DIGITS;
    match State::parse(memory).filter(|_| step.module == MENU_STEP.name)? {
        State::Asked(_) if is_short(digits) || step.children.contains_key(digits) => Some(digits),
        State::Transfers(extension) if !is_short(extension) => Some(extension),
        _ => None,
    }
}

/// Plays the menu again, unless the caller has had all his tries.
fn try_again(turn: &Turn<'_>, menu: model::Menu<'_>, asked: u64, was_wrong: bool) -> Move {
    if asked < menu.tries() {
        return ask(turn, menu, asked + 1, was_wrong);
    }
    if turn.node.children.contains_key("max_retries") {
        Move::Child("max_retries".to_owned())
    } else if turn.node.children.contains_key("_") {
        Move::next()
    } else {
        say(turn, "menu-exit", State::Bye)
    }
}

fn ask(turn: &Turn<'_>, menu: model::Menu<'_>, time: u64, was_wrong: bool) -> Move {
    let mut files = if was_wrong { prompt(turn, "menu-invalid_entry") } else { Vec::new() };
    match sound(turn, menu.greeting_id()) {
        Some(greeting) => files.push(greeting),
        None => files.extend(prompt(turn, "menu-no_prompt")),
    }
    let keys = turn.node.children.keys().filter(|branch| BranchKeys::Digits.fits(branch));
    let longest = keys.clone().map(String::len).max().unwrap_or(1) as u64;
    let hunts = menu.allows_extensions();
    let extension = if hunts { menu.extension_digits_max() } else { 0 };
    let pin = menu_greeting::pin(turn, menu).map_or(0, str::len) as u64;
    let sound = question(files);
    let first_ms = menu.first_digit_ms();
    let mut question = Question::new(&sound, longest.max(extension).max(pin), first_ms);
    let next_ms = Settings(turn.data).next_digit_ms().or(menu.next_digit_ms());
    question.next_ms = next_ms.unwrap_or(question.next_ms);
    if keys.into_iter().any(|branch| branch.contains('#')) {
        question.terminators = "none";
    }
    Move::run(question.application(), State::Asked(time))
}

/// Whether a callflow has exactly this number. Callers from outside must not reach those with a
/// pattern: star codes are for the account's phones, and others lead to the public network.
fn is_extension(turn: &Turn<'_>, digits: &str) -> bool {
    turn.callflow(digits).is_some_and(|callflow| callflow.has_number(digits))
}

/// Whether the menu lets callers dial this extension. A rule that cannot be read forbids all.
fn can_hunt(menu: model::Menu<'_>, digits: &str) -> bool {
    let fits = |rule: Option<&str>, usual: bool| match rule {
        None => usual,
        Some(rule) => pattern(rule).map_or(!usual, |rule| rule.is_match(digits)),
    };
    menu.allows_extensions()
        && !digits.is_empty()
        && digits.bytes().all(|digit| digit.is_ascii_digit())
        && fits(menu.allowed_extensions(), true)
        && !fits(menu.denied_extensions(), false)
}
