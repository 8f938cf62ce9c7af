//! The messages of the control stream.

use minicbor::{Decode, Encode};

use super::{CallSnapshot, ChannelCommand, ChannelInfo, OriginateCommand, TraceEntry};
use crate::NodeId;
use crate::call::{DecidedStep, StepExtras};
use crate::peer::frame::PEER_FRAME_MAX_BYTES;

/// The longest frame on every stream but that for bulk, in bytes: a message of the replication of
/// documents (1 MiB) and its length. A peer can have us keep one unfinished frame a stream.
pub const PEER_SHORT_FRAME_MAX_BYTES: usize = 1024 * 1024 + 16;

/// What a stream between two nodes carries. Lower numbers go first where a link is full.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum StreamKind {
    /// Requests and their small answers.
    Control = 1,
    /// [`CallEvent`](super::CallEvent)s to their owner.
    CallEvents = 2,
    /// Changes of documents.
    Documents = 3,
    /// Requests and answers too large for the control stream, which nothing may wait behind.
    Bulk = 4,
}

impl StreamKind {
    /// All kinds, the most urgent first.
    pub const ALL: [Self; 4] = [Self::Control, Self::CallEvents, Self::Documents, Self::Bulk];

    /// The kind that a stream's first byte names, or none of a newer version that this node does
    /// not know.
    pub fn from_byte(byte: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| *kind as u8 == byte)
    }

    /// The longest frame allowed on this stream, in bytes.
    pub fn frame_max_bytes(self) -> usize {
        match self {
            Self::Control | Self::CallEvents | Self::Documents => PEER_SHORT_FRAME_MAX_BYTES,
            Self::Bulk => PEER_FRAME_MAX_BYTES,
        }
    }
}

/// A message of the control or the bulk stream.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ControlMessage {
    /// The first message on a connection, from both sides.
    #[n(0)]
    Hello(#[n(0)] Hello),
    /// Something to do; an answer with the same id follows.
    #[n(1)]
    Request {
        /// Chosen by the requester; unique on the connection.
        #[n(0)]
        id: u32,
        /// What to do.
        #[n(1)]
        request: Request,
        /// The id of the client request behind it, which both nodes log.
        #[n(2)]
        request_id: Option<String>,
    },
    /// The answer to a request.
    #[n(2)]
    Response {
        /// The request's id.
        #[n(0)]
        id: u32,
        /// What came of it.
        #[n(1)]
        response: Response,
    },
    /// The sender's view of the membership registry.
    #[n(3)]
    Statements {
        /// Equal on two nodes that have the same statements.
        #[n(0)]
        digest: u64,
        /// Statements, each as its author signed it. If there are none and the digests differ, the
        /// receiver sends its own.
        #[n(1)]
        statements: Vec<minicbor::bytes::ByteVec>,
        /// What the clock of the node's machine says, in Unix milliseconds.
        #[n(2)]
        unix_ms: u64,
    },
    /// What a member says about itself, signed by it. The sender's own come when a connection comes
    /// up and whenever they change, those of others in answer to [`ControlMessage::Known`].
    #[n(4)]
    Facts(#[n(0)] minicbor::bytes::ByteVec),
    /// A digest of the facts that the sender has. If the receiver's differs, it answers with
    /// [`ControlMessage::Known`].
    #[n(5)]
    Compare(#[n(0)] u64),
    /// The versions of the facts that the sender has. The receiver sends any that are newer.
    #[n(6)]
    Known(#[n(0)] Vec<FactsAge>),
    /// A message of the documents' stream that must not wait behind audio or repairs.
    #[n(7)]
    Urgent(#[n(0)] minicbor::bytes::ByteVec),
}

/// How new the facts of a member are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct FactsAge {
    /// The member.
    #[n(0)]
    pub node: NodeId,
    /// When it was started, in Unix milliseconds, later than every time before.
    #[n(1)]
    pub started_at_ms: u64,
    /// Counts what has changed since.
    #[n(2)]
    pub revision: u64,
}

/// The exchange that a [`ControlMessage`] belongs to. It can be read even if the rest is not
/// understood, so that the requester can be notified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exchange {
    /// It asks for something, under this id.
    Request(u32),
    /// It answers the request with this id.
    Response(u32),
}

impl Exchange {
    /// The exchange of a message as it was encoded; none if it is another kind of message.
    pub fn of(message: &[u8]) -> Option<Self> {
        let mut decoder = minicbor::Decoder::new(message);
        let mut number = || {
            decoder.array().ok()?;
            decoder.u32().ok()
        };
        match (number()?, number()?) {
            (1, id) => Some(Self::Request(id)),
            (2, id) => Some(Self::Response(id)),
            _ => None,
        }
    }
}

/// The sender's introduction. The certificate has already proved its identity; this adds the rest.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Hello {
    /// The version of fipple that runs there.
    #[n(0)]
    pub version: String,
    /// Where it sees the other side, `host:port`: a node that listens on every address of its
    /// machine learns its own from this.
    #[n(1)]
    pub observed: Option<String>,
}

/// Something that one node asks of another.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Request {
    /// To the owner of a call: run this command. It passes it on to the attached node, as
    /// [`Request::CommandChannel`], and nobody else.
    #[n(0)]
    CommandCall {
        /// The call.
        #[n(0)]
        call: String,
        /// The channel's uuid.
        #[n(1)]
        channel: String,
        /// What to do to it.
        #[n(2)]
        command: ChannelCommand,
        /// Derived from the client's [key](super::IdempotencyKey), or else chosen at random by the
        /// first requester and reused on retries. The switch runs one command per id; if it cannot
        /// check that, the attached node does.
        #[n(3)]
        id: u64,
    },
    /// To the node that is attached to the switch: carry this command to the channel. It is never
    /// passed on, so a command takes two hops at most, whatever the nodes believe of each other.
    #[n(1)]
    CommandChannel {
        /// The switch.
        #[n(0)]
        switch: String,
        /// The channel's uuid.
        #[n(1)]
        channel: String,
        /// What to do to it.
        #[n(2)]
        command: ChannelCommand,
        /// As in [`Request::CommandCall`].
        #[n(3)]
        id: u64,
    },
    /// To the attached node, from a call's owner: run a step of the call's flow.
    #[n(2)]
    RunStep {
        /// The switch.
        #[n(0)]
        switch: String,
        /// The call.
        #[n(1)]
        call: String,
        /// The epoch under which the asking node owns the call.
        #[n(2)]
        epoch: u64,
        /// The step's number, from 1.
        #[n(3)]
        step: u32,
        /// The dialplan application.
        #[n(4)]
        application: String,
        /// Its argument.
        #[n(5)]
        argument: String,
        /// What else a step of a callflow needs.
        #[n(6)]
        extras: Option<StepExtras>,
        /// The application and argument of the steps that follow whatever this one's result is. The
        /// attached node may send them along. The owner still asks for each in its turn.
        #[n(7)]
        following: Option<Vec<(String, String)>>,
        /// The same for the steps of a callflow.
        #[n(8)]
        planned: Option<Vec<DecidedStep>>,
    },
    /// To the attached node: run any API command of the switch and return its whole result.
    #[n(4)]
    SwitchApi {
        /// The switch.
        #[n(0)]
        switch: String,
        /// The command line: `sofia status`.
        #[n(1)]
        command: String,
    },
    /// To the attached node: start a call.
    #[n(5)]
    Originate {
        /// The switch.
        #[n(0)]
        switch: String,
        /// The call to start.
        #[n(1)]
        originate: OriginateCommand,
        /// The uuid for the A leg, derived from the idempotency key. Nothing is started if such a
        /// channel exists or the node remembers one. None for a fresh uuid.
        #[n(2)]
        uuid: Option<String>,
    },
    /// To any node: what do you know of this channel, from the switches you are attached to?
    #[n(6)]
    FindChannel {
        /// The channel's uuid.
        #[n(0)]
        channel: String,
    },
    /// To any node: the channels of the switches you are attached to, in the order of their uuids.
    #[n(7)]
    ListChannels {
        /// Only those after this uuid; empty for the first page.
        #[n(0)]
        after: String,
        /// At most so many.
        #[n(1)]
        limit: u32,
    },
    /// From the node that is attached to the call's switch: you own this call now. If repeated, it
    /// updates the call's state.
    #[n(8)]
    Appoint {
        /// The call as the switch knows it.
        #[n(0)]
        snapshot: CallSnapshot,
    },
    /// To the attached node, from an owner that lost events: resend this call's state.
    #[n(9)]
    Snapshot {
        /// The switch.
        #[n(0)]
        switch: String,
        /// The call.
        #[n(1)]
        call: String,
    },
    /// To any node: what do you remember of this call, in the order in which it happened?
    #[n(10)]
    Trace {
        /// The call: the A leg's uuid.
        #[n(0)]
        call: String,
    },
    /// To the attached node: the digits that this command has collected. [`Response::Done`] if the
    /// party is still pressing keys after a moment.
    #[n(11)]
    CollectedDigits {
        /// The switch.
        #[n(0)]
        switch: String,
        /// The channel's uuid.
        #[n(1)]
        channel: String,
        /// As in [`Request::CommandCall`].
        #[n(2)]
        id: u64,
    },
}

/// The answer to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Response {
    /// It is done.
    #[n(0)]
    Done,
    /// It is done, and this is what the switch said.
    #[n(1)]
    Text(#[n(0)] String),
    /// The channel that was asked for, if it is known.
    #[n(2)]
    Channel(#[n(0)] Option<ChannelInfo>),
    /// A page of channels.
    #[n(3)]
    Channels(#[n(0)] Vec<ChannelInfo>),
    /// The state of the call that was asked for, if it is known.
    #[n(4)]
    Snapshot(#[n(0)] Option<CallSnapshot>),
    /// It was not done.
    #[n(5)]
    Refused(#[n(0)] Refusal),
    /// What is remembered of the call that was asked for, the oldest first; empty where nothing is.
    #[n(6)]
    Trace(#[n(0)] Vec<TraceEntry>),
}

/// Why a request was not carried out.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, thiserror::Error)]
pub enum Refusal {
    /// No switch has such a channel, or it has ended.
    #[n(0)]
    #[error("there is no channel {channel}")]
    UnknownChannel {
        /// The uuid that was asked for.
        #[n(0)]
        channel: String,
    },
    /// No node is configured for a switch of this name.
    #[n(1)]
    #[error("there is no switch {switch}")]
    UnknownSwitch {
        /// The name that was asked for.
        #[n(0)]
        switch: String,
    },
    /// The switch is known, and not attached to the node that was asked.
    #[n(2)]
    #[error("{}: {detail}", unavailable(switch))]
    SwitchUnavailable {
        /// The switch.
        #[n(0)]
        switch: String,
        /// What is known of the reason.
        #[n(1)]
        detail: String,
    },
    /// The switch took the command, and refused it or failed to carry it out.
    #[n(3)]
    #[error("the command failed on the switch: {reply}")]
    SwitchRefused {
        /// The switch's own words.
        #[n(0)]
        reply: String,
    },
    /// The node that was asked does not own the call, or no longer.
    #[n(4)]
    #[error("{}", not_owner(owner))]
    NotOwner {
        /// Who does, as far as the answering node knows.
        #[n(0)]
        owner: Option<NodeId>,
    },
    /// An argument cannot be sent to a switch.
    #[n(5)]
    #[error("invalid argument: {detail}")]
    InvalidArgument {
        /// Which, and what is wrong with it.
        #[n(0)]
        detail: String,
    },
    /// Too much is waiting already.
    #[n(6)]
    #[error("busy: {detail}")]
    Overloaded {
        /// What is full.
        #[n(0)]
        detail: String,
    },
    /// No answer came in time, or the connection was lost before it; whether the command ran is not
    /// known.
    #[n(7)]
    #[error("{detail}")]
    TimedOut {
        /// From whom.
        #[n(0)]
        detail: String,
    },
    /// The node that had to be asked cannot be reached: the request was not sent.
    #[n(8)]
    #[error("cannot reach node {node}: {detail}")]
    Unreachable {
        /// The node.
        #[n(0)]
        node: NodeId,
        /// What is known of the reason.
        #[n(1)]
        detail: String,
    },
    /// The switch refused it in the channel's own name: the call is controlled under another epoch
    /// by now.
    #[n(9)]
    #[error("call {call} is in epoch {current}, but the command was for epoch {epoch}")]
    Fenced {
        /// The call.
        #[n(0)]
        call: String,
        /// The epoch that the command was for.
        #[n(1)]
        epoch: u64,
        /// The epoch that the call has.
        #[n(2)]
        current: u64,
    },
    /// A command of this id has run already, and was not run once more. What it answered is not
    /// remembered.
    #[n(10)]
    #[error("command {id:016x} has already run, and was not run again")]
    Repeated {
        /// As in [`Request::CommandCall`].
        #[n(0)]
        id: u64,
        /// For an originate: the channel's uuid, if it differs from the one derived from the key.
        #[n(1)]
        started: Option<String>,
    },
    /// One of the two nodes runs an older version that does not know this message. Nothing is known
    /// to have been done.
    #[n(12)]
    #[error("fipple {release} does not support this request")]
    NotUnderstood {
        /// The older version.
        #[n(0)]
        release: String,
    },
    /// Another command was given under this id: nothing was done.
    #[n(11)]
    #[error("this key was already used for another command")]
    KeyReused {
        /// As in [`Request::CommandCall`].
        #[n(0)]
        id: u64,
    },
}

fn not_owner(owner: &Option<NodeId>) -> String {
    match owner {
        Some(owner) => format!("node {owner} owns the call"),
        None => "it is not known which node owns the call".to_owned(),
    }
}

/// A node that was asked to choose a switch reports the name `(any)`.
fn unavailable(switch: &str) -> String {
    match switch {
        "(any)" => "no switch is available".to_owned(),
        _ => format!("switch {switch} is not available"),
    }
}
