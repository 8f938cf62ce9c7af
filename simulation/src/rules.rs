//! The rules that a scenario brings with it, in Lua.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use fipple_emulator::Time;
use mlua::{Function, HookTriggers, IntoLuaMulti, Lua, LuaOptions, StdLib, Table, Value, VmState};
use serde::{Deserialize, Serialize};

use crate::cases;
use crate::error::Error;
use crate::history::{self, Event};

/// The memory of one rule: enough for a table with all events of a run.
const MEMORY_MAX_BYTES: usize = 256 << 20;

/// A function of a rule is taken for an endless loop after so many millions of instructions.
const INSTRUCTIONS_MAX_MILLIONS: u32 = 100;

/// The functions that a rule can define.
const HOOKS: [&str; 3] = ["on", "each_second", "at_end"];

/// Removes what would differ between two runs of a seed, or reach the machine.
const PRELUDE: &str = r#"
local next, sort, tostring, type = next, table.sort, tostring, type
function pairs(all)
  local keys, place = {}, 0
  for key in next, all do keys[#keys + 1] = key end
  sort(keys, function(a, b)
    if type(a) == "number" and type(b) == "number" then return a < b end
    return tostring(a) < tostring(b)
  end)
  return function()
    place = place + 1
    return keys[place], all[keys[place]]
  end
end
_G.next, math.random, math.randomseed, dofile, loadfile, load = nil
"#;

/// A rule of a scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    /// Its name in reports.
    pub name: String,
    /// Lua code that defines `on(event)`, `each_second(now)` or `at_end(now)`, and calls `fail`.
    pub lua: String,
}

/// The name of a broken rule, and what it has seen.
pub(crate) type Broken = (String, String);

/// The rules of one run.
pub(crate) struct Rules {
    scripts: Vec<Script>,
    /// The number of the first event that they have not seen.
    next_event: usize,
}

impl Rules {
    /// # Errors
    /// [`Error::Scenario`] if a rule has a mistake, here and in the other methods.
    pub(crate) fn new(rules: &[Rule]) -> Result<Self, Error> {
        let load = |rule: &Rule| Script::load(rule).map_err(|error| mistake(&rule.name, &error));
        // Only the script knows what its cases are, so each run counts as one.
        rules.iter().for_each(|rule| cases::judged(&rule.name));
        Ok(Self { scripts: rules.iter().map(load).collect::<Result<_, _>>()?, next_event: 0 })
    }

    /// Shows the rules the new events of the history.
    pub(crate) fn follow(&mut self) -> Result<Option<Broken>, Error> {
        if self.scripts.is_empty() {
            return Ok(None);
        }
        for event in history::since(&mut self.next_event) {
            if let Some(broken) = self.call("on", |lua| table_of(lua, &event))? {
                return Ok(Some(broken));
            }
        }
        Ok(None)
    }

    pub(crate) fn each_second(&self, now: Time) -> Result<Option<Broken>, Error> {
        self.call("each_second", |_| Ok(seconds(now.0)))
    }

    pub(crate) fn at_end(&self, now: Time) -> Result<Option<Broken>, Error> {
        self.call("at_end", |_| Ok(seconds(now.0)))
    }

    fn call<Argument: IntoLuaMulti>(
        &self,
        hook: &str,
        argument: impl Fn(&Lua) -> mlua::Result<Argument>,
    ) -> Result<Option<Broken>, Error> {
        for script in &self.scripts {
            script.call(hook, &argument).map_err(|error| mistake(&script.name, &error))?;
            if let Some(what) = script.failure.lock().unwrap_or_else(PoisonError::into_inner).take()
            {
                return Ok(Some((script.name.clone(), what)));
            }
        }
        Ok(None)
    }
}

struct Script {
    name: String,
    lua: Lua,
    /// The text of the first `fail`.
    failure: Arc<Mutex<Option<String>>>,
    /// The millions of instructions of the running function.
    spent: Arc<AtomicU32>,
}

impl Script {
    fn load(rule: &Rule) -> mlua::Result<Self> {
        let libraries = StdLib::STRING | StdLib::TABLE | StdLib::MATH;
        let lua = Lua::new_with(libraries, LuaOptions::default())?;
        lua.set_memory_limit(MEMORY_MAX_BYTES)?;
        let (failure, spent) = Default::default();
        let script = Self { name: rule.name.clone(), lua, failure, spent };
        let (lua, failure, spent) = (&script.lua, script.failure.clone(), script.spent.clone());
        lua.set_hook(
            HookTriggers::new().every_nth_instruction(1_000_000),
            move |_, _| match spent.fetch_add(1, Ordering::Relaxed) {
                0..INSTRUCTIONS_MAX_MILLIONS => Ok(VmState::Continue),
                _ => Err(mlua::Error::runtime("it seems to loop for ever")),
            },
        )?;
        let fail = lua.create_function(move |_, what: Option<String>| {
            let what = what.unwrap_or_else(|| "the rule has called `fail`".to_owned());
            failure.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(what);
            Ok(())
        })?;
        // Standard output belongs to the report.
        let print = lua.create_function(|_, values: mlua::Variadic<Value>| {
            let words: mlua::Result<Vec<_>> = values.iter().map(Value::to_string).collect();
            eprintln!("{}", words?.join("\t"));
            Ok(())
        })?;
        lua.globals().set("fail", fail)?;
        lua.globals().set("print", print)?;
        lua.load(PRELUDE).exec()?;
        lua.load(&rule.lua).set_name("=line").exec()?;
        if !HOOKS.iter().any(|hook| lua.globals().get::<Function>(*hook).is_ok()) {
            let why = "it checks nothing. Define `on(event)`, `each_second(now)` or `at_end(now)`";
            return Err(mlua::Error::runtime(why));
        }
        Ok(script)
    }

    fn call<Argument: IntoLuaMulti>(
        &self,
        hook: &str,
        argument: impl Fn(&Lua) -> mlua::Result<Argument>,
    ) -> mlua::Result<()> {
        let Some(function) = self.lua.globals().get::<Option<Function>>(hook)? else {
            return Ok(());
        };
        self.spent.store(0, Ordering::Relaxed);
        function.call(argument(&self.lua)?)
    }
}

fn mistake(rule: &str, error: &mlua::Error) -> Error {
    let text = error.to_string();
    let first = text.lines().next().unwrap_or_default().trim_start_matches("runtime error: ");
    Error::Scenario { problem: format!("the rule {rule:?} has a mistake: {first}") }
}

fn seconds(us: u64) -> f64 {
    us as f64 / 1e6
}

fn table_of(lua: &Lua, event: &Event) -> mlua::Result<Table> {
    let kind = serde_json::to_value(event.kind).unwrap_or_default();
    let table = lua.create_table_from([
        ("kind", kind.as_str().unwrap_or_default()),
        ("machine", &event.machine.to_string()),
        ("subject", &event.subject),
        ("name", &event.name),
        ("text", &event.text),
    ])?;
    table.set("to", event.to.map(|to| to.to_string()))?;
    table.set("time", seconds(event.at_us))?;
    Ok(table)
}
