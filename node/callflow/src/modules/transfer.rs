//! `transfer`: sends the call to another extension or phone number.

use super::{Module, Nature};
use crate::caller::Party;
use crate::carriers::{is_barred, meant};
use crate::engine::{Fields, Move, Node, Turn, text};
use crate::routing::{captured, pattern};
use crate::text::number;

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
    match capture(turn) {
        Some(number) if !number.is_empty() => {
            let number = meant(turn, &number);
            let is_transferred = turn.acting_device() != turn.facts.device.as_deref();
            // The caller's own rights count there. A phone that may not call a number cannot
            // let him do it.
            if is_transferred && is_barred(turn, &Party::acting(turn), &number) {
                return Move::Failed("OUTGOING_CALL_BARRED".to_owned());
            }
            Move::Route(number, turn.route.is_trusted)
        }
        _ => Move::next(),
    }
}

fn has_target(data: &Fields) -> bool {
    !text(data, "target").is_empty()
}

/// The part of the dialled number that the callflow's pattern captures: `101` in `*72101`.
pub(super) fn capture(turn: &Turn<'_>) -> Option<String> {
    let patterns = turn.program.patterns.iter().filter_map(|text| pattern(text));
    let captures = patterns.filter(|pattern| pattern.captures_len() > 1);
    let found = captures.filter_map(|pattern| {
        captured(&pattern, &turn.route.number).map(number).filter(|number| !number.is_empty())
    });
    found.max_by_key(String::len)
}
