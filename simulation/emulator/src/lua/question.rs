//! What a script asks of the switch, and what it is answered.

use mlua::{IntoLua, IntoLuaMulti, Lua, MultiValue, Value};

use super::text_of;

/// What a script wants.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Question {
    /// `session:execute`: answered when the application has ended.
    Execute { application: String, argument: String },
    /// `session:ready`
    Ready,
    /// `session:mediaReady`
    HasMedia,
    /// `session:sleep` with an input callback: answered with the body of the channel's next event,
    /// or with nothing when the time is up. Without a time, the last sleep goes on.
    Listen { milliseconds: Option<u64> },
    /// `session:getVariable`
    Get { name: String },
    /// `session:setVariable`
    Set { name: String, value: String },
    /// `session:hangup`, `session:streamFile` and the like, by the application that does the same.
    Method { application: String, argument: String },
    /// `freeswitch.API():execute`
    Api { command: String, argument: String },
    /// `freeswitch.Event(...):fire`
    Fire { name: String, subclass: String, body: String, headers: Vec<(String, String)> },
    /// `freeswitch.consoleLog`
    Log { level: String, text: String },
    /// `freeswitch.msleep`
    Sleep { milliseconds: u64 },
    /// `stream:write`
    Write { text: String },
    /// The text of another script, which `dofile` runs and `io.open` only reads.
    Script { name: String, runs: bool },
    /// About a parked `freeswitch.Session`: its hangup cause, or whether it runs an application.
    Leg { uuid: String },
    /// For an `EventConsumer`: see [`Switch::gateway_event`](crate::Switch::gateway_event).
    GatewayEvent { after: Option<u64> },
    /// The UUIDs in the table `recovery`, separated by spaces.
    Tracked,
    /// Those in the table `channels`, likewise.
    Living,
    /// `io` and `os`: see [`Disk::serve`](crate::disk::Disk::serve).
    File { act: String, path: String, data: Vec<u8> },
}

impl Question {
    pub(super) fn is_sleep(&self) -> bool {
        matches!(self, Self::Sleep { .. })
    }

    /// Reads what the prelude's functions yield; nothing at all when the script was suspended for
    /// running too long.
    pub(super) fn read(values: MultiValue) -> Option<Self> {
        let mut values = values.into_iter();
        let kind = text_of(&values.next()?)?;
        if matches!(&*kind, "load" | "save" | "rename" | "remove" | "list") {
            let path = values.next().as_ref().and_then(text_of).unwrap_or_default();
            // Audio is not UTF-8.
            let data = values.next().and_then(|it| Some(it.as_string()?.as_bytes().to_vec()));
            return Some(Self::File { act: kind, path, data: data.unwrap_or_default() });
        }
        let mut rest = values.map(|value| text_of(&value).unwrap_or_default());
        let mut next = || rest.next().unwrap_or_default();
        Some(match kind.as_str() {
            "execute" => Self::Execute { application: next(), argument: next() },
            "ready" => Self::Ready,
            "media" => Self::HasMedia,
            "listen" => Self::Listen { milliseconds: next().parse().ok() },
            "get" => Self::Get { name: next() },
            "set" => Self::Set { name: next(), value: next() },
            "method" => Self::Method { application: next(), argument: next() },
            "api" => Self::Api { command: next(), argument: next() },
            "log" => Self::Log { level: next(), text: next() },
            "sleep" => {
                Self::Sleep { milliseconds: next().parse::<f64>().unwrap_or(0.0).max(0.0) as u64 }
            }
            "write" => Self::Write { text: next() },
            "script" | "dofile" => Self::Script { name: next(), runs: kind == "dofile" },
            "gateway" => Self::GatewayEvent { after: next().parse().ok() },
            "leg" => Self::Leg { uuid: next() },
            "tracked" => Self::Tracked,
            "living" => Self::Living,
            "fire" => {
                let (name, subclass, body) = (next(), next(), next());
                let mut headers = Vec::new();
                while let Some(name) = rest.next() {
                    headers.push((name, rest.next().unwrap_or_default()));
                }
                Self::Fire { name, subclass, body, headers }
            }
            _ => return None,
        })
    }
}

/// The answer to a question.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Answer {
    /// Done; also what lets a script begin.
    Nothing,
    Truth(bool),
    Text(String),
    Bytes(Vec<u8>),
}

impl IntoLuaMulti for Answer {
    fn into_lua_multi(self, lua: &Lua) -> mlua::Result<MultiValue> {
        let value = match self {
            Self::Nothing => Value::Nil,
            Self::Truth(truth) => Value::Boolean(truth),
            Self::Text(text) => text.into_lua(lua)?,
            Self::Bytes(bytes) => Value::String(lua.create_string(bytes)?),
        };
        Ok(MultiValue::from_vec(vec![value]))
    }
}
