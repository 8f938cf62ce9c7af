//! The lines that nodes log.

use std::fmt::{Debug, Write};

use fipple::planted::MARK;
use tracing::field::Field;
use tracing::{Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer};

use super::{Event, Kind, note, running_machine, uuids};

/// Adds the logs of the nodes to the history.
pub(crate) struct NodeLogs;

impl<S: Subscriber> Layer<S> for NodeLogs {
    fn on_event(&self, line: &tracing::Event<'_>, _: Context<'_, S>) {
        let Some(machine) = running_machine() else { return };
        let mut text = String::new();
        line.record(&mut |field: &Field, value: &dyn Debug| {
            // Writing to a string cannot fail.
            let _ = match field.name() {
                "message" => write!(text, "{value:?}"),
                name => write!(text, " {name}={value:?}"),
            };
        });
        // The history has to show a planted bug as it would show a real one.
        if text.starts_with(MARK) {
            return;
        }
        let level = if *line.metadata().level() == Level::INFO { "info" } else { "warning" };
        let subject = uuids(&text).next().unwrap_or_default().to_owned();
        note(Event::new(Kind::Log, machine, level, text).about(&subject));
    }
}
