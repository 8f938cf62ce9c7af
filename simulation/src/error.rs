//! Errors that keep a simulation from running. A failure inside one is part of its report instead.

use std::io;
use std::path::PathBuf;

/// A simulation could not be run, or did not finish.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The runtime of a simulated machine could not start.
    #[error("cannot start the runtime of {machine}: {source}")]
    Runtime {
        /// The machine's name.
        machine: String,
        /// What the system said.
        source: io::Error,
    },
    /// A node could not be set up. The simulation has not begun.
    #[error("cannot set up {node}: {source}")]
    Prepare {
        /// The node's name.
        node: String,
        /// Why.
        source: Box<fipple::Error>,
    },
    /// A scenario is not valid, or its cluster did not get ready.
    #[error("cannot play this scenario: {problem}")]
    Scenario {
        /// What is wrong, and how to fix it.
        problem: String,
    },
    /// A backup or an export cannot be rehearsed.
    #[error("{problem}")]
    Rehearsal {
        /// What is wrong, and how to fix it.
        problem: String,
    },
    /// The log levels are not valid. Nothing was run.
    #[error("invalid log levels {levels:?}: {problem}")]
    LogLevels {
        /// What was given.
        levels: String,
        /// What is wrong with it.
        problem: String,
    },
    /// A file could not be read or written.
    #[error("{}: {source}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// What the system said.
        source: io::Error,
    },
    /// The process that plays a seed could not start, or ended without a report.
    #[error("{problem}")]
    Process {
        /// What went wrong.
        problem: String,
    },
}
