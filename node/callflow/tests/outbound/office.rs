//! An office below a reseller below a provider, and a node that runs its calls.

use fipple_callflow::engine::{Cursor, Facts, Outcome, Program, Route, Then, Wanted, explain};
use fipple_callflow::policy::{Denial, Origination, originate};
use fipple_callflow::{PREFIX, Routing};
use serde_json::{Value, json};

use crate::world::World;

pub(crate) const BERLIN: &str = "Europe/Berlin";
pub(crate) const CHICAGO: &str = "America/Chicago";
pub(crate) const LONDON: &str = "Europe/London";
pub(crate) const SYDNEY: &str = "Australia/Sydney";

pub(crate) const OWN_NUMBER: &str = "+13125550100";
pub(crate) const CUSTOMER: &str = "+12125550177";

#[derive(Clone)]
pub(crate) struct Office {
    pub(crate) world: World,
    routing: std::rc::Rc<Routing>,
}

/// A call as it arrives. Without a device, it is a customer's.
#[derive(Clone, Copy, Default)]
pub(crate) struct Arrival<'a> {
    pub(crate) number: &'a str,
    pub(crate) device: Option<&'a str>,
    pub(crate) transferor: Option<&'a str>,
    /// What the caller enters when asked.
    pub(crate) digits: &'a str,
    /// Where the desk phone redirects calls with a 302.
    pub(crate) redirect: Option<&'a str>,
    /// How calls to phones fail, if these are registered.
    pub(crate) cause: Option<&'a str>,
}

/// What has become of a call whose gateways all fail, so that each one is tried.
#[derive(Debug, Default)]
pub(crate) struct Attempt {
    /// The legs to trunks, with their variables.
    pub(crate) legs: Vec<String>,
    pub(crate) denial: Option<Denial>,
}

pub(crate) fn step(module: &str, data: Value) -> Value {
    Value::from_iter([("module", module.into()), ("data", data)])
}

impl Office {
    /// The provider's trunk reads all digits as an international number.
    pub(crate) fn new(timezone: &str) -> Self {
        let gateway = json!({ "server": "sip.example", "invite_format": "strip_plus" });
        let world = World::new(&json!({
            "provider": { "type": "account" },
            "reseller": { "type": "account", "pvt_tree": ["provider"] },
            "acme": {
                "type": "account", "pvt_tree": ["provider", "reseller"], "realm": "acme.example",
                "timezone": timezone, "caller_id": { "external": { "number": OWN_NUMBER } },
            },
            "ann": { "type": "user", "pvt_type": "user" },
            "desk": { "type": "device", "owner_id": "ann", "sip": { "username": "desk" } },
            "lobby": { "type": "device", "sip": { "username": "lobby" } },
            "trunk": {
                "type": "resource", "pvt_account_id": "provider", "gateways": [gateway, gateway],
            },
        }));
        let mut office = Self { world, routing: Routing::new("", []).into() };
        office.callflow("no_match", step("resources", json!({})));
        office.callflow(r"^\*67(.+)$", step("privacy", json!({})));
        office
    }

    /// Replaces fields of a document, which need not exist.
    pub(crate) fn set(&mut self, id: &str, fields: Value) -> &mut Self {
        let Value::Object(fields) = fields else { panic!("{fields}") };
        let document = self.world.documents.entry(id.to_owned()).or_default();
        document.entry("type").or_insert("other".into());
        document.extend(fields);
        self
    }

    pub(crate) fn delete(&mut self, id: &str) -> &mut Self {
        self.world.documents.remove(id);
        self
    }

    pub(crate) fn deny(&mut self, id: &str, class: &str) -> &mut Self {
        if let Some(document) = self.world.documents.get_mut(id) {
            let rules = document.entry("call_restriction").or_insert(json!({}));
            rules[class] = json!({ "action": "deny" });
        }
        self
    }

    /// Adds a callflow whose ID is its number or pattern.
    pub(crate) fn callflow(&mut self, id: &str, flow: Value) -> &mut Self {
        let list = if id.starts_with('^') { "patterns" } else { "numbers" };
        let mut fields = json!({ "type": "callflow", list: [id] });
        fields["flow"] = flow;
        self.set(id, fields);
        let all = self.world.documents.iter().map(|(id, fields)| (id.as_str(), fields));
        self.routing = Routing::new(&self.world.account().timezone, all).into();
        self
    }

    pub(crate) fn dial(&self, number: &str) -> Attempt {
        self.call(Arrival { number, device: Some("desk"), ..Arrival::default() })
    }

    pub(crate) fn call(&self, call: Arrival<'_>) -> Attempt {
        let mut facts = Facts {
            caller_number: call.device.unwrap_or(CUSTOMER).to_owned(),
            device: call.device.map(str::to_owned),
            actor: call.transferor.map(str::to_owned),
            ..Facts::default()
        };
        let route = Route { number: call.number.to_owned(), ..Route::default() };
        let (mut program, mut cursor) = self.begin(route, call);
        let (mut attempt, mut outcome) = (Attempt::default(), Outcome::default());
        for _ in 0..100 {
            let (decision, verdicts) = explain(&program, &cursor, &outcome, &facts);
            attempt.denial = verdicts.into_iter().find_map(Result::err).or(attempt.denial);
            match decision.then {
                Then::Look(wanted) => self.look(wanted, &mut facts),
                Then::Route(route) => (program, cursor) = self.begin(route, call),
                Then::Follow(first, route) => {
                    program = self.world.compile(&first.into(), &json!(program.patterns));
                    cursor = Cursor::start("followed", route);
                }
                Then::Run(step, _) if step.name == "hangup" => return attempt,
                Then::Run(step, next) => {
                    let legs = step.argument.split('[').filter(|leg| leg.contains("sofia/"));
                    attempt.legs.extend(legs.map(str::to_owned));
                    (outcome, cursor) = (call.outcome(&step.argument), next);
                    for (name, value) in step.variables {
                        if let Some(name) = name.strip_prefix(PREFIX) {
                            facts.variables.insert(name.to_owned(), value.clone());
                        }
                        facts
                            .live
                            .insert(Wanted::Variable(name), vec![(value, Default::default())]);
                    }
                    facts.is_answered |= step.name == "answer";
                }
                Then::GiveUp => break,
            }
        }
        panic!("the call to {} does not end", call.number);
    }

    pub(crate) fn originate(&self, call: &Origination<'_>) -> Attempt {
        let mut facts = Facts::default();
        loop {
            match originate(&self.world.account(), call, &facts) {
                Err(wanted) => self.look(wanted, &mut facts),
                Ok(Ok(made)) => return Attempt { legs: made.dial_strings, denial: None },
                Ok(Err(denial)) => return Attempt { legs: Vec::new(), denial: Some(denial) },
            }
        }
    }

    pub(super) fn look(&self, wanted: Vec<Wanted>, facts: &mut Facts) {
        for one in wanted {
            let found = match &one {
                Wanted::Callflow(number) => {
                    let selected = self.routing.select(number, false);
                    selected.map(|found| self.world.look_up(&found.callflow)).unwrap_or_default()
                }
                other => self.world.look(other),
            };
            facts.live.insert(one, found);
        }
    }

    fn begin(&self, mut route: Route, call: Arrival<'_>) -> (Program, Cursor) {
        let is_transferred = route.hops == 0 && call.transferor.is_some();
        let is_trusted = route.is_trusted || call.device.is_some() || is_transferred;
        let program = match self.routing.select(&route.number, is_trusted) {
            Some(selected) => {
                route.number = selected.number;
                let callflow = &self.world.documents[&selected.callflow];
                self.world.compile(&callflow["flow"], &json!(callflow.get("patterns")))
            }
            None => Program::unallocated(self.world.compile(&json!({}), &json!([])).account),
        };
        (program, Cursor::start("selected", route))
    }
}

impl Arrival<'_> {
    fn outcome(self, argument: &str) -> Outcome {
        if argument.contains("sofia/") {
            Outcome::read("c=NORMAL_TEMPORARY_FAILURE,p=503")
        } else if argument.contains("user/") {
            let forwarded = self.redirect.map(|number| ("desk".to_owned(), number.to_owned()));
            let disposition = self.cause.unwrap_or("USER_NOT_REGISTERED").to_owned();
            Outcome { forwarded, disposition, ..Outcome::default() }
        } else {
            Outcome { digits: self.digits.to_owned(), ..Outcome::read("c=SUCCESS") }
        }
    }
}
