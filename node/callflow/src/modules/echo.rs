//! `echo`: sends the caller's sound back, for probes and for testing a phone.

use super::{Module, Nature};
use crate::engine::{Application, Move, Node, Turn, states};
use crate::schema::{Category, StepType};

/// When the switch hangs up. Nothing else ends the echo for a caller who has vanished.
const LIMIT: &str = "+120 NORMAL_CLEARING";

static ECHO_STEP: StepType = StepType {
    name: "echo",
    label: "Echo",
    about: "Runs an echo test for up to two minutes",
    category: Category::Talk,
    settings: &[],
    branches: &[],
    keys: None,
};

states! {
    /// What the step has done last.
    enum State {
        Arrived = "",
        Limited = "limited",
        Answered = "answered",
        Done = "done",
    }
}

pub(super) struct Echo;

impl Module for Echo {
    fn declaration(&self) -> &'static StepType {
        &ECHO_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        match turn.state().unwrap_or(State::Done) {
            State::Arrived => Move::run(Application::new("sched_hangup", LIMIT), State::Limited),
            State::Limited if !turn.facts.is_answered => {
                Move::run(Application::new("answer", ""), State::Answered)
            }
            State::Limited | State::Answered => {
                Move::run(Application::new("echo", ""), State::Done)
            }
            State::Done => Move::HangUp("NORMAL_CLEARING".to_owned()),
        }
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Ends
    }
}
