//! A parked caller stays in the slot until somebody retrieves the call, and then reaches that
//! person and nobody else. A caller who is forgotten rings back the phone that parked the call.

use fipple_determinism::Stream;
use fipple_emulator::far_end::Act;
use fipple_emulator::hearing::Venue;
use serde_json::{Value, json};

use super::party::{Role, State};
use super::plot::{Cue, Plot, caller_id};
use super::{Theme, extension_of, feature_code};

pub(super) const THEME: Theme = Theme {
    rule: "parked calls are retrieved",
    phones: &[RECEPTION, COLLEAGUES[0], COLLEAGUES[1]],
    team: None,
    documents,
    plot,
};

const RECEPTION: &str = "601";
const COLLEAGUES: [&str; 2] = ["602", "603"];

const PARK_OR_RETRIEVE: &str = "*3";
const RETRIEVE: &str = "*5";

/// Parks a caller in any slot, and rings back soon.
const PARK_BRIEFLY: &str = "*4";

/// The other codes do not ring back within a run, even if the switch's clock jumps ahead.
const LATE_RINGBACK_S: u64 = 86_400;

fn documents() -> Vec<(String, Value)> {
    let code = |code, action, ringback_s: u64| {
        let data = json!({ "action": action, "default_ringback_timeout": ringback_s * 1_000 });
        feature_code(code, "park", &data)
    };
    vec![
        extension_of(RECEPTION),
        code(PARK_OR_RETRIEVE, "auto", LATE_RINGBACK_S),
        code(RETRIEVE, "retrieve", LATE_RINGBACK_S),
        code(PARK_BRIEFLY, "park", 5),
    ]
}

fn plot(plot: &mut Plot, draw: &mut Stream) {
    if draw.happens(200_000) {
        return ring_back(plot, draw);
    }
    let mut slots = vec!["1", "2"];
    draw.shuffle(&mut slots);
    slots.truncate(draw.in_range(1..=2) as usize);
    let mut parked: Vec<_> = slots.into_iter().map(|slot| (park(plot, draw, slot), slot)).collect();
    plot.pause(draw, 500..=8_000);
    draw.shuffle(&mut parked);
    while let Some((caller, slot)) = parked.pop() {
        let retrieve = format!("{RETRIEVE}{slot}");
        let colleague = match draw.in_range(0..=4) {
            0 => None,
            1 => Some(plot.race(caller, COLLEAGUES, &retrieve)),
            2 if parked.is_empty() => Some(plot.takes(caller, COLLEAGUES[0], RETRIEVE)),
            2 | 3 => Some(plot.takes(caller, COLLEAGUES[0], &retrieve)),
            _ => Some(plot.takes(caller, COLLEAGUES[0], &format!("{PARK_OR_RETRIEVE}{slot}"))),
        };
        if colleague.is_none() {
            plot.does(caller, Act::HangsUp);
        }
        if draw.happens(400_000) {
            let late = plot.dials("the latecomer", COLLEAGUES[1], &retrieve);
            plot.expect(late, State::Gone);
        }
        if let Some(colleague) = colleague {
            plot.talk(draw, [caller, colleague]);
        }
    }
}

/// Returns a caller and the receptionist, who talk.
fn receive(plot: &mut Plot, draw: &mut Stream) -> (Role, Role) {
    let caller = plot.calls("the caller", &caller_id(draw), RECEPTION);
    let reception = plot.rings("the receptionist", &[RECEPTION]);
    plot.answers(reception, caller);
    plot.pause(draw, 300..=1_500);
    (caller, reception)
}

/// Parks a new caller by a blind or an attended transfer.
fn park(plot: &mut Plot, draw: &mut Stream, slot: &'static str) -> Role {
    let (caller, reception) = receive(plot, draw);
    let (number, parked) = (format!("{PARK_OR_RETRIEVE}{slot}"), State::In(Venue::Slot(slot)));
    if draw.happens(300_000) {
        let second = plot.dials("the receptionist's second call", RECEPTION, &number);
        plot.expect(second, parked);
        // A scheduled task prepares the call for the transfer.
        plot.needs_scheduler = true;
        plot.pause(draw, 3_000..=4_000);
        plot.cues.push_back(Cue::Connects(reception, second));
    } else {
        plot.does(reception, Act::Transfers(number));
    }
    plot.expect(caller, parked);
    plot.expect(reception, State::Gone);
    caller
}

fn ring_back(plot: &mut Plot, draw: &mut Stream) {
    plot.needs_scheduler = true;
    let (caller, reception) = receive(plot, draw);
    plot.does(reception, Act::Transfers(PARK_BRIEFLY.into()));
    plot.expect(caller, State::Parked);
    let ringback = plot.rings("the ringback", &[RECEPTION]);
    plot.pause(draw, 200..=3_000);
    plot.answers(ringback, caller);
    plot.talk(draw, [caller, ringback]);
}
