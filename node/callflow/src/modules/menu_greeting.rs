//! A caller who enters the `record_pin` of a menu can record its greeting.

use serde_json::json;

use super::pins::{Verdict, count, verdict};
use super::record_greeting::Greeting;
use crate::engine::{Fields, Move, Turn, flag, text};

/// How the memory of the menu begins while the caller records.
const RECORDS: &str = "record ";

/// The PIN, if this caller may use it.
pub(super) fn pin<'a>(turn: &Turn<'a>, menu: &Fields) -> Option<&'a str> {
    if turn.facts.device.is_none() && flag(menu, "allow_record_from_offnet") != Some(true) {
        return None;
    }
    let menu = turn.document(text(turn.data, "id"))?;
    Some(text(menu, "record_pin")).filter(|pin| !pin.is_empty())
}

/// Lets the switch count digits that can be an attempt at the PIN. The memory is `right N` or
/// `wrong N`, after the menu has played N times.
pub(super) fn check(turn: &Turn<'_>, menu: &Fields, asked: u64) -> Option<Move> {
    let digits = &turn.outcome.digits;
    let pin = pin(turn, menu).filter(|pin| pin.len() == digits.len())?;
    let is_right = pin == digits;
    let memory = format!("{} {asked}", if is_right { "right" } else { "wrong" });
    Some(Move::run(count(turn, text(turn.data, "id"), &[pin], is_right), memory))
}

/// How often the menu has played, if the switch has just counted a PIN.
pub(super) fn asked_before_pin(turn: &Turn<'_>) -> Option<u64> {
    let counted = ["right ", "wrong "].iter().find_map(|word| turn.memory.strip_prefix(word));
    counted?.parse().ok()
}

/// The next step of a caller who records. None if he does not.
pub(super) fn record(turn: &Turn<'_>, menu: &Fields) -> Option<Move> {
    let may_begin = turn.memory.starts_with("right ") && verdict(turn, true, 0) == Verdict::Enters;
    let memory = if may_begin { "" } else { turn.memory.strip_prefix(RECORDS)? };
    let greeting = Greeting::new(turn, text(menu, "name"), RECORDS)?;
    Some(match greeting.next(turn, memory) {
        Some(Move::Write(media, then)) => {
            let change = json!({ "media": { "greeting": greeting.media } });
            Move::Write(media, Box::new(then.after_writing(text(turn.data, "id"), change)))
        }
        Some(step) => step,
        None => Move::HangUp("NORMAL_CLEARING".to_owned()),
    })
}
