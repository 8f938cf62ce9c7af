//! `fipple demo`: a cluster of real node processes on this machine. This process serves emulated
//! switches on loopback, sends calls through them, and kills a node. It also runs an office on the
//! first switch, and prints a link to its console.

mod callers;
mod chaos;
mod console;
mod emulated;
pub(crate) mod figures;
pub(crate) mod nodes;
mod observe;
mod office;
mod screen;
pub(crate) mod show;
pub(crate) mod traffic;
mod verdict;

use std::time::Duration;

use clap::Args;
use nodes::Nodes;
use screen::Screen;

use crate::Error;
use crate::cli::terminal::output::{print, print_json};
use crate::cli::terminal::signals::StopSignals;

/// The options of `fipple demo`.
#[derive(Args, Clone, Debug)]
pub struct DemoArguments {
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=20))]
    nodes: u8,
    /// Number of emulated switches
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=20))]
    switches: u8,
    /// New calls per second
    #[arg(long, default_value_t = 5.0, value_parser = rate)]
    rate: f64,
    /// Send calls for this many seconds [default: until Ctrl-C]
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    duration: Option<Duration>,
    /// Do not kill a node. Otherwise the demo kills the one that owns the most calls, halfway
    /// through or after 15 s, unless you have killed one in the console
    #[arg(long)]
    no_chaos: bool,
}

fn rate(text: &str) -> Result<f64, String> {
    let rate: f64 = text.parse().map_err(|_| "not a number".to_owned())?;
    // 100 is what a real FreeSWITCH sustained on two cores (tests/fixtures/freeswitch/README.md,
    // "Volumes seen").
    if (0.1..=100.0).contains(&rate) { Ok(rate) } else { Err("must be between 0.1 and 100".into()) }
}

fn seconds(text: &str) -> Result<Duration, String> {
    match text.strip_suffix('s').unwrap_or(text).parse() {
        Ok(seconds @ 1..=86_400) => Ok(Duration::from_secs(seconds)),
        _ => Err("must be whole seconds, from 1 to 86400".into()),
    }
}

/// Runs the demo. When this returns, everything that it started has been stopped.
///
/// # Errors
/// If the cluster did not come up, or a call failed.
pub async fn run(arguments: DemoArguments, json: bool) -> Result<(), Error> {
    let mut stop = StopSignals::listen()?;
    let mut nodes = Nodes::new()?;
    let result = show::perform(&arguments, &mut nodes, &mut Screen::new(json), &mut stop).await;
    nodes.kill_all();
    let result = match result {
        Ok(summary) => {
            if json {
                print_json(&summary.json())?
            } else {
                print(&summary.text())?
            }
            summary.judge()
        }
        Err(error) => Err(error),
    };
    match &result {
        Ok(()) => nodes.remove_files(),
        Err(_) => eprintln!("{}", nodes.last_words()),
    }
    result
}
