//! Sends the logs of the simulated nodes to the history, and on request to standard error.

use std::fmt;
use std::io::IsTerminal;

use tracing_subscriber::filter::{LevelFilter, Targets, filter_fn};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;
use tracing_subscriber::layer::{Layer, SubscriberExt};
use tracing_subscriber::util::SubscriberInitExt;

use crate::clock;
use crate::error::Error;
use crate::history::NodeLogs;

/// Prints the logs of the nodes to standard error. `levels` is a level, or has levels by module,
/// such as `info,fipple::calls=debug`.
///
/// # Errors [`Error::LogLevels`].
pub fn log_to_stderr(levels: &str) -> Result<(), Error> {
    let wrong = |what: String| Error::LogLevels {
        levels: levels.to_owned(),
        problem: format!("{what}. Use error, warn, info, debug, trace or off"),
    };
    subscribe(Some(fipple::cli::log_filter::parse(levels).map_err(wrong)?));
    Ok(())
}

/// Sends the logs to the history, and these to standard error. A second call changes nothing.
pub(crate) fn subscribe(printed: Option<Targets>) {
    let lines = printed.map(|targets| {
        tracing_subscriber::fmt::layer()
            .with_ansi(std::io::stderr().is_terminal())
            .with_timer(SimulatedTime)
            .with_writer(std::io::stderr)
            .with_filter(targets)
    });
    let kept = filter_fn(|line| line.is_event() && *line.level() <= LevelFilter::INFO);
    let kept = NodeLogs.with_filter(kept.with_max_level_hint(LevelFilter::INFO));
    let _ = tracing_subscriber::registry().with(lines).with(kept).try_init();
}

struct SimulatedTime;

impl FormatTime for SimulatedTime {
    fn format_time(&self, line: &mut Writer<'_>) -> fmt::Result {
        let now = clock::now();
        write!(line, "{:4}.{:06} {:6}", now.0 / 1_000_000, now.0 % 1_000_000, clock::machine())
    }
}
