//! `fipple-sim shrink`: finds what a failing scenario needs.

use std::io::Write;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use fipple_simulation::{Error, Scenario, Violation, scenario_size};

use super::child::{Deadline, Outcome, Timeout, duration, play};
use super::play::PlayArguments;
use super::{VIOLATED, print, unusable};

/// Remove the faults, calls, time and machines that a failing run does not need, and print the
/// smaller scenario. It breaks the same rule.
///
/// Exit status: 0 if the run failed and the smaller one fails too, 1 if the run did not fail, 2 if
/// it could not be played or timed out.
#[derive(Args)]
#[command(after_help = "Example:
  fipple-sim shrink --seed 7 > seven.toml &&
  fipple-sim run --scenario seven.toml --trace /tmp/7.trace --log info")]
pub(crate) struct ShrinkArguments {
    /// Seed of the failing run
    #[arg(long)]
    seed: u64,
    /// Stop after this time, such as 90s or 10m, and print the smallest scenario so far
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    budget: Option<Duration>,
    #[command(flatten)]
    timeout: Timeout,
    #[command(flatten)]
    play: PlayArguments,
}

pub(crate) fn run(arguments: &ShrinkArguments) -> ExitCode {
    match shrunk(arguments) {
        Ok(Some(scenario)) => print("shrink", &scenario.to_toml(), ExitCode::SUCCESS),
        Ok(None) => {
            eprintln!("fipple-sim shrink: seed {} does not fail", arguments.seed);
            ExitCode::from(VIOLATED)
        }
        Err(error) => unusable("shrink", &error),
    }
}

fn shrunk(arguments: &ShrinkArguments) -> Result<Option<Scenario>, Error> {
    let deadline = Deadline::after(arguments.budget);
    let (seed, scenario) = arguments.play.seeded(Some(arguments.seed))?;
    let timeout = arguments.timeout.of(&scenario);
    let Some(violation) = play_scenario(seed, &scenario, timeout)?.report()?.violation else {
        return Ok(None);
    };
    let progress = |smaller: &Scenario| eprintln!("still fails with {}", scenario_size(smaller));
    Ok(Some(shrink(scenario, violation, timeout, deadline, progress)))
}

/// Shrinks a scenario that has its seed, with a process for each attempt. `progress` gets each one
/// that still fails.
pub(super) fn shrink(
    scenario: Scenario,
    violation: Violation,
    timeout: Duration,
    deadline: Deadline,
    mut progress: impl FnMut(&Scenario),
) -> Scenario {
    let seed = scenario.seed.unwrap_or_default();
    let mut play = |smaller: &Scenario| {
        let timeout = deadline.left().map(|left| left.min(timeout))?;
        // One that hangs or cannot be played shows something else.
        play_scenario(seed, smaller, timeout).and_then(Outcome::report).ok()?.violation
    };
    fipple_simulation::shrink(scenario, violation, &mut play, &mut progress)
}

fn play_scenario(seed: u64, scenario: &Scenario, timeout: Duration) -> Result<Outcome, Error> {
    let unwritable = |source| Error::File { path: std::env::temp_dir(), source };
    let mut file = tempfile::NamedTempFile::with_prefix("fipple-sim-").map_err(unwritable)?;
    file.write_all(scenario.to_toml().as_bytes()).map_err(unwritable)?;
    play(seed, &PlayArguments::of_file(file.path()), None, timeout)
}
