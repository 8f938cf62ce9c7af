//! `echo`: sends the caller's sound back, for probes and for testing a phone.

use super::{Module, Nature};
use crate::engine::{Application, Move, Node, Turn};

/// When the switch hangs up. Nothing else ends the echo for a caller who has vanished.
const LIMIT: &str = "+120 NORMAL_CLEARING";

pub(super) struct Echo;

impl Module for Echo {
    fn name(&self) -> &'static str {
        "echo"
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        match turn.memory {
            "" => Move::run(Application::new("sched_hangup", LIMIT), "limited"),
            "limited" if !turn.facts.is_answered => {
                Move::run(Application::new("answer", ""), "answered")
            }
            "limited" | "answered" => Move::run(Application::new("echo", ""), "done"),
            _ => Move::HangUp("NORMAL_CLEARING".to_owned()),
        }
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Ends
    }
}
