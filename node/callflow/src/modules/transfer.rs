//! `transfer`: sends the call to another extension or phone number.

use fipple_model::view;

use super::{Module, Nature};
use crate::carriers::meant;
use crate::dialplan::{self, outside_number};
use crate::engine::{Move, Node, Turn};
use crate::policy::{Actor, Call, Purpose, ask};
use crate::schema::{Branch, Category, StepType, Target, ignored, text};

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

view! {
    /// Kazoo's settings that fipple does not support.
    pub(super) struct Settings {
        leg: &'a str = "leg";
        transfer_type: &'a str = "transfer_type";
    }
}

pub(super) struct Transfer;

impl Module for Transfer {
    fn declaration(&self) -> &'static StepType {
        &TRANSFER_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if let Some(target) = turn.node.settings().target() {
            return Move::Route(meant(turn, target), true);
        }
        dial_captured(turn)
    }

    fn problem(&self, node: &Node) -> Option<String> {
        if Settings(&node.data).leg() == "bleg" {
            Some("it can only transfer the caller: remove `leg`".to_owned())
        } else if Settings(&node.data).transfer_type() == "attended" {
            Some("callflows transfer calls blind: remove `transfer_type`".to_owned())
        } else {
            None
        }
    }

    fn nature(&self, node: &Node) -> Nature {
        if node.settings().target().is_some() { Nature::Ends } else { Nature::Acts }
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

/// The part of the dialled number that the callflow's pattern captures: `101` in `*72101`.
pub(super) fn capture(turn: &Turn<'_>) -> Option<String> {
    dialplan::capture(turn.program.patterns.iter().map(String::as_str), &turn.route.number)
}
