//! Callers who enter a conference's PIN meet there, and stay until they hang up. Others stay out,
//! and their wrong PINs count across calls.

use fipple_determinism::Stream;
use fipple_emulator::far_end::Act;
use fipple_emulator::hearing::Venue;
use serde_json::{Value, json};

use super::party::{Role, State};
use super::plot::{Plot, caller_id};
use super::{Theme, extension};

pub(super) const THEME: Theme =
    Theme { rule: "conferences admit by PIN", phones: &[MODERATOR], team: None, documents, plot };

const MODERATOR: &str = "631";
const CONFERENCE: &str = "630";

const MEMBER_PIN: &str = "2580";
const MODERATOR_PIN: &str = "7391";
const WRONG_PIN: &str = "1234";

/// The most that a plot lets in, so a seat that is never released turns somebody away.
const SEATS: u64 = 3;

fn documents() -> Vec<(String, Value)> {
    let conference = json!({
        "pvt_type": "conference", "name": "Team", "max_participants": SEATS,
        "member": { "pins": [MEMBER_PIN] }, "moderator": { "pins": [MODERATOR_PIN] },
    });
    let callflow = extension(CONFERENCE, "conference", &json!({ "id": "team" }));
    vec![("team".to_owned(), conference), callflow]
}

fn plot(plot: &mut Plot, draw: &mut Stream) {
    let admitted = State::In(Venue::Conference("office-team"));
    let moderator = plot.dials("the moderator", MODERATOR, CONFERENCE);
    enter(plot, draw, moderator, &[MODERATOR_PIN], admitted);
    let mut present = vec![moderator];
    for _ in 1..draw.in_range(2..=SEATS) {
        let member = plot.calls("a member", &caller_id(draw), CONFERENCE);
        let pins: &[_] =
            if draw.happens(300_000) { &[WRONG_PIN, MEMBER_PIN] } else { &[MEMBER_PIN] };
        enter(plot, draw, member, pins, admitted);
        present.push(member);
    }
    if draw.happens(300_000) {
        let number = caller_id(draw);
        let guesser = plot.calls("the guesser", &number, CONFERENCE);
        enter(plot, draw, guesser, &[WRONG_PIN; 3], State::Gone);
        let again = plot.calls("the guesser", &number, CONFERENCE);
        enter(plot, draw, again, &[WRONG_PIN], State::Delayed);
        plot.does(again, Act::HangsUp);
    }
    draw.shuffle(&mut present);
    for party in present {
        plot.pause(draw, 500..=5_000);
        plot.does(party, Act::HangsUp);
    }
}

/// A caller enters one PIN at each prompt.
fn enter(plot: &mut Plot, draw: &mut Stream, caller: Role, pins: &[&str], result: State) {
    for (time, pin) in (1..).zip(pins) {
        plot.expect(caller, State::AskedForPin(time));
        plot.pause(draw, 100..=1_500);
        plot.does(caller, Act::Presses(format!("{pin}#")));
    }
    plot.expect(caller, result);
}
