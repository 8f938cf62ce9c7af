//! No script on a switch raises a Lua error, even if it catches the error or the dialplan has a
//! fallback. Each script that has run on a switch is one case.

use fipple_emulator::journal::Entry;

use super::{Checker, Finding, Verdict};
use crate::cases;
use crate::engine::{Place, Seen};

pub(super) struct NoLuaErrors;

impl Checker for NoLuaErrors {
    fn invariant(&self) -> &'static str {
        "no Lua errors"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        match entry {
            Entry::ScriptRan { .. } => cases::judged(self.invariant()),
            Entry::ScriptFailed { error } => {
                // The trace has the stack.
                let error = error.lines().next().unwrap_or_default();
                return Err(Finding::new(format!("on {}, {error}", Place::Switch(seen.switch))));
            }
            _ => {}
        }
        Ok(())
    }
}
