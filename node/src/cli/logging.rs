//! Writes log lines to standard error.

use std::fmt;
use std::io::IsTerminal;

use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::format::{Format, Full, Writer};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry, reload};

use crate::config::{Config, LogFormat};
use crate::{Error, RecentLog};

/// What is logged. It can change while the program runs.
pub(super) struct LogLevel(reload::Handle<Targets, Registry>);

/// Starts logging as configured. The latest lines are also kept for `fipple support`.
pub(super) fn start(config: &Config) -> Result<(RecentLog, LogLevel), Error> {
    let (filter, handle) = reload::Layer::new(targets(&config.log_level)?);
    let layer = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
    let layer = match config.log_format {
        LogFormat::Text if is_journal() => {
            layer.with_ansi(false).event_format(Journal::new()).boxed()
        }
        // The Windows console shows colour codes as text by default.
        LogFormat::Text => layer.with_ansi(cfg!(unix) && std::io::stderr().is_terminal()).boxed(),
        LogFormat::Json => layer.json().boxed(),
    };
    let recent = RecentLog::default();
    let kept = recent.clone();
    let keeping =
        tracing_subscriber::fmt::layer().with_writer(move || kept.clone()).with_ansi(false);
    let started =
        tracing_subscriber::registry().with(layer.and_then(keeping).with_filter(filter)).try_init();
    started.map(|()| (recent, LogLevel(handle))).map_err(|error| wrong(error.to_string()))
}

impl LogLevel {
    /// Changes what is logged.
    ///
    /// # Errors
    /// If logging has ended.
    pub(super) fn change(&self, targets: Targets) -> Result<(), Error> {
        self.0.reload(targets).map_err(|error| wrong(error.to_string()))
    }
}

/// Parses a level, or levels by module.
///
/// # Errors
/// If the text is neither.
pub(super) fn targets(level: &str) -> Result<Targets, Error> {
    let refused = |what: String| {
        wrong(format!(
            "{what}. Use error, warn, info, debug, trace or off, or levels by module such as \
                 info,fipple::calls=debug"
        ))
    };
    super::log_filter::parse(level).map_err(refused)
}

fn wrong(detail: String) -> Error {
    Error::Configuration { origin: "log.level".into(), detail }
}

/// Whether standard error goes to systemd's journal. `JOURNAL_STREAM` has its device and inode.
#[cfg(unix)]
fn is_journal() -> bool {
    use std::os::fd::AsFd;
    use std::os::unix::fs::MetadataExt;

    let Ok(stream) = std::env::var("JOURNAL_STREAM") else { return false };
    let standard_error = std::io::stderr().as_fd().try_clone_to_owned().map(std::fs::File::from);
    let metadata = standard_error.and_then(|file| file.metadata());
    metadata.is_ok_and(|metadata| stream == format!("{}:{}", metadata.dev(), metadata.ino()))
}

#[cfg(not(unix))]
fn is_journal() -> bool {
    false
}

/// Lines for the journal, which adds the time by itself, and reads the priority at the start of a
/// line (`sd-daemon(3)`).
struct Journal(Format<Full, ()>);

impl Journal {
    fn new() -> Self {
        Self(tracing_subscriber::fmt::format().without_time().with_level(false))
    }
}

impl<S, N> FormatEvent<S, N> for Journal
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        // The priorities of syslog.
        let priority = match *event.metadata().level() {
            Level::ERROR => 3,
            Level::WARN => 4,
            Level::INFO => 6,
            Level::DEBUG | Level::TRACE => 7,
        };
        write!(writer, "<{priority}>")?;
        self.0.format_event(context, writer, event)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistyped_level_is_an_error() {
        for level in ["info", "warn,fipple::calls=debug", "off", "WARN"] {
            assert!(targets(level).is_ok(), "{level}");
        }
        for level in ["loud", "inf", "info,fipple::calls", "fipple=loud"] {
            let said = targets(level).unwrap_err().to_string();
            assert!(said.contains("levels by module"), "{level}: {said}");
        }
    }
}
