//! The files of a node's log: three series, each with a file for every day.

use minicbor::{Decode, Encode};

use super::calendar::date_text;

/// A series of files. Each has entries of its own, and keeps them for a time of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub enum Series {
    /// Call records.
    #[n(0)]
    Calls,
    /// Whatever else people look up: changes, stories of calls, attempts to deliver something.
    #[n(1)]
    Log,
    /// What is to be sent, and how far each receiver is.
    #[n(2)]
    Queue,
}

/// How many days something waits for a receiver that does not answer.
pub(crate) const QUEUE_KEPT_DAYS: u16 = 7;

impl Series {
    pub(crate) const ALL: [Self; 3] = [Self::Calls, Self::Log, Self::Queue];

    fn name(self) -> &'static str {
        match self {
            Self::Calls => "records",
            Self::Log => "log",
            Self::Queue => "queue",
        }
    }

    /// The file that lists the days. The data directory has no way to list its files.
    pub(super) fn listing(self) -> String {
        format!("{}.json", self.name())
    }

    /// The file that says where the copies of each day are.
    pub(super) fn audits(self) -> String {
        format!("{}.copies", self.name())
    }

    /// The file with the entries of a day.
    pub(super) fn lines(self, day: u32) -> String {
        format!("{}-{}.jsonl", self.name(), date_text(day))
    }

    /// The file with the index of a day.
    pub(super) fn index(self, day: u32) -> String {
        format!("{}-{}.index", self.name(), date_text(day))
    }
}
