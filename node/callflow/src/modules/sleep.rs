//! `sleep`: waits, then continues.

use fipple_model::view;

use super::{Module, Nature};
use crate::engine::{Application, Fields, Last, Move, Node, Turn};

/// The longest wait, in milliseconds. A day is longer than any caller waits.
const SLEEP_MAX_MS: u64 = 86_400_000;

view! {
    struct Settings {
        duration: u64 = "duration";
        unit: &'a str = "unit" or "s";
    }
}

pub(super) struct Sleep;

impl Module for Sleep {
    fn name(&self) -> &'static str {
        "sleep"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["duration", "unit"]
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

    fn problem(&self, node: &Node) -> Option<String> {
        let is_valid = duration_ms(&node.data).is_some();
        (!is_valid).then(|| "set `unit` to ms, s, m or h".to_owned())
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
