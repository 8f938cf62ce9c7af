//! `sleep`: waits, then continues.

use fipple_model::view;

use super::{Module, Nature};
use crate::engine::{Application, Fields, Last, Move, Node, Turn};
use crate::schema::{Category, Preset, StepType, THEN, integer, word};

/// The longest wait, in milliseconds. A day is longer than any caller waits.
const SLEEP_MAX_MS: u64 = 86_400_000;

static SLEEP_STEP: StepType = StepType {
    name: "sleep",
    label: "Wait",
    about: "Waits, for a day at most",
    category: Category::Talk,
    settings: &[
        integer("duration", "Duration", "How long to wait, in `unit`", 0, SLEEP_MAX_MS as i64),
        word("unit", "Unit", "The unit of `duration`", &["ms", "s", "m", "h"])
            .labeled(&["milliseconds", "seconds", "minutes", "hours"])
            .assumes(Preset::Word("s")),
    ],
    branches: THEN,
    keys: None,
};

view! {
    pub(super) struct Settings {
        duration: u64 = "duration";
        unit: &'a str = "unit" or "s";
    }
}

pub(super) struct Sleep;

impl Module for Sleep {
    fn declaration(&self) -> &'static StepType {
        &SLEEP_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        match duration_ms(turn.data) {
            Some(ms) if turn.is_first() && ms > 0 => {
                Move::run(Application::new("sleep", ms.to_string()), Last::Slept)
            }
            _ => Move::next(),
        }
    }

    fn is_predictable(&self) -> bool {
        true
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}

fn duration_ms(data: &Fields) -> Option<u64> {
    let unit_ms = match Settings(data).unit() {
        "ms" => 1,
        "s" => 1_000,
        "m" => 60_000,
        "h" => 3_600_000,
        _ => return None,
    };
    Some(Settings(data).duration().saturating_mul(unit_ms).min(SLEEP_MAX_MS))
}
