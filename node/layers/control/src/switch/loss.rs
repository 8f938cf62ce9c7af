//! Why a switch cannot be used, or cannot be used any more.

use std::{fmt, io};

use fipple_cluster::SwitchTrouble;
use fipple_protocol::peer::Refusal;

/// The notice that mod_event_socket sends to each connection when it is unloaded: at shutdown, and
/// also when the module is reloaded (`transcripts/p_shutdown_acl`).
const LAST_WORDS: &[u8] = b"shut down";

/// Why a connection could not be made, or ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// The kind of failure, which is published to all nodes.
    pub(crate) trouble: SwitchTrouble,
    /// What went wrong and what to look at, for the operator's log.
    detail: String,
    pub(super) cause: Option<Cause>,
}

/// A cause of a failed login that has its own fix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    Acl,
    Dns,
    Frozen,
}

impl Loss {
    pub(crate) fn new(trouble: SwitchTrouble, detail: impl fmt::Display) -> Self {
        Self { trouble, detail: detail.to_string(), cause: None }
    }

    pub(super) fn caused_by(self, cause: Cause) -> Self {
        Self { cause: Some(cause), ..self }
    }

    pub(crate) fn shut_down() -> Self {
        Self::new(SwitchTrouble::ShutDown, "the switch is shutting down")
    }

    /// A connection that ended with a disconnect notice, without a preceding `SHUTDOWN` event.
    pub(crate) fn of_notice(body: &[u8]) -> Self {
        let is_unloaded = body.windows(LAST_WORDS.len()).any(|words| words == LAST_WORDS);
        let detail = match is_unloaded {
            true => "somebody has unloaded or reloaded mod_event_socket; calls go on",
            false => "the switch closed the connection",
        };
        Self::new(SwitchTrouble::Unusable, detail)
    }

    /// An established connection that broke.
    pub(crate) fn of_connection(error: &io::Error) -> Self {
        let trouble = match error.kind() {
            io::ErrorKind::TimedOut
            | io::ErrorKind::HostUnreachable
            | io::ErrorKind::NetworkUnreachable => SwitchTrouble::Silent,
            _ => SwitchTrouble::Crashed,
        };
        Self::new(trouble, format_args!("the connection broke: {error}"))
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.detail)
    }
}

impl From<Refusal> for Loss {
    fn from(refusal: Refusal) -> Self {
        let trouble = match refusal {
            Refusal::TimedOut { .. } => SwitchTrouble::Silent,
            _ => SwitchTrouble::Unusable,
        };
        Self::new(trouble, refusal)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_module_that_is_reloaded_is_no_shutdown_of_the_switch() {
        let notices: [(&[u8], _); 2] = [
            (b"The system is being shut down.\n", "mod_event_socket"),
            (b"Disconnected, goodbye.\nSee you at ClueCon! http://www.cluecon.com/\n", "closed"),
        ];
        for (body, word) in notices {
            let loss = Loss::of_notice(body);
            assert_eq!(loss.trouble, SwitchTrouble::Unusable);
            assert!(loss.to_string().contains(word), "{loss}");
        }
    }

    #[test]
    fn how_a_connection_broke_tells_a_crash_from_silence() {
        for (kind, trouble) in [
            (io::ErrorKind::ConnectionReset, SwitchTrouble::Crashed),
            (io::ErrorKind::TimedOut, SwitchTrouble::Silent),
        ] {
            assert_eq!(Loss::of_connection(&kind.into()).trouble, trouble);
        }
    }

    #[test]
    fn how_a_switch_ended_says_more_than_that_it_is_gone() {
        use SwitchTrouble::{Crashed, NotRunning, Refused, ShutDown, Silent};
        assert_eq!(ShutDown.then(NotRunning), ShutDown);
        assert_eq!(Crashed.then(NotRunning), Crashed);
        assert_eq!(Crashed.then(Silent), Silent);
        assert_eq!(Silent.then(NotRunning), NotRunning, "its machine is back");
        assert_eq!(ShutDown.then(Refused), Refused, "it is back");
    }
}
