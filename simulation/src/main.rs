//! `fipple-sim`: runs simulated fipple clusters, and an emulated FreeSWITCH.

mod commands;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

/// Run whole fipple clusters in memory, to test how they handle failures.
///
/// The nodes run the real code of fipple, on simulated machines, disks, clocks and networks. A
/// seed, which is just a number, decides how many nodes there are, who calls, and what breaks. The
/// same seed always gives the same run. Checkers verify the rules that must never be broken. If a
/// run fails, they report the broken rule, what led to it, and the command that repeats the run.
///
/// To test your own numbers and machines instead, give `rehearse` a backup.
#[derive(Parser)]
#[command(version, arg_required_else_help = true)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    Rehearse(commands::rehearse::RehearseArguments),
    Run(commands::run::RunArguments),
    Explain(commands::explain::ExplainArguments),
    Sweep(commands::sweep::SweepArguments),
    CheckDeterminism(commands::check_determinism::CheckArguments),
    Shrink(commands::shrink::ShrinkArguments),
    Liveness(commands::liveness::LivenessArguments),
    Pair(commands::pair::PairArguments),
    Bench(commands::bench::BenchArguments),
    Switch(commands::switch::SwitchArguments),
}

fn main() -> ExitCode {
    match Arguments::parse().command {
        Command::Rehearse(arguments) => commands::rehearse::run(&arguments),
        Command::Run(arguments) => commands::run::run(&arguments),
        Command::Explain(arguments) => commands::explain::run(&arguments),
        Command::Sweep(arguments) => commands::sweep::run(&arguments),
        Command::CheckDeterminism(arguments) => commands::check_determinism::run(&arguments),
        Command::Shrink(arguments) => commands::shrink::run(&arguments),
        Command::Liveness(arguments) => commands::liveness::run(&arguments),
        Command::Pair(arguments) => commands::pair::run(&arguments),
        Command::Bench(arguments) => commands::bench::run(&arguments),
        Command::Switch(arguments) => commands::switch::run(arguments),
    }
}
