//! The subcommands, a file each.

pub(crate) mod bench;
pub(crate) mod check_determinism;
mod child;
pub(crate) mod explain;
pub(crate) mod liveness;
pub(crate) mod pair;
mod play;
pub(crate) mod rehearse;
pub(crate) mod run;
pub(crate) mod shrink;
pub(crate) mod sweep;
pub(crate) mod switch;

use std::io::{self, Write};
use std::process::ExitCode;

/// The exit status if a rule was broken.
const VIOLATED: u8 = 1;

/// The exit status if the command could not run, for example because of a wrong argument.
const UNUSABLE: u8 = 2;

/// Reports why a subcommand could not run.
fn unusable(command: &str, error: &dyn std::fmt::Display) -> ExitCode {
    eprintln!("fipple-sim {command}: {error}");
    ExitCode::from(UNUSABLE)
}

/// Prints the result of a subcommand. Returns `code`, or [`UNUSABLE`] if it cannot be printed.
fn print(command: &str, text: &str, code: ExitCode) -> ExitCode {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => code,
        Err(error) => unusable(command, &format!("cannot write to standard output: {error}")),
    }
}
