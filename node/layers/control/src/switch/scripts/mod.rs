//! The client for the switch's scripts. Nothing else spells their API commands or reply prefixes.
//!
//! It has no connection of its own, because a command may travel through the attached node, a
//! steward or the keeper. Each script's header lists its verbs.

mod features;
mod files;
mod reply;
mod spool;
#[cfg(test)]
mod tests;

use async_trait::async_trait;
pub(super) use features::LatestFeatures;
pub use features::{Feature, Features};
pub use files::{FileSet, PutError, SwitchFiles};
use fipple_protocol::inert::Part;
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, inert};
pub use reply::Reply;
pub use spool::{Consumer, Fate, Round, Spool, SpoolError};

/// Takes API commands to one switch.
#[async_trait]
pub trait Link: Sync {
    async fn api(&self, line: Inert) -> Result<String, Refusal>;

    /// Whether a caller is waiting for the file that is being sent.
    fn is_urgent(&self) -> bool {
        false
    }
}

#[async_trait]
impl<A, R> Link for A
where
    A: Fn(Inert) -> R + Sync,
    R: Future<Output = Result<String, Refusal>> + Send,
{
    async fn api(&self, line: Inert) -> Result<String, Refusal> {
        self(line).await
    }
}

/// A script that takes API commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Script(&'static str);

impl Script {
    pub const ALERT: Self = Self("fipple_alert");
    pub const BREAKOUT: Self = Self("fipple_breakout");
    pub const CALLBACK: Self = Self("fipple_callback");
    pub const CARRIERS: Self = Self("fipple_carriers");
    pub const COPIES: Self = Self("fipple_copies");
    pub const CREDIT: Self = Self("fipple_credit");
    pub const EAVESDROP: Self = Self("fipple_eavesdrop");
    pub const EMERGENCY: Self = Self("fipple_emergency");
    pub const ERASE: Self = Self("fipple_erase");
    pub const FALLBACK: Self = Self("fipple_fallback");
    pub const FAX: Self = Self("fipple_fax");
    pub const FEATURES: Self = Self("fipple_features");
    pub const FENCE: Self = Self("fipple_fence");
    pub const LAMPS: Self = Self("fipple_lamps");
    pub const LEGS: Self = Self("fipple_legs");
    pub const MESSAGES: Self = Self("fipple_messages");
    pub const OUTCOMES: Self = Self("fipple_outcomes");
    pub const OUTSIDE: Self = Self("fipple_outside");
    pub const PHONES: Self = Self("fipple_phones");
    pub const PRESENCE: Self = Self("fipple_presence");
    pub const PROBE: Self = Self("fipple_probe");
    pub const QUEUE: Self = Self("fipple_queue");
    pub const RECORD: Self = Self("fipple_record");
    pub const RECORDS: Self = Self("fipple_records");
    pub const RECOVERY: Self = Self("fipple_recovery");
    pub const RESOLVER: Self = Self("fipple_resolver");
    pub const SELFTEST: Self = Self("fipple_selftest");
    pub const SOUNDS: Self = Self("fipple_sounds");
    pub const STATE: Self = Self("fipple_state");
    pub const STEP: Self = Self("fipple_step");
    pub const TAKE: Self = Self("fipple_take");
    pub const TIES: Self = Self("fipple_ties");
    pub const TIE_TLS: Self = Self("fipple_tie_tls");
    pub const WATCHDOG: Self = Self("fipple_watchdog");

    /// Its name without `.lua`, as its reply to `version` has it.
    pub fn name(self) -> &'static str {
        self.0
    }

    /// Starts a command without a verb.
    pub fn command(self) -> Command {
        Command(inert!("{}.lua", self.0))
    }

    /// Write the script and the verb side by side: `node/tests/layers.rs` looks up each pair in
    /// the Lua source.
    pub fn verb(self, verb: &'static str) -> Command {
        self.command().arg(Inert::from(verb))
    }

    /// [`Reply::text`], or the problem as the operator reads it.
    pub fn result(self, answer: &str) -> Result<&str, String> {
        Reply(answer).text().ok_or_else(|| self.problem(answer))
    }

    /// [`Reply::lines`], or the problem as the operator reads it.
    pub fn lines(self, answer: &str) -> Result<impl Iterator<Item = &str>, String> {
        Reply(answer).lines().ok_or_else(|| self.problem(answer.lines().next().unwrap_or_default()))
    }

    fn problem(self, answer: &str) -> String {
        match Reply(answer).is_missing() {
            true => format!("the switch lacks {}.lua: run `fipple switch install` on it", self.0),
            false => answer.trim().chars().take(200).collect(),
        }
    }
}

/// A script with its arguments.
#[must_use]
#[derive(Clone)]
pub struct Command(Inert);

impl Command {
    /// What a callflow would pass to the application `lua`.
    pub fn of_application(argument: Inert) -> Self {
        Self(argument)
    }

    /// Lua code instead of a script.
    pub fn inline(code: &Inert) -> Self {
        Self(inert!("~{}", code))
    }

    /// Adds one argument, or those that an [`Inert`] has between its spaces.
    pub fn arg(mut self, argument: impl Part) -> Self {
        self.0.push(" ", &argument);
        self
    }

    /// Adds several arguments.
    pub fn args(self, arguments: impl IntoIterator<Item = impl Part>) -> Self {
        self.arg(Inert::join(arguments, " "))
    }

    /// Adds any text as one argument.
    pub fn hex(self, text: impl AsRef<[u8]>) -> Self {
        self.arg(Inert::hex(text))
    }

    /// The API command that returns the script's reply.
    pub fn line(self) -> Inert {
        inert!("lua {}", self.0)
    }

    /// The API command that starts the script in a thread of its own.
    pub fn detached(self) -> Inert {
        inert!("luarun {}", self.0)
    }
}
