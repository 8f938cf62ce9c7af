//! `fipple demo`: a cluster of real node processes on this machine. This process serves emulated
//! switches on loopback, sends calls through them, and kills and restarts a node. It also runs an
//! office on the first switch, and prints a link to its console. Developers test applications in
//! that office, with `scripted` calls.

mod callers;
mod chaos;
mod console;
mod emulated;
pub(crate) mod figures;
pub(crate) mod nodes;
mod observe;
mod office;
mod rehearsal;
mod sandbox;
mod screen;
mod scripted;
pub(crate) mod show;
pub(crate) mod traffic;
mod verdict;
mod week;

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use nodes::Nodes;
use screen::Screen;
use scripted::arguments::{Plan, Scripted};

use crate::Error;
use crate::cli::terminal::output::{print, print_json};
use crate::cli::terminal::signals::StopSignals;

/// The options of `fipple demo`.
#[derive(Args, Clone, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub struct DemoArguments {
    #[command(subcommand)]
    scripted: Option<Scripted>,
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=20))]
    nodes: u8,
    /// Number of emulated switches
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=20))]
    switches: u8,
    /// New calls per second. With 0, the office has no calls or history, and no node is killed
    #[arg(long, default_value_t = 5.0, value_parser = rate)]
    rate: f64,
    /// Send calls for this many seconds [default: until Ctrl-C]
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    duration: Option<Duration>,
    /// Do not kill a node. Otherwise the demo kills the one that owns the most calls, halfway
    /// through or after 15 s, unless you have killed one in the console. It restarts it 5 s later
    #[arg(long)]
    no_chaos: bool,
    /// Create this file with the API's URL and key once the demo is ready, for a shell to source
    #[arg(long, value_name = "FILE")]
    env_file: Option<PathBuf>,
}

impl DemoArguments {
    /// Whether the demo places calls by itself.
    fn has_traffic(&self) -> bool {
        self.rate > 0.0
    }
}

fn rate(text: &str) -> Result<f64, String> {
    let rate: f64 = text.parse().map_err(|_| "not a number".to_owned())?;
    // 100 is what a real FreeSWITCH sustained on two cores (tests/fixtures/freeswitch/README.md,
    // "Volumes seen").
    let fits = rate == 0.0 || (0.1..=100.0).contains(&rate);
    if fits { Ok(rate) } else { Err("must be 0, or between 0.1 and 100".into()) }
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
    if let Some(scripted) = arguments.scripted.clone() {
        return Box::pin(run_script(arguments, &scripted.plan()?, json, &mut stop)).await;
    }
    if let Some(path) = arguments.env_file.as_ref().filter(|path| path.exists()) {
        return Err(Error::Usage(format!("{} already exists: remove it first", path.display())));
    }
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
            if arguments.has_traffic() { summary.judge() } else { Ok(()) }
        }
        Err(error) => Err(error),
    };
    match &result {
        Ok(()) => nodes.remove_files(),
        Err(_) => eprintln!("{}", nodes.last_words()),
    }
    result
}

/// Plays one scripted call, at a running demo or else at one of its own.
async fn run_script(
    arguments: DemoArguments,
    plan: &Plan,
    json: bool,
    stop: &mut StopSignals,
) -> Result<(), Error> {
    if let Some(demo) = &plan.common.demo {
        return tokio::select! {
            biased;
            () = stop.next() => Err(Error::Demo("interrupted".into())),
            result = scripted::client::run(plan, demo, json) => result,
        };
    }
    let arguments = DemoArguments { switches: 1, rate: 0.0, ..arguments };
    let mut nodes = Nodes::new()?;
    let call = async |demo| scripted::client::run(plan, &demo, json).await;
    let result = show::host(&arguments, &mut nodes, stop, call).await;
    nodes.kill_all();
    // The nodes' logs say nothing about a failed application.
    match &result {
        Ok(_) => nodes.remove_files(),
        Err(_) => eprintln!("{}", nodes.last_words()),
    }
    result?
}
