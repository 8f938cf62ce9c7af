//! `hotdesk`: lets a user log in at somebody else's phone, which then rings for him and shows his
//! caller ID.

use fipple_model::{Device, User, view, words};
use serde_json::json;

use super::Module;
use super::answer::answer;
use super::collect_dtmf::Question;
use super::do_not_disturb::{remember, say};
use super::pins::{self, Entered, TRIES, Verdict};
use crate::engine::{Fields, Move, Turn, Wanted, states};
use crate::prompts::prompt;
use crate::schema::{Category, StepType, THEN, ignored, word};
use crate::sound::question;

/// The longest number or PIN, and how long to wait for the first digit, in milliseconds.
const DIGITS_MAX: u64 = 15;
const FIRST_DIGIT_MS: u64 = 8_000;

static HOTDESK_STEP: StepType = StepType {
    name: "hotdesk",
    label: "Hot desking",
    about: "Logs a user in or out at the calling phone",
    category: Category::Features,
    settings: &[
        word("action", "Action", "`toggle` logs out if somebody is logged in", &Action::WORDS)
            .labeled(&["Log in", "Log out", "Toggle"])
            .required(),
        ignored("id"),
        ignored("interdigit_timeout"),
    ],
    branches: THEN,
    keys: None,
};

view! {
    /// What the node could not decrypt in a user's document.
    struct Sealed {
        pin: Option<&'a Fields> = "hotdesk.pin";
    }
}

words! {
    enum Action {
        Login = "login",
        Logout = "logout",
        Toggle = "toggle",
    }
}

states! {
    /// What the step has done last.
    enum State<'a> {
        Arrived = "",
        Answered = "answered",
        AskedId(time: u64) = "id ",
        AskedPin(time: u64, user: &'a str) = "pin ",
        /// The switch has counted a PIN.
        Counted(pin: Entered, time: u64, user: &'a str) = "",
        /// It has decided what to write.
        LogsIn(user: &'a str) = "in ",
        LogsOut = "out",
        LoggedIn(user: &'a str) = "elsewhere ",
        /// It has found another phone at which to log the user out.
        Leaves(user: &'a str, device: &'a str) = "leave ",
        Over = "over",
    }
}

pub(super) struct Hotdesk;

impl Module for Hotdesk {
    fn declaration(&self) -> &'static StepType {
        &HOTDESK_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some(device @ Device { id, .. }) = turn.dialing_device() else { return Move::next() };
        let Some(state) = turn.state() else { return Move::next() };
        match state {
            State::Arrived if leaves(turn, device) => remember(turn, State::LogsOut),
            State::Arrived | State::Answered => {
                answer(turn, State::Answered).unwrap_or_else(|| ask_for_id(turn, Vec::new(), 1))
            }
            State::AskedId(time) => check_id(turn, time),
            State::AskedPin(time, user) => check_pin(turn, time, user),
            State::Counted(pin, time, user) => go_on(turn, pin == Entered::Right, time, user),
            State::LogsIn(user) => {
                let login = json!({ "hotdesk": { "users": { user: {} } } });
                say(turn, "hotdesk-logged_in", State::LoggedIn(user))
                    .after_writing(id, login)
                    .after_writing(id, json!({ "hotdesk": null }))
            }
            State::LogsOut => say(turn, "hotdesk-logged_out", State::Over)
                .after_writing(id, json!({ "hotdesk": null })),
            State::LoggedIn(user) => leave_next(turn, user, id),
            State::Leaves(user, device) => remember(turn, State::LoggedIn(user))
                .after_writing(device, json!({ "hotdesk": null })),
            State::Over => Move::next(),
        }
    }
}

fn leaves(turn: &Turn<'_>, device: Device<'_>) -> bool {
    match Action::of(turn.node.action()) {
        Some(Action::Logout) => true,
        Some(Action::Toggle) => device.guest_id().is_some(),
        _ => false,
    }
}

fn ask(turn: &Turn<'_>, mut files: Vec<String>, words: &str, state: State<'_>) -> Move {
    files.extend(prompt(turn, words));
    Move::run(Question::new(&question(files), DIGITS_MAX, FIRST_DIGIT_MS).application(), state)
}

fn ask_for_id(turn: &Turn<'_>, files: Vec<String>, time: u64) -> Move {
    ask(turn, files, "hotdesk-enter_id", State::AskedId(time))
}

fn check_id(turn: &Turn<'_>, time: u64) -> Move {
    let digits = &turn.outcome.digits;
    let found =
        if digits.is_empty() { None } else { turn.look(Wanted::Hotdesk(digits.clone())).first() };
    match found {
        Some((user, fields)) if pin(User::new(user, fields)).is_some() => {
            ask(turn, Vec::new(), "hotdesk-enter_pin", State::AskedPin(1, user))
        }
        Some((user, _)) => remember(turn, State::LogsIn(user)),
        None if time < TRIES => ask_for_id(turn, prompt(turn, "hotdesk-invalid_entry"), time + 1),
        None => say(turn, "hotdesk-abort", State::Over),
    }
}

/// The PIN of a user who needs one. Empty if it cannot be decrypted: then no PIN is right.
fn pin(user: User<'_>) -> Option<&str> {
    let pin = user.hotdesk().pin().or_else(|| Sealed(user.fields).pin().map(|_| ""));
    pin.filter(|_| user.hotdesk().requires_pin())
}

fn check_pin(turn: &Turn<'_>, time: u64, user: &str) -> Move {
    let digits = turn.outcome.digits.as_str();
    let pin = turn.user(user).and_then(pin).unwrap_or_default();
    let is_right = pin == digits && !pin.is_empty();
    let state = State::Counted(Entered::of(is_right), time, user);
    Move::run(pins::count(turn, user, &[pin], is_right), state)
}

fn go_on(turn: &Turn<'_>, was_right: bool, time: u64, user: &str) -> Move {
    match pins::verdict(turn, was_right, time) {
        Verdict::Enters => remember(turn, State::LogsIn(user)),
        Verdict::TriesAgain => {
            let wrong = prompt(turn, "hotdesk-invalid_entry");
            ask(turn, wrong, "hotdesk-enter_pin", State::AskedPin(time + 1, user))
        }
        Verdict::Leaves => say(turn, "hotdesk-abort", State::Over),
    }
}

/// Logs the user out at the next phone where he still is, unless he wants to stay there.
fn leave_next(turn: &Turn<'_>, user: &str, here: &str) -> Move {
    let stays = turn.user(user).is_some_and(|user| user.hotdesk().stays_logged_in_elsewhere());
    let mut devices = turn.look(Wanted::DevicesOf(user.to_owned())).iter();
    let other =
        devices.find(|(id, device)| id != here && Device::new(id, device).guest_id() == Some(user));
    match other {
        Some((device, _)) if !stays => remember(turn, State::Leaves(user, device)),
        _ => Move::next(),
    }
}
