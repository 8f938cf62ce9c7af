//! `fipple-sim explain`: writes a page about one seed.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use fipple_simulation::{Error, explain, simulate};

use super::play::PlayArguments;
use super::{VIOLATED, print, unusable};

/// Play one seed, and write a page for the browser that shows what happened.
///
/// The page has the machines side by side, the messages between them, the steps of the call, and
/// the moment when a rule was broken. It needs no other files and no network.
///
/// Exit status: 0 if no rule was broken, 1 if one was, 2 if the seed could not be played.
#[derive(Args)]
#[command(after_help = "Examples:
  fipple-sim explain --seed 7
  fipple-sim explain --seed 0 --plant repeated-steps --output bug.html")]
pub(crate) struct ExplainArguments {
    /// Seed [default: the one in the scenario, or 1]
    #[arg(long)]
    seed: Option<u64>,
    #[command(flatten)]
    play: PlayArguments,
    /// File for the page [default: seed-SEED.html]
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

pub(crate) fn run(arguments: &ExplainArguments) -> ExitCode {
    outcome(arguments).unwrap_or_else(|error| unusable("explain", &error))
}

#[expect(clippy::disallowed_methods, reason = "the page is for people, on the real disk")]
fn outcome(arguments: &ExplainArguments) -> Result<ExitCode, Error> {
    let (seed, scenario) = arguments.play.seeded(arguments.seed)?;
    let (report, explanation) = simulate(move || explain(seed, &scenario))?;
    let path = arguments.output.clone().unwrap_or_else(|| format!("seed-{seed}.html").into());
    std::fs::write(&path, explanation.page(&report))
        .map_err(|source| Error::File { path: path.clone(), source })?;
    let (result, code) = match &report.violation {
        Some(violation) => (format!("breaks the rule {:?}", violation.invariant), VIOLATED.into()),
        None => ("breaks no rule".to_owned(), ExitCode::SUCCESS),
    };
    let text = format!("seed {seed} {result}. Open {} in a browser.\n", path.display());
    Ok(print("explain", &text, code))
}
