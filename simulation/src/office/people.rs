//! People in the office: they set it up, have their phones registered, and call.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple::documents::CLUSTER_DATABASE;
use fipple_determinism::Stream;
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::{InboundCall, RequestId, Time};
use serde_json::{Value, json};

use super::customers::{self, Customers};
use super::episodes::{self, Episodes};
use super::ties::{self, Ties};
use super::{
    CALLED, CALLERS, EMERGENCY, EXTENSIONS, Extension, OFFICE_DATABASE, QUIET, TOGGLE,
    cluster_documents, documents, phone,
};
use crate::cases;
use crate::checkers::PHONES_REGISTER;
use crate::engine::{Purpose, RestAnswer, RestRequest, World};
use crate::experience;
use crate::scenario::Scenario;

/// How often they look whether something is left to do.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);

/// How long a phone waits for the answer to a request before it sends another.
const PHONE_TIMEOUT: Duration = Duration::from_secs(10);

/// How often one of a switch's phones refreshes its registration. Real ones each do so every few
/// minutes, which is longer than a run.
const REFRESH_INTERVAL: Duration = Duration::from_secs(10);

/// How long people wait for their new phones to work everywhere, before they call regardless.
const OPENING: Duration = Duration::from_secs(5);

/// By when the office is open if nothing fails.
const OPEN_BY: Time = Time(15_000_000);

/// How many of a million calls are for help.
const EMERGENCY_PPM: u32 = 30_000;

/// How much time the last change of a document needs to reach all members.
const CHANGES_END_BEFORE: Duration = Duration::from_secs(25);

/// A call that a switch has taken.
pub(crate) struct PhoneCall {
    pub(crate) switch: usize,
    pub(crate) uuid: String,
}

/// Everybody in the office.
pub(crate) struct People {
    draw: Stream,
    next_look: Time,
    /// Documents that no node has acknowledged, by their places in the list, and when they were
    /// sent.
    unwritten: BTreeMap<usize, Option<Time>>,
    /// The account's documents.
    documents: Vec<(String, Value)>,
    /// These follow the account's documents in that list.
    cluster_documents: Vec<(String, Value)>,
    /// Full members, which keep the documents.
    nodes: Vec<usize>,
    /// Since when every full member has the documents.
    set_up_at: Option<Time>,
    /// From then on people call, whatever becomes of their phones.
    is_open: bool,
    /// The switches at which the office has phones.
    switches: Vec<usize>,
    registered: BTreeMap<usize, Registered>,
    /// Requests of phones that have not been answered.
    asked: BTreeMap<(usize, RequestId), Asked>,
    quiet: std::slice::Iter<'static, &'static str>,
    last_change: Time,
    last_call: Time,
    customers: Customers,
    /// The phones that register at each switch.
    phones: Vec<Vec<&'static str>>,
    /// None if the scenario has no parking, pickup, queues and conferences.
    pub(crate) episodes: Option<Episodes>,
    /// None if the scenario has no calls between switches.
    pub(crate) ties: Option<Ties>,
}

/// The phones at one run of a switch.
#[derive(Default)]
struct Registered {
    core_uuid: String,
    phones: BTreeSet<&'static str>,
    next_refresh: Time,
    refreshes: usize,
}

/// What a phone has asked for.
struct Asked {
    phone: &'static str,
    at: Time,
    /// The number that it calls; none if it registers.
    number: Option<&'static str>,
}

impl People {
    /// People who change nothing after `end`. `nodes` are the full members.
    pub(crate) fn new(seed: u64, nodes: Vec<usize>, end: Time, scenario: &Scenario) -> Self {
        let workload = &scenario.workload;
        let cluster_documents = cluster_documents(scenario.edges_keep_office);
        let mut documents = documents();
        let mut phones =
            vec![[&CALLED[..], &CALLERS, &customers::PHONES].concat(); scenario.switches];
        let episodes = Episodes::of(scenario, seed);
        if episodes.is_some() {
            documents.extend(episodes::documents(scenario.switches));
            phones.iter_mut().zip(0..).for_each(|(here, at)| here.extend(episodes::phones_at(at)));
        }
        let ties = Ties::of(scenario, seed);
        if ties.is_some() {
            documents.extend(ties::documents(scenario.switches));
            phones.iter_mut().zip(ties::PHONES).for_each(|(here, phone)| here.push(phone));
        }
        let count = documents.len() + cluster_documents.len();
        Self {
            draw: Stream::new(seed, "office"),
            next_look: Time(2_000_000),
            unwritten: (0..count).map(|place| (place, None)).collect(),
            documents,
            cluster_documents,
            nodes,
            set_up_at: None,
            is_open: false,
            switches: super::switches(scenario),
            registered: BTreeMap::new(),
            asked: BTreeMap::new(),
            quiet: QUIET.iter(),
            last_change: Time(end.0.saturating_sub(CHANGES_END_BEFORE.as_micros() as u64)),
            last_call: scenario.workload_end(),
            customers: Customers::new(seed, workload.customers_per_100_s, workload.patience_s),
            phones,
            episodes,
            ties,
        }
    }

    /// Whether every full member has the documents of the office.
    pub(crate) fn is_set_up(&self) -> bool {
        self.set_up_at.is_some()
    }

    /// Does what is due. Returns the calls that switches have taken.
    pub(crate) fn act(&mut self, world: &mut World) -> Vec<PhoneCall> {
        if world.now() >= self.next_look {
            self.next_look = world.now() + LOOK_INTERVAL;
            if self.is_set_up() {
                self.switches.clone().into_iter().for_each(|switch| self.register(world, switch));
            } else {
                self.set_up(world);
            }
            let mut ready = self.switches.clone();
            ready.retain(|switch| self.are_there(world, *switch));
            self.is_open |= self.may_open(world, &ready);
            let open: &[usize] = if self.is_open { &self.switches } else { &[] };
            self.customers.act(world, if world.now() < self.last_call { open } else { &[] });
            self.episodes.iter_mut().for_each(|episodes| episodes.begin(world, open, &ready));
            self.ties.iter_mut().for_each(|ties| ties.begin(world, open, &ready));
        }
        self.hear(world)
    }

    /// Whether the phones are installed everywhere, or have had the time for it.
    fn may_open(&self, world: &World, ready: &[usize]) -> bool {
        let is_installed = |number: &usize| {
            let has_copy =
                |phone: &&str| world.switch(*number).is_some_and(|it| it.has_copy_of(phone));
            ready.contains(number) && self.phones[*number].iter().all(has_copy)
        };
        self.set_up_at.is_some_and(|set_up_at| {
            world.now() >= set_up_at + OPENING || self.switches.iter().all(is_installed)
        })
    }

    /// Writes the documents by REST: the account's own first.
    fn set_up(&mut self, world: &mut World) {
        let now = world.now();
        if self.unwritten.is_empty() {
            let count = self.documents.len();
            let has_all = async |node: &fipple::Node| {
                let found = node.documents().list(OFFICE_DATABASE, None, usize::MAX).await;
                found.is_ok_and(|found| found.len() >= count)
            };
            let is_done = self.nodes.iter().all(|node| world.ask(*node, has_all) == Some(true));
            self.set_up_at = is_done.then_some(now);
            return;
        }
        let has_account = !self.unwritten.contains_key(&0);
        for (place, sent) in &mut self.unwritten {
            let is_due = sent.is_none_or(|sent| now >= sent + PHONE_TIMEOUT);
            let documents = &self.documents;
            if !is_due {
                continue;
            }
            let (database, (id, fields)) = match documents.get(*place) {
                Some(document) => (OFFICE_DATABASE, document),
                None => (CLUSTER_DATABASE, &self.cluster_documents[*place - documents.len()]),
            };
            let Some(node) = self.draw.choose(&self.nodes).copied() else { return };
            *sent = Some(now);
            let request = RestRequest {
                method: "PUT",
                path: format!("/v2/databases/{database}/documents/{id}"),
                body: Some(json!({ "data": fields }).to_string()),
                purpose: Purpose::SetUp(*place),
            };
            world.send_rest(node, request);
            if !has_account {
                return;
            }
        }
    }

    /// Takes note of an answer of REST.
    pub(crate) fn answered(&mut self, answer: &RestAnswer) {
        let Purpose::SetUp(place) = answer.purpose else { return };
        match answer.outcome {
            // It may have been written although the answer to that was lost.
            Ok((200..=299 | 409, _)) => drop(self.unwritten.remove(&place)),
            _ => drop(self.unwritten.insert(place, None)),
        }
    }

    /// Has the phones registered that others call.
    fn register(&mut self, world: &mut World, switch: usize) {
        let Some(state) = world.switch(switch) else { return };
        let here = self.registered.entry(switch).or_default();
        if here.core_uuid != state.core_uuid() {
            // The switch has restarted, so requests to its old process will get no answer.
            *here = Registered { core_uuid: state.core_uuid().to_owned(), ..Registered::default() };
            self.asked.retain(|(of, _), _| *of != switch);
        }
        let now = world.now();
        let mut refreshed = None;
        if now >= here.next_refresh {
            here.next_refresh = now + REFRESH_INTERVAL;
            here.refreshes += 1;
            refreshed = Some(CALLERS[here.refreshes % CALLERS.len()]);
        }
        for name in self.phones[switch].iter().copied() {
            let here = self.registered.entry(switch).or_default();
            let is_asking = self.asked.iter().any(|((of, _), asked)| {
                (*of, asked.phone, asked.number) == (switch, name, None)
                    && now < asked.at + PHONE_TIMEOUT
            });
            if (!here.phones.contains(name) || refreshed == Some(name)) && !is_asking {
                let request = world.act(switch, |switch, now| switch.log_in(now, &phone(name)));
                let asked = Asked { phone: name, at: now, number: None };
                self.asked.extend(request.map(|request| ((switch, request), asked)));
            }
        }
    }

    /// Takes note of what switches have told phones.
    fn hear(&mut self, world: &mut World) -> Vec<PhoneCall> {
        let mut taken = Vec::new();
        for switch in 0..world.switch_count() {
            while let Some(reply) = world.next_reply(switch) {
                let Some(asked) = self.asked.remove(&(switch, reply.request)) else {
                    self.customers.hear(switch, &reply, world.now());
                    self.episodes.iter_mut().for_each(|episodes| episodes.hear(switch, &reply));
                    continue;
                };
                match (reply.call, asked.number) {
                    (Some(uuid), _) => {
                        taken.push(PhoneCall { switch, uuid: uuid.to_string() });
                    }
                    (None, None) if reply.status == 200 => {
                        self.registered.entry(switch).or_default().phones.insert(asked.phone);
                    }
                    // The checkers judge refusals. A phone registers again at the next look.
                    (None, _) => {}
                }
            }
        }
        taken
    }

    /// Whether all phones are registered at a switch.
    fn are_there(&self, world: &World, switch: usize) -> bool {
        let core_uuid = world.switch(switch).map(|switch| switch.core_uuid().to_owned());
        let here =
            self.registered.get(&switch).filter(|here| Some(&here.core_uuid) == core_uuid.as_ref());
        here.is_some_and(|here| here.phones.len() >= self.phones[switch].len())
    }

    /// Somebody calls from a phone at this switch. `false` if there is nobody to do so.
    pub(crate) fn call(&mut self, world: &mut World, switch: usize) -> bool {
        if !self.switches.contains(&switch) {
            return false;
        }
        if !self.is_open {
            if world.now() > OPEN_BY {
                cases::excused(PHONES_REGISTER, "office not set up");
            }
            return false;
        }
        let caller = *self.draw.choose(&CALLERS).unwrap_or(&CALLERS[0]);
        if self.draw.happens(EMERGENCY_PPM) {
            self.dial(world, switch, caller, EMERGENCY, "");
            return true;
        }
        let extension = self.draw.choose(&EXTENSIONS).unwrap_or(&EXTENSIONS[0]);
        let caller = match extension {
            Extension { number: TOGGLE, .. } if world.now() < self.last_change => {
                self.quiet.next().copied()
            }
            Extension { number: TOGGLE, .. } => None,
            _ => Some(caller),
        };
        let Some(caller) = caller else { return false };
        self.dial(world, switch, caller, extension.number, extension.presses);
        true
    }

    fn dial(
        &mut self,
        world: &mut World,
        switch: usize,
        caller: &'static str,
        number: &'static str,
        presses: &str,
    ) {
        let script = vec![
            Step::new(Duration::ZERO, Act::WaitsForAnswer),
            Step::new(Duration::from_millis(1_000), Act::Presses(presses.to_owned())),
        ];
        let call = InboundCall { script, ..InboundCall::new(caller, number) };
        let now = world.now();
        let request = experience::dial_from(world, switch, &phone(caller), call);
        let asked = Asked { phone: caller, at: now, number: Some(number) };
        self.asked.extend(request.map(|request| ((switch, request), asked)));
    }
}
