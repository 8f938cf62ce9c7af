//! `device`: calls one phone.

use super::{Module, Refers, is_failure, needs_id};
use crate::attempts::Attempts;
use crate::engine::{Fields, Move, Node, Turn, flag, number, text};
use crate::phones::{Member, Ringing, phone};

/// How long a phone rings, in seconds, as in Kazoo.
const TIMEOUT_S: u64 = 20;

pub(super) struct Device;

impl Module for Device {
    fn name(&self) -> &'static str {
        "device"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["delay", "id", "suppress_clid", "timeout"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if flag(turn.data, "emergency_callback") == Some(true) {
            return call_back(turn);
        }
        let group = vec![member(text(turn.data, "id"), turn.data)];
        Attempts {
            groups: vec![group],
            hides_caller: flag(turn.data, "suppress_clid") == Some(true),
            ..Attempts::default()
        }
        .next(turn)
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live([text(&node.data, "id")])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        needs_id(node, "device")
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        is_failure(branch)
    }
}

/// Rings a phone that has made an emergency call, despite do not disturb and any forwarding, even
/// the phone's own. The directory decides whether a suspended account's phone can be reached.
fn call_back(turn: &Turn<'_>) -> Move {
    if turn.outcome.was_answered() {
        return Move::HangUp("NORMAL_CLEARING".to_owned());
    }
    let id = text(turn.data, "id");
    if turn.is_first() && turn.document(id).is_some() {
        let legs = vec![phone(turn, &turn.party(Some(id)), &member(id, turn.data))];
        let bridge = Attempts::default().bridge(turn, Ringing { legs, ..Ringing::default() });
        if let Some(application) = bridge.application(turn) {
            // An earlier release that takes over the call reads this as its first attempt.
            return Move::run(application, "0");
        }
    }
    Move::Failed("NO_ANSWER".to_owned())
}

/// A device that is called itself, or with all of its user's phones.
pub(super) fn member(device: &str, data: &Fields) -> Member {
    Member {
        device: device.to_owned(),
        delay: number(data, "delay").unwrap_or(0),
        timeout: timeout(data),
        is_direct: true,
    }
}

/// How long to let a phone ring, in seconds.
pub(super) fn timeout(data: &Fields) -> u64 {
    number(data, "timeout").filter(|seconds| *seconds > 0).unwrap_or(TIMEOUT_S)
}
