//! The customer's account, its prices, and its calls.

use std::time::Duration;

use fipple::Node;
use fipple::documents::CLUSTER_DATABASE;
use fipple_crdt::{Edit, Write};
use fipple_determinism::Stream;
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::registrar::Phone;
use fipple_emulator::{InboundCall, Time};
use serde_json::{Value, json};

use crate::engine::World;
use crate::experience;

pub(super) const ACCOUNT: &str = "shop";
pub(super) const DATABASE: &str = "account.shop";

const REALM: &str = "shop.example";
const PHONE: &str = "701";

/// How long calls go on after the last one has begun.
const LAST_CALLS: Duration = Duration::from_secs(10);

/// A number and its price, in millionths.
pub(super) struct Price {
    pub(super) number: &'static str,
    per_minute: u64,
    fee: u64,
    minimum: u64,
    increment: u64,
}

const PRICES: [Price; 5] = [
    Price { number: "+14155550100", per_minute: 600_000, fee: 0, minimum: 60, increment: 60 },
    Price { number: "+14155550101", per_minute: 120_000, fee: 0, minimum: 1, increment: 1 },
    Price { number: "+14155550102", per_minute: 90_000, fee: 50_000, minimum: 30, increment: 6 },
    Price { number: "+14155550103", per_minute: 1_500_000, fee: 0, minimum: 6, increment: 1 },
    // Nobody answers there.
    Price { number: "+14165550104", per_minute: 300_000, fee: 0, minimum: 60, increment: 1 },
];

impl Price {
    pub(super) fn of(number: &str) -> Option<&'static Self> {
        PRICES.iter().find(|price| price.number == number)
    }

    /// What so many seconds cost, by a meter that knows nothing of the scripts.
    pub(super) fn of_seconds(&self, seconds: u64) -> u64 {
        let mut charged = self.minimum;
        while charged < seconds {
            charged += self.increment;
        }
        if seconds == 0 { 0 } else { self.fee + (self.per_minute * charged).div_ceil(60) }
    }
}

/// What the people do whom he calls.
pub(crate) fn habits() -> Vec<(String, Vec<Step>)> {
    let rings = Step::new(Duration::from_millis(50), Act::Rings);
    let answers = Step::new(Duration::from_millis(1_300), Act::Answers);
    vec![("+1415*".to_owned(), vec![rings.clone(), answers]), ("+1416*".to_owned(), vec![rings])]
}

/// Creates a document at a node. Returns whether it is there.
pub(super) fn create(world: &mut World, node: usize, place: (&str, &str), fields: &Value) -> bool {
    let edit = Edit::Create(fields.as_object().cloned().unwrap_or_default());
    let write = async |node: &Node| {
        let _ = node.documents().write(Write::new(place.0, place.1, edit)).await;
        node.documents().get(place.0, place.1).await.is_ok_and(|found| found.is_some())
    };
    world.ask(node, write) == Some(true)
}

/// The paths and fields of the account's documents. Edges keep it too.
pub(super) fn documents() -> Vec<(String, Value)> {
    let sip = json!({ "username": PHONE, "password": "simulated" });
    let flow = json!({ "module": "resources", "data": {} });
    let documents = [
        (
            ACCOUNT,
            json!({ "pvt_type": "account", "name": "Shop", "realm": REALM, "country": "US" }),
        ),
        ("limits", json!({ "pvt_type": "limits", "prepaid": true })),
        ("phone", json!({ "pvt_type": "device", "name": PHONE, "sip": sip })),
        ("outside", json!({ "pvt_type": "callflow", "numbers": ["no_match"], "flow": flow })),
        ("telco", json!({ "pvt_type": "resource", "gateways": [{ "server": "telco.example" }] })),
    ];
    let rates = PRICES.iter().map(|price| {
        let rate = json!({
            "pvt_type": "rate",
            "prefix": price.number[1..],
            "rate_cost": price.per_minute as f64 / 1e6,
            "rate_surcharge": price.fee as f64 / 1e6,
            "rate_minimum": price.minimum,
            "rate_increment": price.increment,
        });
        (&price.number[1..], rate)
    });
    let path = |database: &str, id: &str| format!("/v2/databases/{database}/documents/{id}");
    let zones = (path(CLUSTER_DATABASE, "database.account.shop"), json!({ "zones": ["default"] }));
    let own = documents.into_iter().chain(rates).map(|(id, fields)| (path(DATABASE, id), fields));
    own.chain([zones]).collect()
}

/// Hangs up the calls that a switch has recovered after a crash. Their callers have no script.
pub(super) fn end_calls(world: &mut World, last_call: Time) {
    if world.now() < last_call + LAST_CALLS {
        return;
    }
    for number in 0..world.switch_count() {
        world.act(number, |switch, now| {
            let own = switch.ledger().calls().filter(|call| Price::of(&call.destination).is_some());
            let legs: Vec<_> =
                own.filter(|it| it.ended.is_none()).map(|it| it.uuid.clone()).collect();
            for leg in legs {
                // Its partner may have taken it along.
                let _ = switch.far_end_does(now, &leg, Act::HangsUp);
            }
        });
    }
}

/// Calls somebody from some switch.
pub(super) fn call(world: &mut World, draw: &mut Stream, last_call: Time) {
    let switch = draw.in_range(0..=world.switch_count() as u64 - 1) as usize;
    let number = draw.choose(&PRICES).unwrap_or(&PRICES[0]).number;
    let longest_ms = *draw.choose(&[10_000, 30_000, 90_000]).unwrap_or(&10_000);
    let left = Duration::from_micros(last_call.micros_since(world.now())) + LAST_CALLS;
    let lasts = Duration::from_millis(draw.in_range(500..=longest_ms)).min(left);
    let script = vec![Step::new(lasts, Act::HangsUp)];
    let call = InboundCall { script, ..InboundCall::new(PHONE, number) };
    let phone = Phone::new(PHONE, REALM).with_password("simulated");
    experience::dial_from(world, switch, &phone, call);
}
