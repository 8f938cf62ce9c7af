//! `fipple-sim pair`: tests the terms of two machines that share a switch's address.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::process::ExitCode;

use clap::Args;
use fipple_simulation::{Overspend, PairBug, PairPlan, PairReport, play_pair};

use super::child::{JOBS_MAX, Seeds, default_jobs, for_each};
use super::play::up_to;
use super::{VIOLATED, print, unusable};

/// Test failover between two machines that share a switch's address.
///
/// The code that decides who serves, who writes a leg's CDR, and what is booked is real. VRRP, the
/// switches, the phones and the nodes are models. An even seed has one fault, which calls must
/// survive. An odd seed has up to six, which can overlap. Afterward one switch must serve, each leg
/// must have one CDR and at most one booking, and the ledger must match the balance.
///
/// Exit status: 0 if all rules were kept, 1 if one was broken, 2 if the simulation failed.
#[derive(Args)]
#[command(after_help = "Examples:
  fipple-sim pair                      a thousand seeds
  fipple-sim pair --trace 17           everything that happens with one seed
  fipple-sim pair --plant no-kill      show that the checkers find a bug")]
pub(crate) struct PairArguments {
    /// Seeds to run: 0..20 means 0 to 19
    #[arg(long, default_value = "0..1000")]
    seeds: Seeds,
    /// Run only this seed, and print its events
    #[arg(
        long,
        value_name = "SEED",
        conflicts_with = "seeds",
        value_parser = clap::value_parser!(u64).range(..u64::MAX)
    )]
    trace: Option<u64>,
    /// Plant a bug that the checkers must find
    #[arg(long, value_name = "BUG")]
    plant: Option<PairBug>,
    /// Number of seeds to run in parallel [default: the number of CPUs]
    #[arg(long, value_parser = up_to(JOBS_MAX))]
    jobs: Option<usize>,
}

pub(crate) fn run(arguments: &PairArguments) -> ExitCode {
    let PairArguments { trace, plant: bug, jobs, .. } = *arguments;
    let seeds = trace.map_or_else(|| arguments.seeds.clone(), |seed| Seeds(seed..seed + 1));
    let work = |seed| {
        let report = play_pair(PairPlan { seed, bug, is_traced: trace.is_some() });
        report.map_err(|error| format!("seed {seed}: {error}"))
    };
    let mut results = Vec::new();
    for_each(&seeds, jobs.unwrap_or_else(default_jobs), work, |_, result| {
        results.push(result);
        true
    });
    let mut reports = match results.into_iter().collect::<Result<Vec<_>, _>>() {
        Ok(reports) => reports,
        Err(error) => return unusable("pair", &error),
    };
    reports.sort_by_key(|report| report.seed);
    let is_kept = reports.iter().all(|report| report.violations.is_empty());
    let code = if is_kept { ExitCode::SUCCESS } else { ExitCode::from(VIOLATED) };
    print("pair", &describe(&reports), code)
}

fn describe(reports: &[PairReport]) -> String {
    let mut text = String::new();
    // Writing to a String does not fail.
    for PairReport { seed, trace, violations, .. } in reports {
        trace.iter().for_each(|line| _ = writeln!(text, "{line}"));
        for violation in violations {
            let _ = writeln!(text, "seed {seed}: {}: {}", violation.invariant, violation.detail);
        }
    }
    let sum = |count: fn(&PairReport) -> usize| reports.iter().map(count).sum::<usize>();
    let _ = writeln!(
        text,
        "{} of {} seeds broke a rule. {} takeovers, {} legs: {} with a corrected CDR, {} \
         without a CDR",
        sum(|it| usize::from(!it.violations.is_empty())),
        reports.len(),
        sum(|it| it.takeovers),
        sum(|it| it.legs),
        sum(|it| it.corrected),
        sum(|it| it.unrecorded),
    );
    let mut losses = BTreeMap::new();
    for (loss, count) in reports.iter().flat_map(|report| &report.losses) {
        *losses.entry(loss).or_insert(0) += count;
    }
    for (loss, count) in losses {
        let _ = writeln!(text, "{count:>6} of those {}", loss.description());
    }
    let splits = reports.iter().filter_map(|report| Some((report.seed, report.overspend?)));
    let worst = splits.max_by_key(|(_, it)| (it.amount * 1_000 / it.bound.max(1), it.amount));
    if let Some((seed, Overspend { amount, bound, reserved })) = worst {
        let _ = writeln!(
            text,
            "the worst split, seed {seed}, overspent {amount} of a balance of {bound}, of which \
             {reserved} was reserved"
        );
    }
    text
}
