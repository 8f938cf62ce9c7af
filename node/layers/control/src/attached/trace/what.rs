//! Trace entries, which stay compact until they are formatted on request.

use std::fmt::{self, Display, Formatter};

use fipple_protocol::NodeId;
use fipple_protocol::peer::{CallEventKind, ChannelCommand, Refusal, StepResult};

use crate::switch::dump::bounded;

/// Something that this node decided, sent, received or refused. Tens of thousands are kept: see the
/// test of its size.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum What {
    /// As the holder of the gate: recorded this owner on the switch.
    Appointed { owner: NodeId, epoch: u64, why: Why },
    /// As the holder of the gate: an owner could not be found, recorded or notified.
    NotAppointed { epoch: u64, why: Box<str> },
    /// As the holder of the gate: the switch raised the call to this epoch, regardless of its
    /// owner.
    Raised { epoch: u64 },
    /// This node owns the call, appointed by another; `adopted` is the step that was running, or 0.
    Owns { appointed_by: NodeId, epoch: u64, adopted: u32 },
    /// This node has lost the call to another owner under this epoch.
    Lost { epoch: u64 },
    /// A step of the flow, as its owner or the attached node saw it.
    Step { epoch: u64, step: u32, fate: Fate },
    /// A step that was not taken.
    StepRefused { epoch: u64, step: u32, why: Box<str> },
    /// A command, known by its id on every node.
    Command { id: u64, action: &'static str, part: Part },
    /// A command that was not carried out, or not now; `why` begins with the action.
    CommandRefused { id: u64, part: Part, why: Box<str> },
    /// The call was answered.
    Answered,
    /// It waits for commands.
    Parked,
    /// It was connected with this channel.
    Bridged { other: Box<str> },
    /// Its bridge has ended.
    Unbridged,
    /// This leg of another call belongs to it from now on.
    Joined { leg: Box<str> },
    /// It has ended.
    HungUp { cause: Box<str> },
    /// For a switch: its gate changed hands, or failed to.
    Gate { text: Box<str> },
    /// For a switch or a call: the lease under which calls wait for fipple, and where they went
    /// when it expired.
    Lease { text: Box<str> },
}

/// Why a call gets an owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Why {
    /// It has none yet.
    New,
    /// Its owner is down.
    OwnerDied,
    /// Its owner is leaving the cluster.
    OwnerLeaves,
    /// Its owner has restarted and forgotten it.
    OwnerRestarted,
    /// Its owner, or the one that was chosen first, did not take it.
    Declined,
    /// It continues under a higher epoch, which fences everything sent before.
    Renewed,
    /// This node has attached to the switch, and tells the owner.
    AttachedAnew,
    /// It was joined with a call of another owner.
    Merged,
}

/// The state of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// It is on its way to the switch.
    Sent,
    /// It did not reach the switch, and is retried.
    NotSent,
    /// Whether the switch has it is not known.
    Unknown,
    /// It runs, and was not sent by this owner.
    Adopted,
    /// The result that the channel reported.
    Result(StepResult),
}

/// A node's role in a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// It received the request.
    Asked,
    /// It owns the call, and passes it on.
    PassedOn,
    /// It is attached to the switch, and carried it there.
    Carried,
}

impl What {
    /// The entry for an event; none for most events.
    pub(crate) fn of_event(kind: &CallEventKind) -> Option<Self> {
        match kind {
            CallEventKind::Answered => Some(Self::Answered),
            CallEventKind::Parked => Some(Self::Parked),
            CallEventKind::Bridged { other } => Some(Self::Bridged { other: short(other) }),
            CallEventKind::Unbridged => Some(Self::Unbridged),
            CallEventKind::HungUp { cause } => Some(Self::HungUp { cause: short(cause) }),
            &CallEventKind::Step { step, epoch, result, .. } => {
                Some(Self::Step { epoch, step, fate: Fate::Result(result) })
            }
            CallEventKind::Executing { .. }
            | CallEventKind::Executed { .. }
            | CallEventKind::Dtmf { .. }
            | CallEventKind::Gap => None,
        }
    }

    /// The entry for a command.
    pub(crate) fn of_command<T>(
        id: u64,
        command: &ChannelCommand,
        part: Part,
        answer: &Result<T, Refusal>,
    ) -> Self {
        let action = action_of(command);
        match answer {
            Ok(_) => Self::Command { id, action, part },
            Err(Refusal::Repeated { .. }) => Self::CommandRefused {
                id,
                part,
                why: short(&format!("{action} was ignored: it had already run")),
            },
            Err(refusal) => {
                let why = short(&format!("{action} failed: {refusal}"));
                Self::CommandRefused { id, part, why }
            }
        }
    }

    /// The entry for an attempt to send a step to the switch.
    pub(crate) fn of_step(epoch: u64, step: u32, answer: &Result<(), Refusal>) -> Self {
        let fate = match answer {
            Ok(()) => Fate::Sent,
            Err(Refusal::TimedOut { .. }) => Fate::Unknown,
            Err(Refusal::SwitchUnavailable { .. } | Refusal::Overloaded { .. }) => Fate::NotSent,
            Err(refusal) => {
                return Self::StepRefused { epoch, step, why: short(&refusal.to_string()) };
            }
        };
        Self::Step { epoch, step, fate }
    }

    /// Whether the entry is about a switch rather than a call.
    pub(super) fn is_gate(&self) -> bool {
        matches!(self, Self::Gate { .. })
    }

    /// A machine-readable name.
    pub(super) fn kind(&self) -> &'static str {
        match self {
            Self::Appointed { .. } | Self::NotAppointed { .. } => "appointment",
            Self::Raised { .. } => "epoch",
            Self::Owns { .. } | Self::Lost { .. } => "owner",
            Self::Step { .. } | Self::StepRefused { .. } => "step",
            Self::Command { .. } | Self::CommandRefused { .. } => "command",
            Self::Answered
            | Self::Parked
            | Self::Bridged { .. }
            | Self::Unbridged
            | Self::Joined { .. }
            | Self::HungUp { .. } => "event",
            Self::Gate { .. } => "gate",
            Self::Lease { .. } => "lease",
        }
    }

    pub(super) fn epoch(&self) -> Option<u64> {
        match self {
            Self::Appointed { epoch, .. }
            | Self::NotAppointed { epoch, .. }
            | Self::Raised { epoch }
            | Self::Owns { epoch, .. }
            | Self::Lost { epoch }
            | Self::Step { epoch, .. }
            | Self::StepRefused { epoch, .. } => Some(*epoch),
            _ => None,
        }
    }

    /// The size of its texts in bytes, without the allocator's overhead.
    pub(super) fn text_bytes(&self) -> usize {
        match self {
            Self::NotAppointed { why: text, .. }
            | Self::StepRefused { why: text, .. }
            | Self::CommandRefused { why: text, .. }
            | Self::Bridged { other: text }
            | Self::Joined { leg: text }
            | Self::HungUp { cause: text }
            | Self::Gate { text }
            | Self::Lease { text } => text.len(),
            _ => 0,
        }
    }
}

impl Display for What {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Appointed { owner, why, .. } => {
                write!(f, "assigned to node {owner}: {}", why.words())
            }
            Self::NotAppointed { why, .. } => write!(f, "not assigned to an owner: {why}"),
            Self::Raised { .. } => f.write_str("got a new epoch from the switch"),
            Self::Owns { appointed_by, adopted: 0, .. } => {
                write!(f, "became the owner, assigned by node {appointed_by}")
            }
            Self::Owns { appointed_by, adopted, .. } => {
                write!(
                    f,
                    "became the owner, assigned by node {appointed_by}; step {adopted} was \
                     already running and continues"
                )
            }
            Self::Lost { .. } => f.write_str("lost the call to another node"),
            Self::Step { step, fate, .. } => write!(f, "step {step} {}", fate.words()),
            Self::StepRefused { step, why, .. } => write!(f, "step {step} was refused: {why}"),
            Self::Command { id, action, part } => {
                write!(f, "{action} succeeded (ID {id:016x}, {})", part.words())
            }
            Self::CommandRefused { id, part, why } => {
                write!(f, "{why} (ID {id:016x}, {})", part.words())
            }
            Self::Answered => f.write_str("answered"),
            Self::Parked => f.write_str("parked"),
            Self::Bridged { other } => write!(f, "bridged to {other}"),
            Self::Unbridged => f.write_str("unbridged"),
            Self::Joined { leg } => write!(f, "{leg} became part of the call"),
            Self::HungUp { cause } => write!(f, "hung up: {cause}"),
            Self::Gate { text } | Self::Lease { text } => f.write_str(text),
        }
    }
}

impl Why {
    fn words(self) -> &'static str {
        match self {
            Self::New => "new call",
            Self::OwnerDied => "its owner died",
            Self::OwnerLeaves => "its owner is draining",
            Self::OwnerRestarted => "its owner was restarted",
            Self::Declined => "the node chosen before did not accept it",
            Self::Renewed => "same owner, but in a new epoch",
            Self::AttachedAnew => "same owner, but this node has just attached to the switch",
            Self::Merged => "merged with another call",
        }
    }

    /// The same as a label of metrics.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::OwnerDied => "owner_died",
            Self::OwnerLeaves => "owner_leaves",
            Self::OwnerRestarted => "owner_restarted",
            Self::Declined => "declined",
            Self::Renewed => "renewed",
            Self::AttachedAnew => "attached_anew",
            Self::Merged => "merged",
        }
    }
}

impl Fate {
    fn words(self) -> &'static str {
        match self {
            Self::Sent => "was sent to the switch",
            Self::NotSent => "could not be sent, and will be retried",
            Self::Unknown => "was sent, but the switch has not confirmed it",
            Self::Adopted => "was already running and continues",
            Self::Result(StepResult::Done) => "is done",
            Self::Result(StepResult::Stale) => "was rejected: the call is in another epoch",
            Self::Result(StepResult::Duplicate) => "was rejected: it is running or already done",
            Self::Result(StepResult::Gap) => "was rejected: the step before it is not done",
            Self::Result(StepResult::Interrupted) => "was interrupted",
        }
    }
}

impl Part {
    fn words(self) -> &'static str {
        match self {
            Self::Asked => "requested on this node",
            Self::PassedOn => "forwarded by the owner",
            Self::Carried => "sent to the switch",
        }
    }
}

/// A command's name, as REST and the command line know it.
fn action_of(command: &ChannelCommand) -> &'static str {
    match command {
        ChannelCommand::Answer => "answer",
        ChannelCommand::Hangup { .. } => "hangup",
        ChannelCommand::Park => "park",
        ChannelCommand::Play { .. } => "play",
        ChannelCommand::Transfer { .. } => "transfer",
        ChannelCommand::Bridge { .. } => "bridge",
        ChannelCommand::Intercept { .. } => "intercept",
        ChannelCommand::Set { .. } => "set",
        ChannelCommand::Execute { .. } => "execute",
        ChannelCommand::Break => "break",
        ChannelCommand::Hold => "hold",
        ChannelCommand::Unhold => "unhold",
        ChannelCommand::Mute => "mute",
        ChannelCommand::Unmute => "unmute",
        ChannelCommand::Dtmf { .. } => "dtmf",
        ChannelCommand::Record { .. } => "record",
        ChannelCommand::StopRecording { .. } => "stop_recording",
        ChannelCommand::CollectDigits(_) => "collect_digits",
    }
}

/// Truncates a text for storage: a switch's replies have no length limit.
pub(crate) fn short(text: &str) -> Box<str> {
    bounded(text.into()).into_boxed_str()
}
