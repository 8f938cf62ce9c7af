//! The client for the switch's scripts. Nothing else spells their API commands or reply prefixes.
//!
//! It has no connection of its own, because a command may travel through the attached node, a
//! steward or the keeper. Each script's header lists its verbs.

mod features;
mod files;
mod reply;
mod spool;

use std::fmt::{Display, Write};

pub(super) use features::LatestFeatures;
pub use features::{Feature, Features};
pub use files::{FileSet, SwitchFiles};
use fipple_base::hex::to_hex;
pub use reply::Reply;
pub use spool::{Spool, SpoolError};

/// A script that takes API commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Script(&'static str);

impl Script {
    pub const ALERT: Self = Self("fipple_alert");
    pub const CARRIERS: Self = Self("fipple_carriers");
    pub const CREDIT: Self = Self("fipple_credit");
    pub const EMERGENCY: Self = Self("fipple_emergency");
    pub const ERASE: Self = Self("fipple_erase");
    pub const FALLBACK: Self = Self("fipple_fallback");
    pub const FAX: Self = Self("fipple_fax");
    pub const FEATURES: Self = Self("fipple_features");
    pub const FENCE: Self = Self("fipple_fence");
    pub const LAMPS: Self = Self("fipple_lamps");
    pub const MESSAGES: Self = Self("fipple_messages");
    pub const OUTSIDE: Self = Self("fipple_outside");
    pub const PHONES: Self = Self("fipple_phones");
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
        Command(format!("{}.lua", self.0))
    }

    pub fn verb(self, verb: &str) -> Command {
        self.command().arg(verb)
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
pub struct Command(String);

impl Command {
    /// What a callflow would pass to the application `lua`.
    pub fn of_application(argument: String) -> Self {
        Self(argument)
    }

    /// Lua code instead of a script.
    pub fn inline(code: &str) -> Self {
        Self(format!("~{code}"))
    }

    /// Adds names or numbers as they are. mod_lua splits them at spaces.
    pub fn arg(mut self, words: impl Display) -> Self {
        let _ = write!(self.0, " {words}");
        self
    }

    /// Adds any text as one argument.
    pub fn hex(self, text: impl AsRef<[u8]>) -> Self {
        self.arg(to_hex(text.as_ref()))
    }

    /// The API command that returns the script's reply.
    pub fn line(self) -> String {
        format!("lua {}", self.0)
    }

    /// The API command that starts the script in a thread of its own.
    pub fn detached(self) -> String {
        format!("luarun {}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_cannot_change_the_command() {
        let line = Script::FAX.verb("send").arg(7).hex("a b\n").line();
        assert_eq!(line, "lua fipple_fax.lua send 7 6120620a");
    }

    #[test]
    fn a_list_has_lines_or_a_problem() {
        let all = |answer| Script::RECORDS.lines(answer).map(Vec::from_iter);
        assert_eq!(all("+OK\na\n\nb \n"), Ok(vec!["a", "b "]));
        assert_eq!(all("+OK\n"), Ok(Vec::new()));
        assert_eq!(all("-ERR no folder\nx"), Err("-ERR no folder".into()));
        assert_eq!(all(""), Err(String::new()));
        assert!(all("-ERR Cannot execute script\n").unwrap_err().contains("fipple_records.lua"));
    }
}
