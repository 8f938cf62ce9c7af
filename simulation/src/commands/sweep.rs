//! `fipple-sim sweep`: plays many seeds.

mod files;
mod junit;
mod saved;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use fipple_emulator::Config;
use fipple_simulation::{Cases, Error, Experience, Report, Tally, situations};
use ring::rand::SystemRandom;

use super::child::{
    Deadline, JOBS_MAX, Outcome, Seeds, Timeout, default_jobs, duration, for_each_of, play,
    timed_out,
};
use super::play::{PlayArguments, up_to};
use super::run::failure;
use super::{UNUSABLE, VIOLATED, print, unusable};
use files::Files;
use junit::{Problem, TestCase};

/// Play many seeds in parallel, and report the ones that fail.
///
/// Also lists how many cases each rule has judged and excused, the situations that no seed has
/// reached, such as a takeover during a transfer, and the switch scripts that never ran.
///
/// Exit status: 0 if no rule was broken, 1 if one was or a seed timed out, 2 if a seed could not be
/// played or a file could not be written.
#[derive(Args)]
#[command(after_help = "Examples:
  fipple-sim sweep --seeds 0..100
  fipple-sim sweep --for 10m --save-failures failures --junit sweep.xml
      plays new seeds for ten minutes, as a CI job
  fipple-sim sweep --seeds 0..100 --plant ignored-refusal --stop-at-first='one controller a call'
      has to fail, because the planted bug breaks this rule")]
pub(crate) struct SweepArguments {
    /// Range of seeds: 0..100 means 0 to 99 [default with --for: from a random seed on]
    #[arg(long, value_name = "A..B", required_unless_present = "budget")]
    seeds: Option<Seeds>,
    /// Start no more seeds after this time, such as 90s or 10m. Those that are running finish
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    budget: Option<Duration>,
    #[command(flatten)]
    timeout: Timeout,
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
    /// Save each failing seed in this folder as NAME-SEED.toml, and shrink it after the sweep
    #[arg(long, value_name = "FOLDER")]
    save_failures: Option<PathBuf>,
    /// How long all of that shrinking may take
    #[arg(
        long,
        value_name = "TIME",
        value_parser = duration,
        default_value = "5m",
        requires = "save_failures"
    )]
    shrink_for: Duration,
    /// Write a JUnit XML report, with a test case for each seed
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

/// The results of all seeds.
#[derive(Default, serde::Serialize)]
struct Summary {
    /// The range that plays all of them again.
    seeds: Range<u64>,
    passed: u64,
    /// Including those that have timed out.
    failed: u64,
    timed_out: Vec<u64>,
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
    sweep(arguments).unwrap_or_else(|error| unusable("sweep", &error))
}

fn sweep(arguments: &SweepArguments) -> Result<ExitCode, Error> {
    let seeds = arguments.seeds.clone().map_or_else(random_seeds, |seeds| Ok(seeds.0))?;
    // A mistake in the arguments affects every seed, so it is reported once.
    arguments.play.scenario(seeds.start)?;
    let mut files = Files::open(arguments)?;
    if arguments.seeds.is_none() {
        eprintln!("starting at seed {}", seeds.start);
    }
    let mut summary = Summary::new(seeds.start);
    let total = seeds.end - seeds.start;
    let jobs = arguments.jobs.unwrap_or_else(default_jobs);
    let deadline = Deadline::after(arguments.budget);
    for_each_of(
        // A sweep without a single seed must not pass.
        seeds.clone().take_while(|seed| *seed == seeds.start || deadline.left().is_some()),
        jobs,
        |seed| {
            let clock = Deadline::after(None);
            let timeout = arguments.play.scenario(seed).map(|it| arguments.timeout.of(&it));
            (timeout.and_then(|timeout| play(seed, &arguments.play, None, timeout)), clock.spent())
        },
        |seed, (result, took)| {
            let problem = problem_of(seed, &result, &arguments.play);
            problem.iter().for_each(|problem| eprint!("{}", problem.details));
            files.add(TestCase { seed, seconds: took.as_secs_f64(), problem }, &result);
            summary.add(seed, result);
            let done = summary.passed + summary.failed + summary.unplayable;
            if done.is_multiple_of(PROGRESS_SEEDS) && done < total {
                let of =
                    arguments.seeds.as_ref().map(|_| format!(" of {total}")).unwrap_or_default();
                eprintln!("{done}{of} seeds played, {} failed", summary.failed);
            }
            !arguments
                .stop_at_first
                .as_ref()
                .is_some_and(|invariant| summary.has_failed_by(invariant))
        },
    );
    let written = files.finish(jobs).inspect_err(|error| eprintln!("fipple-sim sweep: {error}"));
    let code = match (summary.failed, summary.unplayable, written) {
        (0, 0, Ok(())) => ExitCode::SUCCESS,
        (0, ..) => ExitCode::from(UNUSABLE),
        _ => ExitCode::from(VIOLATED),
    };
    let mut text = describe(&summary, arguments.json);
    if arguments.budget.is_some() && !arguments.json {
        text += &format!("to repeat, replace --for with --seeds {:?}\n", summary.seeds);
    }
    Ok(print("sweep", &text, code))
}

/// All seeds from a random one on. That has at most nine digits, so that people can type it.
fn random_seeds() -> Result<Range<u64>, Error> {
    let bytes = ring::rand::generate(&SystemRandom::new());
    let bytes = bytes.map_err(|_| Error::Process { problem: "no random numbers".into() })?;
    Ok(u64::from_le_bytes(bytes.expose()) % 1_000_000_000..u64::MAX)
}

/// What is wrong with a seed, if anything is.
fn problem_of(seed: u64, result: &Result<Outcome, Error>, play: &PlayArguments) -> Option<Problem> {
    let (message, details) = match result {
        Ok(Outcome::Finished(report)) => {
            (report.violation.as_ref()?.invariant.clone(), failure(report, play))
        }
        Ok(Outcome::TimedOut(timeout)) => {
            let (seen, again) = (timed_out(*timeout), play.replay_command("run", seed));
            let details =
                format!("seed {seed} FAILED\n  seen:      {seen}\n  again:     {again}\n");
            ("timed out".into(), details)
        }
        Err(error) => {
            ("could not be played".into(), format!("seed {seed} could not be played: {error}\n"))
        }
    };
    Some(Problem { is_error: result.is_err(), message, details })
}

/// Progress is printed each time this many seeds are done.
const PROGRESS_SEEDS: u64 = 20;

/// The most reports of failing seeds to keep. Nobody reads more.
const FAILURES_MAX: usize = 100;

impl Summary {
    fn new(first_seed: u64) -> Self {
        Self {
            seeds: first_seed..first_seed,
            situations: situations().map(|name| (name.to_owned(), 0)).collect(),
            scripts: Config::default().lua_scripts.into_keys().map(|name| (name, 0)).collect(),
            ..Self::default()
        }
    }

    /// Whether a seed has broken this rule, or has failed in any way if it is empty.
    fn has_failed_by(&self, invariant: &str) -> bool {
        let mut violations = self.failures.iter().filter_map(|report| report.violation.as_ref());
        invariant.is_empty() && self.failed > 0 || violations.any(|it| it.invariant == invariant)
    }

    fn add(&mut self, seed: u64, result: Result<Outcome, Error>) {
        self.seeds.end = self.seeds.end.max(seed + 1);
        let report = match result {
            Ok(Outcome::Finished(report)) => *report,
            Ok(Outcome::TimedOut(_)) => {
                self.failed += 1;
                self.timed_out.push(seed);
                return;
            }
            Err(_) => {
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
    let timed_out = summary.timed_out.len() as u64;
    let unfinished = [(*unplayable, "could not be played"), (timed_out, "timed out")];
    let unfinished = unfinished.iter().filter(|(count, _)| *count > 0);
    let unplayed: String =
        unfinished.map(|(count, what)| format!("{count} seeds {what}\n")).collect();
    let archive = summary.archive.as_ref().map(ToString::to_string).unwrap_or_default();
    let played = passed + failed - timed_out;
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
