//! The account's documents, payments, debits and write-offs. Each request is repeated at any node
//! until one confirms it.

use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::Time;
use serde_json::{Value, json};

use super::{SET_UP, START, happens, shop};
use crate::engine::{Place, Purpose, RestAnswer, RestRequest, World};
use crate::scenario::{Fault, Prepaid, Scenario};

/// How long a client waits before it asks again.
const PATIENCE: Duration = Duration::from_secs(3);

/// How long the operator hesitates before he writes off a switch.
const HESITATION: Duration = Duration::from_secs(8);

/// How long before the end the ledger and the records are fetched.
const FETCHED_BEFORE_US: u64 = 4_000_000;

/// When a stolen edge writes itself a payment.
const THEFT: Time = Time(12_000_000);

/// A request, and what became of it.
struct Order {
    method: &'static str,
    path: String,
    body: Option<Value>,
    due: Time,
    /// The `data` of the answer; null if there was no money.
    answer: Option<Value>,
    /// Why the last attempt failed.
    problem: String,
}

/// All requests of one run.
pub(super) struct Bank {
    settings: Prepaid,
    draw: Stream,
    full_members: Vec<usize>,
    /// The stolen edge, until it has forged a payment.
    thief: Option<usize>,
    /// Those that clients still reach at the end.
    survivors: Vec<usize>,
    last_payment: Time,
    orders: Vec<Order>,
    /// All payments that were sent, in millionths. Some may not have arrived yet.
    pub(super) paid: u64,
    /// Whether REST has said that a list may lack what some node has.
    pub(super) has_gaps: bool,
}

const LEDGER: &str = "/v2/accounts/shop/ledgers/per-minute-voip?page_size=1000";
const RECORDS: &str = "/v2/records?account=shop&limit=1000";

/// An amount in an answer, in millionths and without its sign.
pub(crate) fn millionths(amount: &Value) -> u64 {
    let number = amount.as_f64().or_else(|| amount.as_str()?.parse().ok());
    (number.unwrap_or(0.0).abs() * 1e6).round() as u64
}

impl Bank {
    pub(super) fn new(scenario: &Scenario, seed: u64, full_members: &[usize]) -> Self {
        let order = |method, path, due| Order {
            method,
            path,
            body: None,
            due,
            answer: None,
            problem: String::new(),
        };
        let fetched = Time(scenario.earliest_end().0.saturating_sub(FETCHED_BEFORE_US));
        let mut orders =
            Vec::from([LEDGER, RECORDS].map(|path| order("GET", path.into(), fetched)));
        for (path, fields) in shop::documents() {
            orders.push(Order { body: Some(fields), ..order("PUT", path, SET_UP) });
        }
        for timed in &scenario.faults {
            if let Fault::Destroy { place } = timed.fault {
                let path = format!("/v2/accounts/{}/credit/{place}", shop::ACCOUNT);
                orders.push(order("DELETE", path, Time(timed.at_ms * 1_000) + HESITATION));
            }
        }
        let survives = |node: &usize| {
            let mut faults = scenario.permanent_faults();
            !faults.any(|timed| timed.fault.disturbs(Place::Node(*node), Place::Client))
        };
        Self {
            survivors: full_members.iter().copied().filter(survives).collect(),
            settings: scenario.prepaid,
            draw: Stream::new(seed, "payments"),
            full_members: full_members.to_vec(),
            thief: scenario.stolen_edge(),
            last_payment: Time(scenario.disturbed_s * 1_000_000),
            orders,
            paid: 0,
            has_gaps: false,
        }
    }

    pub(super) fn act(&mut self, world: &mut World) {
        let now = world.now();
        if (START..self.last_payment).contains(&now) {
            if self.paid == 0 || happens(&mut self.draw, self.settings.payments_per_100_s) {
                let amount = self.draw.in_range(1..=8) * 250_000;
                self.paid += amount;
                self.order("credit", amount, now);
            }
            if happens(&mut self.draw, self.settings.debits_per_100_s) {
                let amount = self.draw.in_range(1..=4) * 100_000;
                self.order("debit", amount, now);
            }
        }
        if now >= THEFT {
            let forged = json!({ "pvt_type": "payment", "amount": "1000.00" });
            let place = (shop::DATABASE, "payment-forged");
            self.thief.take_if(|edge| shop::create(world, *edge, place, &forged));
        }
        for (number, order) in self.orders.iter_mut().enumerate() {
            if order.answer.is_some() || now < order.due {
                continue;
            }
            order.due = now + PATIENCE;
            // Payment providers also repeat what has arrived.
            let is_repeated = order.path.ends_with("credit") && self.draw.happens(300_000);
            for _ in 0..=u8::from(is_repeated) {
                let nodes =
                    if order.method == "GET" { &self.survivors } else { &self.full_members };
                let Some(node) = self.draw.choose(nodes) else { break };
                let (method, path) = (order.method, order.path.clone());
                let body = order.body.as_ref().map(|data| json!({ "data": data }).to_string());
                let purpose = Purpose::Credit(number);
                world.send_rest(*node, RestRequest { method, path, body, purpose });
            }
        }
    }

    fn order(&mut self, kind: &str, amount: u64, due: Time) {
        let source = json!({ "service": "bank", "id": self.orders.len().to_string() });
        let body = Some(json!({ "amount": amount as f64 / 1e6, "source": source }));
        let path = format!("/v2/accounts/{}/ledgers/{kind}", shop::ACCOUNT);
        self.orders.push(Order {
            method: "PUT",
            path,
            body,
            due,
            answer: None,
            problem: String::new(),
        });
    }

    pub(super) fn answered(&mut self, answer: &RestAnswer) {
        let Purpose::Credit(number) = answer.purpose else { return };
        let order = &mut self.orders[number];
        match &answer.outcome {
            Ok((200 | 201 | 402, body)) => {
                let mut envelope: Value = serde_json::from_slice(body).unwrap_or_default();
                self.has_gaps |= envelope["unanswered"].as_array().is_some_and(|it| !it.is_empty());
                if order.answer.as_ref().is_none_or(|earlier| earlier["amount"].is_null()) {
                    order.answer = Some(envelope["data"].take());
                }
            }
            // An earlier attempt has created the document.
            Ok((409, _)) if order.path.contains("/documents/") => order.answer = Some(Value::Null),
            Ok((_, body)) => order.problem = String::from_utf8_lossy(body).into_owned(),
            Err(problem) => order.problem.clone_from(problem),
        }
    }

    /// The debits that nodes have confirmed, and that were paid out.
    pub(super) fn debited(&self) -> u64 {
        let debits = self.orders.iter().filter(|order| order.path.ends_with("debit"));
        debits.filter_map(|order| Some(millionths(&order.answer.as_ref()?["amount"]))).sum()
    }

    /// A request that no node has confirmed.
    pub(super) fn unconfirmed(&self) -> Option<String> {
        let order = self.orders.iter().find(|order| order.answer.is_none())?;
        Some(format!("{}: {}", order.path, order.problem))
    }

    /// The ledger's entries about calls, and the call records, as REST has them at the end.
    pub(super) fn ledger_and_records(&self) -> [&[Value]; 2] {
        [0, 1].map(|number| {
            self.orders[number].answer.as_ref().and_then(Value::as_array).map_or(&[][..], |all| all)
        })
    }
}
