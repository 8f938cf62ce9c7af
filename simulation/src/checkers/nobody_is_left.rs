//! A transferred party soon hears another party or some audio, even without a node.

use std::time::Duration;

use fipple_emulator::Switch;
use fipple_emulator::hearing::Heard;

use super::silences::{Limit, SilenceRule};

const NAME: &str = "nobody is left in silence";

pub(super) const RULE: SilenceRule = SilenceRule {
    invariant: NAME,
    row: NAME,
    complaint: "was transferred, and has heard nothing",
    is_silent: is_left,
    // The voicemail menu waits for a digit.
    limit: Limit::AfterPause(Duration::from_secs(6)),
};

/// Whether a phone has transferred this caller, who now hears nothing.
fn is_left(switch: &Switch, uuid: &str) -> bool {
    let has = |name| switch.channel_variable(uuid, name).is_some();
    (has("sip_refer_to") || has("att_xfer_kill_uuid")) && switch.hears(uuid) == Heard::Silence
}
