//! Why a node cannot start, join its cluster or carry out an operator's decision.

use std::fmt::Display;
use std::io;

use fipple_protocol::peer::Refusal;

use crate::{Exclusion, Remedy};

/// Anything that stops a node's part in its cluster. Each message says what happened and to what,
/// and names the way out where there is one.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A setting is wrong. Nothing was started.
    #[error("{origin}: {detail}")]
    Configuration {
        /// Where it was set: a file, an environment variable or a flag.
        origin: String,
        /// What is wrong, and what would be right.
        detail: String,
    },
    /// The data directory holds no node. Nothing was changed.
    #[error("{directory} contains no node yet")]
    NotInitialised {
        /// The data directory.
        directory: String,
    },
    /// The cluster did not admit this node. Nothing is left of the attempt.
    #[error("{seed} did not admit this node: {why}")]
    NotAdmitted {
        /// The member that refused, as it was named.
        seed: String,
        /// The reason.
        why: String,
    },
    /// The node is no longer a member. Its data is unchanged.
    #[error(
        "this node {} its cluster for good. To use this machine again, join with a new token and \
         an empty data directory",
        .0.phrase()
    )]
    Excluded(Exclusion),
    /// An operator's decision about a member was not valid. Nothing changed.
    #[error("the cluster's members are unchanged: {0}")]
    NotDecided(String),
    /// A file of the data directory, or a join token, cannot be read. It was left as it is. For a
    /// file, use [`Error::damaged`].
    #[error("cannot use {file}: {detail}")]
    Damaged {
        /// The file's name.
        file: String,
        /// What is wrong with it.
        detail: String,
    },
    /// A file that was to be created already exists, and was left as it is.
    #[error("{file} already exists in the data directory")]
    Exists {
        /// The file's name.
        file: String,
    },
    /// The machine refused something: a file, a socket, randomness.
    #[error("cannot {action}: {source}")]
    Io {
        /// What was tried: "read admin.key", "listen on 0.0.0.0:7400".
        action: String,
        /// The system's reason.
        source: io::Error,
    },
    /// A certificate or a key cannot be used.
    #[error("cannot use {what}: {detail}")]
    Certificate {
        /// Which certificate or key.
        what: String,
        /// What is wrong with it.
        detail: String,
    },
    /// Another member refused a request.
    #[error(transparent)]
    Refused(#[from] Refusal),
}

impl Error {
    /// Turns an I/O error into one that says what was tried.
    pub fn io(action: impl Into<String>) -> impl FnOnce(io::Error) -> Self {
        let action = action.into();
        move |source| Self::Io { action, source }
    }

    /// The same for a file. The error keeps its path: see [`FileError`].
    pub fn file(verb: &'static str, path: &dyn Display) -> impl FnOnce(io::Error) -> Self + use<> {
        let path = path.to_string();
        move |source| FileError { verb, path, source }.into()
    }

    /// One of a node's own files has the wrong content.
    pub fn damaged(file: &str, cause: &dyn Display, remedy: Remedy) -> Self {
        Self::Damaged { file: file.to_owned(), detail: format!("{cause}. {remedy}") }
    }
}

/// What the `source` of an [`Error::Io`] contains if the error is about a file.
#[derive(Debug, thiserror::Error)]
#[error("{source}")]
pub struct FileError {
    /// What was tried, such as `read`.
    pub verb: &'static str,
    /// A file of the data directory may have only its name.
    pub path: String,
    /// The system's reason.
    pub source: io::Error,
}

impl From<FileError> for Error {
    fn from(error: FileError) -> Self {
        let action = format!("{} {}", error.verb, error.path);
        Self::Io { action, source: io::Error::new(error.source.kind(), error) }
    }
}
