//! The gate: which node, of all that reach a switch, commands it.
//!
//! The gate is a key in the switch's memory. Its value is a [`Tenure`]: a node, and a number that
//! differs each time it takes the gate. `hash insert_ifempty` and `hash delete_ifmatch` are atomic,
//! so only one of several nodes wins a race (`tests/fixtures/freeswitch/README.md`,
//! "Compare-and-set"). The key contains the switch's `Core-UUID`, so a restart frees the gate.
//!
//! [`Gate`] is one node's side of one connection to the switch. Call [`Gate::handle`] with one
//! input, then carry out all effects in order. Report each command's outcome as a later input, and
//! pass [`Input::Timer`] at [`Gate::timer_ms`]. The machine does no I/O and reads no clock.
//!
//! # Who may take it
//!
//! A free gate goes to the node that rendezvous hashing picks, and after [`GATE_PATIENCE_MS`] to
//! any node. A holder is left alone while the member list says that it is alive and reaches the
//! switch. Otherwise the challenger **asks the holder through the switch itself**, with an event
//! that carries a fresh nonce and that every client of the switch receives. (It waits a while first
//! if the holder is unknown, or itself reports that it cannot reach the switch.) A holder that
//! answers keeps the gate, whatever the member list says. So two nodes that reach the switch but
//! not each other do not fight over it, and neither do two clusters that share a switch.
//!
//! Silence only proves something if the challenger is receiving events. So the answer timeout
//! starts when the challenger receives its *own* question, and when it expires the gate is read
//! again on the same connection. The stream is ordered, so an answer that arrived while the
//! challenger was frozen is seen before the result of that read. If the read takes longer than the
//! answer timeout, it proves nothing either, and the question is repeated.
//!
//! A node that finds **itself** in the gate, with a tenure from another connection, neither asks
//! nor waits: it frees exactly that tenure and takes the gate again. The old connection may still
//! deliver commands, but they name a tenure that has ended. A question addresses a node, not a
//! tenure, because the answer only says that the node is alive. After silence, the challenger frees
//! the tenure that it read.
//!
//! # Who stops, and when
//!
//! A holder reads the gate every [`GATE_CHECK_MS`]. A read is valid for [`GATE_UNREAD_MS`] from the
//! moment it was *sent*. After that the node must not send commands
//! ([`Gate::may_command_until_ms`]), whether it was cut off, the switch froze, or the node itself
//! was frozen without noticing. A node that attaches announces it through the switch, and any other
//! node that believes it holds the gate reads it at once. So the previous holder normally stops
//! within a round trip, and always within [`GATE_UNREAD_MS`].
//!
//! Commands it has already sent are fenced by each call's epoch or, if a call has none yet, by the
//! tenure: every appointment of an owner names a tenure, which the switch's scripts compare with
//! the gate. A holder that is refused this way ([`Input::Refused`]) reads the gate at once.
//!
//! If the switch has been slow, a holder whose read has expired stays attached for up to
//! [`GATE_DETACH_MS`]. If the next read shows its tenure, no other node has held the gate
//! meanwhile, and it resumes.
//!
//! # Forged events
//!
//! Any client of the switch can send these events, so they are only hints:
//!
//! - A *notice* that another node holds the gate makes the holder read it. The holder keeps working
//!   until a read shows that it has lost.
//! - An *answer* delays the challenger by one round. It is valid only for the question with its
//!   nonce, and the next question follows [`GATE_CHECK_MS`] later with a new one, so late, repeated
//!   or replayed answers have no effect. A holder's notice that it is back counts as an answer to
//!   the open question. A client that answers every question in a dead node's name blocks the
//!   takeover for as long as it does so. There is no limit on rounds: a limit would evict a live
//!   holder during a long partition, and such a client could write the gate or hang up all calls
//!   anyway. The challenger logs and counts these answers ([`Effect::Believe`]).
//! - A *question* is answered by the holder if it has read the gate recently. Otherwise it prompts
//!   a read.

mod key;
pub(crate) mod machine;
mod message;
#[cfg(test)]
mod race;
mod tenure;

use crate::NodeId;

pub use key::GateKey;
pub use machine::Gate;
pub use message::GateMessage;
pub use tenure::{InvalidTenure, Tenure};

#[cfg(doc)]
use crate::gate::machine::{GATE_CHECK_MS, GATE_DETACH_MS, GATE_PATIENCE_MS, GATE_UNREAD_MS};

/// Who holds a gate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Holder {
    /// A node: this one, or another.
    Node(Tenure),
    /// Nobody.
    Nobody,
    /// A value that is not a node's tenure.
    Stranger,
}

/// A node's plan for a switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intent {
    /// Serve it.
    Serve,
    /// Leave it to another node that reaches it, and serve it until there is one.
    Leave,
    /// Let go of it at once.
    Stop,
}

/// The status of a gate's holder, according to the member list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It is alive, and does not report the switch as unreachable.
    Alive,
    /// It is alive, but reports the switch as unreachable or is not configured for it.
    OutOfReach,
    /// It is not a known member: not seen yet, or from another cluster.
    Unknown,
    /// It is down.
    Dead,
}

/// The view of the cluster that a gate consults for each decision.
pub trait Cluster {
    /// This node's plan for the switch.
    fn intent(&self) -> Intent;
    /// A node's status.
    fn standing(&self, node: NodeId) -> Standing;
    /// Whether rendezvous hashing picks this node among those that reach the switch and are not
    /// leaving.
    fn goes_first(&self) -> bool;
    /// Whether another node could serve the switch.
    fn has_successor(&self) -> bool;
}

/// An input to a [`Gate`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// [`Gate::timer_ms`] has come.
    Timer,
    /// The answers of the [`Cluster`] may have changed.
    ClusterChanged,
    /// The switch's reply to the command in flight.
    Reply(Reply),
    /// The command was not sent: too many others wait.
    NotSent,
    /// A gate message arrived through the switch.
    Heard(GateMessage),
    /// The switch refused a command from this node because another tenure holds the gate.
    Refused,
    /// The attached node's work could not start, or failed.
    GiveUp,
    /// The connection is lost, or a command was not answered in time.
    ConnectionLost,
}

/// The switch's reply to a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reply {
    /// To [`Effect::Read`].
    Read(Holder),
    /// To [`Effect::Ask`]: the question was passed on.
    Asked,
    /// To [`Effect::Free`] and [`Effect::Release`]: whether the gate named that tenure, and is free
    /// now.
    Freed(bool),
    /// To [`Effect::Take`]: whether it was free, and is ours now.
    Took(bool),
}

/// An action that the caller must carry out for a [`Gate`]. The first five are commands. Only one
/// is in flight at a time, and each must be answered with [`Input::Reply`], [`Input::NotSent`] or
/// [`Input::ConnectionLost`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Read the gate.
    Read,
    /// Send this question over the switch.
    Ask(GateMessage),
    /// Free the gate before taking it, if it still names this tenure: a silent holder's, or an
    /// earlier one of this node.
    Free(Tenure),
    /// Take the gate for this tenure if nobody holds it.
    Take(Tenure),
    /// Free the gate, and leave it so, if it still names this tenure of this node.
    Release(Tenure),
    /// Send an answer, or a notice that this node holds the gate, through the switch. The outcome
    /// does not matter.
    Say(GateMessage),
    /// A holder that the members believe to be gone has answered, and is left alone.
    Believe(NodeId),
    /// The gate was taken. Names the previous holder, if any: this node itself if an earlier tenure
    /// was left behind.
    Taken(Option<NodeId>),
    /// Begin to serve the switch, in this tenure.
    Attach(Tenure),
    /// Stop serving the switch at once. No command may leave after this.
    Detach(Why),
    /// This was the last effect: let go of the connection.
    End,
}

/// Why a node detached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Why {
    /// This holds the gate now.
    Lost(Holder),
    /// The gate could not be read for too long.
    Unread,
    /// The node stops, or leaves the switch to another.
    LetGo,
    /// [`Input::GiveUp`].
    GaveUp,
    /// [`Input::ConnectionLost`].
    ConnectionLost,
}
