//! A Lua state, in which one script runs after the other. mod_lua makes a new one for each, and so
//! it looks to a script; but that takes several times as long as our scripts run.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use mlua::chunk::ChunkMode;
use mlua::{Function, HookTriggers, Lua, LuaOptions, StdLib, Thread, VmState};

use super::Surroundings;

/// Instructions of one Lua script: ten times what the watchdog takes for every session. FreeSWITCH
/// has no bound; a checker's run must end.
pub const SCRIPT_INSTRUCTIONS_MAX: u32 = 20_000_000;

/// Memory of one Lua script in bytes, so that it can hold `show channels` of every session.
pub const SCRIPT_MEMORY_MAX_BYTES: usize = 64 << 20;

/// Instructions between two looks at the limit.
const INSTRUCTIONS_PER_LOOK: u32 = 10_000;

/// A state in which at most one script runs.
#[derive(Debug)]
pub(super) struct State {
    /// The two functions that the prelude gives.
    make_ready: Function,
    is_as_given: Function,
    /// Scripts that have run here, by their name.
    loaded: BTreeMap<String, Function>,
    /// The script's coroutine.
    pub(super) thread: Thread,
    /// How often the running script was looked at.
    looks: Arc<AtomicU32>,
    lua: Lua,
}

impl State {
    /// `prelude` is compiled.
    pub(super) fn new(prelude: &[u8]) -> mlua::Result<Self> {
        let libraries =
            StdLib::COROUTINE | StdLib::TABLE | StdLib::STRING | StdLib::MATH | StdLib::UTF8;
        // With it `pcall` is Lua's own, through which a script can be suspended. There is no panic
        // to catch: all that a script calls is Lua.
        let lua = Lua::new_with(libraries, LuaOptions::new().catch_rust_panics(true))?;
        lua.set_memory_limit(SCRIPT_MEMORY_MAX_BYTES)?;
        let (make_ready, is_as_given): (Function, Function) =
            lua.load(prelude).set_mode(ChunkMode::Binary).call(())?;
        let thread = lua.create_thread(make_ready.clone())?;
        let looks = Arc::default();
        limit_instructions(&thread, Arc::clone(&looks))?;
        Ok(Self { make_ready, is_as_given, loaded: BTreeMap::new(), thread, looks, lua })
    }

    /// Makes everything ready for the script `name`, whose compiled `code` is only read if it never
    /// ran here.
    pub(super) fn begin(
        &mut self,
        name: &str,
        code: &[u8],
        surroundings: &Surroundings<'_>,
    ) -> mlua::Result<()> {
        let arguments = self.lua.create_table()?;
        for (index, argument) in surroundings.arguments.iter().enumerate() {
            arguments.raw_set(index, argument.as_str())?;
        }
        let headers = surroundings.headers.iter().map(|(name, value)| (&**name, &**value));
        let headers =
            (headers.len() > 0).then(|| self.lua.create_table_from(headers)).transpose()?;
        self.make_ready.call::<()>((
            arguments,
            surroundings.channel,
            surroundings.writes,
            headers,
        ))?;
        let main = match self.loaded.get(name) {
            Some(main) => {
                // It may have given itself another one.
                main.set_environment(self.lua.globals())?;
                main.clone()
            }
            None => {
                let main = self.lua.load(code).set_mode(ChunkMode::Binary).into_function()?;
                self.loaded.insert(name.to_owned(), main.clone());
                main
            }
        };
        self.reset_instructions();
        self.thread.reset(main)
    }

    /// Lets the script run for another [`SCRIPT_INSTRUCTIONS_MAX`].
    pub(super) fn reset_instructions(&self) {
        self.looks.store(0, Ordering::Relaxed);
    }

    /// Whether another script would find everything as the last one did.
    pub(super) fn is_as_given(&self) -> bool {
        self.is_as_given.call(()).unwrap_or(false)
    }
}

/// Suspends a script that runs for too long: an error could be caught by it. Where Lua cannot
/// suspend, an error it is.
fn limit_instructions(thread: &Thread, looks: Arc<AtomicU32>) -> mlua::Result<()> {
    const LOOKS_MAX: u32 = SCRIPT_INSTRUCTIONS_MAX / INSTRUCTIONS_PER_LOOK;
    let triggers = HookTriggers::new().every_nth_instruction(INSTRUCTIONS_PER_LOOK);
    thread.set_hook(triggers, move |_, _| match looks.fetch_add(1, Ordering::Relaxed) {
        0..LOOKS_MAX => Ok(VmState::Continue),
        LOOKS_MAX => Ok(VmState::Yield),
        _ => Err(mlua::Error::runtime("the script ran for too long")),
    })
}
