//! A PSAP's callback gets into a switch that refuses other calls, and rings the phone that dialed
//! 911 instead of the number's usual callflow.

use fipple_determinism::Stream;
use fipple_emulator::far_end::Act;
use serde_json::{Value, json};

use super::party::State;
use super::plot::{Plot, caller_id};
use super::{Theme, extension_of};
use crate::office::customers::did;
use crate::office::{EMERGENCY, device};

pub(super) const THEME: Theme = Theme {
    rule: "emergency callbacks ring the caller",
    phones: &[CALLER, FRONT_DESK],
    team: None,
    documents,
    plot,
};

const CALLER: &str = "641";

/// Its DID is the caller's callback number.
const FRONT_DESK: &str = "642";

fn documents() -> Vec<(String, Value)> {
    let (id, mut caller) = device(CALLER);
    caller["caller_id"] = json!({ "emergency": { "number": did(FRONT_DESK) } });
    vec![(id, caller), extension_of(CALLER), extension_of(FRONT_DESK)]
}

fn plot(plot: &mut Plot, draw: &mut Stream) {
    let caller = plot.dials("the emergency caller", CALLER, EMERGENCY);
    plot.expect(caller, State::Connected);
    plot.pause(draw, 2_000..=4_000);
    plot.does(caller, Act::HangsUp);
    plot.pause(draw, 3_000..=4_000);
    let customer = plot.calls_full_switch("an ordinary caller", &caller_id(draw), CALLER);
    plot.expect(customer, State::Gone);
    let psap = plot.calls_full_switch("the PSAP", &caller_id(draw), FRONT_DESK);
    let phone = plot.rings("the phone that the PSAP calls back", THEME.phones);
    plot.answers(phone, psap);
    plot.talk(draw, [psap, phone]);
    plot.rerouted = Some((phone, CALLER));
}
