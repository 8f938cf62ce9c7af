//! Bugs that the simulator plants in nodes, for its checkers to find.
//!
//! They are dormant unless a `Host` names one. A release lacks the feature `planted`, and gets an
//! empty twin, in which [`Bugs::has`] is always false, so the compiler removes what depends on it.

#[cfg_attr(feature = "planted", path = "simulated.rs")]
#[cfg_attr(not(feature = "planted"), path = "shipped.rs")]
mod twin;

pub use twin::*;

/// A bug in a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Planted {
    /// A node that attaches reads the calls before it raises their epochs.
    SnapshotBeforeEpoch,
    /// A step that was seen running when a call was taken over counts as running until it is done.
    FinalAdoption,
    /// A node goes on appointing owners after it has lost the gate.
    AppointsAfterLoss,
    /// A node says that documents are written before they are on its disk.
    AcknowledgesEarly,
    /// A node forgets deleted documents before every member has heard that they were deleted.
    ForgetsEarly,
    /// A node that takes over a call restarts its callflow.
    LosesCursor,
    /// An owner decides the second step of a callflow again when it has run.
    DecidesTwice,
    /// An owner writes the opposite of what a document says, and not what it has decided.
    TogglesTwice,
    /// A node gives up a takeover that takes longer than two seconds.
    TakesOverImpatiently,
    /// A node says that a call is gone if it has not read it yet.
    AnswersHastily,
    /// A node does not look whether it reaches the owners of calls.
    IgnoresReach,
    /// Nodes accept payments from edges.
    TrustsEdges,
    /// A node puts the payments into every pot that it reaches.
    PaysEverywhere,
    /// A node opens a pot with the file that the switch has, however old.
    TrustsOldPots,
    /// A node opens an empty pot where the file is missing.
    OpensEmptyPots,
    /// A node pays out a debit without storing a copy of the pot.
    ForgetsDebits,
    /// A node writes off a switch without the money that was on its way there.
    LosesMoneyInTransit,
    /// A node does not store the messages that callers have left.
    LosesMessages,
    /// A node stores each message again, under a name of its own.
    DoublesMessages,
    /// A node does not tell programs that events are missing.
    HidesGaps,
    /// A node notes that an event has arrived before the web server has answered.
    SettlesEarly,
    /// A node that has been started sends only what is new.
    BeginsAtPresent,
    /// A node stores an entry of the log that it could not copy, and never tries again.
    ForgetsUncopied,
    /// A node never replaces a lost copy of a log entry or of audio.
    NeverRepairs,
    /// A node leaves without handing over its data.
    LeavesEarly,
    /// Members that are down never make a list or a sum incomplete.
    HidesMissing,
    /// A node always sends for the accounts with the lowest IDs first.
    OneOrder,
    /// A node notes that lines are in the index before they are.
    IndexAhead,
    /// A node admits API requests first come, first served, and reserves no slots for switches.
    NoReserve,
    /// A node changes what others have signed about themselves before it passes it on, and believes
    /// such facts.
    ForgesFacts,
    /// A standby keeps a managed switch although the switch's own node is back.
    NeverHandsBack,
    /// A node never reports that it cannot store.
    HidesFullDisk,
    /// A node deletes by its own clock, whatever the others say.
    TrustsOwnClock,
}
