//! `response`: rejects the call with a SIP status, after an optional announcement.

use fipple_model::{is_media_id, view};

use super::{Module, Nature, Refers};
use crate::engine::{Application, Fields, Last, Move, Node, Turn};
use crate::is_cause;
use crate::sound::sound;

view! {
    struct Settings {
        code: u64 = "code" or 486;
        media: &'a str = "media";
        message: &'a str = "message";
    }
}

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
            && let Some(file) = sound(turn, Settings(turn.data).media())
        {
            return Move::run(Application::new("playback", file), Last::Played);
        }
        Move::HangUp(cause(turn.data))
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live(Some(Settings(&node.data).media()).filter(|id| is_media_id(id)))
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Ends
    }
}

/// The cause that the switch turns into the wanted SIP status.
fn cause(data: &Fields) -> String {
    let message = Settings(data).message().to_ascii_uppercase();
    if is_cause(&message) {
        return message;
    }
    let cause = match Settings(data).code() {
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
