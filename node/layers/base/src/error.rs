//! Everything that can go wrong, in one type. Messages are for operators: each says what happened,
//! and how to fix it if there is a way.

use std::fmt::Display;
use std::io;
use std::path::Path;

use fipple_cluster::{FileError, Remedy};
use fipple_protocol::peer::Refusal;

use crate::message::Message;

/// Whether `fipple up` can create a cluster. On a router, it only joins one.
const CAN_START_ALONE: bool = cfg!(all(unix, feature = "server"));

const JOIN_HINT: &str = match cfg!(unix) {
    true => "To join with a switch, paste the `fipple up` line of `fipple token create`.\n",
    false => "",
};

/// Anything that stops a node or a command.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    // --- Configuration and the data directory ---
    /// A setting is wrong. Nothing was started.
    #[error("{origin}: {detail}")]
    Configuration {
        /// Where it was set: a file, an environment variable or a flag.
        origin: String,
        /// What is wrong, and what would be right.
        detail: String,
    },
    /// The data directory contains no node. Nothing was changed.
    #[error(
        "{directory} contains no node yet.\n{}\
         To create a new cluster:  fipple init --data-dir {directory}\n\
         To join a cluster:        fipple node --data-dir {directory} --seed HOST:7400 \
         --token TOKEN\n\
         If your node is in another directory, name it with --data-dir or FIPPLE_DATA_DIR.",
        if CAN_START_ALONE { "To start a phone system:  fipple up\n" } else { JOIN_HINT }
    )]
    NotInitialised {
        /// The data directory.
        directory: String,
    },
    /// The data directory already contains a node, which was left as it is.
    #[error(
        "{directory} already contains node {node}. Start it with:  {}",
        start_command(directory)
    )]
    AlreadyInitialised {
        /// The data directory.
        directory: String,
        /// The node's name or id.
        node: String,
    },
    /// The node is in another cluster than the join token. Nothing was started.
    #[error(
        "{directory} already contains {node}, which is in another cluster than the join token.\n\
         To join the token's cluster, use an empty data directory, or stop what runs in this \
         one and move it away.\n\
         To start the existing node, leave out the token."
    )]
    OtherCluster {
        /// The data directory.
        directory: String,
        /// The node in it.
        node: String,
    },
    /// The cluster did not admit this node. Nothing is left of the attempt.
    #[error("{seed} did not admit this node: {why}")]
    NotAdmitted {
        /// The member that refused, as the operator named it.
        seed: String,
        /// The reason.
        why: String,
    },
    /// The node is no longer a member of its cluster. Its data is unchanged.
    #[error(
        "this node {} its cluster for good. To use this machine again, join with a new token and \
         an empty data directory",
        .0.phrase()
    )]
    Excluded(fipple_cluster::Exclusion),
    /// A task has panicked without which the node cannot go on.
    #[error(
        "the node has stopped because its task {0} failed. This is a bug in fipple: start the \
         node again, and report the log lines above"
    )]
    TaskFailed(&'static str),
    /// An operator's decision about a member was not valid. Nothing changed.
    #[error("the cluster's members are unchanged: {0}")]
    NotDecided(String),
    /// A file or a join token has the wrong content. It was left as it is. For one of a node's own
    /// files, use [`Error::damaged`].
    #[error("cannot use {file}: {detail}")]
    Damaged {
        /// The file's name.
        file: String,
        /// What is wrong with it.
        detail: String,
    },
    /// A file that was to be created already exists, and was left as it is. Nothing was changed.
    #[error(
        "{file} already exists in the data directory, and was not changed. If a failed attempt \
         left it there, delete it; otherwise choose another data directory"
    )]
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

    // --- A running node ---
    /// A request was refused, and why.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// A request about an account was refused, and why.
    #[error(transparent)]
    Rejected(#[from] crate::rejection::Rejection),
    /// The document store failed, or refused a write, which then changed nothing.
    #[error("documents: {0}")]
    Documents(#[from] fipple_crdt::Error),
    /// The document contains a secret, and this node has no key to encrypt it. Nothing was written.
    #[error(
        "this node does not have the key for this database's secrets yet: try again in a few \
         seconds, or use another full member"
    )]
    SecretsLocked,
    /// The database is on other nodes. Nothing was written.
    #[error(
        "this node does not keep the database {database} (kept by {keepers}): use a node that \
         does, or fetch a copy to read with `fipple docs pull {database}`"
    )]
    NotKept {
        /// The database.
        database: String,
        /// The names of the members that keep it.
        keepers: String,
    },
    /// The document may exist on other nodes. Nothing was written.
    #[error(
        "this node keeps only some documents of the database {database}, and not this one: use a \
         node that keeps all of them ({keepers})"
    )]
    NotAllKept {
        /// The database.
        database: String,
        /// The names of the members that keep all of it.
        keepers: String,
    },
    /// The node is new, or its store was damaged. Nothing was read or written.
    #[error(
        "this node is still fetching its documents, so it cannot tell what exists: use another \
         node, or start a full member that has them. If none is left, delete \
         documents.incomplete in this node's data directory, and run `fipple restore`"
    )]
    CatchingUp,
    /// What was looked for may exist on a member that is running, but did not answer.
    #[error("a node that may have it did not answer in time: try again")]
    NoAnswer,
    /// Too many writes are waiting for the disk; this one was not done.
    #[error("too many writes are waiting for the disk: try again, more slowly")]
    StoreBusy,
    /// This node has handed over its data, so it would take a new write with it.
    #[error("this node is leaving the cluster: use another node")]
    Leaving,

    // --- The command line ---
    /// No node answers where one should run.
    #[error(
        "the node in {directory} is not running{detail}.\nStart it with:  {}",
        start_command(directory)
    )]
    NotRunning {
        /// The data directory.
        directory: String,
        /// Where the command line looked for it, and what happened; empty if it has never run.
        detail: String,
    },
    /// The node answered with an error, or with something that is no answer of fipple's.
    #[error("{message}")]
    Answer {
        /// The HTTP status, which decides the exit status.
        status: u16,
        /// REST's word for the error; empty if it gave none.
        code: String,
        /// What is wrong, and which command helps.
        message: String,
    },
    /// A command line that makes no sense; nothing was done.
    #[error("{0}")]
    Usage(String),
    /// `fipple switch check` found that a switch does not have all that fipple needs.
    #[error(
        "{switch} is not ready for fipple: apply the fix below each line marked MISSING, then \
         check again"
    )]
    SwitchNotReady {
        /// The switch, as the operator named it.
        switch: String,
    },
    /// A command has run, and a part of it has failed: a step of a test, or a row of an import.
    #[error("{0}")]
    Incomplete(String),
    /// The demonstration failed. Everything that it started has been stopped.
    #[error("{0}")]
    Demo(String),
}

/// The source of an [`Error::Io`] that has a template, with the message of the whole error.
#[cfg(feature = "server")]
#[derive(Debug, thiserror::Error)]
#[error("{cause}")]
pub(crate) struct Worded {
    pub(crate) cause: io::Error,
    pub(crate) message: Message,
}

/// Only OpenWrt has this file.
pub const OPENWRT_RELEASE: &str = "/etc/openwrt_release";

/// The command that starts the node in a data directory: the service's, if a package installed one.
pub fn start_command(directory: &str) -> String {
    let path = Path::new(directory);
    match (path.join("switch/machine.json").exists(), has_unit(path, "fipple.service")) {
        (true, _) if Path::new(OPENWRT_RELEASE).exists() => "fipple up".to_owned(),
        (false, _) if Path::new(OPENWRT_RELEASE).exists() => "service fipple start".to_owned(),
        (true, true) => "sudo fipple up".to_owned(),
        (true, false) => format!("fipple up --data-dir {directory}"),
        (false, true) => "sudo systemctl start fipple".to_owned(),
        (false, false) => format!("fipple node --data-dir {directory}"),
    }
}

/// Whether this systemd unit is installed, and `directory` is the data directory of the package.
pub fn has_unit(directory: &Path, unit: &str) -> bool {
    let folders = ["/etc/systemd/system", "/lib/systemd/system", "/usr/lib/systemd/system"];
    directory == Path::new("/var/lib/fipple")
        && folders.iter().any(|folder| Path::new(folder).join(unit).exists())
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
        fipple_cluster::Error::damaged(file, cause, remedy).into()
    }

    /// A folder or a bucket has failed.
    #[cfg(feature = "server")]
    pub fn unusable(store: &dyn Display, cause: io::Error) -> Self {
        let message = crate::message!("cannot use {0}: {1}", store, Message::plain(&cause));
        Self::io(format!("use {store}"))(io::Error::new(cause.kind(), Worded { cause, message }))
    }

    /// Its text, with the codes for translating it.
    pub fn message(&self) -> Message {
        match self {
            Self::Rejected(rejection) => rejection.message(),
            #[cfg(feature = "server")]
            Self::Io { source, .. } => match source.get_ref().and_then(|it| it.downcast_ref()) {
                Some(Worded { message, .. }) => message.clone(),
                None => Message::plain(self),
            },
            _ => Message::plain(self),
        }
    }

    /// Names a file of the data directory by its full path: disk errors say only `admin.key`.
    pub fn in_directory(self, directory: &Path) -> Self {
        let absolute = std::path::absolute(directory).unwrap_or_else(|_| directory.to_owned());
        let full = |name: &str| match name.contains([' ', '/', '\\', ':'])
            || directory == Path::new(name)
        {
            true => name.to_owned(),
            false => absolute.join(name).display().to_string(),
        };
        match self {
            Self::Io { action, source } => match source.downcast::<FileError>() {
                Ok(file) => FileError { path: full(&file.path), ..file }.into(),
                Err(source) => Self::Io { action, source },
            },
            Self::Damaged { file, detail } => Self::Damaged { file: full(&file), detail },
            other => other,
        }
    }
}

impl From<FileError> for Error {
    fn from(error: FileError) -> Self {
        fipple_cluster::Error::from(error).into()
    }
}

impl From<fipple_rest::Unreadable> for Error {
    fn from(error: fipple_rest::Unreadable) -> Self {
        let message = format!(
            "cannot read the node's response ({error}). Use the fipple binary that the node runs. \
             The command may have run: check before you repeat it"
        );
        Self::Answer { status: 502, code: String::new(), message }
    }
}

/// The errors of a node's cluster are errors of the node. The variants are repeated, not wrapped,
/// because programs match on them.
impl From<fipple_cluster::Error> for Error {
    fn from(error: fipple_cluster::Error) -> Self {
        use fipple_cluster::Error as Cluster;
        match error {
            Cluster::Configuration { origin, detail } => Self::Configuration { origin, detail },
            Cluster::NotInitialised { directory } => Self::NotInitialised { directory },
            Cluster::NotAdmitted { seed, why } => Self::NotAdmitted { seed, why },
            Cluster::Excluded(reason) => Self::Excluded(reason),
            Cluster::NotDecided(why) => Self::NotDecided(why),
            Cluster::Damaged { file, detail } => Self::Damaged { file, detail },
            Cluster::Exists { file } => Self::Exists { file },
            Cluster::Io { action, source } if source.kind() == io::ErrorKind::AddrInUse => {
                Self::Io { action: format!("{action} (change it with --listen)"), source }
            }
            Cluster::Io { action, source } => Self::Io { action, source },
            Cluster::Certificate { what, detail } => Self::Certificate { what, detail },
            Cluster::Refused(refusal) => Self::Refused(refusal),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_the_data_directory_is_named_by_its_full_path() {
        let denied = || io::Error::from(io::ErrorKind::PermissionDenied);
        let said = |error: Error| error.in_directory(Path::new("/var/lib/fipple")).to_string();
        let of_file = |verb, path: &str| said(Error::file(verb, &path)(denied()));
        assert!(
            of_file("read", "admin.key").starts_with("cannot read /var/lib/fipple/admin.key: ")
        );
        assert!(of_file("write", "/srv/x").starts_with("cannot write /srv/x: "));
        let of_socket = said(Error::io("listen on [::]:7400/udp")(denied()));
        assert!(of_socket.starts_with("cannot listen on [::]:7400/udp: "));
    }

    #[test]
    fn a_port_in_use_names_the_flag_that_changes_it() {
        let taken = fipple_cluster::Error::Io {
            action: "listen on [::]:7400/udp".into(),
            source: io::ErrorKind::AddrInUse.into(),
        };
        assert!(Error::from(taken).to_string().contains("(change it with --listen)"));
    }
}
