//! `device`: calls one phone.

use fipple_model::{Endpoint, view, words};

use super::{Module, Refers, is_failure, needs_id};
use crate::attempts::{Attempts, State};
use crate::engine::{Fields, Move, Node, Turn};
use crate::phones::{Member, Ringing, phone};

/// How long a phone rings, in seconds, as in Kazoo.
const TIMEOUT_S: u64 = 20;

view! {
    /// How `device`, `user` and `ring_group` ring.
    pub(super) struct Settings {
        hides_caller: bool = "suppress_clid";
        is_emergency_callback: bool = "emergency_callback";
        is_recall: bool = "recall";
        fails_on_reject: bool = "fail_on_single_reject";
        strategy: Strategy = "strategy" or Strategy::Simultaneous;
        repeats: u64 = "repeats" or 1;
        ringback: &'a str = "ringback";
    }
}

words! {
    pub(super) enum Strategy {
        Simultaneous = "simultaneous",
        Single = "single",
        WeightedRandom = "weighted_random",
    }
}

pub(super) struct Device;

impl Module for Device {
    fn name(&self) -> &'static str {
        "device"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["delay", "id", "suppress_clid", "timeout"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if Settings(turn.data).is_emergency_callback() || Settings(turn.data).is_recall() {
            return call_back(turn);
        }
        let group = vec![member(turn.node.id(), turn.data)];
        Attempts {
            groups: vec![group],
            hides_caller: Settings(turn.data).hides_caller(),
            ..Attempts::default()
        }
        .next(turn)
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live([node.id()])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        needs_id(node, "device")
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        is_failure(branch)
    }
}

/// Rings a phone that has made an emergency call or a failed transfer, despite do not disturb and
/// any forwarding, even the phone's own. The directory decides whether a suspended account's phone
/// can be reached.
fn call_back(turn: &Turn<'_>) -> Move {
    if turn.outcome.was_answered() {
        return Move::HangUp("NORMAL_CLEARING".to_owned());
    }
    let id = turn.node.id();
    if turn.is_first() && turn.document(id).is_some() {
        let legs = vec![phone(turn, &turn.party(Some(id)), &member(id, turn.data))];
        let bridge = Attempts::default().bridge(turn, Ringing { legs, ..Ringing::default() });
        if let Some(application) = bridge.application(turn) {
            // An earlier release that takes over the call reads this as its first attempt.
            return Move::run(application, State::Tried(0));
        }
    }
    Move::Failed("NO_ANSWER".to_owned())
}

/// A device that is called itself, or with all of its user's phones.
pub(super) fn member(device: &str, data: &Fields) -> Member {
    Member {
        device: device.to_owned(),
        delay: Endpoint(data).delay_seconds().unwrap_or(0),
        timeout: timeout(Endpoint(data)),
        is_direct: true,
    }
}

/// How long to let a phone ring, in seconds.
pub(super) fn timeout(endpoint: Endpoint<'_>) -> u64 {
    endpoint.ring_seconds().filter(|seconds| *seconds > 0).unwrap_or(TIMEOUT_S)
}
