//! What every command that creates something does if that exists already: it changes nothing, and
//! is refused, or succeeds with `--if-missing`.

use clap::Args;
use serde_json::json;

use super::output::{print, print_json};
use crate::Error;

#[derive(Args, Clone, Copy)]
pub(crate) struct IfMissing {
    /// If it exists already, change nothing and exit with 0
    #[arg(long)]
    pub(super) if_missing: bool,
}

/// What a command has found instead of creating it.
pub(super) struct Existing<'a> {
    /// Such as "the carrier telco".
    pub(super) what: String,
    pub(super) id: &'a str,
    /// What else the user may have meant, as a sentence.
    pub(super) advice: String,
}

impl IfMissing {
    /// The result of a command that finds its work done.
    pub(super) fn found(self, existing: &Existing<'_>, json: bool) -> Result<(), Error> {
        match (self.if_missing, json) {
            (false, _) => Err(existing.refusal()),
            (true, true) => print_existed(existing.id),
            (true, false) => print(&format!("{} exists already: nothing changed", existing.what)),
        }
    }
}

impl Existing<'_> {
    pub(super) fn refusal(&self) -> Error {
        let message = format!("{} exists already. {}", self.what, self.advice);
        Error::Answer { status: 409, code: "exists".to_owned(), message }
    }
}

/// Tells a script that nothing has changed.
pub(super) fn print_existed(id: &str) -> Result<(), Error> {
    print_json(&json!({ "id": id, "existed": true }))
}
