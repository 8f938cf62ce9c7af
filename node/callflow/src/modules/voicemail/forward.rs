//! Sends a message to another mailbox, with an introduction if the sender wants.
//!
//! The memory is a word and the [`PlayedMessage`]: `to` while the sender enters the mailbox number,
//! then with the mailbox `how TARGET` while he chooses, `ready TARGET` when its folder exists, and
//! `sent`.

use super::listen::{self, PlayedMessage, play_again, play_next};
use super::{ask_for_number, folder_of, make_folder, menu, numbered, record};
use crate::engine::{Move, Turn};
use crate::sound::prompt;

/// How long an introduction can be, in seconds: it only says why.
const INTRODUCTION_MAX_S: u64 = 120;

pub(super) fn ask(turn: &Turn<'_>, place: PlayedMessage<'_>) -> Move {
    ask_for_number(prompt(turn, "vm-enter_forward_id"), format!("forward to {place}"))
}

pub(super) fn next(turn: &Turn<'_>, words: &[&str]) -> Option<Move> {
    match words {
        ["to", place @ ..] => {
            let place = PlayedMessage::read(place)?;
            Some(match numbered(turn, &turn.outcome.digits) {
                Some((target, _)) => {
                    menu(prompt(turn, "vm-forward_menu"), format!("forward how {target} {place}"))
                }
                None => play_again(turn, place, prompt(turn, "vm-invalid_id")),
            })
        }
        ["how", target, place @ ..] => {
            let place = PlayedMessage::read(place)?;
            match turn.outcome.digits.as_str() {
                "1" => {
                    let folder = folder_of(turn, target)?;
                    Some(make_folder(folder, format!("forward ready {target} {place}")))
                }
                _ => {
                    let then = play_next(turn, place, prompt(turn, "vm-message_forwarded"));
                    Some(send(turn, place, target, None, then))
                }
            }
        }
        // The message is on its way before the sender speaks, in case he hangs up afterwards.
        ["ready", target, place @ ..] => {
            let place = PlayedMessage::read(place)?;
            let (call, step) = (&turn.facts.call, turn.facts.step);
            let file = format!("{}/{call}-{step}.wav", folder_of(turn, target)?);
            let then =
                Move::run(record(&file, INTRODUCTION_MAX_S), format!("forward sent {place}"));
            Some(send(turn, place, target, Some(&file), then))
        }
        ["sent", place @ ..] => {
            let place = PlayedMessage::read(place)?;
            Some(play_next(turn, place, prompt(turn, "vm-message_forwarded")))
        }
        _ => None,
    }
}

fn send(
    turn: &Turn<'_>,
    place: PlayedMessage<'_>,
    target: &str,
    introduction: Option<&str>,
    then: Move,
) -> Move {
    let Some(message) = turn.document(place.message) else { return then };
    let id = format!("message-{}-{}", turn.facts.call, turn.facts.step);
    then.after_creating(&id, listen::copy(message, target, introduction))
}
