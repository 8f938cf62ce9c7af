//! Text messages to a phone of the office, from other phones and by REST, and the rule about them.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::Time;
use serde_json::json;

use super::{CALLERS, DESK, device_of};
use crate::cases;
use crate::engine::{Place, Purpose, RestAnswer, RestRequest, World};
use crate::experience::{self, Message};
use crate::history::{self, Event, Kind};
use crate::scenario::Scenario;

/// Each accepted message reaches its phone, and no switch sends it twice.
pub(crate) const RULE: &str = "text messages arrive";

/// How long a message can take after the last fault. The node that delivers searches the log every
/// 15 s, and pauses for up to 30 s between attempts.
const DELIVERY: Duration = Duration::from_secs(55);

/// A phone number of the office.
const SENDER: &str = "+13125550411";

/// The people and programs that write messages.
pub(crate) struct Texts {
    draw: Stream,
    /// Full members.
    nodes: Vec<usize>,
    /// The switches at which the office's phones can register.
    switches: Vec<usize>,
    interval: Option<Duration>,
    next: Time,
    /// When the last fault ends. Nobody writes after that.
    end: Time,
    count: u64,
    /// The messages that wait in files, each with its switch, the switch's run, and the file.
    spooled: BTreeMap<String, (usize, String, String)>,
    /// The messages that a node has accepted, and when.
    accepted: BTreeMap<String, Time>,
    /// Where and when each message was written.
    written: BTreeMap<String, Message>,
    /// The runs of switches that have delivered each message.
    delivered: BTreeMap<String, Vec<String>>,
}

impl Texts {
    pub(crate) fn new(scenario: &Scenario, seed: u64, nodes: Vec<usize>) -> Self {
        let pause_us = 100_000_000_u64.checked_div(scenario.workload.texts_per_100_s);
        Self {
            draw: Stream::new(seed, "texts"),
            nodes,
            switches: super::switches(scenario),
            interval: pause_us.map(Duration::from_micros),
            next: Time(0),
            end: Time(scenario.disturbed_s * 1_000_000),
            count: 0,
            spooled: BTreeMap::new(),
            accepted: BTreeMap::new(),
            written: BTreeMap::new(),
            delivered: BTreeMap::new(),
        }
    }

    /// Does what is due. Nobody writes before the office `is_set_up`.
    ///
    /// # Errors
    /// If a switch has sent a message twice.
    pub(crate) fn act(&mut self, world: &mut World, is_set_up: bool) -> Result<(), String> {
        let Some(interval) = self.interval else { return Ok(()) };
        if is_set_up && (self.next..self.end).contains(&world.now()) {
            self.next = world.now() + interval;
            self.write(world);
        }
        self.watch_files(world);
        (0..world.switch_count()).try_for_each(|switch| self.receive(world, switch))
    }

    fn write(&mut self, world: &mut World) {
        self.count += 1;
        let body = format!("text{}", self.count);
        if self.draw.happens(500_000) {
            let data = json!({ "data": { "from": SENDER, "to": DESK, "body": body } });
            let request = RestRequest {
                method: "PUT",
                path: "/v2/accounts/office/sms".to_owned(),
                body: Some(data.to_string()),
                purpose: Purpose::Text(body),
            };
            self.draw.choose(&self.nodes).inspect(|node| world.send_rest(**node, request));
            return;
        }
        let number = self.switches[self.draw.in_range(0..=self.switches.len() as u64 - 1) as usize];
        let spooled = world.act(number, |switch, _| {
            let file = switch.spool_text("office", &device_of(CALLERS[0]), DESK, &body);
            (number, switch.core_uuid().to_owned(), file)
        });
        if let Some(spooled) = spooled {
            note(Place::Switch(number), "written", &body, "a phone writes");
            let message = Message { switch: Some(number), left: world.now(), is_lost: false };
            self.written.insert(body.clone(), message);
            self.spooled.insert(body, spooled);
        }
    }

    /// A node has accepted a message when it deletes the file. A switch that dies may lose it.
    fn watch_files(&mut self, world: &World) {
        self.spooled.retain(|body, (switch, run, file)| {
            let Some(switch) = world.switch(*switch) else { return true };
            let is_there = switch.stored_file(file).is_some();
            if !is_there && switch.core_uuid() == run {
                self.accepted.insert(body.clone(), world.now());
            } else if !is_there {
                cases::excused(RULE, "switch lost its disk");
            }
            switch.core_uuid().clone_into(run);
            is_there
        });
    }

    fn receive(&mut self, world: &mut World, number: usize) -> Result<(), String> {
        let Some(switch) = world.switch(number).filter(|switch| switch.has_texts()) else {
            return Ok(());
        };
        let (run, place) = (switch.core_uuid().to_owned(), Place::Switch(number));
        for text in world.act(number, |switch, _| switch.take_texts()).unwrap_or_default() {
            note(place, "delivered", &text.body, "the phone gets");
            let runs = self.delivered.entry(text.body.clone()).or_default();
            if runs.contains(&run) {
                return Err(format!("{place} has sent {} to the phone twice", text.body));
            }
            runs.push(run.clone());
        }
        Ok(())
    }

    /// Takes note of an answer of REST.
    pub(crate) fn answered(&mut self, answer: &RestAnswer) {
        if let (Purpose::Text(body), Ok((201, _))) = (&answer.purpose, &answer.outcome) {
            note(Place::Node(answer.node), "written", body, "REST accepts");
            self.accepted.insert(body.clone(), answer.at);
            let message = Message { switch: None, left: answer.at, is_lost: false };
            self.written.insert(body.clone(), message);
        }
    }

    /// # Errors
    /// If a message has not arrived by the end of the run.
    pub(crate) fn at_rest(&self, now: Time) -> Result<(), String> {
        for (body, message) in &self.written {
            let is_missing = !self.delivered.contains_key(body);
            let exists = self.accepted.contains_key(body) || self.spooled.contains_key(body);
            if !(is_missing && exists && now < self.end + DELIVERY) {
                experience::count_message(Message { is_lost: is_missing, ..*message });
            }
        }
        for body in self.accepted.keys().chain(self.spooled.keys()) {
            let is_missing = !self.delivered.contains_key(body);
            let is_early = is_missing && now < self.end + DELIVERY;
            cases::count(RULE, is_early.then_some("run ended"));
            if is_missing && !is_early {
                return Err(format!("{body} was accepted, but has not reached phone {DESK}"));
            }
        }
        Ok(())
    }
}

fn note(machine: Place, name: &str, body: &str, deed: &str) {
    history::note(Event::new(Kind::Text, machine, name, format!("{deed} {body}")).about(body));
}
