//! Measures registrations, calls and menus of many accounts.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::registrar::Phone;
use fipple_emulator::{InboundCall, Uuid};
use fipple_tests::{NodeProcess, TestCluster, TestSwitch};
use serde_json::{Value, json};

use crate::figures::{Spread, load_average, processor_seconds};
use crate::recorder::Recorder;
use crate::{RATE_PER_SECOND, RATE_SECONDS, SETTLE, SWITCHES, wait_until, without_delay};

const ACCOUNTS: usize = 10_000;
pub(crate) const PHONES_PER_ACCOUNT: usize = 20;

/// Documents that are written with one request.
const BATCH: usize = 500;

/// Registrations a second that a node should handle, and for how long they come.
const REGISTRATIONS_PER_SECOND: usize = 1_000;
const REGISTRATION_SECONDS: usize = 20;

/// The processor time that idle nodes use at most, as a part of one core.
const IDLE_LOAD: f64 = 0.1;

/// Connections on which the switch asks about phones at the same time.
const ASKING: usize = 16;

/// What a real switch asks when a phone registers, for one phone.
const QUESTION: &str = include_str!("../../fixtures/freeswitch/phones/register.form");
const ASKED_REALM: &str = "acme.example";
const ASKED_USER: &str = "user=101";

/// Calls a second that two cores carry together with the emulated switches.
const MODEST_RATE_PER_SECOND: u32 = 100;

/// Calls a second between phones, and to menus.
const CONVERSATIONS_PER_SECOND: u32 = 100;
const MENUS_PER_SECOND: u32 = 20;

/// The numbers of an announcement and of a menu.
pub(crate) const ANNOUNCEMENT: &str = "300";
const MENU: &str = "400";

fn realm(account: usize) -> String {
    format!("a{account}.example")
}

/// A phone of an account. The first has the extension 101.
pub(crate) fn phone(account: usize, place: usize) -> Phone {
    let phone = Phone::new((101 + place).to_string(), realm(account));
    Phone { port: 10_000 + place as u16, ..phone }.with_password(format!("secret{account}"))
}

/// The documents of an account: a menu within a menu, and phones.
fn documents(account: usize) -> Vec<Value> {
    let id = format!("a{account}");
    let database = format!("account.{id}");
    let document = |name: String, fields: Value| {
        let mut document = json!({ "database": database, "document": name });
        document["fields"] = fields;
        document
    };
    let own = json!({ "pvt_type": "account", "name": id, "realm": realm(account) });
    let media = json!({ "greeting": "silence_stream://2000" });
    let menu = json!({ "pvt_type": "menu", "name": "Menu", "media": media });
    let data = json!({ "id": "menu" });
    let flow = json!({ "module": "menu", "data": data, "children": {
        "1": { "module": "menu", "data": data, "children": {
            "1": { "module": "menu", "data": data, "children": {
                "1": { "module": "hangup" } } } } } } });
    let menus = json!({ "pvt_type": "callflow", "numbers": [MENU], "flow": flow });
    let tone = json!({ "id": "tone_stream://%(1000,0,440)", "terminators": [] });
    let play = json!({ "module": "play", "data": tone });
    let announcement = json!({ "pvt_type": "callflow", "numbers": [ANNOUNCEMENT], "flow": play });
    let phones = (0..PHONES_PER_ACCOUNT).map(|place| {
        let Phone { user, password, .. } = phone(account, place);
        let sip = json!({ "username": user, "password": password });
        let name = format!("Phone {user}");
        document(
            format!("phone{user}"),
            json!({ "pvt_type": "device", "name": name, "extension": user, "sip": sip }),
        )
    });
    let others = [(&*id, own), ("menu", menu), ("menus", menus), ("announcement", announcement)];
    (others.into_iter().map(|(name, fields)| document(name.to_owned(), fields)))
        .chain(phones)
        .collect()
}

pub(crate) fn create_accounts(cluster: &TestCluster, accounts: usize) {
    let all: Vec<_> = (0..accounts).flat_map(documents).collect();
    let begun = Instant::now();
    for batch in all.chunks(BATCH) {
        let restore = json!({ "documents": batch, "trial": false });
        let restored = cluster.nodes[0].client.post("/v2/restore", restore).unwrap();
        let outcomes = restored.body["data"].as_array().unwrap();
        assert!(outcomes.iter().all(|one| one["outcome"] == "new"), "{}", restored.body);
    }
    let created = all.len();
    println!("{}", json!({ "created": created, "seconds": begun.elapsed().as_secs() }));
    wait_until(|| {
        let last = format!("/v2/accounts/a{}", accounts - 1);
        cluster.nodes.iter().all(|node| node.client.get(&last).is_ok_and(|read| read.status == 200))
    });
    sleep(SETTLE);
}

/// The switches get copies of all phones first, for times when no node answers.
pub(crate) fn wait_until_idle(cluster: &TestCluster) {
    let processor = || cluster.nodes.iter().map(processor_seconds).sum::<f64>();
    let (begun, mut before) = (Instant::now(), processor());
    loop {
        sleep(SETTLE);
        let after = processor();
        if after - before < IDLE_LOAD * SETTLE.as_secs_f64() {
            println!("{}", json!({ "idle_after_seconds": begun.elapsed().as_secs() }));
            return;
        }
        before = after;
    }
}

/// A switch asks a node about phones that register, each for the first time. Returns how long each
/// answer took.
fn register(node: &NodeProcess) -> Vec<f64> {
    assert!(QUESTION.contains(ASKED_REALM) && QUESTION.contains(ASKED_USER));
    let (begun, next) = (Instant::now(), AtomicUsize::new(0));
    let ask = || {
        let mut times_ms = Vec::new();
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= REGISTRATIONS_PER_SECOND * REGISTRATION_SECONDS {
                return times_ms;
            }
            let phone = phone(number % ACCOUNTS, number / ACCOUNTS % PHONES_PER_ACCOUNT);
            let form = QUESTION
                .replace(ASKED_REALM, &phone.domain)
                .replace(ASKED_USER, &format!("user={}", phone.user));
            let due =
                begun + Duration::from_secs_f64(number as f64 / REGISTRATIONS_PER_SECOND as f64);
            sleep(due.saturating_duration_since(Instant::now()));
            // fs1:ClueCon
            let headers = "Authorization: Basic ZnMxOkNsdWVDb24=\r\n\
                           Content-Type: application/x-www-form-urlencoded\r\n";
            let answer = node.client.exchange("POST", "/fetch", headers, &form).unwrap();
            assert!(answer.contains("a1-hash"), "{answer}");
            times_ms.push(due.elapsed().as_secs_f64() * 1e3);
        }
    };
    scope(|scope| {
        let asking: Vec<_> = (0..ASKING).map(|_| scope.spawn(ask)).collect();
        asking.into_iter().flat_map(|asking| asking.join().unwrap()).collect()
    })
}

/// The first phone of each account calls a number, one after the other.
pub(crate) struct Traffic<'a> {
    pub(crate) number: &'a str,
    pub(crate) per_second: u32,
    pub(crate) seconds: u32,
    /// What each caller does.
    pub(crate) script: &'a [Step],
}

impl<'a> Traffic<'a> {
    pub(crate) fn to(number: &'a str, per_second: u32, script: &'a [Step]) -> Self {
        Self { number, per_second, seconds: RATE_SECONDS, script }
    }

    /// Returns the calls of each switch, once they have ended.
    pub(crate) fn offer(&self, switches: &[TestSwitch], accounts: usize) -> Vec<Vec<Uuid>> {
        let begun = Instant::now();
        let spacing = Duration::from_secs(1) / self.per_second;
        let mut calls = vec![Vec::new(); switches.len()];
        for call in 0..(self.per_second * self.seconds) as usize {
            sleep((begun + spacing * call as u32).saturating_duration_since(Instant::now()));
            let phone = phone(call % accounts, 0);
            let mut inbound = InboundCall::new(phone.user.as_str(), self.number);
            inbound.script = self.script.to_vec();
            let index = call % switches.len();
            calls[index].push(switches[index].call_from(&phone, inbound));
        }
        wait_until(|| switches.iter().all(|switch| switch.counts().channels == 0));
        calls
    }
}

/// A caller who hangs up a second after the answer.
pub(crate) fn short_conversation() -> [Step; 2] {
    [after(0, Act::WaitsForAnswer), after(1_000, Act::HangsUp)]
}

fn after(ms: u64, act: Act) -> Step {
    Step::new(Duration::from_millis(ms), act)
}

pub(crate) fn switches_with_phones() -> Vec<TestSwitch> {
    let start = |number: usize| {
        let config = TestSwitch::with_phones(&format!("fs{number}"));
        TestSwitch::start_with(without_delay(config), number as u64)
    };
    (1..=SWITCHES).map(start).collect()
}

pub(crate) fn phones_of_accounts(rows: &mut Vec<(String, String)>) {
    let switches = switches_with_phones();
    let recorders: Vec<_> = switches.iter().map(Recorder::of).collect();
    let cluster = crate::cluster(&switches.iter().collect::<Vec<_>>());
    create_accounts(&cluster, ACCOUNTS);
    switches.iter().for_each(|switch| switch.ask_nodes_of(&cluster));
    wait_until_idle(&cluster);
    let mut row = |what: &str, times_ms: Vec<f64>, processor_before: f64| {
        let processor = cluster.nodes.iter().map(processor_seconds).sum::<f64>() - processor_before;
        let spread = Spread::of(times_ms);
        let figures = json!({
            "what": what,
            "ms": spread.to_json(),
            "nodes_processor_seconds": processor,
            "load_average": load_average(),
        });
        println!("{figures}");
        rows.push((what.to_owned(), spread.to_string()));
    };
    let processor = || cluster.nodes.iter().map(processor_seconds).sum::<f64>();

    let before = processor();
    let times = register(&cluster.nodes[0]);
    row(&format!("registration, {REGISTRATIONS_PER_SECOND}/s at one node"), times, before);

    // Each phone registers with the switch that its calls come to.
    let begun = Instant::now();
    for account in 0..(RATE_PER_SECOND * RATE_SECONDS) as usize {
        for place in [0, 1] {
            assert_eq!(switches[account % SWITCHES].log_in(&phone(account, place)), 200);
        }
    }
    println!("{}", json!({ "all_registered": true, "seconds": begun.elapsed().as_secs() }));
    let first_steps = |calls: &[Vec<Uuid>]| {
        let waited = recorders.iter().zip(calls);
        waited.flat_map(|(recorder, calls)| recorder.to_first_step(calls)).collect::<Vec<_>>()
    };
    for per_second in [MODEST_RATE_PER_SECOND, RATE_PER_SECOND] {
        let before = processor();
        let calls = Traffic::to(ANNOUNCEMENT, per_second, &[]).offer(&switches, ACCOUNTS);
        let what = format!("call to an announcement: first step, {per_second} calls/s");
        row(&what, first_steps(&calls), before);
    }

    let before = processor();
    let hangs_up = short_conversation();
    let calls = Traffic::to("102", CONVERSATIONS_PER_SECOND, &hangs_up).offer(&switches, ACCOUNTS);
    let what = format!("call to a phone: first step, {CONVERSATIONS_PER_SECOND} calls/s");
    row(&what, first_steps(&calls), before);

    let before = processor();
    let key = || after(300, Act::Presses("1".into()));
    let presses = [after(0, Act::WaitsForAnswer), key(), key(), key()];
    let calls = Traffic::to(MENU, MENUS_PER_SECOND, &presses).offer(&switches, ACCOUNTS);
    let listed = cluster.nodes[0].data("/v2/cluster/switches").unwrap();
    let attached = |index: usize| listed[index]["attached_to"].as_str().unwrap().to_owned();
    let across = recorders.iter().zip(&calls).enumerate().flat_map(|(index, (recorder, calls))| {
        let attached = attached(index);
        recorder.read(|log| {
            let elsewhere = calls.iter().filter(|uuid| log.owner(uuid) != Some(&attached));
            elsewhere.flat_map(|uuid| log.between_steps(uuid)).collect::<Vec<_>>()
        })
    });
    row(
        &format!("next step of a menu, owner not attached, {MENUS_PER_SECOND} calls/s"),
        across.collect(),
        before,
    );
}
