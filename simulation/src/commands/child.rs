//! Plays each seed in its own process, so that counters inside libraries start at zero each time.

use std::ffi::OsString;
use std::io::{self, Read};
use std::ops::Range;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::str::FromStr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::sync_channel;
use std::time::{Duration, Instant};

use clap::Args;
use fipple_simulation::{Error, Report, Scenario};
use jiff::SignedDuration;

use super::play::PlayArguments;

/// A range of seeds: `0..100` means 0 to 99.
#[derive(Debug, Clone)]
pub(crate) struct Seeds(pub(crate) Range<u64>);

impl FromStr for Seeds {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || format!("{text:?} is not a range. For the seeds 0 to 99, write 0..100");
        let (first, end) = text.split_once("..").ok_or_else(wrong)?;
        let range = first.parse().map_err(|_| wrong())?..end.parse().map_err(|_| wrong())?;
        if range.is_empty() { Err(wrong()) } else { Ok(Self(range)) }
    }
}

/// Reads a time such as `90s`, `10m` or `1h30m`.
pub(crate) fn duration(text: &str) -> Result<Duration, String> {
    let time = text.parse::<SignedDuration>().ok().filter(SignedDuration::is_positive);
    let time = time.ok_or("write a time above zero with its unit, such as 90s, 10m or 2h")?;
    Ok(time.unsigned_abs())
}

/// The end of a time budget, by this machine's clock.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Deadline {
    began: Instant,
    budget: Duration,
}

impl Deadline {
    /// Without a budget, it never comes.
    #[expect(clippy::disallowed_methods, reason = "a budget is real time")]
    pub(crate) fn after(budget: Option<Duration>) -> Self {
        Self { began: Instant::now(), budget: budget.unwrap_or(Duration::MAX) }
    }

    pub(crate) fn spent(self) -> Duration {
        self.began.elapsed()
    }

    /// `None` once it has passed.
    pub(crate) fn left(self) -> Option<Duration> {
        self.budget.checked_sub(self.spent())
    }
}

/// The option that ends a seed which hangs.
#[derive(Args)]
pub(crate) struct Timeout {
    /// End a seed that runs longer than this, such as 2m [default: 10 s for each simulated second,
    /// and at least 10m]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    timeout: Option<Duration>,
}

impl Timeout {
    /// The default is about a hundred times what a debug build needs, because a busy CI machine
    /// must not look like a hang.
    pub(crate) fn of(&self, scenario: &Scenario) -> Duration {
        let simulated_s = scenario.disturbed_s + scenario.quiet_s;
        self.timeout.unwrap_or(Duration::from_secs(10 * simulated_s.max(60)))
    }
}

/// What came of a seed's process.
pub(crate) enum Outcome {
    Finished(Box<Report>),
    /// It was killed after this long.
    TimedOut(Duration),
}

impl Outcome {
    /// For a command that can do nothing without the report.
    pub(crate) fn report(self) -> Result<Report, Error> {
        match self {
            Self::Finished(report) => Ok(*report),
            Self::TimedOut(timeout) => Err(Error::Process { problem: timed_out(timeout) }),
        }
    }
}

pub(crate) fn timed_out(timeout: Duration) -> String {
    format!("the run had not ended after {timeout:?}: it hangs, or needs a longer --timeout")
}

/// Plays one seed in a process of its own.
pub(crate) fn play(
    seed: u64,
    play: &PlayArguments,
    trace: Option<&Path>,
    timeout: Duration,
) -> Result<Outcome, Error> {
    let failed = |problem: String| Error::Process { problem };
    let program = std::env::current_exe().map_err(|error| failed(error.to_string()))?;
    let mut arguments: Vec<OsString> = vec!["run".into(), "--json".into(), "--seed".into()];
    arguments.push(seed.to_string().into());
    arguments.extend(play.as_arguments());
    if let Some(path) = trace {
        arguments.extend(["--trace".into(), path.into()]);
    }
    let output = output_within(Command::new(program).args(arguments), timeout);
    let Some(output) = output.map_err(|error| failed(error.to_string()))? else {
        return Ok(Outcome::TimedOut(timeout));
    };
    serde_json::from_slice(&output.stdout).map(Outcome::Finished).map_err(|_| {
        let said = String::from_utf8_lossy(&output.stderr);
        failed(format!("the process ended with {}: {}", output.status, said.trim()))
    })
}

/// Runs a command to its end. Returns `None` if it had to be killed.
fn output_within(command: &mut Command, timeout: Duration) -> io::Result<Option<Output>> {
    fn read_all(pipe: Option<impl Read>) -> Vec<u8> {
        let mut bytes = Vec::new();
        // What has arrived before an error may still explain it.
        let _ = pipe.map(|mut pipe| pipe.read_to_end(&mut bytes));
        bytes
    }
    let mut child =
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
    std::thread::scope(|scope| {
        let (sender, printed) = sync_channel(1);
        scope.spawn(move || sender.send(read_all(stdout)));
        let stderr = scope.spawn(|| read_all(stderr));
        let Ok(stdout) = printed.recv_timeout(timeout) else {
            child.kill()?;
            return child.wait().map(|_| None);
        };
        let status = child.wait()?;
        Ok(Some(Output { status, stdout, stderr: stderr.join().unwrap_or_default() }))
    })
}

/// Does `work` for every seed, `jobs` at a time, and passes each result to `take` as it arrives.
/// Stops early if `take` returns `false`.
pub(crate) fn for_each<T: Send>(
    seeds: &Seeds,
    jobs: usize,
    work: impl Fn(u64) -> T + Sync,
    take: impl FnMut(u64, T) -> bool,
) {
    for_each_of(seeds.0.clone(), jobs, work, take);
}

/// The same for any numbers. The next one is taken when a job is free.
pub(crate) fn for_each_of<T: Send>(
    numbers: impl Iterator<Item = u64> + Send,
    jobs: usize,
    work: impl Fn(u64) -> T + Sync,
    mut take: impl FnMut(u64, T) -> bool,
) {
    let remaining = Mutex::new(numbers);
    let next = || remaining.lock().ok()?.next();
    let stopped = AtomicBool::new(false);
    let (results, incoming) = sync_channel(jobs.max(1));
    std::thread::scope(|scope| {
        for _ in 0..jobs.max(1) {
            let results = results.clone();
            let (work, next, stopped) = (&work, &next, &stopped);
            scope.spawn(move || {
                while let Some(seed) = next().filter(|_| !stopped.load(Ordering::Relaxed)) {
                    // This fails after a stop, when nothing receives the results any more.
                    if results.send((seed, work(seed))).is_err() {
                        return;
                    }
                }
            });
        }
        drop(results);
        for (seed, result) in &incoming {
            if !stopped.load(Ordering::Relaxed) && !take(seed, result) {
                stopped.store(true, Ordering::Relaxed);
            }
        }
    });
}

/// The most runs in parallel, which is more than any machine has CPUs for.
pub(crate) const JOBS_MAX: usize = 256;

/// One job per CPU.
pub(crate) fn default_jobs() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_of_seeds() {
        assert_eq!("0..100".parse::<Seeds>().unwrap().0, 0..100);
        for wrong in ["", "5", "5..5", "9..1", "a..b", "1..=3"] {
            assert!(wrong.parse::<Seeds>().unwrap_err().contains("0..100"), "{wrong}");
        }
    }

    #[test]
    fn every_seed_is_done_once_or_none_after_a_stop() {
        let mut done = Vec::new();
        for_each(
            &Seeds(0..50),
            4,
            |seed| seed * 2,
            |seed, twice| {
                done.push((seed, twice));
                true
            },
        );
        done.sort_unstable();
        assert!(done.iter().copied().eq((0..50).map(|seed| (seed, seed * 2))));
        let mut taken = 0;
        for_each(
            &Seeds(0..1_000_000),
            4,
            |seed| seed,
            |_, _| {
                taken += 1;
                false
            },
        );
        assert_eq!(taken, 1);
    }
}
