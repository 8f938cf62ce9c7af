//! `park`: holds a caller in a numbered slot until somebody dials it. The switch manages the slots,
//! and rings back the phone that parked the call (`fipple_park.lua`).

use fipple_message::{Message, message};
use fipple_model::{view, words};

use super::Module;
use super::answer::answer;
use super::transfer::capture;
use crate::dial::Target;
use crate::engine::{Application, Move, Turn, states};
use crate::music::{HOLD_MUSIC, account_music};
use crate::schema::{Category, Preset, StepType, THEN, Unit, ignored, integer, text, word};
use crate::text::is_plain;

/// The places that the switch chooses from if nobody names one.
const FIRST: &str = "1";
const LAST: &str = "99";

/// How long a caller is parked before the phone that parked him rings, in milliseconds, as in
/// FreePBX, and how long it rings, as in Kazoo.
const REMINDS_MS: u64 = 45_000;
const RINGS_MS: u64 = 30_000;

/// Nobody stays parked for more than a day.
const WAIT_MAX_MS: i64 = 86_400_000;

static PARK_STEP: StepType = StepType {
    name: "park",
    label: "Call parking",
    about: "Parks or retrieves a call",
    category: Category::Talk,
    settings: &[
        word(
            "action",
            "Action",
            "`auto` retrieves from an occupied slot, and parks otherwise",
            &Action::WORDS,
        )
        .labeled(&["Park or retrieve", "Park", "Retrieve"])
        .assumes(Preset::Word("auto")),
        text("slot", "Parking slot", "By default the captured digits, or a free slot")
            .advised(wrong_slot),
        integer(
            "default_ringback_timeout",
            "Recall after",
            "When the parker is recalled; 0 means never",
            0,
            WAIT_MAX_MS,
        )
        .unit(Unit::Milliseconds)
        .assumes(Preset::Integer(REMINDS_MS as i64)),
        integer(
            "default_callback_timeout",
            "Recall ring time",
            "How long the recall rings",
            1,
            WAIT_MAX_MS,
        )
        .unit(Unit::Milliseconds)
        .assumes(Preset::Integer(RINGS_MS as i64)),
        ignored("default_presence_type"),
        ignored("slots"),
    ],
    branches: THEN,
    keys: None,
};

view! {
    pub(super) struct Settings {
        slot: &'a str = "slot";
        ringback_after_ms: u64 = "default_ringback_timeout" or REMINDS_MS;
        ringback_ms: u64 = "default_callback_timeout" or RINGS_MS;
    }
}

words! {
    enum Action {
        Auto = "auto",
        Park = "park",
        Retrieve = "retrieve",
    }
}

states! {
    /// What the step has done last.
    enum State {
        Answered = "answered",
        /// The switch's script has ended.
        Kept = "kept",
        Parked = "parked",
    }
}

pub(super) struct Park;

impl Module for Park {
    fn declaration(&self) -> &'static StepType {
        &PARK_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let realm = &turn.program.account.realm;
        let has_script = turn.is_in(State::Kept) && !turn.outcome.digits.is_empty();
        if turn.is_in(State::Parked) || has_script || !is_plain(realm, "._-") {
            return Move::next();
        }
        if let Some(answer) = answer(turn, State::Answered) {
            return answer;
        }
        let slot = match Settings(turn.data).slot() {
            "" => capture(turn).unwrap_or_default(),
            slot => slot.to_owned(),
        };
        let is_slot = !slot.is_empty() && wrong_slot(&slot).is_none();
        let (first, last) = if is_slot { (slot.as_str(), slot.as_str()) } else { (FIRST, LAST) };
        let place = match Action::of(turn.node.action()) {
            Some(Action::Park) => format!("auto in {first} {last}"),
            Some(Action::Retrieve) => format!("auto out {first} {last}"),
            // Dialling an occupied slot picks up the caller there.
            _ if is_slot => slot,
            _ => format!("auto in {first} {last}"),
        };
        // Lamps show `park@REALM`.
        let lot = format!("park@{realm}");
        if turn.is_in(State::Kept) {
            // A switch of an earlier release lacks the script.
            return Move::run(
                Application::new("valet_park", format!("{lot} {place}")),
                State::Parked,
            );
        }
        let place = place.replace(' ', ".");
        let reminder = reminder(turn).unwrap_or_default();
        let music = account_music(turn);
        let argument = format!("fipple_park.lua keep {lot} {place}{reminder}");
        Move::run(Application::new("lua", argument).with_some(HOLD_MUSIC, music), State::Kept)
    }
}

fn wrong_slot(slot: &str) -> Option<Message> {
    (!slot.bytes().all(|byte| byte.is_ascii_digit())).then(|| message!("must have only digits"))
}

/// When to ring whom. None if no phone has parked the caller.
fn reminder(turn: &Turn<'_>) -> Option<String> {
    let reminds = Settings(turn.data).ringback_after_ms().div_ceil(1_000);
    let rings = Settings(turn.data).ringback_ms().div_ceil(1_000).max(1);
    let parker = turn.acting_device()?;
    let username = turn.device(parker)?.sip_username()?.to_owned();
    let phone = Target::Phone(username).phone(&turn.program.account.realm)?;
    let phone = phone.strip_prefix("user/")?;
    // The phone that makes the call can connect another caller with the place.
    let own = if turn.facts.device.as_deref() == Some(parker) { " own" } else { "" };
    (reminds > 0).then(|| format!(" {reminds} {rings} {phone}{own}"))
}
