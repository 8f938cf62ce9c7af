//! `do_not_disturb`: switches it on or off for the caller, or for the user or device that `id`
//! names.

use fipple_model::{self as model, Device, User, words};
use serde_json::json;

use super::Module;
use crate::engine::{Application, Move, Stored, Turn, states};
use crate::prompts::prompt;
use crate::schema::{Category, StepType, THEN, Target, text, word};
use crate::sound::playlist;

static DO_NOT_DISTURB_STEP: StepType = StepType {
    name: "do_not_disturb",
    label: "Do not disturb",
    about: "Turns DND on or off",
    category: Category::Features,
    settings: &[
        word("action", "Action", "What happens to DND", &Action::WORDS)
            .labeled(&["Turn on", "Turn off", "Toggle"])
            .required(),
        text("id", "Person or phone", "Whose DND changes. By default the caller's")
            .points_at(Target::OneOf(&["user", "device"])),
    ],
    branches: THEN,
    keys: None,
};

words! {
    enum Action {
        Activate = "activate",
        Deactivate = "deactivate",
        Toggle = "toggle",
    }
}

states! {
    /// What the step has done last.
    enum State {
        /// It has decided on the new setting.
        On = "on",
        Off = "off",
        Said = "said",
    }
}

pub(super) struct DoNotDisturb;

impl Module for DoNotDisturb {
    fn declaration(&self) -> &'static StepType {
        &DO_NOT_DISTURB_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if turn.is_in(State::Said) {
            return Move::next();
        }
        let own = turn.node.id();
        let target =
            if own.is_empty() { caller(turn) } else { turn.device(own).map(Device::settings) };
        let Some(target) = target else {
            return say(turn, "dnd-not_available", State::Said);
        };
        let is_on = match turn.state() {
            Some(State::On) => true,
            Some(State::Off) => false,
            _ => {
                let is_new = match Action::of(turn.node.action()) {
                    Some(Action::Activate) => true,
                    Some(Action::Deactivate) => false,
                    Some(Action::Toggle) | None => !target.is_on_dnd(),
                };
                return remember(turn, if is_new { State::On } else { State::Off });
            }
        };
        let words = if is_on { "dnd-activated" } else { "dnd-deactivated" };
        let change = json!({ "do_not_disturb": { "enabled": is_on } });
        say(turn, words, State::Said).after_writing(target.id, change)
    }
}

/// The user who calls, or else the device.
pub(super) fn caller<'a>(turn: &Turn<'a>) -> Option<model::Settings<'a>> {
    let device = turn.dialing_device()?;
    match device.user_id() {
        Some(user) => turn.user(user).map(User::settings),
        None => Some(device.settings()),
    }
}

/// Stores a decision with the call, by a step that does nothing else. If the node dies afterwards,
/// the next one does not decide again.
pub(super) fn remember<'a>(turn: &Turn<'_>, state: impl Stored<'a>) -> Move {
    let name = if turn.facts.is_answered { "eval" } else { "answer" };
    Move::run(Application::new(name, ""), state)
}

/// Plays a prompt.
pub(super) fn say<'a>(turn: &Turn<'_>, words: &str, state: impl Stored<'a>) -> Move {
    Move::run(playback(turn, words), state)
}

fn playback(turn: &Turn<'_>, words: &str) -> Application {
    Application::new("playback", playlist(&prompt(turn, words))).with("playback_terminators", "any")
}
