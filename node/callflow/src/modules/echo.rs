//! `echo`: sends the caller's sound back, for probes and for testing a phone.

use super::{Module, Nature};
use crate::engine::{Application, Move, Node, Turn, states};

/// When the switch hangs up. Nothing else ends the echo for a caller who has vanished.
const LIMIT: &str = "+120 NORMAL_CLEARING";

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
    fn name(&self) -> &'static str {
        "echo"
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
