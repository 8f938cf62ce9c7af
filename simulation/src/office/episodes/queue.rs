//! Queued callers wait until an agent answers, and are served once each, in the order of their
//! arrival.

use fipple_determinism::Stream;
use fipple_emulator::far_end::Act;
use fipple_emulator::hearing::Venue;
use serde_json::{Value, json};

use super::party::State;
use super::plot::{Plot, caller_id};
use super::{RING_S, Theme, extension};

/// A queue with its own agents. They log in and out at all switches at once, so concurrent episodes
/// cannot share them.
pub(super) struct Team {
    /// The queue's name on a switch: the account, and the document's ID.
    fifo: &'static str,
    agents: &'static [&'static str],
    /// The extensions of the queue, of the login and of the logout.
    numbers: [&'static str; 3],
}

/// As many as a generated scenario has switches. Further switches take turns with these.
pub(super) const TEAMS: [Team; 3] = [
    Team { fifo: "office-support", agents: &["621", "622"], numbers: ["620", "628", "629"] },
    Team { fifo: "office-sales", agents: &["661", "662"], numbers: ["660", "668", "669"] },
    Team { fifo: "office-billing", agents: &["671", "672"], numbers: ["670", "678", "679"] },
];

pub(super) const fn theme<const TEAM: usize>() -> Theme {
    Theme {
        rule: "queues serve in order",
        phones: TEAMS[TEAM].agents,
        team: Some(TEAM),
        documents: || documents(&TEAMS[TEAM]),
        plot: |cues, draw| plot(&TEAMS[TEAM], cues, draw),
    }
}

/// Whether agents dial this number to log in or out.
pub(super) fn is_login(number: &str) -> bool {
    TEAMS.iter().any(|team| team.numbers[1..].contains(&number))
}

fn documents(team: &Team) -> Vec<(String, Value)> {
    let (id, [number, log_in, log_out]) = (team.fifo.trim_start_matches("office-"), team.numbers);
    let queue = json!({
        "pvt_type": "queue", "name": id, "agent_ring_timeout": RING_S,
        "agent_wrapup_time": 1,
        "announcements": { "position_announcements_enabled": true, "interval": 10 },
    });
    vec![
        (id.to_owned(), queue),
        extension(number, "acdc_member", &json!({ "id": id })),
        extension(log_in, "acdc_queue", &json!({ "id": id, "action": "login" })),
        extension(log_out, "acdc_queue", &json!({ "id": id, "action": "logout" })),
    ]
}

fn plot(team: &Team, plot: &mut Plot, draw: &mut Stream) {
    let [number, log_in, log_out] = team.numbers;
    let agents = &team.agents[..draw.in_range(1..=2) as usize];
    let is_staffed = draw.happens(600_000);
    if is_staffed {
        all_dial(plot, agents, log_in);
    }
    let names = ["the first caller", "the second caller", "the third caller"];
    let mut callers = Vec::new();
    for name in &names[..draw.in_range(2..=3) as usize] {
        let caller = plot.calls(name, &caller_id(draw), number);
        plot.expect(caller, State::In(Venue::Queue(team.fifo)));
        plot.pause(draw, 100..=2_000);
        callers.push(caller);
    }
    if draw.happens(300_000) {
        let impatient = callers.remove(draw.in_range(0..=1) as usize);
        plot.does(impatient, Act::HangsUp);
    }
    if !is_staffed {
        all_dial(plot, agents, log_in);
    }
    for caller in callers {
        plot.pause(draw, 200..=4_000);
        // An episode that was cut short may have left the other agent logged in.
        let agent = plot.rings("an agent", team.agents);
        plot.answers(agent, caller);
        plot.talk(draw, [caller, agent]);
    }
    all_dial(plot, agents, log_out);
}

fn all_dial(plot: &mut Plot, agents: &[&'static str], number: &str) {
    for agent in agents {
        let call = plot.dials("an agent who logs in or out", agent, number);
        plot.expect(call, State::Gone);
    }
}
