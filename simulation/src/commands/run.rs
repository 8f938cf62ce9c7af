//! `fipple-sim run`: plays one seed.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use fipple_simulation::{Error, Report, Trace, log_to_stderr, run as play, simulate};

use super::play::PlayArguments;
use super::{VIOLATED, print, unusable};

/// Play one seed, and report whether it broke a rule.
///
/// Prints the SHA-256 of the trace, which is the same each time you play a seed with the same
/// program.
///
/// Exit status: 0 if no rule was broken, 1 if one was, 2 if the seed could not be played.
#[derive(Args)]
#[command(after_help = "Examples:
  fipple-sim run --seed 7
  fipple-sim run --seed 7 --trace /tmp/7.trace --log info
  fipple-sim run --seed 7 --print-scenario > seven.toml
      writes the scenario to a file. Edit it, and play it with:
  fipple-sim run --scenario seven.toml")]
pub(crate) struct RunArguments {
    /// Seed [default: the one in the scenario, or 1]
    #[arg(long)]
    seed: Option<u64>,
    #[command(flatten)]
    play: PlayArguments,
    /// Write the trace to a file, with a line for each packet, call event and fault
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
    /// Print the scenario as TOML, and do not play it
    #[arg(long, conflicts_with = "json")]
    print_scenario: bool,
    /// Print the result as one JSON object. If the seed cannot be played, nothing is printed
    #[arg(long)]
    json: bool,
    /// Print the logs of the nodes to standard error. LEVEL can also set levels by module:
    /// info,fipple::calls=debug
    #[arg(long, value_name = "LEVEL")]
    log: Option<String>,
}

pub(crate) fn run(arguments: &RunArguments) -> ExitCode {
    match outcome(arguments) {
        Ok(code) => code,
        Err(error) => unusable("run", &error),
    }
}

fn outcome(arguments: &RunArguments) -> Result<ExitCode, Error> {
    let (seed, scenario) = arguments.play.seeded(arguments.seed)?;
    if arguments.print_scenario {
        return Ok(print("run", &scenario.to_toml(), ExitCode::SUCCESS));
    }
    if let Some(levels) = &arguments.log {
        log_to_stderr(levels)?;
    }
    let trace = match &arguments.trace {
        Some(path) => {
            Trace::to_file(path).map_err(|source| Error::File { path: path.clone(), source })?
        }
        None => Trace::default(),
    };
    let report = simulate(move || play(seed, &scenario, trace))?;
    let text = match arguments.json {
        true => format!("{}\n", serde_json::to_string(&report).unwrap_or_default()),
        false => describe(&report),
    };
    if report.violation.is_none() {
        return Ok(print("run", &text, ExitCode::SUCCESS));
    }
    let code = print("run", &text, ExitCode::from(VIOLATED));
    eprint!("{}", failure(&report, &arguments.play));
    Ok(code)
}

fn describe(report: &Report) -> String {
    let Report {
        seed, trace_sha256, trace_lines, simulated_s, faults, calls, applications, ..
    } = report;
    let archive = report.archive.as_ref().map(ToString::to_string).unwrap_or_default();
    let Report { callers, rules, .. } = report;
    let result = if report.violation.is_some() { "FAILED" } else { "passed" };
    format!(
        "seed {seed} {result}: {simulated_s:.1} simulated seconds, {faults} faults, {calls} calls, \
         {applications} applications\n\
         \n{callers}\n\
         REST requests that succeeded: {} of {} commands, {} of {} listings, {} of {} writes\n\
         {rules}{archive}trace {trace_sha256} ({trace_lines} lines)\n",
        report.commands.done,
        report.commands.asked,
        report.listings.done,
        report.listings.asked,
        report.writes.done,
        report.writes.asked,
    )
}

/// Tells the story of a failed run and how to repeat it, in ten lines at most.
pub(crate) fn failure(report: &Report, play: &PlayArguments) -> String {
    let Some(violation) = &report.violation else { return String::new() };
    let line = |label: &str, text: &str| format!("  {:11}{text}\n", format!("{label}:"));
    let (seed, at_s) = (report.seed, violation.at_us as f64 / 1e6);
    let mut text =
        format!("seed {seed} of commit {} FAILED at {at_s:.6} s\n", env!("FIPPLE_COMMIT"));
    text += &line("invariant", &violation.invariant);
    text += &line("seen", &violation.what);
    text.extend(report.story.iter().map(|(label, text)| line(label, text)));
    text += &line("again", &play.replay_command("run", seed));
    text + &line("page", &play.replay_command("explain", seed))
}
