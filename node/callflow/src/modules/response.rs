//! `response`: rejects the call with a SIP status, after an optional announcement.

use fipple_message::message;
use fipple_model::view;

use super::{Module, Nature, Problem};
use crate::engine::{Application, Fields, Last, Move, Node, Turn};
use crate::is_cause;
use crate::schema::{Category, Preset, StepType, integer, text};
use crate::sound::sound;

static RESPONSE_STEP: StepType = StepType {
    name: "response",
    label: "Reject the call",
    about: "Rejects the call with a SIP status",
    category: Category::End,
    settings: &[
        integer(
            "code",
            "SIP status",
            "403, 404, 408, 480, 484, 488, 500 to 503, or 603. Any other means busy",
            400,
            699,
        )
        .assumes(Preset::Integer(486)),
        text("message", "Hangup cause", "Such as `CALL_REJECTED`. It overrides the status"),
        text("media", "Greeting", "The media or tone to play first").refers_to("media"),
    ],
    branches: &[],
    keys: None,
};

view! {
    pub(super) struct Settings {
        code: u64 = "code" or 486;
        media: &'a str = "media";
        message: &'a str = "message";
    }
}

pub(super) struct Response;

impl Module for Response {
    fn declaration(&self) -> &'static StepType {
        &RESPONSE_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if turn.is_first()
            && let Some(file) = sound(turn, Settings(turn.data).media())
        {
            return Move::run(Application::new("playback", file), Last::Played);
        }
        Move::HangUp(cause(turn.data))
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        let settings = Settings(&node.data);
        let (code, message) = (settings.code(), settings.message().to_ascii_uppercase());
        if is_cause(&message) {
            None
        } else if code != 486 && cause(&node.data) == "USER_BUSY" {
            Some(("data.code", message!("{0} cannot be sent, so callers get 486 Busy Here", code)))
        } else {
            let why = message!("has no effect unless it is a hangup cause, such as CALL_REJECTED");
            (!message.is_empty()).then_some(("data.message", why))
        }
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
