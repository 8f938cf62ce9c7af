//! Text messages to a phone of the office, from other phones and by REST, and the rule about them.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::Time;
use serde_json::json;

use super::{CALLERS, DESK, device_of};
use crate::cases;
use crate::copies::{Contents, Loss};
use crate::engine::{Place, Purpose, RestAnswer, RestRequest, World};
use crate::experience::{self, Message};
use crate::groups::{CUT_OFF, Groups};
use crate::history::{self, Event, Kind};
use crate::scenario::Scenario;

/// Each accepted message reaches its phone, and no switch sends it twice.
pub(crate) const RULE: &str = "text messages arrive";

/// How long a message can take after the last fault. The node that delivers searches the log every
/// 15 s, and pauses for up to 30 s between attempts.
const DELIVERY: Duration = Duration::from_secs(55);

/// What the journal says of a message that came back from a switch's copy.
const RESTORED: &str = "restored from its switch";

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
    /// The messages that wait in files, each with its switch and the file.
    spooled: BTreeMap<String, (usize, String)>,
    /// The messages that a node has accepted, and where they came in.
    accepted: BTreeMap<String, Place>,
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
            (number, file)
        });
        if let Some(spooled) = spooled {
            note(Place::Switch(number), "written", &body, "a phone writes");
            let message = Message { switch: Some(number), left: world.now(), is_lost: false };
            self.written.insert(body.clone(), message);
            self.spooled.insert(body, spooled);
        }
    }

    /// A node has accepted a message when it deletes the file, which outlasts any restart.
    fn watch_files(&mut self, world: &World) {
        self.spooled.retain(|body, (number, file)| {
            let Some(switch) = world.switch(*number) else { return true };
            let is_there = switch.stored_file(file).is_some();
            if !is_there {
                self.accepted.insert(body.clone(), Place::Switch(*number));
            }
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
            self.accepted.insert(body.clone(), Place::Node(answer.node));
            let message = Message { switch: None, left: answer.at, is_lost: false };
            self.written.insert(body.clone(), message);
        }
    }

    /// Whether a message may still arrive.
    pub(crate) fn is_waiting(&self, now: Time, last_fault: Time) -> bool {
        let mut all = self.accepted.keys().chain(self.spooled.keys());
        now < self.end.max(last_fault) + DELIVERY && all.any(|it| !self.delivered.contains_key(it))
    }

    /// # Errors
    /// If a message has not arrived by the end of the run.
    pub(crate) fn at_rest(
        &self,
        world: &World,
        groups: &Groups,
        losses: &[Loss],
    ) -> Result<(), String> {
        for (body, message) in &self.written {
            let is_lost = !self.delivered.contains_key(body);
            experience::count_message(Message { is_lost, ..*message });
        }
        let can_deliver = |place| {
            let mut switches = groups.with(place).into_iter().flat_map(|group| &group.switches);
            groups.can_store(place) && switches.any(|switch| self.switches.contains(switch))
        };
        let spooled = self.spooled.iter().map(|(body, (at, ..))| (body, Place::Switch(*at)));
        for (body, origin) in self.accepted.iter().map(|(body, at)| (body, *at)).chain(spooled) {
            let is_missing = !self.delivered.contains_key(body);
            let quoted = format!("\"{body}\"");
            // What is restored from a switch's copy is not sent again.
            let is_to_send = |line: &str| line.contains(&quoted) && !line.contains(RESTORED);
            let has_it = |disk: &Contents| disk.log.lines().any(is_to_send);
            let has_last_copy = |loss: &Loss| {
                let mut disks = loss.disks.iter().enumerate();
                !loss.has_left && disks.all(|(node, disk)| has_it(disk) == (node == loss.node))
            };
            let disks = if is_missing { Contents::of_all(world) } else { Vec::new() };
            let holders = (0..disks.len()).filter(|node| has_it(&disks[*node])).map(Place::Node);
            let mut holders: Vec<_> = holders.collect();
            holders
                .extend((holders.is_empty() || self.spooled.contains_key(body)).then_some(origin));
            let excuse = match holders.into_iter().any(can_deliver) {
                true => losses.iter().any(has_last_copy).then_some("only copy destroyed"),
                false => Some(CUT_OFF),
            };
            cases::count(RULE, excuse.filter(|_| is_missing));
            if is_missing && excuse.is_none() {
                return Err(format!("{body} was accepted, but has not reached phone {DESK}"));
            }
        }
        Ok(())
    }
}

fn note(machine: Place, name: &str, body: &str, deed: &str) {
    history::note(Event::new(Kind::Text, machine, name, format!("{deed} {body}")).about(body));
}
