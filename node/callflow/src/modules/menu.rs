//! `menu`: plays a greeting, and continues with the branch whose digits the caller presses.

use super::answer::answer;
use super::collect_dtmf::Question;
use super::do_not_disturb::say;
use super::{Module, Refers, menu_greeting, needs_id};
use crate::engine::{Fields, Move, Node, Turn, Wanted, flag, number, object, text, texts};
use crate::routing::pattern;
use crate::sound::{prompt, question, sound};

/// How long to wait for the first digit, in milliseconds, as in Kazoo.
const FIRST_DIGIT_MS: u64 = 10_000;

pub(super) struct Menu;

impl Module for Menu {
    fn name(&self) -> &'static str {
        "menu"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["id", "interdigit_timeout"]
    }

    /// The memory is `askN` while the menu plays for the Nth time, `to101` while the caller hears
    /// that he will reach extension 101, and `bye` at the end. `menu_greeting` has further words.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some(menu) = turn.program.menus.get(text(turn.data, "id")) else { return Move::next() };
        if let Some(answer) = answer(turn, "answered") {
            return answer;
        }
        if let Some(extension) = turn.memory.strip_prefix("to") {
            return Move::Route(extension.to_owned(), false);
        }
        if turn.memory == "bye" {
            return Move::next();
        }
        if let Some(step) = menu_greeting::record(turn, menu) {
            return step;
        }
        if let Some(asked) = menu_greeting::asked_before_pin(turn) {
            return try_again(turn, menu, asked, true);
        }
        let asked = turn.memory.strip_prefix("ask").map(str::parse::<u64>);
        let Some(Ok(asked)) = asked else { return ask(turn, menu, 1, false) };
        let digits = turn.outcome.digits.as_str();
        let branch = if digits.is_empty() { "timeout" } else { digits };
        if turn.node.children.contains_key(branch) && branch != "_" {
            return Move::Child(branch.to_owned());
        }
        if can_hunt(menu, digits) && is_extension(turn, digits) {
            return say(turn, "menu-transferring_call", &format!("to{digits}"));
        }
        menu_greeting::check(turn, menu, asked)
            .unwrap_or_else(|| try_again(turn, menu, asked, !digits.is_empty()))
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::compiled(text(&node.data, "id"))
    }

    fn problem(&self, node: &Node) -> Option<String> {
        needs_id(node, "menu")
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        ["_", "timeout", "max_retries"].contains(&branch) || is_digits(branch)
    }
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || b"*#".contains(&byte))
}

/// Plays the menu again, unless the caller has had all his tries.
fn try_again(turn: &Turn<'_>, menu: &Fields, asked: u64, was_wrong: bool) -> Move {
    if asked < number(menu, "retries").unwrap_or(3) {
        return ask(turn, menu, asked + 1, was_wrong);
    }
    if turn.node.children.contains_key("max_retries") {
        Move::Child("max_retries".to_owned())
    } else if turn.node.children.contains_key("_") {
        Move::next()
    } else {
        say(turn, "menu-exit", "bye")
    }
}

fn ask(turn: &Turn<'_>, menu: &Fields, time: u64, was_wrong: bool) -> Move {
    let mut files = if was_wrong { prompt(turn, "menu-invalid_entry") } else { Vec::new() };
    let greeting = object(menu, "media").map_or("", |media| text(media, "greeting"));
    match sound(turn, greeting) {
        Some(greeting) => files.push(greeting),
        None => files.extend(prompt(turn, "menu-no_prompt")),
    }
    let keys = turn.node.children.keys().filter(|branch| is_digits(branch));
    let longest = keys.clone().map(String::len).max().unwrap_or(1) as u64;
    let hunts = flag(menu, "hunt") == Some(true);
    let extension = if hunts { number(menu, "max_extension_length").unwrap_or(4) } else { 0 };
    let pin = menu_greeting::pin(turn, menu).map_or(0, str::len) as u64;
    let sound = question(files);
    let first_ms = number(menu, "timeout").unwrap_or(FIRST_DIGIT_MS);
    let mut question = Question::new(&sound, longest.max(extension).max(pin), first_ms);
    let next_ms = number(turn.data, "interdigit_timeout").or(number(menu, "interdigit_timeout"));
    question.next_ms = next_ms.unwrap_or(question.next_ms);
    if keys.into_iter().any(|branch| branch.contains('#')) {
        question.terminators = "none";
    }
    Move::run(question.application(), format!("ask{time}"))
}

/// Whether a callflow has exactly this number. Callers from outside must not reach those with a
/// pattern: star codes are for the account's phones, and others lead to the public network.
fn is_extension(turn: &Turn<'_>, digits: &str) -> bool {
    let found = turn.look(Wanted::Callflow(digits.to_owned())).first();
    found.is_some_and(|(_, callflow)| texts(callflow, "numbers").any(|number| number == digits))
}

/// Whether the menu lets callers dial this extension. A rule that cannot be read forbids all.
fn can_hunt(menu: &Fields, digits: &str) -> bool {
    let fits = |name, usual: bool| match text(menu, name) {
        "" => usual,
        rule => pattern(rule).map_or(!usual, |rule| rule.is_match(digits)),
    };
    flag(menu, "hunt") == Some(true)
        && !digits.is_empty()
        && digits.bytes().all(|digit| digit.is_ascii_digit())
        && fits("hunt_allow", true)
        && !fits("hunt_deny", false)
}
