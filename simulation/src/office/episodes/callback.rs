//! A PSAP's callback gets into a switch that refuses other calls, and rings the phone that dialed
//! 911 instead of the number's usual callflow.

use fipple_determinism::Stream;
use fipple_emulator::far_end::Act;
use serde_json::{Value, json};

use super::party::State;
use super::plot::{Plot, caller_id};
use super::{RING_S, Theme, extension};
use crate::office::customers::did;
use crate::office::{EMERGENCY, device, device_of};

pub(super) const THEME: Theme = Theme {
    rule: "emergency callbacks ring the caller",
    phones: &[CALLERS[0].0, CALLERS[1].0, CALLERS[2].0, FRONT_DESK],
    team: None,
    documents,
    plot,
};

/// Phones, each with the extension whose DID is its callback number. Nodes remember a caller for an
/// hour, so only its first call shows whether they learn of it.
const CALLERS: [(&str, &str); 3] = [("641", "645"), ("643", "646"), ("644", "647")];

/// The phone that the callback numbers usually ring.
const FRONT_DESK: &str = "642";

fn documents() -> Vec<(String, Value)> {
    let rings_desk = json!({ "id": device_of(FRONT_DESK), "timeout": RING_S });
    let mut documents = vec![extension(FRONT_DESK, "device", &rings_desk)];
    for (phone, callback) in CALLERS {
        let (id, mut caller) = device(phone);
        caller["caller_id"] = json!({ "emergency": { "number": did(callback) } });
        documents.extend([(id, caller), extension(callback, "device", &rings_desk)]);
    }
    documents
}

fn plot(plot: &mut Plot, draw: &mut Stream) {
    let (user, callback) = *draw.choose(&CALLERS).unwrap_or(&CALLERS[0]);
    let caller = plot.dials("the emergency caller", user, EMERGENCY);
    plot.expect(caller, State::Connected);
    plot.pause(draw, 2_000..=4_000);
    plot.does(caller, Act::HangsUp);
    plot.pause(draw, 3_000..=4_000);
    let customer = plot.calls_full_switch("an ordinary caller", &caller_id(draw), FRONT_DESK);
    plot.expect(customer, State::Gone);
    let psap = plot.calls_full_switch("the PSAP", &caller_id(draw), callback);
    let phone = plot.rings("the phone that the PSAP calls back", THEME.phones);
    plot.answers(phone, psap);
    plot.talk(draw, [psap, phone]);
    plot.rerouted = Some((phone, user));
}
