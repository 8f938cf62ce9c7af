//! Queued callers wait until an agent answers, and are served once each, in the order of their
//! arrival.

use fipple_determinism::Stream;
use fipple_emulator::far_end::Act;
use fipple_emulator::hearing::Venue;
use serde_json::{Value, json};

use super::party::State;
use super::plot::{Plot, caller_id};
use super::{Feature, RING_S, extension};

pub(super) const FEATURE: Feature =
    Feature { rule: "queues serve in order", phones: &AGENTS, documents, plot };

const AGENTS: [&str; 2] = ["621", "622"];

const QUEUE: &str = "620";
const LOG_IN: &str = "628";
const LOG_OUT: &str = "629";

fn documents() -> Vec<(String, Value)> {
    let queue = json!({
        "pvt_type": "queue", "name": "Support", "agent_ring_timeout": RING_S,
        "agent_wrapup_time": 1,
        "announcements": { "position_announcements_enabled": true, "interval": 10 },
    });
    vec![
        ("support".to_owned(), queue),
        extension(QUEUE, "acdc_member", &json!({ "id": "support" })),
        extension(LOG_IN, "acdc_queue", &json!({ "id": "support", "action": "login" })),
        extension(LOG_OUT, "acdc_queue", &json!({ "id": "support", "action": "logout" })),
    ]
}

fn plot(plot: &mut Plot, draw: &mut Stream) {
    let agents = &AGENTS[..draw.in_range(1..=2) as usize];
    let is_staffed = draw.happens(600_000);
    if is_staffed {
        all_dial(plot, agents, LOG_IN);
    }
    let names = ["the first caller", "the second caller", "the third caller"];
    let mut callers = Vec::new();
    for name in &names[..draw.in_range(2..=3) as usize] {
        let caller = plot.calls(name, &caller_id(draw), QUEUE);
        plot.expect(caller, State::In(Venue::Queue("office-support")));
        plot.pause(draw, 100..=2_000);
        callers.push(caller);
    }
    if draw.happens(300_000) {
        let impatient = callers.remove(draw.in_range(0..=1) as usize);
        plot.does(impatient, Act::HangsUp);
    }
    if !is_staffed {
        all_dial(plot, agents, LOG_IN);
    }
    for caller in callers {
        plot.pause(draw, 200..=4_000);
        // An episode that was cut short may have left the other agent logged in.
        let agent = plot.rings("an agent", &AGENTS);
        plot.answers(agent, caller);
        plot.talk(draw, [caller, agent]);
    }
    all_dial(plot, agents, LOG_OUT);
}

fn all_dial(plot: &mut Plot, agents: &[&'static str], number: &str) {
    for agent in agents {
        let call = plot.dials("an agent who logs in or out", agent, number);
        plot.expect(call, State::Gone);
    }
}
