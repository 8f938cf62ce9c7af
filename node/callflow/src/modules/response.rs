//! `response`: rejects the call with a SIP status, after an optional announcement.

use super::{Module, Nature, Refers};
use crate::engine::{Application, Fields, Move, Node, Turn, number, text};
use crate::is_cause;
use crate::sound::{is_stored, sound};

pub(super) struct Response;

impl Module for Response {
    fn name(&self) -> &'static str {
        "response"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["code", "media", "message"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if turn.is_first()
            && let Some(file) = sound(turn, text(turn.data, "media"))
        {
            return Move::run(Application::new("playback", file), "played");
        }
        Move::HangUp(cause(turn.data))
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live(Some(text(&node.data, "media")).filter(|id| is_stored(id)))
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Ends
    }
}

/// The cause that the switch turns into the wanted SIP status.
fn cause(data: &Fields) -> String {
    let message = text(data, "message").to_ascii_uppercase();
    if is_cause(&message) {
        return message;
    }
    let cause = match number(data, "code").unwrap_or(486) {
        403 | 603 => "CALL_REJECTED",
        404 => "UNALLOCATED_NUMBER",
        408 => "RECOVERY_ON_TIMER_EXPIRE",
        480 => "NO_USER_RESPONSE",
        484 => "INVALID_NUMBER_FORMAT",
        488 => "BEARERCAPABILITY_NOTIMPL",
        500..=502 => "NETWORK_OUT_OF_ORDER",
        503 => "NORMAL_TEMPORARY_FAILURE",
        _ => "USER_BUSY",
    };
    cause.to_owned()
}
