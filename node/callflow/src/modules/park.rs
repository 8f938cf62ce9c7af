//! `park`: holds a caller in a numbered slot until somebody dials it. The switch manages the slots,
//! and rings back the phone that parked the call (`fipple_park.lua`).

use super::answer::answer;
use super::transfer::capture;
use super::{Module, Refers};
use crate::dial::Target;
use crate::engine::{Application, Move, Node, Turn, number, object, text};
use crate::music::{HOLD_MUSIC, account_music};
use crate::text::is_plain;

/// The places that the switch chooses from if nobody names one.
const FIRST: &str = "1";
const LAST: &str = "99";

/// How long a caller is parked before the phone that parked him rings, in milliseconds, as in
/// FreePBX, and how long it rings, as in Kazoo.
const REMINDS_MS: u64 = 45_000;
const RINGS_MS: u64 = 30_000;

pub(super) struct Park;

impl Module for Park {
    fn name(&self) -> &'static str {
        "park"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["action", "default_callback_timeout", "default_ringback_timeout", "slot"]
    }

    /// The memory is `kept` when the switch's script has ended, and `parked` at the end.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let realm = &turn.program.account.realm;
        let has_script = turn.memory == "kept" && !turn.outcome.digits.is_empty();
        if turn.memory == "parked" || has_script || !is_plain(realm, "._-") {
            return Move::next();
        }
        if let Some(answer) = answer(turn, "answered") {
            return answer;
        }
        let slot = match text(turn.data, "slot") {
            "" => capture(turn).unwrap_or_default(),
            slot => slot.to_owned(),
        };
        let is_slot = !slot.is_empty() && slot.bytes().all(|byte| byte.is_ascii_digit());
        let (first, last) = if is_slot { (slot.as_str(), slot.as_str()) } else { (FIRST, LAST) };
        let place = match text(turn.data, "action") {
            "park" => format!("auto in {first} {last}"),
            "retrieve" => format!("auto out {first} {last}"),
            // Dialling an occupied slot picks up the caller there.
            _ if is_slot => slot,
            _ => format!("auto in {first} {last}"),
        };
        // Lamps show `park@REALM`.
        let lot = format!("park@{realm}");
        if turn.memory == "kept" {
            // A switch of an earlier release lacks the script.
            return Move::run(Application::new("valet_park", format!("{lot} {place}")), "parked");
        }
        let place = place.replace(' ', ".");
        let reminder = reminder(turn).unwrap_or_default();
        let music = account_music(turn);
        let argument = format!("fipple_park.lua keep {lot} {place}{reminder}");
        Move::run(Application::new("lua", argument).with_some(HOLD_MUSIC, music), "kept")
    }

    fn refers(&self, _: &Node) -> Refers {
        Refers::default()
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let is_valid = ["", "auto", "park", "retrieve"].contains(&text(&node.data, "action"));
        (!is_valid).then(|| "set `action` to auto, park or retrieve".to_owned())
    }
}

/// When to ring whom. None if no phone has parked the caller.
fn reminder(turn: &Turn<'_>) -> Option<String> {
    let seconds = |setting, usual| number(turn.data, setting).unwrap_or(usual).div_ceil(1_000);
    let reminds = seconds("default_ringback_timeout", REMINDS_MS);
    let rings = seconds("default_callback_timeout", RINGS_MS).max(1);
    let parker = turn.acting_device()?;
    let device = turn.document(parker)?;
    let username = text(object(device, "sip")?, "username").to_owned();
    let phone = Target::Phone(username).phone(&turn.program.account.realm)?;
    let phone = phone.strip_prefix("user/")?;
    // The phone that makes the call can connect another caller with the place.
    let own = if turn.facts.device.as_deref() == Some(parker) { " own" } else { "" };
    (reminds > 0).then(|| format!(" {reminds} {rings} {phone}{own}"))
}
