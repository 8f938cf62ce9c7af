//! Callers who talk to a `program` behind the relay. The emulated switch has no sound, so `leg`
//! speaks SIP and RTP for it with the real endpoints of the nodes.

mod carriers;
mod leg;
mod program;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use fipple::Node;
use fipple::documents::CLUSTER_DATABASE;
use fipple_determinism::Stream;
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::registrar::Phone;
use fipple_emulator::{InboundCall, Time};
use serde_json::{Value, json};

use crate::cases;
use crate::engine::{CLIENT_ADDRESS, Purpose, RestRequest, World};
use crate::experience;
use crate::flows::has_fallen_back;
use crate::scenario::{Fault, Scenario};
use carriers::Carriers;
use leg::Leg;
use program::{FRAMES, RELAY_PORT, Starts};

/// Where nodes carry sound.
pub(crate) const STREAM_PORT: u16 = 7402;

/// The rule: a caller hears the program's whole speech once, and the program sees one call.
pub(crate) const RULE: &str = "streams survive their nodes";

const DATABASE: &str = "account.library";
const REALM: &str = "library.example";
const PHONE: &str = "801";
const NUMBER: &str = "800";

/// How many documents the calls need, and how long a node has for each.
const DOCUMENTS: usize = 4;
const WRITE_PAUSE: Duration = Duration::from_millis(400);

/// How often the legs send and receive.
const TICK: Duration = Duration::from_millis(5);

/// When the account is created, and the first call, which comes before all faults.
const SET_UP: Time = Time(3_000_000);
const FIRST_CALL: Time = Time(8_000_000);

/// The most frames that a caller misses or hears again when the node changes. A node that is cut
/// off sends into the void until the switch gives up, but the relay does not hear of that either.
const SLIP_FRAMES: u32 = 6;

/// The longest silence: the switch notices the death, and waits a second or two for each dead node.
const SILENCE_MAX: Duration = Duration::from_secs(6);

/// What a node does when the switch calls it is up to its endpoint.
pub(crate) fn habits() -> Vec<(String, Vec<Step>)> {
    vec![fipple_emulator::stream_leg::habit()]
}

/// A call to the program.
#[derive(Default)]
struct Call {
    /// The last frame that the caller has heard, and when.
    heard: Option<(u32, Time)>,
    /// A jump in what the caller has heard.
    slip: Option<String>,
    /// Why the call may fail.
    excuse: Option<&'static str>,
    is_judged: bool,
}

/// The callers of one run.
pub(crate) struct Callers {
    draw: Stream,
    calls_per_100_s: u64,
    /// How many calls they have made.
    pub(crate) calls: u64,
    last_call: Time,
    next_tick: Time,
    /// How many of the documents are there.
    written: usize,
    next_write: Time,
    /// By switch and UUID.
    legs: BTreeMap<(usize, String), Leg>,
    taken: BTreeMap<(usize, String), Call>,
    carriers: Carriers,
    starts: Starts,
}

impl Callers {
    /// None if the scenario has none.
    pub(crate) fn of(scenario: &Scenario, seed: u64, world: &mut World) -> Option<Self> {
        let calls_per_100_s = Some(scenario.streams.calls_per_100_s).filter(|rate| *rate > 0)?;
        let starts = Starts::default();
        world.run_on_clients(|network| program::serve(network, starts.clone()));
        Some(Self {
            draw: Stream::new(seed, "streams"),
            calls_per_100_s,
            calls: 0,
            last_call: Time(scenario.disturbed_s * 1_000_000),
            next_tick: SET_UP,
            written: 0,
            next_write: SET_UP,
            legs: BTreeMap::new(),
            taken: BTreeMap::new(),
            carriers: Carriers::default(),
            starts,
        })
    }

    /// Does what is due, and checks the rule.
    pub(crate) fn act(
        &mut self,
        world: &mut World,
        faults: &[Fault],
    ) -> Result<(), (&'static str, String)> {
        let now = world.now();
        if now < self.next_tick {
            return Ok(());
        }
        self.next_tick = now + TICK;
        self.set_up(world);
        let chance_ppm = self.calls_per_100_s * TICK.as_millis() as u64 * 10;
        if (FIRST_CALL..FIRST_CALL + TICK).contains(&now)
            || (FIRST_CALL..self.last_call).contains(&now) && self.draw.happens(chance_ppm as u32)
        {
            self.calls += 1;
            let switch = self.draw.in_range(0..=world.switch_count() as u64 - 1) as usize;
            let phone = Phone::new(PHONE, REALM).with_password("simulated");
            // A caller whom the fallback keeps gives up.
            let script = vec![Step::new(Duration::from_secs(40), Act::HangsUp)];
            let call = InboundCall { script, ..InboundCall::new(PHONE, NUMBER) };
            experience::dial_from(world, switch, &phone, call);
        }
        self.carry(world);
        self.carriers.look(world, faults);
        self.check(world, faults).map_err(|what| (RULE, what))
    }

    /// Writes one document after the other, each until it is there.
    fn set_up(&mut self, world: &mut World) {
        let is_due = world.now() >= self.next_write && self.written < DOCUMENTS;
        let next = is_due.then(documents).and_then(|all| all.into_iter().nth(self.written));
        let Some((database, id, fields)) = next else { return };
        let is_there = async |node: &Node| node.documents().get(database, id).await.ok().flatten();
        if world.ask(0, is_there).flatten().is_some() {
            self.written += 1;
            return;
        }
        let path = format!("/v2/databases/{database}/documents/{id}");
        let body = Some(json!({ "data": fields }).to_string());
        world.send_rest(0, RestRequest { method: "PUT", path, body, purpose: Purpose::Streams });
        self.next_write = world.now() + WRITE_PAUSE;
    }

    fn carry(&mut self, world: &mut World) {
        for number in 0..world.switch_count() {
            let Some(switch) = world.switch(number) else { continue };
            for uuid in switch.living_channels() {
                let key = (number, uuid.to_string());
                let record = switch.ledger().call(uuid);
                if record.is_some_and(|it| !it.outbound && it.destination == NUMBER) {
                    self.taken.entry(key).or_default();
                } else if !self.legs.contains_key(&key) {
                    self.legs.extend(Leg::dial(world, number, uuid).map(|leg| (key, leg)));
                }
            }
        }
        for ((switch, _), leg) in &mut self.legs {
            for frame in leg.tick(world) {
                let call = self.taken.entry((*switch, leg.call.clone())).or_default();
                let before = call.heard.replace((frame, world.now()));
                let expected = before.map_or(0, |(last, _)| last + 1);
                if frame.abs_diff(expected) > SLIP_FRAMES {
                    call.slip = Some(format!("hears frame {frame} in place of {expected}"));
                }
            }
        }
        self.legs.retain(|_, leg| !leg.is_over());
    }

    fn check(&mut self, world: &World, faults: &[Fault]) -> Result<(), String> {
        for ((switch, uuid), call) in self.taken.iter_mut().filter(|(_, call)| !call.is_judged) {
            let record = world.switch(*switch).and_then(|switch| switch.ledger().call(uuid));
            call.excuse = call.excuse.or(self.carriers.excuse(*switch, world, faults));
            let has_ended = record.is_none_or(|record| record.ended.is_some());
            let problem = match call.heard {
                _ if call.slip.is_some() => call.slip.take(),
                _ if self.starts.is_repeated(uuid) => Some("reaches the program twice".to_owned()),
                Some((frame, _)) if frame + SLIP_FRAMES >= FRAMES - 1 && has_ended => None,
                Some((frame, at))
                    if frame + SLIP_FRAMES < FRAMES - 1 && world.now() > at + SILENCE_MAX =>
                {
                    Some(format!("hears nothing after frame {frame} of {FRAMES}"))
                }
                None if has_ended => Some("has ended without hearing the program".to_owned()),
                _ => continue,
            };
            call.is_judged = true;
            // "No call is trapped" judges whether that was justified.
            let fell_back = call.heard.is_none() && record.is_some_and(has_fallen_back);
            let excuse = call.excuse.or(fell_back.then_some("fallback"));
            cases::count(RULE, excuse.filter(|_| problem.is_some()));
            if let (Some(problem), None) = (problem, excuse) {
                return Err(format!("{uuid} {problem}"));
            }
        }
        Ok(())
    }

    /// Checks the rule for the end of a run.
    pub(crate) fn at_rest(&self) -> Result<(), (&'static str, String)> {
        for ((_, uuid), call) in self.taken.iter().filter(|(_, call)| !call.is_judged) {
            cases::count(RULE, call.excuse);
            if call.excuse.is_none() {
                return Err((RULE, format!("{uuid} has never ended")));
            }
        }
        Ok(())
    }
}

/// The database, the ID and the fields of each.
fn documents() -> [(&'static str, &'static str, Value); DOCUMENTS] {
    let relay = SocketAddr::from((CLIENT_ADDRESS, RELAY_PORT));
    let flow = json!({ "module": "stream", "data": { "url": format!("ws://{relay}/") } });
    let sip = json!({ "username": PHONE, "password": "simulated" });
    [
        (DATABASE, "library", json!({ "pvt_type": "account", "name": "Library", "realm": REALM })),
        (DATABASE, "phone", json!({ "pvt_type": "device", "name": PHONE, "sip": sip })),
        (DATABASE, "agent", json!({ "pvt_type": "callflow", "numbers": [NUMBER], "flow": flow })),
        (CLUSTER_DATABASE, "allowed.library", json!({ "allow": [relay] })),
    ]
}
