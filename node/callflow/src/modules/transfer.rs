//! `transfer`: sends the call to another extension or phone number.

use super::{Module, Nature};
use crate::carriers::meant;
use crate::dialplan::{self, outside_number};
use crate::engine::{Fields, Move, Node, Turn, text};
use crate::policy::{Actor, Call, Purpose, ask};

pub(super) struct Transfer;

impl Module for Transfer {
    fn name(&self) -> &'static str {
        "transfer"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["target"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let target = text(turn.data, "target");
        if !target.is_empty() {
            return Move::Route(meant(turn, target), true);
        }
        dial_captured(turn)
    }

    fn problem(&self, node: &Node) -> Option<String> {
        if text(&node.data, "leg") == "bleg" {
            Some("it can only transfer the caller: remove `leg`".to_owned())
        } else if text(&node.data, "transfer_type") == "attended" {
            Some("callflows transfer calls blind: remove `transfer_type`".to_owned())
        } else {
            None
        }
    }

    fn nature(&self, node: &Node) -> Nature {
        if has_target(&node.data) { Nature::Ends } else { Nature::Acts }
    }
}

/// Dials the number that the caller has dialled after a star code. Continues if there is none.
pub(super) fn dial_captured(turn: &Turn<'_>) -> Move {
    let Some(number) = capture(turn) else { return Move::next() };
    let number = meant(turn, &number);
    let mut is_trusted = turn.route.is_trusted;
    // The next callflow applies the caller's own rights, so the transferor's are checked here.
    if let Some(transferor) = turn.acting_device()
        && turn.facts.device.as_deref() != Some(transferor)
        && let Some(outside) = outside_number(turn, &number)
    {
        match ask(turn, Call::new(Actor::Member(transferor), Purpose::Dialed, &outside)) {
            Ok(permit) => is_trusted |= permit.is_emergency(),
            Err(denial) => return Move::Failed(denial.cause().to_owned()),
        }
    }
    Move::Route(number, is_trusted)
}

fn has_target(data: &Fields) -> bool {
    !text(data, "target").is_empty()
}

/// The part of the dialled number that the callflow's pattern captures: `101` in `*72101`.
pub(super) fn capture(turn: &Turn<'_>) -> Option<String> {
    dialplan::capture(turn.program.patterns.iter().map(String::as_str), &turn.route.number)
}
