//! What an operator does about a damaged file that the node cannot repair by itself.

use std::fmt;

/// The way out that [`Error::damaged`](crate::Error::damaged) names. It reads as one line, because
/// a keeper reports only the first line of its node's error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// The node can do without the file. The text continues "Move the file away, and".
    Discard(&'static str),
    /// Every full member has the same file.
    CopyFromMember,
    /// Only this node had the file, and it cannot be a member without it.
    Rejoin,
}

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let with_members = match self {
            Self::Discard(next) => return write!(f, "Move the file away, and {next}"),
            Self::CopyFromMember => "Copy this file from a full member's data directory",
            Self::Rejoin => {
                "Run `fipple members remove` for this node on a full member, move the data \
                 directory away, and join again with a new token"
            }
        };
        write!(
            f,
            "{with_members}. If no full member is left, run `fipple restore` with a backup and an \
             empty data directory"
        )
    }
}
