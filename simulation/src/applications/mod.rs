//! An account whose application runs a TwiML survey, and places calls through the call API.

mod placing;
mod server;
mod survey;
mod tokens;

use std::net::SocketAddr;
use std::time::Duration;

use fipple::documents::CLUSTER_DATABASE;
use fipple_determinism::Stream;
use fipple_emulator::Time;
use serde_json::{Value, json};

use crate::cases;
use crate::engine::{Api, CLIENT_ADDRESS, Pending, RestAnswer, World};
use crate::groups::Groups;
use crate::scenario::{Applications, Fault, Scenario};
use placing::Placer;
use server::Inbox;
use survey::Survey;
use tokens::Tokens;

pub(crate) const RULES: [&str; 3] = [survey::RULE, tokens::RULE, placing::RULE];

pub(crate) const ACCOUNT: &str = "clinic";
const DID: &str = "+13125550900";
const GATEWAY: &str = "clinic-telco-1";

/// When the account is created, and when every member has it.
const SET_UP: Time = Time(3_000_000);
const FIRST_CALL: Time = Time(9_000_000);

/// How often they act. No leg is shorter, so each is seen.
const TICK: Duration = Duration::from_millis(20);

/// The rule that was broken, and how.
type Verdict = Result<(), (&'static str, String)>;

/// The application of one run, and its callers.
pub(crate) struct Application {
    draw: Stream,
    settings: Applications,
    last_call: Time,
    next_tick: Time,
    set_up: Option<Pending<Result<(), String>>>,
    inbox: Inbox,
    survey: Survey,
    tokens: Tokens,
    placer: Placer,
}

impl Application {
    /// None if the scenario has none.
    pub(crate) fn of(scenario: &Scenario, seed: u64, world: &mut World) -> Option<Self> {
        let settings = Some(scenario.applications).filter(|it| !it.is_off())?;
        let inbox = Inbox::default();
        world.run_on_clients(|network| server::serve(network, inbox.clone()));
        Some(Self {
            draw: Stream::new(seed, "applications"),
            settings,
            last_call: Time(scenario.disturbed_s * 1_000_000),
            next_tick: SET_UP,
            set_up: None,
            inbox,
            survey: Survey::new(seed),
            tokens: Tokens::default(),
            placer: Placer::new(scenario, seed),
        })
    }

    /// Does what is due, and checks the rules.
    pub(crate) fn act(&mut self, world: &mut World, faults: &[Fault]) -> Verdict {
        let now = world.now();
        if now < self.next_tick {
            return Ok(());
        }
        self.next_tick = now + TICK;
        let written = self.set_up.get_or_insert_with(|| {
            let api = world.api(0);
            world.spawn(set_up(api))
        });
        if let Some(Err(why)) = written.take() {
            return Err((survey::RULE, format!("the account cannot be created: {why}")));
        }
        if self.is_due(self.settings.surveys_per_100_s, now) {
            self.survey.call(world);
        }
        if self.is_due(self.settings.placed_per_100_s, now) {
            self.placer.begin(now);
        }
        for request in self.inbox.take() {
            // A call that `sofia recover` has brought back starts over, and its caller is gone.
            if self.survey.has_crashed(&request.call()) {
                cases::excused(tokens::RULE, "switch crashed");
                continue;
            }
            self.tokens.check(&request).map_err(|what| (tokens::RULE, what))?;
            self.survey.received(&request).map_err(|what| (survey::RULE, what))?;
        }
        self.survey.act(world, faults).map_err(|what| (survey::RULE, what))?;
        self.placer.act(world).map_err(|what| (placing::RULE, what))
    }

    fn is_due(&mut self, per_100_s: u64, now: Time) -> bool {
        let chance_ppm = per_100_s * TICK.as_millis() as u64 * 10;
        (FIRST_CALL..self.last_call).contains(&now) && self.draw.happens(chance_ppm as u32)
    }

    pub(crate) fn answered(&mut self, answer: &RestAnswer) {
        self.placer.answered(answer);
    }

    /// Checks the rules for the end of a run.
    pub(crate) fn at_rest(&self, world: &World, groups: &Groups) -> Verdict {
        self.survey.at_rest().map_err(|what| (survey::RULE, what))?;
        self.placer.at_rest(world, groups).map_err(|what| (placing::RULE, what))
    }

    pub(crate) fn calls(&self) -> u64 {
        self.survey.calls + self.placer.calls()
    }
}

async fn set_up(api: Api) -> Result<(), String> {
    let server = SocketAddr::from((CLIENT_ADDRESS, server::PORT));
    let pivot = json!({ "voice_url": format!("http://{server}/0"), "req_format": "twiml" });
    let flow = json!({ "module": "pivot", "data": pivot });
    let account = json!({
        "pvt_type": "account", "name": "Clinic", "realm": "clinic.example", "country": "US",
    });
    let trunk = json!({ "pvt_type": "resource", "gateways": [{ "server": "telco.example" }] });
    let own = &*format!("account.{ACCOUNT}");
    for (database, id, fields) in [
        (own, ACCOUNT, account),
        (own, "telco", trunk),
        (own, "survey", json!({ "pvt_type": "callflow", "numbers": [DID], "flow": flow })),
        (CLUSTER_DATABASE, &format!("allowed.{ACCOUNT}"), json!({ "allow": [server] })),
    ] {
        let path = format!("/v2/databases/{database}/documents/{id}");
        api.send::<Value>("PUT", &path, &fields).await?;
    }
    Ok(())
}
