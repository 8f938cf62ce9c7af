//! `fipple-sim sweep`: plays many seeds.

use std::collections::BTreeMap;
use std::process::ExitCode;

use clap::Args;
use fipple_emulator::Config;
use fipple_simulation::{Cases, Error, Experience, Report, Tally, situations};

use super::child::{JOBS_MAX, Seeds, default_jobs, for_each, play};
use super::play::{PlayArguments, up_to};
use super::run::failure;
use super::{UNUSABLE, VIOLATED, print, unusable};

/// Play many seeds in parallel, and report the ones that fail.
///
/// Also lists how many cases each rule has judged and excused, the situations that no seed has
/// reached, such as a takeover during a transfer, and the switch scripts that never ran.
///
/// Exit status: 0 if no rule was broken, 1 if one was, 2 if a seed could not be played.
#[derive(Args)]
#[command(after_help = "Examples:
  fipple-sim sweep --seeds 0..100
  fipple-sim sweep --seeds 0..100 --plant ignored-refusal --stop-at-first='one controller a call'
      has to fail, because the planted bug breaks this rule")]
pub(crate) struct SweepArguments {
    /// Range of seeds: 0..100 means 0 to 99
    #[arg(long, value_name = "A..B")]
    seeds: Seeds,
    /// Number of seeds to play in parallel [default: the number of CPUs]
    #[arg(long, value_parser = up_to(JOBS_MAX))]
    jobs: Option<usize>,
    /// Stop after the first failing seed. With RULE, such as 'no step twice', stop after the first
    /// seed that breaks this rule
    #[arg(
        long,
        value_name = "RULE",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = ""
    )]
    stop_at_first: Option<String>,
    #[command(flatten)]
    play: PlayArguments,
    /// Print the summary as one JSON object, with the reports of the failing seeds
    #[arg(long)]
    json: bool,
}

/// The results of all seeds.
#[derive(Default, serde::Serialize)]
struct Summary {
    passed: u64,
    failed: u64,
    unplayable: u64,
    simulated_s: f64,
    calls: u64,
    faults: usize,
    callers: Experience,
    /// How many seeds have reached each situation.
    situations: BTreeMap<String, u64>,
    /// How many seeds have run each script.
    scripts: BTreeMap<String, u64>,
    rules: Cases,
    #[serde(skip_serializing_if = "Option::is_none")]
    archive: Option<Tally>,
    failures: Vec<Report>,
}

pub(crate) fn run(arguments: &SweepArguments) -> ExitCode {
    // A mistake in the arguments affects every seed, so it is reported once.
    if let Err(error) = arguments.play.scenario(arguments.seeds.0.start) {
        return unusable("sweep", &error);
    }
    let situations = situations().map(|name| (name.to_owned(), 0)).collect();
    let scripts = Config::default().lua_scripts.into_keys().map(|name| (name, 0)).collect();
    let mut summary = Summary { situations, scripts, ..Summary::default() };
    let total = arguments.seeds.0.end - arguments.seeds.0.start;
    let jobs = arguments.jobs.unwrap_or_else(default_jobs);
    for_each(
        &arguments.seeds,
        jobs,
        |seed| play(seed, &arguments.play, None),
        |seed, result| {
            summary.add(seed, result, &arguments.play);
            let done = summary.passed + summary.failed + summary.unplayable;
            if done.is_multiple_of(PROGRESS_SEEDS) && done < total {
                eprintln!("{done} of {total} seeds played, {} failed", summary.failed);
            }
            !arguments
                .stop_at_first
                .as_ref()
                .is_some_and(|invariant| summary.has_failed_by(invariant))
        },
    );
    let code = match (summary.failed, summary.unplayable) {
        (0, 0) => ExitCode::SUCCESS,
        (0, _) => ExitCode::from(UNUSABLE),
        _ => ExitCode::from(VIOLATED),
    };
    print("sweep", &describe(&summary, arguments.json), code)
}

/// Progress is printed each time this many seeds are done.
const PROGRESS_SEEDS: u64 = 20;

/// The most reports of failing seeds to keep. Nobody reads more.
const FAILURES_MAX: usize = 100;

impl Summary {
    /// Whether a seed has broken this rule, or any rule if it is empty.
    fn has_failed_by(&self, invariant: &str) -> bool {
        let mut violations = self.failures.iter().filter_map(|report| report.violation.as_ref());
        violations.any(|violation| invariant.is_empty() || violation.invariant == invariant)
    }

    fn add(&mut self, seed: u64, result: Result<Report, Error>, arguments: &PlayArguments) {
        let report = match result {
            Ok(report) => report,
            Err(error) => {
                eprintln!("seed {seed} could not be played: {error}");
                self.unplayable += 1;
                return;
            }
        };
        self.simulated_s += report.simulated_s;
        self.calls += report.calls;
        self.faults += report.faults;
        self.callers += &report.callers;
        self.rules += &report.rules;
        if let Some(tally) = &report.archive {
            *self.archive.get_or_insert_default() += tally;
        }
        for name in &report.situations {
            *self.situations.entry(name.clone()).or_default() += 1;
        }
        for name in &report.scripts {
            *self.scripts.entry(name.clone()).or_default() += 1;
        }
        if report.violation.is_none() {
            self.passed += 1;
            return;
        }
        eprint!("{}", failure(&report, arguments));
        self.failed += 1;
        if self.failures.len() < FAILURES_MAX {
            self.failures.push(report);
        }
    }
}

/// A heading with its items; empty without any.
fn section(heading: &str, items: impl Iterator<Item = String>) -> String {
    let lines: String = items.map(|item| format!("  {item}\n")).collect();
    if lines.is_empty() { lines } else { format!("{heading}:\n{lines}") }
}

fn describe(summary: &Summary, json: bool) -> String {
    if json {
        return serde_json::to_string(summary).unwrap_or_default() + "\n";
    }
    let Summary { passed, failed, unplayable, simulated_s, calls, faults, rules, .. } = summary;
    let unplayed = if *unplayable > 0 {
        format!("{unplayable} seeds could not be played\n")
    } else {
        String::new()
    };
    let archive = summary.archive.as_ref().map(ToString::to_string).unwrap_or_default();
    let played = passed + failed;
    let unreached = situations().filter(|name| played > 0 && summary.situations[*name] == 0);
    let unreached = unreached.map(|name| format!("{name}: in 0 of {played} seeds"));
    let unused = summary.scripts.iter().filter(|(_, seeds)| played > 0 && **seeds == 0);
    let never = section("never happened", unreached)
        + &section("scripts that never ran", unused.map(|(name, _)| name.clone()));
    format!(
        "{}\n{rules}{never}{simulated_s:.0} simulated seconds, {calls} calls, {faults} faults\n\
         {archive}{unplayed}{passed} passed, {} failed\n",
        summary.callers,
        failed + unplayable
    )
}
