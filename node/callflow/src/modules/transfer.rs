//! `transfer`: sends the call to another extension or phone number.

use super::{Module, Nature};
use crate::carriers::meant;
use crate::dialplan::{self, outside_number};
use crate::engine::{Move, Node, Turn};
use crate::policy::{Actor, Call, Purpose, ask, refuse_vacant};
use crate::schema::{Branch, Category, StepType, Target, ignored, text};
use crate::vacant::is_vacant;

static TRANSFER_STEP: StepType = StepType {
    name: "transfer",
    label: "Dial another number",
    about: "Transfers the caller blind to an extension or a PSTN number",
    category: Category::Branch,
    settings: &[
        text("target", "Number", "By default the captured digits").points_at(Target::Number),
        ignored("captures"),
        ignored("leg"),
        ignored("transfer_type"),
    ],
    branches: &[Branch { key: "_", label: "No number is dialed" }],
    keys: None,
};

pub(super) struct Transfer;

impl Module for Transfer {
    fn declaration(&self) -> &'static StepType {
        &TRANSFER_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if let Some(target) = turn.node.settings().target() {
            return dial_stored(turn, meant(turn, target));
        }
        dial_captured(turn)
    }

    fn nature(&self, node: &Node) -> Nature {
        if node.settings().target().is_some() { Nature::Ends } else { Nature::Acts }
    }
}

fn dial_stored(turn: &Turn<'_>, number: String) -> Move {
    if !is_vacant(turn, &number) {
        return Move::Route(number, true);
    }
    refuse_vacant(turn, number);
    let Node { module, data, .. } = Node::unallocated();
    let step = [("module".to_owned(), module.into()), ("data".to_owned(), data.into())];
    Move::Follow(step.into_iter().collect())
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

/// The part of the dialled number that the callflow's pattern captures: `101` in `*72101`.
pub(super) fn capture(turn: &Turn<'_>) -> Option<String> {
    dialplan::capture(turn.program.patterns.iter().map(String::as_str), &turn.route.number)
}
