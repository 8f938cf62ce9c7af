//! Runs callflows: from the position of a call and the result of its last step, it decides the next
//! step.
//!
//! The engine is pure: the same call, at the same position, with the same facts, always gets the
//! same step. The node that owns the call asks for the next step once, and keeps the answer until
//! the switch has confirmed it.

mod barge_in;
mod check;
mod compile;
mod cursor;
mod facts;
mod outcome;
mod plan;
mod problems;
mod program;
mod recall;
mod state;
mod turn;
mod useless;

use fipple_protocol::Inert;
use serde_json::Value;

use crate::application::results;
use crate::dialplan::emergency_step;
use crate::modules::{Module, Nature, module};
use crate::policy::Verdict;
use crate::schema::Category;

pub(crate) use barge_in::after_prompts;
pub use barge_in::is_mid_speech;
pub use check::{program_finding, step_findings};
pub use compile::Compiler;
pub(crate) use cursor::FORWARDINGS_MAX;
use cursor::HOPS_OF_FORWARDING;
pub use cursor::{CURSOR_MAX_BYTES, Cursor, InvalidCursor, Route};
pub use facts::{Ability, Facts, Interruption, SpokenInput, Wanted};
pub use outcome::Outcome;
pub use plan::planned_after;
pub use problems::{Problem, check, check_with_kinds, references};
pub use program::{Account, Fields, Node, PROGRAM_MAX_NODES, Program, text};
pub use recall::RECALL_STEP;
pub(crate) use recall::transferor;
pub(crate) use state::{Last, Stored, fields_after, states, with_fields};
use turn::Trace;
pub(crate) use turn::{Turn, without_call};
pub use useless::{silent_member, useless_step};

/// How many modules may follow each other without a step on the channel. Only a callflow that leads
/// back to itself has more, and it would keep the node busy for ever.
pub const MOVES_MAX: usize = 100;

/// How often callflows may send one call to another number. Callers who choose from menus stay far
/// below it; two callflows that transfer to each other do not.
pub const HOPS_MAX: u32 = 100;

/// What a step remembers that ends the call.
const END: &str = "end";

/// An application of the switch, with the channel variables that it needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Application {
    /// Its name.
    pub name: String,
    /// Its argument.
    pub argument: String,
    /// Variables that are set on the channel first. The switch takes their values literally, and an
    /// empty value removes the variable.
    pub variables: Vec<(String, String)>,
}

impl Application {
    /// An application with its argument.
    pub(crate) fn new(name: &str, argument: impl Into<String>) -> Self {
        Self { name: name.to_owned(), argument: argument.into(), variables: Vec::new() }
    }

    /// Sets a channel variable before the application runs.
    #[must_use]
    pub(crate) fn with(mut self, name: &str, value: impl Into<String>) -> Self {
        self.variables.push((name.to_owned(), value.into()));
        self
    }

    /// The same if there is a value. Otherwise the variable stays as it is.
    #[must_use]
    pub(crate) fn with_some(mut self, name: &str, value: Option<String>) -> Self {
        self.variables.extend(value.map(|value| (name.to_owned(), value)));
        self
    }

    /// Keeps the switch from expanding anything in it. Every step passes through here.
    fn make_inert(&mut self) {
        let values = self.variables.iter_mut().map(|(_, value)| value);
        for text in values.chain([&mut self.argument]) {
            *text = Inert::value(text).into();
        }
    }

    /// Sets these variables, in place of any values that it has for them.
    #[must_use]
    pub(crate) fn with_all(mut self, all: impl IntoIterator<Item = (String, String)>) -> Self {
        for (name, value) in all {
            self.variables.retain(|(own, _)| *own != name);
            self.variables.push((name, value));
        }
        self
    }
}

/// A change to a document of the account.
#[derive(Clone, Debug, PartialEq)]
pub struct Write {
    /// The document.
    pub document: String,
    /// What changes, as a JSON merge patch: `null` removes a field, other fields stay as they are.
    /// Or all fields of a new document.
    pub fields: Value,
    /// Whether the document is new. If it exists, it stays as it is.
    pub is_new: bool,
}

/// What a module decides.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Move {
    /// Run an application. The module decides again when it has ended, with its memory.
    Run(Application, String),
    /// Change a document, then continue as decided. The new value must follow from the cursor and
    /// the outcome alone, so that a node that takes over the call writes the same value again.
    Write(Write, Box<Move>),
    /// Continue with the child of this name, or with `_` if there is none.
    Child(String),
    /// Nobody was reached, for this cause. Continue like `Child`; without a child, hang up with the
    /// cause, which tells the caller.
    Failed(String),
    /// Continue with another step of the program.
    Jump(u32),
    /// Dial another number, as if the caller had; `true` if the account chose it.
    Route(String, bool),
    /// Dial the number to which phones have forwarded the call, one after the other, so many times.
    Forward(String, u32),
    /// Continue with these steps, which no callflow has.
    Follow(Fields),
    /// The same for steps that an application has sent: see [`Route::is_from_application`].
    FollowApplication(Fields),
    /// Hang up with this cause.
    HangUp(String),
}

impl Move {
    /// Continue with whatever follows.
    pub(crate) fn next() -> Self {
        Self::Child("_".to_owned())
    }

    /// Run an application, and remember a state.
    pub(crate) fn run<'a>(application: Application, state: impl Stored<'a>) -> Self {
        Self::Run(application, state.stored())
    }

    /// Run an application, and then hang up.
    pub(crate) fn run_last(application: Application) -> Self {
        Self::Run(application, END.to_owned())
    }

    /// Change a document first.
    pub(crate) fn after_writing(self, document: &str, fields: Value) -> Self {
        let write = Write { document: document.to_owned(), fields, is_new: false };
        Self::Write(write, Box::new(self))
    }

    /// Create a document first. Its ID, too, must follow from the cursor and the step alone.
    pub(crate) fn after_creating(self, document: &str, fields: Value) -> Self {
        let write = Write { document: document.to_owned(), fields, is_new: true };
        Self::Write(write, Box::new(self))
    }
}

/// What to do with a call.
#[derive(Clone, Debug, PartialEq)]
pub enum Then {
    /// Run this step. The switch stores the cursor with it.
    Run(Application, Cursor),
    /// Find the callflow that the number selects, and start it at [`Cursor::start`] with this
    /// route.
    Route(Route),
    /// Compile this step with those below it, and start it at [`Cursor::start`] with this route.
    Follow(Fields, Route),
    /// Look these up, add them to [`Facts::live`], and ask again.
    Look(Vec<Wanted>),
    /// The callflow never comes to a step. Send the call to the operator's fallback.
    GiveUp,
}

/// The next thing to do with a call.
#[derive(Clone, Debug, PartialEq)]
pub struct Decision {
    /// Changes to documents that come first. A repeated decision contains them again.
    pub writes: Vec<Write>,
    /// What follows.
    pub then: Then,
    /// The steps that did nothing on the way there, although they are meant to.
    pub passed: Vec<u32>,
}

/// Whether steps depend on [`Facts::variables`]. Otherwise, the node can leave them empty.
pub fn uses_variables(program: &Program, cursor: &Cursor) -> bool {
    const USERS: [&str; 14] = [
        "branch_variable",
        "collect_dtmf",
        "dial",
        "disa",
        "dynamic_cid",
        "lookupcidname",
        "pivot",
        "prepend_cid",
        "privacy",
        "record_caller",
        "say",
        "set_cid",
        "set_variable",
        "set_variables",
    ];
    let uses = |node: &Node| USERS.contains(&node.module.as_str());
    cursor.route.has_variables || cursor.route.is_from_application || program.nodes.iter().any(uses)
}

/// Decides the next step of a call. `cursor` and `outcome` are those of its last step; a new call
/// has [`Cursor::start`] and no outcome.
pub fn next(program: &Program, cursor: &Cursor, outcome: &Outcome, facts: &Facts) -> Decision {
    explain(program, cursor, outcome, facts).0
}

/// The same, with the verdicts of the outbound policy that led to the decision.
pub fn explain(
    program: &Program,
    cursor: &Cursor,
    outcome: &Outcome,
    facts: &Facts,
) -> (Decision, Vec<Verdict>) {
    let mut trace = Trace::default();
    let decision = next_among(program, cursor, outcome, facts, |_| true, &mut trace);
    let mut decision = barge_in::join(program, decision, facts);
    if let Then::Run(application, _) = &mut decision.then {
        application.variables.splice(..0, trace.variables);
        application.make_inert();
    }
    (decision, trace.verdicts)
}

/// Sends an emergency call out before its callflow starts, so that none can delay or refuse it.
fn divert_emergency(program: &Program, cursor: &Cursor, facts: &Facts) -> Option<Then> {
    let first = program.nodes.first().filter(|_| cursor.node == 0 && cursor.memory.is_empty())?;
    let nothing = Outcome::default();
    let turn = Turn::new(program, first, &cursor.route, "", &nothing, facts, "");
    let step = emergency_step(&turn)?;
    Some(turn.finish().map_or_else(Then::Look, |_| Then::Follow(step, cursor.route.clone())))
}

/// Whether the call ends because it has reached nobody.
fn drops_caller(decided: &Move, at: &Node) -> bool {
    match decided {
        Move::Failed(cause) => at.child(cause).is_none(),
        Move::HangUp(cause) => cause != "NORMAL_CLEARING",
        _ => false,
    }
}

/// Whether a step's first move leaves it, although it is not there to choose a branch.
fn is_passed(decided: &Move, at: &Node) -> bool {
    let leaves = matches!(decided, Move::Child(key) if key == "_" || key == "failed");
    (leaves || matches!(decided, Move::Failed(_)))
        && module(&at.module).is_none_or(|module| module.nature(at) != Nature::Decides)
}

/// Decides like [`explain`], but gives up at a module that may not decide.
fn next_among(
    program: &Program,
    cursor: &Cursor,
    outcome: &Outcome,
    facts: &Facts,
    may_decide: fn(&dyn Module) -> bool,
    trace: &mut Trace,
) -> Decision {
    let nothing = Outcome::default();
    let (mut node, mut memory) = (cursor.node, cursor.memory.as_str());
    // A callflow that begins has no part in the result of an earlier one.
    let mut outcome = if memory.is_empty() { &nothing } else { outcome };
    let (mut writes, mut passed) = (Vec::new(), Vec::new());
    let mut failure = String::new();
    let stay = |node, memory| Cursor { node, memory, ..cursor.clone() };
    let hang_up = |node, cause: String| {
        Then::Run(Application::new("hangup", cause), stay(node, END.to_owned()))
    };
    if memory == END {
        return Decision { writes, then: hang_up(node, "NORMAL_CLEARING".to_owned()), passed };
    }
    if let Some(then) = divert_emergency(program, cursor, facts) {
        return Decision { writes, then, passed };
    }
    let route = |number, is_trusted, hops| {
        let has_variables = uses_variables(program, cursor);
        let hops = cursor.route.hops.saturating_add(hops);
        let is_from_application = cursor.route.is_from_application;
        Route { number, is_trusted, has_variables, hops, is_from_application }
    };
    for _ in 0..MOVES_MAX {
        let Some(at) = program.nodes.get(node as usize) else { break };
        let turn = Turn::new(program, at, &cursor.route, memory, outcome, facts, &failure);
        let is_skipped = turn.is_first() && at.settings().is_skipped();
        let mut decided = match module(&at.module) {
            Some(module) if !is_skipped && !may_decide(module) => break,
            Some(module) if !is_skipped => module.next(&turn),
            _ => Move::next(),
        };
        if is_skipped || turn.is_first() && is_passed(&decided, at) {
            passed.push(node);
        }
        if let Move::Failed(cause) = &decided
            && module(&at.module).is_some_and(|it| it.declaration().category == Category::Dial)
        {
            turn.report(results::DIAL, results::dial(cause, 0, ""));
        }
        if drops_caller(&decided, at)
            && let Some(steps) = recall::steps(&turn)
        {
            decided = Move::Follow(steps);
        }
        match turn.finish() {
            Ok(Trace { verdicts, variables }) => {
                trace.verdicts.extend(verdicts);
                trace.variables.extend(variables);
            }
            Err(missing) => {
                *trace = Trace::default();
                return Decision { writes: Vec::new(), then: Then::Look(missing), passed };
            }
        }
        while let Move::Write(write, then) = decided {
            writes.push(write);
            decided = *then;
        }
        let then = match decided {
            Move::Run(application, memory) => Then::Run(application, stay(node, memory)),
            Move::HangUp(cause) => hang_up(node, cause),
            Move::Route(number, is_trusted) if cursor.route.hops < HOPS_MAX => {
                Then::Route(route(number, is_trusted, 1))
            }
            Move::Follow(step) if cursor.route.hops < HOPS_MAX => {
                Then::Follow(step, route(cursor.route.number.clone(), cursor.route.is_trusted, 1))
            }
            Move::FollowApplication(step) if cursor.route.hops < HOPS_MAX => {
                let route = route(cursor.route.number.clone(), cursor.route.is_trusted, 1);
                Then::Follow(step, Route { is_from_application: true, ..route })
            }
            Move::Forward(number, times) => {
                Then::Route(route(number, true, times * HOPS_OF_FORWARDING))
            }
            Move::Jump(to) => {
                (node, memory, outcome) = (to, "", &nothing);
                continue;
            }
            Move::Child(key) if at.child(&key).is_some() => {
                node = at.child(&key).unwrap_or_default();
                (memory, outcome) = ("", &nothing);
                continue;
            }
            Move::Failed(cause) if at.child(&cause).is_some() => {
                node = at.child(&cause).unwrap_or_default();
                (memory, outcome, failure) = ("", &nothing, cause);
                continue;
            }
            Move::Failed(cause) => hang_up(node, cause),
            Move::Child(_) => hang_up(node, "NORMAL_CLEARING".to_owned()),
            Move::Route(..) | Move::Follow(_) | Move::FollowApplication(_) | Move::Write(..) => {
                break;
            }
        };
        return Decision { writes, then, passed };
    }
    Decision { writes, then: Then::GiveUp, passed }
}
