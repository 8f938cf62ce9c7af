//! Calls go out over trunks, through the real scripts, while carriers fail.
//!
//! One carrier always works, so every call has to connect: from a phone, from a ring group, from
//! another trunk, and to an emergency number. No INVITE goes to a foreign server or has a header
//! that its trunk does not allow, and a busy number is not tried again.

mod account;
mod call;
mod outages;

use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::{Config, InboundCall, Time};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::cases;
use crate::engine::{Pending, World};
use crate::experience;
use crate::scenario::Scenario;
use account::{
    ACCOUNT, ALLOWED_HEADER, ANSWERING_SERVICE, BUSY, CALLER, DID, EMERGENCY, FREE, GROUP, MOBILE,
    PRIVATE_HEADER, TEST_NUMBER, TRUNKS, UNATTENDED, phone,
};
use call::{Call, Failure};
use outages::Outages;

const FAILOVER: &str = "calls fail over between trunks";
const INVITES: &str = "trunks get only their own calls";
const TESTS: &str = "a working trunk passes its test";

/// Counts the calls that have connected after a carrier had failed them.
const FAILOVERS: &str = "calls fail over between trunks (failovers)";

pub(crate) const RULES: [&str; 3] = [FAILOVER, INVITES, TESTS];

/// When the account is created.
const SET_UP: Time = Time(3_000_000);

/// How long it takes until a trunk is verified, and standby switches have it too.
const FIRST_CALL_AFTER: Duration = Duration::from_secs(10);

/// How long after a fault every switch has a node again, and its gateways.
const SETTLING: Duration = Duration::from_secs(30);

/// How long the test of a trunk may take: it can wait 28 s for a ping, and 30 s for an answer.
const TEST_DEADLINE: Duration = Duration::from_secs(70);

const TICK: Duration = Duration::from_millis(50);

/// The gateways of the other workloads, whose documents no node would accept.
const OTHER_GATEWAYS: [&str; 4] =
    ["office-telco-1", "shop-telco-1", "clinic-telco-1", "archive-trunk-1"];

/// What an account with three trunks does.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Trunks {
    /// Calls to the PSTN from all switches together, in 100 seconds.
    pub calls_per_100_s: u64,
    /// How often a carrier begins to fail, in 100 seconds. One of the three never does.
    pub outages_per_100_s: u64,
}

impl Trunks {
    /// The highest rate: one in each tick.
    pub(crate) const PER_100_S_MAX: u64 = 100_000 / TICK.as_millis() as u64;

    /// Whether the scenario has no such account.
    pub fn is_off(&self) -> bool {
        *self == Self::default()
    }
}

/// Gives a switch its carriers, if the scenario has trunks.
pub(crate) fn configure(mut config: Config, scenario: &Scenario) -> Config {
    if scenario.trunks.is_off() {
        return config;
    }
    let load = &scenario.workload;
    // The agency's emergency calls would fail over to it, and never to a second trunk.
    let is_911_dialed =
        load.calls_per_100_s.min(load.phone_calls_percent) + load.features_per_100_s > 0;
    let own = OTHER_GATEWAYS.into_iter().chain(is_911_dialed.then_some("emergency"));
    config.own_gateways = own.map(|name| (name.to_owned(), "192.0.2.1".to_owned())).collect();
    config.habits.extend(account::habits());
    if load.tie_calls_per_100_s > 0 {
        // The tie lines pass on what the other switch answers.
        config.habits.push(("fipple~*".into(), vec![Step::new(Duration::ZERO, Act::Tries)]));
    }
    config.with_trunks(account::answers())
}

/// The rule that was broken, and how.
type Verdict = Result<(), (&'static str, String)>;

/// The agency's people and its carriers, in one run.
pub(crate) struct Agency {
    draw: Stream,
    settings: Trunks,
    next_tick: Time,
    set_up: Option<Pending<Result<(), String>>>,
    /// `None` until the account has been created.
    first_call: Option<Time>,
    last_call: Time,
    /// When a machine or a link was last broken.
    disturbed: Option<Time>,
    outages: Outages,
    waiting: Vec<Call>,
    /// The test of a trunk that is running, and since when.
    test: Option<(Pending<Result<Value, String>>, Time)>,
    has_tested: bool,
    calls: u64,
}

impl Agency {
    /// None if the scenario has no trunks.
    pub(crate) fn of(scenario: &Scenario, seed: u64) -> Option<Self> {
        Some(Self {
            settings: Some(scenario.trunks).filter(|it| !it.is_off())?,
            draw: Stream::new(seed, "trunks"),
            next_tick: SET_UP,
            set_up: None,
            first_call: None,
            last_call: Time(scenario.disturbed_s * 1_000_000),
            disturbed: None,
            outages: Outages::new(seed),
            waiting: Vec::new(),
            test: None,
            has_tested: false,
            calls: 0,
        })
    }

    /// Does what is due, and checks the rules. `is_disturbed` says whether a fault is in effect.
    pub(crate) fn act(&mut self, world: &mut World, is_disturbed: bool) -> Verdict {
        let now = world.now();
        self.disturbed = is_disturbed.then_some(now).or(self.disturbed);
        if now < self.next_tick {
            return Ok(());
        }
        self.next_tick = now + TICK;
        let Some(first_call) = self.first_call else { return self.create_account(world) };
        if (first_call..self.last_call).contains(&now) {
            if self.is_due(self.settings.outages_per_100_s) {
                self.outages.begin(now);
            }
            if self.is_due(self.settings.calls_per_100_s) {
                self.place_call(world);
            }
        }
        self.outages.apply(world);
        self.judge_invites(world).map_err(|what| (INVITES, what))?;
        self.judge_test(now).map_err(|what| (TESTS, what))?;
        self.judge_calls(world).map_err(|what| (FAILOVER, what))
    }

    fn create_account(&mut self, world: &mut World) -> Verdict {
        let attempt = self.set_up.get_or_insert_with(|| {
            let api = world.api(0);
            world.spawn(account::set_up(api))
        });
        match attempt.take() {
            Some(Ok(())) => self.first_call = Some(world.now() + FIRST_CALL_AFTER),
            Some(Err(_)) if self.disturbed.is_some() => self.set_up = None,
            Some(Err(why)) => {
                return Err((FAILOVER, format!("the account cannot be created: {why}")));
            }
            None => {}
        }
        Ok(())
    }

    fn is_due(&mut self, per_100_s: u64) -> bool {
        self.draw.happens((per_100_s * 1_000_000 / Trunks::PER_100_S_MAX) as u32)
    }

    /// Whether a fault can still have had an effect at this time, or has come since.
    fn was_disturbed(&self, at: Time) -> bool {
        self.disturbed.is_some_and(|last| at < last + SETTLING)
    }

    fn place_call(&mut self, world: &mut World) {
        let switch = self.draw.in_range(0..=world.switch_count() as u64 - 1) as usize;
        let fresh = |prefix| format!("{prefix}{:04}", 1_000 + self.calls % 9_000);
        // INVITEs are matched to calls by their number, so each number has one call at a time.
        let is_free = |number| self.waiting.iter().all(|call| call.number != number);
        let (dialed, number) = match self.draw.in_range(0..=11) {
            // Every run has at least one test of a trunk.
            draw if (draw == 0 || !self.has_tested) && self.test.is_none() => {
                return self.begin_test(world);
            }
            1 | 2 if is_free(MOBILE) => (GROUP.to_owned(), MOBILE.to_owned()),
            3 | 4 if is_free(EMERGENCY) => (EMERGENCY.to_owned(), EMERGENCY.to_owned()),
            5 | 6 if is_free(ANSWERING_SERVICE) => (DID.to_owned(), ANSWERING_SERVICE.to_owned()),
            7 => (fresh(BUSY), fresh(BUSY)),
            _ => (fresh(FREE), fresh(FREE)),
        };
        let mut call = Call::new(world, switch, &dialed, &number);
        let spared = self.outages.spared.gateway();
        call.was_prepared = world
            .switch(switch)
            .is_some_and(|it| it.has_copy_of(CALLER) && it.is_gateway_up(&spared).is_some());
        if dialed != DID {
            world.act(switch, |switch, now| switch.log_in(now, &phone(UNATTENDED)));
            experience::dial_from(world, switch, &phone(CALLER), InboundCall::new(CALLER, dialed));
        } else if call_in(world, switch) {
            call = call.with_headers();
        } else {
            return;
        }
        self.calls += 1;
        self.waiting.push(call);
    }

    fn judge_invites(&mut self, world: &mut World) -> Result<(), String> {
        for switch in 0..world.switch_count() {
            for invite in world.act(switch, |switch, _| switch.take_invites()).unwrap_or_default() {
                if let Some(call) = self.waiting.iter_mut().find(|it| it.number == invite.number) {
                    cases::judged(INVITES);
                    call.note(switch, invite)?;
                }
            }
        }
        Ok(())
    }

    fn judge_calls(&mut self, world: &mut World) -> Result<(), String> {
        for mut call in std::mem::take(&mut self.waiting) {
            let Some(outcome) = call.outcome(world) else {
                self.waiting.push(call);
                continue;
            };
            let excuse = outcome.as_ref().err().and_then(|failure| self.excuse(&call, failure));
            cases::count(FAILOVER, excuse);
            let problem = match outcome {
                Err(_) if excuse.is_some() => None,
                Err(Failure::Other(what)) => Some(what),
                Err(Failure::Refused) => Some("is refused".into()),
                Err(Failure::Crashed) => Some("has lost its switch".into()),
                Err(Failure::FellBack) => Some("went to the fallback".into()),
                Ok(()) => {
                    cases::judged_many(FAILOVERS, call.has_failed_over().into());
                    None
                }
            };
            if let Some(problem) = problem {
                let (spared, attempts) = (self.outages.spared.gateway(), call.attempts());
                return Err(format!(
                    "{call} {problem}, although {spared} works. It tried {attempts}"
                ));
            }
            call.hang_up(world);
        }
        Ok(())
    }

    fn excuse(&self, call: &Call, failure: &Failure) -> Option<&'static str> {
        match failure {
            _ if !self.was_disturbed(call.began) => None,
            Failure::Crashed => Some("switch crashed"),
            // "No call is trapped" judges whether that was justified.
            Failure::FellBack if !call.is_emergency() => Some("fallback"),
            // A switch that has lost its disk knows neither phones nor trunks until a node is back.
            _ => (!call.was_prepared).then_some("blank switch"),
        }
    }

    fn begin_test(&mut self, world: &mut World) {
        let api = world.api(0);
        let path = format!("/v2/accounts/{ACCOUNT}/resources/{}/test", self.outages.spared.0);
        let test = async move { api.send("POST", &path, &json!({ "number": TEST_NUMBER })).await };
        self.test = Some((world.spawn(test), world.now()));
        self.has_tested = true;
    }

    fn judge_test(&mut self, now: Time) -> Result<(), String> {
        let Some((test, began)) = &mut self.test else { return Ok(()) };
        let began = *began;
        let late = || (now > began + TEST_DEADLINE).then(|| Err("nothing in time".into()));
        let Some(answer) = test.take().or_else(late) else { return Ok(()) };
        self.test = None;
        let steps = answer.iter().filter_map(Value::as_array).flatten();
        let has_passed = steps.clone().any(|step| step["step"] == "call" && step["result"] == "ok")
            && steps.clone().all(|step| step["result"] != "failed");
        let is_excused = !has_passed && self.was_disturbed(began);
        cases::count(TESTS, is_excused.then_some("fault"));
        if has_passed || is_excused {
            return Ok(());
        }
        let answer = answer.map_or_else(|error| error, |steps| steps.to_string());
        Err(format!("the test of {} answers {answer}", self.outages.spared.0))
    }

    /// A rule that has not judged all of its cases yet.
    pub(crate) fn undecided(&self) -> Option<&'static str> {
        self.waiting.first().map(|_| FAILOVER).or(self.test.as_ref().map(|_| TESTS))
    }

    pub(crate) fn calls(&self) -> u64 {
        self.calls
    }
}

/// The first carrier that can reach a switch sends it a call for the DID. Returns whether the
/// switch has taken one.
fn call_in(world: &mut World, switch: usize) -> bool {
    let Some(state) = world.switch(switch) else { return false };
    let gateways = TRUNKS.map(|trunk| trunk.gateway());
    let mut usable =
        gateways.iter().filter(|name| **name == gateways[0] || state.is_gateway_registered(name));
    let call = usable.find_map(|name| state.carrier_call(name, "+12125550123", DID));
    let Some(mut call) = call else { return false };
    for header in [ALLOWED_HEADER, PRIVATE_HEADER] {
        call.variables.push((format!("sip_h_{header}"), "42".into()));
    }
    experience::dial(world, switch, &call).is_some()
}
