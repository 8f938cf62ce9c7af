//! `device`: calls one phone.

use fipple_model::{Endpoint, view, words};

use super::Module;
use crate::attempts::{Attempts, State};
use crate::engine::{Fields, Move, Turn};
use crate::phones::{Member, Ringing, phone};
use crate::schema::{
    BranchKeys, Category, Field, Preset, StepType, UNANSWERED, Unit, Writer, flag, id_of, ignored,
    integer, text,
};

/// How long a phone rings, in seconds, as in Kazoo.
const TIMEOUT_S: u64 = 20;

pub(super) const RING_MAX_S: i64 = crate::BRIDGE_TIMEOUT_MAX_SECONDS as i64;
pub(super) const RING_TIME: Field =
    integer("timeout", "Ring time", "How long each phone rings", 1, RING_MAX_S)
        .unit(Unit::Seconds)
        .assumes(Preset::Integer(TIMEOUT_S as i64));
pub(super) const DELAY: Field =
    integer("delay", "Delay", "How long to wait before it rings", 0, RING_MAX_S)
        .unit(Unit::Seconds);
pub(super) const HIDE_CALLER: Field =
    flag("suppress_clid", "Hide the caller ID", "Whether the caller is shown as anonymous");
pub(super) const FAIL_ON_REJECT: Field = flag(
    "fail_on_single_reject",
    "Stop when one phone declines",
    "Whether one rejection stops all ringing",
);
pub(super) const RINGBACK: Field =
    text("ringback", "Ringback tone", "The media or tone that the caller hears meanwhile")
        .refers_to("media");

static DEVICE_STEP: StepType = StepType {
    name: "device",
    label: "Ring a phone",
    about: "Rings one phone",
    category: Category::Dial,
    settings: &[
        id_of("id", "Phone", "The device to ring", "device").required(),
        RING_TIME,
        DELAY,
        HIDE_CALLER,
        flag(
            "emergency_callback",
            "Emergency callback",
            "Rings after an emergency call, despite DND and forwarding",
        )
        .written_by(Writer::Node),
        flag(
            "recall",
            "Transfer recall",
            "Rings after a failed transfer, despite DND and forwarding",
        )
        .written_by(Writer::Node),
        ignored("can_call_self"),
        ignored("can_text_self"),
        ignored("custom_sip_headers"),
        ignored("dial_strategy"),
        ignored("static_invite"),
    ],
    branches: UNANSWERED,
    keys: Some(BranchKeys::HangupCause),
};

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
    fn declaration(&self) -> &'static StepType {
        &DEVICE_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if Settings(turn.data).is_emergency_callback() || Settings(turn.data).is_recall() {
            return call_back(turn);
        }
        let group = vec![member(turn.node.id(), turn.data)];
        Attempts {
            groups: vec![group],
            follows_rules: true,
            hides_caller: Settings(turn.data).hides_caller(),
            ..Attempts::default()
        }
        .next(turn)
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
