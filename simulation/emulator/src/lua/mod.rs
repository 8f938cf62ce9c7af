//! Lua scripts, as mod_lua runs them: the application `lua` in the channel's own thread, the API
//! command `lua` in its caller's. The scripts are exactly those that an operator installs.
//!
//! A script is a Lua coroutine. Whatever it wants from the switch is a [`Question`] that suspends
//! it; the switch answers at once, or after an application that it executes has ended. So a long
//! playback inside a script holds that channel's thread and nothing else.

mod channel;
pub(crate) mod command;
mod errors;
mod question;
pub(crate) mod state;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use mlua::chunk::ChunkMode;
use mlua::{Lua, LuaOptions, MultiValue, StdLib, Value};

pub(crate) use command::ApiScript;
pub(crate) use question::{Answer, Question};
use state::State;

use crate::channel::Uuid;
use crate::switch::JobId;
use crate::time::Time;
use std::time::Duration;

/// Lua states that wait for a script, of some 100 KB each: as many as calls that all go on at once
/// when they are taken over.
pub const SCRIPT_STATES_IDLE_MAX: usize = 5_000;

/// How long a script may sleep altogether, or at a time if it has a thread of its own. FreeSWITCH
/// has no limit. Our scripts wait half a second for a lock.
pub const SCRIPT_SLEEP_MAX: Duration = Duration::from_secs(60);

const PRELUDE: &str = include_str!("prelude.lua");

/// The scripts that run outside of channels, and what scripts run in.
#[derive(Debug, Default)]
pub(crate) struct Scripts {
    /// Those that sleep or were held up, by the command that they answer.
    waiting: BTreeMap<JobId, ApiScript>,
    /// How many scripts a script that begins now runs inside of.
    depth: usize,
    /// What was compiled already, by its name: to compile takes longer than to run.
    compiled: BTreeMap<String, Arc<[u8]>>,
    /// The names of those that have run.
    ran: BTreeSet<String>,
    /// States whose scripts have ended.
    idle: Vec<State>,
    /// The variables of the channel whose hook runs: the `env` of a script that begins.
    pub(crate) hook_headers: Vec<(String, String)>,
}

impl Scripts {
    /// Begins the script `name`, whose text is `source`. The error is the message of Lua.
    fn begin(
        &mut self,
        name: &str,
        source: &str,
        surroundings: &Surroundings<'_>,
    ) -> Result<Script, String> {
        let prelude = self.compile("=prelude", PRELUDE)?;
        let code = self.compile(&format!("@{name}"), source)?;
        let idle = self.idle.pop();
        let begin = || {
            let mut state = idle.map_or_else(|| State::new(&prelude), Ok)?;
            state.begin(name, &code, surroundings)?;
            Ok(Script::new(state, surroundings))
        };
        begin().map_err(|error: mlua::Error| error.to_string())
    }

    /// Compiles a text once. The error is the message of Lua's compiler.
    fn compile(&mut self, name: &str, text: &str) -> Result<Arc<[u8]>, String> {
        if let Some(code) = self.compiled.get(name) {
            return Ok(code.clone());
        }
        let compile = || {
            let lua = Lua::new_with(StdLib::NONE, LuaOptions::default())?;
            let function =
                lua.load(text).set_name(name).set_mode(ChunkMode::Text).into_function()?;
            Ok(function.dump(false).into())
        };
        let code: Arc<[u8]> = compile().map_err(|error: mlua::Error| error.to_string())?;
        self.compiled.insert(name.to_owned(), code.clone());
        Ok(code)
    }

    /// Keeps the state of a script that has come to its end for another one.
    fn keep(&mut self, ended: Script) {
        if self.idle.len() < SCRIPT_STATES_IDLE_MAX && ended.state.is_as_given() {
            self.idle.push(ended.state);
        }
    }
}

/// A script that has begun and not ended.
#[derive(Debug)]
pub(crate) struct Script {
    /// Asked and not looked at yet: the script is held up.
    pending: Option<Question>,
    /// What came while it waited.
    answer: Option<Answer>,
    /// It waits for the result of an API command.
    waits: bool,
    /// The end of its last `session:sleep` with an input callback.
    listens_until: Time,
    /// How many scripts it runs inside of.
    depth: usize,
    slept_ms: u64,
    /// `luarun` started it. Nothing waits for its end, so its limits count from its last sleep.
    has_own_thread: bool,
    /// `argv`, its own name first.
    arguments: Vec<String>,
    state: State,
}

/// A script that runs an API command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Caller {
    /// One that answers this command itself.
    Command(JobId),
    /// One in this channel's thread.
    Channel(Uuid),
}

/// How far a script has come.
#[derive(Debug)]
pub(crate) enum Progress {
    /// It wants something.
    Asks(Question),
    /// It is through.
    Ended,
    /// It broke off with this message, which a real switch logs.
    Failed(String),
}

/// What surrounds a script.
pub(crate) struct Surroundings<'a> {
    /// `argv`, its own name first.
    pub(crate) arguments: &'a [String],
    /// The channel in whose thread it runs, if it does: it has a `session`.
    pub(crate) channel: Option<&'a str>,
    /// It answers an API command: it has a `stream`.
    pub(crate) writes: bool,
    /// Its `env`, if it has one.
    pub(crate) headers: &'a [(String, String)],
    /// How many scripts it runs inside of.
    pub(crate) depth: usize,
}

impl Script {
    fn new(state: State, surroundings: &Surroundings<'_>) -> Self {
        let (depth, arguments) = (surroundings.depth, surroundings.arguments.to_vec());
        Self {
            pending: None,
            answer: None,
            waits: false,
            listens_until: Time(0),
            depth,
            slept_ms: 0,
            has_own_thread: surroundings.channel.is_none() && !surroundings.writes,
            arguments,
            state,
        }
    }

    /// Whether it waits for the result of an API command.
    pub(crate) fn waits(&self) -> bool {
        self.waits
    }

    /// Whether it sleeps, and an event for its channel would wake it.
    pub(crate) fn listens(&self) -> bool {
        matches!(self.pending, Some(Question::Listen { milliseconds: None }))
    }

    /// Lets the script go on with the answer to its last question, until it asks again or ends.
    fn go_on(&mut self) -> Progress {
        let answer = self.answer.take().unwrap_or(Answer::Nothing);
        let values = match self.state.thread.resume::<MultiValue>(answer) {
            Ok(values) => values,
            Err(error) => return Progress::Failed(error.to_string()),
        };
        if self.state.thread.is_finished() {
            return Progress::Ended;
        }
        match Question::read(values) {
            Some(Question::Sleep { milliseconds }) => self.go_to_sleep(milliseconds),
            Some(question) => Progress::Asks(question),
            None => Progress::Failed("the script ran for too long".into()),
        }
    }

    fn go_to_sleep(&mut self, milliseconds: u64) -> Progress {
        if self.has_own_thread && milliseconds > 0 {
            self.slept_ms = 0;
            self.state.reset_instructions();
        }
        self.slept_ms = self.slept_ms.saturating_add(milliseconds);
        if u128::from(self.slept_ms) > SCRIPT_SLEEP_MAX.as_millis() {
            return Progress::Failed("the script slept for too long".into());
        }
        Progress::Asks(Question::Sleep { milliseconds })
    }
}

/// Takes a script's command line apart as mod_lua does: words, of which single quotes may hold
/// spaces, the name first. The 128th argument is all the rest.
pub(crate) fn command_line(text: &str) -> Vec<String> {
    const ARGUMENTS_MAX: usize = 128;
    let text = text.trim_start_matches([' ', '\n', '\r']);
    let (name, rest) = text.split_once(' ').unwrap_or((text, ""));
    let mut words = vec![name.to_owned()];
    words.extend(crate::separate::words(rest, ARGUMENTS_MAX));
    words
}

/// A Lua string as text: what is not UTF-8 is replaced, for the emulated switch keeps text.
fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.to_string_lossy()),
        Value::Integer(number) => Some(number.to_string()),
        Value::Number(number) => Some(number.to_string()),
        Value::Boolean(truth) => Some(truth.to_string()),
        _ => None,
    }
}
