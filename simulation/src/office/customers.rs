//! Customers who call the office through a carrier, and phones that do something about it: they
//! forward the call, transfer it, or connect the customer with a phone that still rings.

use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::hearing::Heard;
use fipple_emulator::{InboundCall, Reply, RequestId, Time};
use serde_json::{Value, json};

use super::phone;
use crate::engine::World;
use crate::experience;

/// The gateway of the office's carrier.
pub(crate) const GATEWAY: &str = "office-telco-1";

/// To this number phones forward and transfer their calls.
const MOBILE: &str = "+13125550177";

/// To this number a callflow sends its callers. The account pays for customers.
pub(crate) const ABROAD: &str = "+13125550188";

/// Customers who call this number reach a phone that only forwards to another one, which does the
/// same.
pub(crate) const CIRCLE: &str = "+13125550413";

/// Phones that do something with their calls.
pub(super) const PHONES: [&str; 7] = ["303", "304", "305", "306", "307", "308", "309"];

/// The phone that asks a colleague first, and the extension of the colleague, who never answers.
const ASKS: &str = "308";
const COLLEAGUE: &str = "419";

/// The last digits of the numbers that customers call.
const CALLED: [&str; 6] = ["411", "412", "413", "415", "416", "418"];

/// How long a phone waits until it connects the customer with the colleague who rings.
const RINGS_FOR: Duration = Duration::from_secs(1);

pub(super) fn did(extension: &str) -> String {
    format!("+13125550{extension}")
}

/// A call from the carrier to an extension's DID.
pub(super) fn carrier_call(caller: &str, extension: &str) -> InboundCall {
    InboundCall {
        context: "public".into(),
        variables: vec![("sip_gateway".into(), GATEWAY.into())],
        ..InboundCall::new(caller, did(extension))
    }
}

/// The callflows and the carrier, each with its ID.
pub(super) fn documents() -> Vec<(String, Value)> {
    let mailbox = json!({ "_": { "module": "voicemail", "data": { "id": "box" } } });
    let rings = |phone: &str| {
        let data = json!({ "id": super::device_of(phone), "timeout": 6 });
        json!({ "module": "device", "data": data, "children": mailbox })
    };
    let end = |phone: &str| json!({ "endpoint_type": "device", "id": super::device_of(phone) });
    let group = json!({ "endpoints": [end("303"), end("301")] });
    let flows = [
        ("411", rings("303")),
        ("412", json!({ "module": "ring_group", "data": group })),
        ("413", rings("304")),
        ("414", rings("305")),
        ("415", rings("306")),
        ("416", rings("307")),
        ("417", json!({ "module": "transfer", "data": { "target": ABROAD } })),
        ("418", rings(ASKS)),
        (COLLEAGUE, rings("309")),
        ("no_match", json!({ "module": "resources", "data": {} })),
    ];
    let flows = flows.into_iter().map(|(number, flow)| {
        let numbers = json!([number, did(number)]);
        let fields = json!({ "pvt_type": "callflow", "numbers": numbers, "flow": flow });
        (format!("flow{number}"), fields)
    });
    let gateways = json!([{ "server": "telco.example" }]);
    let carrier = json!({ "pvt_type": "resource", "name": "Telco", "gateways": gateways });
    flows.chain([("telco".to_owned(), carrier)]).collect()
}

/// What phones and the people outside do when they are called.
pub(super) fn habits() -> Vec<(String, Vec<Step>)> {
    let answers = |then: Vec<(u64, Act)>| {
        let all = [(50, Act::Rings), (150, Act::Answers)].into_iter().chain(then);
        all.map(|(ms, act)| Step::new(Duration::from_millis(ms), act)).collect()
    };
    let forwards = |number: &str| {
        let address = format!("sip:{number}@office.example");
        vec![Step::new(Duration::from_millis(100), Act::Redirects(address))]
    };
    let transfers = |number: &str| answers(vec![(1_500, Act::Transfers(number.to_owned()))]);
    let outside = vec![(500, Act::Presses("1".into())), (3_500, Act::HangsUp)];
    let all = [
        ("303", forwards(MOBILE)),
        ("304", forwards("414")),
        ("305", forwards("413")),
        ("306", transfers(MOBILE)),
        ("307", transfers("417")),
        (ASKS, answers(Vec::new())),
        ("309", vec![Step::new(Duration::from_millis(50), Act::Rings)]),
        ("+1312*", answers(outside)),
    ];
    all.into_iter().map(|(pattern, steps)| (pattern.to_owned(), steps)).collect()
}

/// A customer who talks to a phone that asks a colleague meanwhile.
struct Consultation {
    switch: usize,
    customer: String,
    asks: Option<RequestId>,
    /// The phone's own call, and since when.
    second: Option<(String, Time)>,
}

/// Customers, and the phone that connects them.
pub(super) struct Customers {
    draw: Stream,
    interval: Option<Duration>,
    patience: Duration,
    next_call: Time,
    consultations: Vec<Consultation>,
}

impl Customers {
    pub(super) fn new(seed: u64, per_100_s: u64, patience_s: u64) -> Self {
        let interval = Duration::from_secs(100).checked_div(per_100_s as u32);
        Self {
            draw: Stream::new(seed, "customers"),
            interval,
            patience: Duration::from_secs(patience_s),
            next_call: Time(0) + interval.unwrap_or_default(),
            consultations: Vec::new(),
        }
    }

    /// Does what is due. `switches` are those of the office, once it is open.
    pub(super) fn act(&mut self, world: &mut World, switches: &[usize]) {
        let Some(interval) = self.interval else { return };
        if world.now() >= self.next_call {
            self.next_call = world.now() + interval;
            if let Some(switch) = self.draw.choose(switches).copied() {
                self.call(world, switch);
            }
        }
        let mut consultations = std::mem::take(&mut self.consultations);
        consultations.retain_mut(|one| one.go_on(world));
        self.consultations = consultations;
    }

    fn call(&mut self, world: &mut World, switch: usize) {
        let extension = *self.draw.choose(&CALLED).unwrap_or(&CALLED[0]);
        let script = vec![Step::new(self.patience, Act::HangsUp)];
        let call = InboundCall { script, ..carrier_call("+491701111111", extension) };
        if let Some(customer) = experience::dial(world, switch, &call)
            && extension == "418"
        {
            let customer = customer.to_string();
            self.consultations.push(Consultation { switch, customer, asks: None, second: None });
        }
    }

    /// Takes note of what a switch has told a phone.
    pub(super) fn hear(&mut self, switch: usize, reply: &Reply, now: Time) {
        let asks =
            |one: &&mut Consultation| (one.switch, one.asks) == (switch, Some(reply.request));
        if let Some(one) = self.consultations.iter_mut().find(asks) {
            one.second = reply.call.as_ref().map(|call| (call.to_string(), now));
        }
    }
}

impl Consultation {
    /// Does what is due; `false` if nothing is left to do.
    fn go_on(&mut self, world: &mut World) -> bool {
        let now = world.now();
        let Some(switch) = world.switch(self.switch) else { return false };
        let lives = switch.channel_variable(&self.customer, "channel_name").is_some();
        let leg = match switch.hears(&self.customer) {
            Heard::Leg(leg) => leg,
            _ => return lives,
        };
        let talks_to_phone =
            switch.ledger().call(&leg).is_some_and(|leg| leg.outbound && leg.destination == ASKS);
        match &self.second {
            _ if !talks_to_phone => false,
            None if self.asks.is_none() => {
                let call = InboundCall::new(ASKS, COLLEAGUE);
                self.asks =
                    world.act(self.switch, |switch, now| switch.call_from(now, &phone(ASKS), call));
                true
            }
            Some((second, since)) if now >= *since + RINGS_FOR => {
                let connects = Act::Connects(second.clone());
                // Either call may have ended.
                let _ =
                    world.act(self.switch, |switch, now| switch.far_end_does(now, &leg, connects));
                false
            }
            _ => true,
        }
    }
}
