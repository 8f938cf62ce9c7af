//! A call that is picked up goes to one picker, and its phone stops ringing. Calls that ring
//! elsewhere or have been answered are left alone.

use fipple_determinism::Stream;
use serde_json::{Value, json};

use super::party::State;
use super::plot::{Plot, caller_id};
use super::{Theme, extension, extension_of, feature_code};
use crate::office::device_of;

pub(super) const THEME: Theme = Theme {
    rule: "pickups reach the picker",
    phones: &[TARGET, BYSTANDER, PICKERS[0], PICKERS[1]],
    team: None,
    documents,
    plot,
};

const TARGET: &str = "611";
const BYSTANDER: &str = "612";
const PICKERS: [&str; 2] = ["613", "614"];

const DIRECTED: &str = "**";
const GROUP: &str = "610";

fn documents() -> Vec<(String, Value)> {
    vec![
        extension_of(TARGET),
        extension_of(BYSTANDER),
        feature_code(DIRECTED, "group_pickup_feature", &json!({})),
        extension(GROUP, "group_pickup", &json!({ "device_id": device_of(TARGET) })),
    ]
}

fn plot(plot: &mut Plot, draw: &mut Stream) {
    if draw.happens(400_000) {
        plot.calls("another caller", &caller_id(draw), BYSTANDER);
        let bystander = plot.rings("another phone", &[BYSTANDER]);
        plot.expect(bystander, State::Ringing);
    }
    let caller = plot.calls("the caller", &caller_id(draw), TARGET);
    let target = plot.rings("the called phone", &[TARGET]);
    // The switch lists a new channel up to 400 ms late.
    plot.pause(draw, 600..=5_000);
    let number = if draw.happens(500_000) { GROUP.into() } else { format!("{DIRECTED}{TARGET}") };
    let answerer = match draw.in_range(0..=4) {
        0 => target,
        1 | 2 => plot.race(caller, PICKERS, &number),
        _ => plot.takes(caller, PICKERS[0], &number),
    };
    if answerer == target {
        plot.answers(target, caller);
        let late = plot.dials("the latecomer", PICKERS[0], &number);
        plot.expect(late, State::Gone);
    } else {
        plot.expect(target, State::Gone);
    }
    plot.talk(draw, [caller, answerer]);
}
