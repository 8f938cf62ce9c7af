//! `dial`: calls extensions and outside numbers for an application, and continues afterward, also
//! after a conversation.

use fipple_message::message;
use fipple_model::{Callflow, List, view};
use fipple_protocol::inert;
use serde_json::json;

use super::device::RING_MAX_S;
use super::pivot::after_hangup;
use super::resources::try_route;
use super::screening::{self, Screened, screening_branch};
use super::{Module, Problem};
use crate::application::{CHOSEN_NUMBER, LIMITED, Parties as CallParties, results};
use crate::attempts::Attempts;
use crate::caller::Caller;
use crate::carriers::meant;
use crate::dial::{Leg, Target};
use crate::dialplan::{is_barred_at_site, is_emergency_call, outside_number};
use crate::engine::{
    Ability, Application, Cursor, Fields, Move, Node, Route, Stored, Turn, Wanted, states,
};
use crate::phones::{Member, add, devices_called_by, ringing};
use crate::policy::{Actor, Call, Purpose, Verdict, ask, check_caller_id};
use crate::privacy::Privacy;
use crate::recording::Recording;
use crate::schema::{
    self, ANY_TEXT, Branch, BranchKeys, Category, Preset, StepType, Unit, flag, integer, list, text,
};
use crate::text::number;

/// How many numbers ring at once, as at Twilio. Each needs its own verdict and rates.
const NUMBERS_MAX: usize = 10;

const RING_S: u64 = 30;

/// The channel variable with the digit that ends a bridge.
const END_KEY: &str = "bridge_terminate_key";

const ANSWERED: &str = "answered";

/// The child with the steps of a call that an application places.
const PLACED: &str = "placed";

static DIAL_STEP: StepType = StepType {
    name: "dial",
    label: "Call and continue",
    about: "Rings up to ten numbers at once, and continues when that call has ended or failed",
    category: Category::Dial,
    settings: &[
        list("to", "Numbers", "Extensions, PSTN numbers or SIP usernames", &ANY_TEXT)
            .points_at(schema::Target::Number)
            .required(),
        text("caller_id", "Caller ID number", "By default the caller's"),
        integer("timeout", "Ring time", "How long the number rings", 1, RING_MAX_S)
            .unit(Unit::Seconds)
            .assumes(Preset::Integer(RING_S as i64)),
        integer("time_limit", "Maximum length", "When the conversation is cut off", 1, 86_400)
            .unit(Unit::Seconds),
        flag("end_on_star", "End with *", "Whether the caller can end the conversation with *"),
    ],
    branches: &[
        Branch { key: "_", label: "Then" },
        Branch { key: ANSWERED, label: "The conversation has ended" },
        Branch { key: "USER_BUSY", label: "Busy" },
    ],
    keys: Some(BranchKeys::HangupCause),
};

view! {
    pub(super) struct Settings {
        numbers: List<'a, &'a str> = "to";
        caller_id: Option<&'a str> = "caller_id";
        ring_seconds: u64 = "timeout" or RING_S;
        longest_seconds: Option<u64> = "time_limit";
        ends_on_star: bool = "end_on_star";
    }
}

states! {
    /// What the step has done last. [`Attempts`] has its own states.
    enum State {
        Arrived = "",
        /// Both halves of a placed call's loopback begin here.
        Placing = "placing",
        /// It has tried the permit's route with this index, or has rung parties of several kinds.
        Tried(route: usize) = "",
    }
}

/// The flow of a call that an application places. One half of a loopback dials, and the other runs
/// `steps` after the answer.
pub fn placed_call(to: &str, from: &str, ring_seconds: u64, steps: Fields) -> Fields {
    let data = json!({ "to": [to], "caller_id": from, "timeout": ring_seconds });
    let step = json!({ "module": DIAL_STEP.name, "data": data, "children": { PLACED: steps } });
    step.as_object().cloned().unwrap_or_default()
}

/// Where both halves begin in that flow.
pub fn placed_cursor(program: &str, to: &str) -> Cursor {
    let route = Route { number: to.to_owned(), is_from_application: true, ..Route::default() };
    Cursor { memory: State::Placing.stored(), ..Cursor::start(program, route) }
}

pub(super) struct Dial;

impl Module for Dial {
    fn declaration(&self) -> &'static StepType {
        &DIAL_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if turn.is_in(screening::State::Screening) {
            return screen(turn);
        } else if Settings(turn.data).ends_on_star() && !turn.is_first() {
            turn.leave((END_KEY.to_owned(), String::new()));
        }
        if turn.is_in(State::Placing) && turn.facts.placed().is_some() {
            return Move::Child(PLACED.to_owned());
        } else if turn.outcome.was_answered() {
            let (seconds, leg) =
                (turn.facts.bridged_seconds, turn.facts.variable("last_bridge_to"));
            turn.report(results::DIAL, results::dial(results::ANSWERED, seconds, leg));
            return Move::Child(ANSWERED.to_owned());
        } else if let Some(Err(denial)) = caller_id(turn).map(|it| check_caller_id(turn, it)) {
            return Move::Failed(denial.cause().to_owned());
        }
        let parties = Parties::of(turn);
        // Until the lookups are done, an extension would look like an outside number.
        if turn.lacks_facts() {
            return Move::next();
        }
        match parties.ring(turn) {
            Move::Run(bridge, state) => Move::Run(with_terms(turn, bridge), state),
            other => other,
        }
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        let why = message!("must have at most {0} numbers", NUMBERS_MAX);
        (Settings(&node.data).numbers().count() > NUMBERS_MAX).then_some(("data.to", why))
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        branch == "_" || DIAL_STEP.has_branch(branch) || screening::is_branch(branch)
    }
}

/// Begins the steps for the number that has answered. Without any, the leg is bridged at once.
fn screen(turn: &Turn<'_>) -> Move {
    let answered = Screened::of(turn.facts).map_or("", |leg| leg.to);
    let mut numbers = Settings(turn.data).numbers();
    // A phone or a forward can answer under another number.
    let index = numbers.position(|number| meant(turn, number) == answered).unwrap_or_default();
    match turn.node.children.get(&screening_branch(index)) {
        Some(node) => Move::Jump(*node),
        None => Move::HangUp("NORMAL_CLEARING".to_owned()),
    }
}

fn caller_id<'a>(turn: &Turn<'a>) -> Option<&'a str> {
    Settings(turn.data).caller_id()
}

/// What a bridge of this step has beyond any other.
fn with_terms(turn: &Turn<'_>, mut bridge: Application) -> Application {
    let settings = Settings(turn.data);
    if let Some(seconds) = settings.longest_seconds().filter(|seconds| *seconds > 0) {
        let limit = format!("execute_on_answer_fipple_limit='sched_hangup +{seconds}',");
        // Among the variables for all legs.
        bridge.argument.insert_str("{".len(), &limit);
    }
    if turn.node.children.keys().any(|key| screening::is_branch(key))
        && turn.is_able(Ability::Screening)
    {
        let from = caller_id(turn).map_or_else(|| CallParties::of(turn, true).from, number);
        bridge.argument.insert_str("{".len(), &format!("{},", screening::variable(&from)));
    }
    let star = if settings.ends_on_star() { "*" } else { "" };
    let own = [("hangup_after_bridge", ""), (END_KEY, star), (results::DIAL, "")];
    // A leg to a trunk has the number that the policy has chosen.
    let shown = caller_id(turn).filter(|_| !bridge.argument.contains("]sofia/gateway/"));
    // The caller's name is often his number.
    let name = caller_id(turn).map(|id| ("effective_caller_id_name".to_owned(), number(id)));
    bridge
        .with_all(own.map(|(name, value)| (name.to_owned(), value.to_owned())))
        .with_all(name)
        .with_all(shown.map(|id| ("effective_caller_id_number".to_owned(), number(id))))
        .with_all(after_hangup(turn).map(|callback| callback.variable(&turn.facts.call)))
}

/// Whom the step calls.
#[derive(Default)]
struct Parties {
    phones: Vec<Member>,
    /// The numbers of other callflows, such as queues.
    callflows: Vec<String>,
    outside: Vec<String>,
}

impl Parties {
    fn of(turn: &Turn<'_>) -> Self {
        let (settings, mut parties) = (Settings(turn.data), Self::default());
        let timeout = settings.ring_seconds();
        let member = |device| Member { device, delay: 0, timeout, is_direct: true };
        for written in settings.numbers().take(NUMBERS_MAX) {
            let number = meant(turn, written);
            let is_inside = outside_number(turn, &number).is_none_or(|it| it != number);
            let first = turn.callflow(&number).and_then(Callflow::first_step).filter(|_| is_inside);
            let may_be_login = !number.starts_with('+') && !is_emergency_call(turn, &number);
            let login = || turn.look(Wanted::Login(written.to_owned())).first();
            match first.map(|step| devices_called_by(turn, step)) {
                Some(Some(devices)) => parties.phones.extend(devices.into_iter().map(member)),
                // The dialplan would send its loopback to the emergency gateway.
                Some(None) if is_barred_at_site(turn, &number) => parties.outside.push(number),
                Some(None) => parties.callflows.push(number),
                None => match may_be_login.then(login).flatten() {
                    Some((device, _)) => parties.phones.push(member(device.clone())),
                    None => parties.outside.push(number),
                },
            }
        }
        parties
    }

    fn ring(self, turn: &Turn<'_>) -> Move {
        let timeout = Settings(turn.data).ring_seconds();
        match (&self.phones[..], &self.callflows[..], &self.outside[..], turn.state()) {
            (_, [], [], _) => {
                Attempts { groups: vec![self.phones], ..Attempts::default() }.next(turn)
            }
            ([], [], [number], Some(State::Tried(route))) => {
                try_route(turn, verdict(turn, number), Some(route), (timeout, "", false))
            }
            ([], [], [number], _) => {
                try_route(turn, verdict(turn, number), None, (timeout, "", false))
            }
            (.., Some(State::Tried(_))) => Move::Failed(turn.outcome.disposition.clone()),
            _ => self.ring_together(turn, timeout),
        }
    }

    /// The switch fails over between trunks by itself, while the other legs ring.
    fn ring_together(self, turn: &Turn<'_>, timeout: u64) -> Move {
        let (mut ringing, mut cause) = (ringing(turn, &self.phones, false, 0), "SUBSCRIBER_ABSENT");
        for number in self.callflows {
            // Otherwise the switch would take the caller out of the step when the loopback bridges.
            let mut variables = vec!["loopback_bowout=false".into()];
            if !turn.facts.variable(LIMITED).is_empty() {
                variables.push(inert!("{}=true", LIMITED));
            }
            if turn.route.is_from_application {
                variables.push(inert!("{}={}", CHOSEN_NUMBER, number));
            }
            let caller = Some(unaltered_caller(turn));
            add(
                &mut ringing.legs,
                Leg { variables, caller, ..Leg::new(Target::Callflow(number), timeout) },
            );
        }
        for verdict in self.outside.iter().map(|number| verdict(turn, number)) {
            let Ok(permit) = verdict.inspect_err(|denial| cause = denial.cause()) else { continue };
            let recording = Recording::of_outside_leg(turn, turn.acting_device());
            let legs = (0..).map_while(|route| permit.leg(route, timeout));
            let mut legs = legs.map(|leg| Leg { recording: recording.clone(), ..leg });
            if let Some(first) = legs.next() {
                add(&mut ringing.legs, Leg { spares: legs.collect(), ..first });
            }
        }
        match Attempts::default().bridge(turn, ringing).application(turn) {
            Some(bridge) => Move::run(bridge, State::Tried(0)),
            None => Move::Failed(cause.to_owned()),
        }
    }
}

/// The caller for another callflow. It would take a number from `set_cid` for an outside caller's
/// own, which the policy passes on.
fn unaltered_caller(turn: &Turn<'_>) -> Caller {
    match caller_id(turn).map(number) {
        Some(number) => Caller { name: number.clone(), number },
        None => Privacy::of_call(turn).hide(Caller::as_called(turn)),
    }
}

/// This step never calls an emergency number, even in a stored callflow.
fn verdict(turn: &Turn<'_>, number: &str) -> Verdict {
    let actor = turn.acting_device().map_or(Actor::Account, Actor::Member);
    let purpose = match caller_id(turn) {
        Some(caller_id) => Purpose::Unattended(caller_id),
        None if turn.is_in(State::Placing) || is_emergency_call(turn, number) => {
            Purpose::Unattended("")
        }
        None => Purpose::Fixed,
    };
    ask(turn, Call::new(actor, purpose, number))
}
