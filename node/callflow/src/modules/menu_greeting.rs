//! A caller who enters the `record_pin` of a menu can record its greeting.

use fipple_model::Menu;
use serde_json::json;

use super::menu::State;
use super::pins::{Entered, Verdict, count, verdict};
use super::record_greeting::{self, Greeting};
use crate::engine::{Move, Stored, Turn};

/// The PIN, if this caller may use it.
pub(super) fn pin<'a>(turn: &Turn<'a>, menu: Menu<'_>) -> Option<&'a str> {
    if turn.facts.device.is_none() && !menu.records_from_outside() {
        return None;
    }
    Menu(turn.document(turn.node.id())?).record_pin()
}

/// Lets the switch count digits that can be an attempt at the PIN.
pub(super) fn check(turn: &Turn<'_>, menu: Menu<'_>, asked: u64) -> Option<Move> {
    let digits = &turn.outcome.digits;
    let pin = pin(turn, menu).filter(|pin| pin.len() == digits.len())?;
    let is_right = pin == digits;
    let state = State::Counted(Entered::of(is_right), asked);
    Some(Move::run(count(turn, turn.node.id(), &[pin], is_right), state))
}

/// The next step of a caller who records. None if he does not.
pub(super) fn record(turn: &Turn<'_>, menu: Menu<'_>) -> Option<Move> {
    let state = match turn.state()? {
        State::Counted(Entered::Right, _) if verdict(turn, true, 0) == Verdict::Enters => {
            record_greeting::State::Arrived
        }
        State::Records(state) => state,
        _ => return None,
    };
    let greeting = Greeting::new(turn, menu.name(), |state| State::Records(state).stored())?;
    Some(match greeting.next(turn, state) {
        Some(Move::Write(media, then)) => {
            let change = json!({ "media": { "greeting": greeting.media } });
            Move::Write(media, Box::new(then.after_writing(turn.node.id(), change)))
        }
        Some(step) => step,
        None => Move::HangUp("NORMAL_CLEARING".to_owned()),
    })
}
