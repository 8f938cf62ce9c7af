//! The call rules of users, devices and accounts.

use fipple_callflow::BRIDGE_TIMEOUT_MAX_SECONDS;
use fipple_callflow::schema::{
    Field, ID, Preset, Target, Unit, flag, ignored, integer, list, object, text_of,
};

const ENABLED: Field = flag("enabled", "Enabled", "Whether forwarding is on");
const NUMBER: Field = text_of("number", "Forward them to", "The number to forward to", 0, 35)
    .points_at(Target::Number);
const KEYPRESS: Field = flag(
    "require_keypress",
    "Press 1 to accept",
    "Whether the person who answers must press a key to accept the call",
)
.assumes(Preset::Flag(true));
const CALLER_ID: Field = flag(
    "keep_caller_id",
    "Keep the original caller ID",
    "Whether to show the original caller's number",
)
.assumes(Preset::Flag(true));
const AFTER: Field = integer(
    "after_seconds",
    "Ring time",
    "How long the phones ring before the call is forwarded",
    1,
    BRIDGE_TIMEOUT_MAX_SECONDS as i64,
)
.unit(Unit::Seconds);

pub(super) const CALL_FORWARD: Field = object(
    "call_forward",
    "Call forwarding",
    "Call forwarding",
    &[
        ENABLED,
        NUMBER,
        flag(
            "substitute",
            "Ring only the forwarding number",
            "Whether the phone itself does not ring",
        )
        .assumes(Preset::Flag(true)),
        KEYPRESS,
        CALLER_ID,
        flag(
            "failover",
            "Only while the phone is offline",
            "Whether to forward only while no phone is registered",
        ),
        flag(
            "direct_calls_only",
            "Direct calls only",
            "Whether to forward only calls to this user or device, not to its groups",
        ),
        flag(
            "outside_calls_only",
            "Outside calls only",
            "Whether colleagues, and the callers whom they transfer, still get through",
        )
        .lenient(),
        list(
            "exceptions",
            "Who still gets through",
            "Extensions and outside numbers. A colleague here can also transfer callers",
            &ID,
        )
        .points_at(Target::Number)
        .lenient(),
        object(
            "busy",
            "Forward when busy",
            "Where direct calls go if the phone is busy or declines, whatever `enabled` says above",
            &[ENABLED, NUMBER, KEYPRESS, CALLER_ID],
        )
        .lenient(),
        object(
            "no_answer",
            "Forward when unanswered",
            "Where direct calls go if nobody answers, whatever `enabled` says above",
            &[ENABLED, NUMBER, AFTER, KEYPRESS, CALLER_ID],
        )
        .lenient(),
        ignored("selective"),
        ignored("unconditional"),
    ],
)
.self_service();

pub(super) const CALL_FAILOVER: Field = object(
    "call_failover",
    "Forward when unreachable",
    "Where direct calls go if no phone can be reached",
    &[ENABLED, NUMBER, KEYPRESS, CALLER_ID, ignored("direct_calls_only")],
)
.self_service()
.lenient();
