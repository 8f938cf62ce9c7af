//! A prepaid tenant that records its calls, uploads greetings and tops up its credit.

use std::time::Duration;

use bytes::Bytes;
use fipple_determinism::Stream;
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::registrar::Phone;
use fipple_emulator::{InboundCall, Time};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::audit::NOTHING_LOST;
use super::items::{Items, Kind, Name, samples_of};
use super::reading::Row;
use crate::cases;
use crate::engine::{Api, Pending, World};
use crate::experience;
use crate::scenario::Scenario;

pub(super) const ACCOUNT: &str = "/v2/accounts/archive";
pub(super) const REALM: &str = "archive.example";
const PHONE: &str = "801";
const PASSWORD: &str = "simulated";

/// Somebody answers there: see `prepaid::habits`.
const NUMBER: &str = "+14155550199";

/// When the account is created, and when it is first used.
const SET_UP: Time = Time(3_000_000);
pub(super) const START: Time = Time(10_000_000);

/// The samples of most greetings, and of the few that take two messages between nodes.
const SHORT_BYTES: u32 = 800;
const LONG_BYTES: u32 = 270_000;
const LONG_PPM: u32 = 50_000;

/// An item that REST has confirmed, with its amount and its audio.
type Written = (Name, u64, Option<Bytes>);

pub(super) struct Tenant {
    draw: Stream,
    calls_per_100_s: u64,
    writes_per_100_s: u64,
    /// Nothing new is stored from then on.
    end: Time,
    is_set_up: bool,
    /// When the operator runs the upgrade that moves audio into files. In some runs, never.
    upgrade_at: Time,
    upgrade: Option<Pending<bool>>,
    writes: Vec<Pending<Vec<Written>>>,
    /// How many switches ran a second ago.
    running: usize,
    pub(super) calls: u64,
}

impl Tenant {
    pub(super) fn new(scenario: &Scenario, seed: u64) -> Self {
        let mut draw = Stream::new(seed, "archive tenant");
        let end = Time(scenario.disturbed_s * 1_000_000);
        Self {
            upgrade_at: Time(START.0 + draw.in_range(0..=end.0 * 3 / 2)),
            draw,
            calls_per_100_s: scenario.archive.calls_per_100_s,
            writes_per_100_s: scenario.archive.writes_per_100_s,
            end,
            is_set_up: false,
            upgrade: None,
            writes: Vec::new(),
            running: 0,
            calls: 0,
        }
    }

    /// Acts for one second.
    pub(super) fn act(&mut self, world: &mut World, items: &mut Items) {
        let now = world.now();
        for (name, amount, audio) in Pending::take_finished(&mut self.writes).into_iter().flatten()
        {
            items.acknowledge(name, now, amount, audio);
        }
        let running = (0..world.switch_count()).filter_map(|it| world.switch(it)).count();
        if running < std::mem::replace(&mut self.running, running) {
            // What no node has collected may be gone with the switch.
            let lost = items.0.extract_if(.., |_, item| item.acknowledged.is_none());
            lost.for_each(|_| cases::excused(NOTHING_LOST, "switch crashed"));
        }
        expect_ended_legs(world, items);
        if now >= SET_UP && !std::mem::replace(&mut self.is_set_up, true) {
            self.writes.push(world.spawn(set_up(world.api(0))));
        }
        if !(START..self.end).contains(&now) {
            return;
        }
        let node = self.draw.choose(&world.full_members()).copied().unwrap_or_default();
        if self.calls == 0 || self.draw.in_range(1..=100) <= self.calls_per_100_s {
            self.call(world);
        }
        if self.draw.in_range(1..=100) <= self.writes_per_100_s {
            let (api, number) = (world.api(node), now.0);
            let bytes = if self.draw.happens(LONG_PPM) { LONG_BYTES } else { SHORT_BYTES };
            self.writes.push(match self.draw.in_range(0..=3) {
                0 => world.spawn(async move { Vec::from_iter(top_up(&api, number).await) }),
                _ => world.spawn(upload(api, number, bytes)),
            });
        }
        let is_wanted = self.upgrade.as_mut().is_none_or(|it| it.take() == Some(false));
        if now >= self.upgrade_at && is_wanted {
            let (api, path) = (world.api(node), "/v2/cluster/document-format");
            let upgrade = async move { api.raw("POST", path, Bytes::new()).await.is_ok() };
            self.upgrade = Some(world.spawn(upgrade));
        }
    }

    fn call(&mut self, world: &mut World) {
        self.calls += 1;
        let switch = self.draw.in_range(0..=world.switch_count() as u64 - 1) as usize;
        let lasts = Duration::from_millis(self.draw.in_range(3_000..=9_000));
        let script = vec![Step::new(lasts, Act::HangsUp)];
        let call = InboundCall { script, ..InboundCall::new(PHONE, NUMBER) };
        let phone = Phone::new(PHONE, REALM).with_password(PASSWORD);
        experience::dial_from(world, switch, &phone, call);
    }
}

/// Each leg that the carrier has answered must get a CDR and a ledger entry.
fn expect_ended_legs(world: &World, items: &mut Items) {
    for number in 0..world.switch_count() {
        let Some(switch) = world.switch(number) else { continue };
        let legs = switch.ledger().calls().filter(|leg| {
            let is_recent = |ended| switch.now() < ended + 2 * super::TICK;
            let is_billed = leg.outbound && leg.destination == NUMBER && leg.answered.is_some();
            is_billed && leg.cause != "CRASH" && leg.ended.is_some_and(is_recent)
        });
        for leg in legs {
            for kind in [Kind::Cdr, Kind::Booking] {
                items.expect((kind, leg.uuid.to_string()), world.now());
            }
        }
    }
}

fn documents() -> [(&'static str, Value); 6] {
    // No run lasts that long, so only a wrong clock can expire a recording.
    let account = json!({
        "pvt_type": "account", "name": "Archive", "realm": REALM, "country": "US",
        "recording_days": 30,
    });
    let sip = json!({ "username": PHONE, "password": PASSWORD });
    let flow = json!({
        "module": "record_call", "data": { "action": "start" },
        "children": { "_": { "module": "resources", "data": {} } },
    });
    let rate = json!({
        "pvt_type": "rate", "prefix": "1", "rate_cost": 0.06, "rate_minimum": 1,
        "rate_increment": 1,
    });
    [
        ("archive", account),
        ("limits", json!({ "pvt_type": "limits", "prepaid": true })),
        ("phone", json!({ "pvt_type": "device", "name": PHONE, "sip": sip })),
        ("outside", json!({ "pvt_type": "callflow", "numbers": ["no_match"], "flow": flow })),
        ("trunk", json!({ "pvt_type": "resource", "gateways": [{ "server": "trunk.example" }] })),
        ("rate", rate),
    ]
}

/// Creates the account and pays for its calls. Retries until the end of the run.
async fn set_up(api: Api) -> Vec<Written> {
    for (id, fields) in documents() {
        let path = format!("/v2/databases/account.archive/documents/{id}");
        let body = Bytes::from(json!({ "data": fields }).to_string());
        while !matches!(api.request("PUT", &path, body.clone()).await, Ok((200 | 201 | 409, _))) {
            sleep(super::TICK).await;
        }
    }
    loop {
        match top_up(&api, 0).await {
            Some(payment) => return vec![payment],
            None => sleep(super::TICK).await,
        }
    }
}

/// Returns whether the node has created it.
pub(super) async fn add_phone(api: &Api, user: &str) -> bool {
    let data =
        json!({ "name": user, "sip": { "username": user, "password": "Simulated-7-phone" } });
    api.send::<Row>("PUT", &format!("{ACCOUNT}/devices"), &data).await.is_ok()
}

async fn top_up(api: &Api, number: u64) -> Option<Written> {
    let data = json!({ "amount": 50, "source": { "service": "bank", "id": number.to_string() } });
    let row: Row = api.send("PUT", &format!("{ACCOUNT}/ledgers/credit"), &data).await.ok()?;
    Some(((Kind::Payment, row.id.clone()), row.amount(), None))
}

async fn upload(api: Api, number: u64, sample_bytes: u32) -> Vec<Written> {
    let (path, data) =
        (format!("{ACCOUNT}/media"), json!({ "name": format!("Greeting {number}") }));
    let Ok(Row { id, .. }) = api.send("PUT", &path, &data).await else { return Vec::new() };
    let file = wav(&samples_of(&id), sample_bytes);
    let mut written = vec![((Kind::Media, id.clone()), 0, None)];
    if api.raw("POST", &format!("{path}/{id}/raw"), file.clone()).await.is_ok() {
        written.push(((Kind::Audio, id), 0, Some(file)));
    }
    written
}

/// A WAV file whose samples begin with this text. It has the format that nodes convert uploads to
/// (16-bit mono PCM, 16 kHz), so it must come back byte for byte.
fn wav(text: &str, sample_bytes: u32) -> Bytes {
    let format = [18, 0x0001_0001, 16_000, 32_000, 0x0010_0002].map(u32::to_le_bytes).concat();
    let (riff, data) = ((38 + sample_bytes).to_le_bytes(), sample_bytes.to_le_bytes());
    let parts: [&[u8]; 6] = [b"RIFF", &riff, b"WAVEfmt ", &format, b"\0\0data", &data];
    let mut file = [&parts.concat(), text.as_bytes()].concat();
    file.resize(46 + sample_bytes as usize, 0);
    file.into()
}
