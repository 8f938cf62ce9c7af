//! Sends a message to another mailbox, with an introduction if the sender wants.

use fipple_model::Mailbox;

use super::listen::{self, PlayedMessage, play_again, play_next};
use super::{ask_for_number, folder_of, make_folder, menu, numbered, record};
use crate::engine::{Move, Turn, states};
use crate::prompts::prompt;

/// How long an introduction can be, in seconds: it only says why.
const INTRODUCTION_MAX_S: u64 = 120;

states! {
    /// What the step has done last.
    enum State<'a> {
        AskedMailbox(message: PlayedMessage<'a>) = "forward to ",
        /// The sender has chosen whether to record an introduction.
        AskedHow(target: &'a str, message: PlayedMessage<'a>) = "forward how ",
        /// The folder for it exists.
        Ready(target: &'a str, message: PlayedMessage<'a>) = "forward ready ",
        Sent(message: PlayedMessage<'a>) = "forward sent ",
    }
}

pub(super) fn ask(turn: &Turn<'_>, place: PlayedMessage<'_>) -> Move {
    ask_for_number(prompt(turn, "vm-enter_forward_id"), State::AskedMailbox(place))
}

pub(super) fn next(turn: &Turn<'_>) -> Option<Move> {
    match turn.state()? {
        State::AskedMailbox(place) => Some(match numbered(turn, &turn.outcome.digits) {
            Some(Mailbox { id: target, .. }) => {
                menu(prompt(turn, "vm-forward_menu"), State::AskedHow(target, place))
            }
            None => play_again(turn, place, prompt(turn, "vm-invalid_id")),
        }),
        State::AskedHow(target, place) => match turn.outcome.digits.as_str() {
            "1" => {
                let folder = folder_of(turn, target)?;
                Some(make_folder(folder, State::Ready(target, place)))
            }
            _ => {
                let then = play_next(turn, place, prompt(turn, "vm-message_forwarded"));
                Some(send(turn, place, target, None, then))
            }
        },
        // The message is on its way before the sender speaks, in case he hangs up afterwards.
        State::Ready(target, place) => {
            let (call, step) = (&turn.facts.call, turn.facts.step);
            let file = format!("{}/{call}-{step}.wav", folder_of(turn, target)?);
            let then = Move::run(record(&file, INTRODUCTION_MAX_S), State::Sent(place));
            Some(send(turn, place, target, Some(&file), then))
        }
        State::Sent(place) => Some(play_next(turn, place, prompt(turn, "vm-message_forwarded"))),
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
