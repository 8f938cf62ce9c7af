//! Who is in the cluster, as this node sees it.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use fipple_protocol::call::CALLFLOW_FORMAT;
use fipple_protocol::ownership::Candidate;
use fipple_protocol::{Fence, NodeId};
use minicbor::decode::Error;
use minicbor::{Decode, Decoder, Encode};

use super::facts::{FACT_TEXT_MAX_BYTES, is_plain};
use super::paths::Paths;
use super::registry::Role;

/// How long a member may be down before the others replace its copies. A restart or an upgrade
/// takes less, and must not copy its whole disk.
pub const REPAIR_DELAY: Duration = Duration::from_secs(5 * 60);

/// The members of the cluster at one moment, as this node sees them. Other nodes may see others.
#[derive(Clone, Debug, Default)]
pub struct Members {
    /// All that are enrolled, this node among them.
    pub all: BTreeMap<NodeId, Member>,
}

impl Members {
    /// Those that may own calls of a switch in `zone`: alive and not leaving, and edges of that
    /// zone only.
    pub fn candidates<'a>(&'a self, zone: &'a str) -> impl Iterator<Item = Candidate> + 'a {
        let may_own = move |member: &&Member| {
            member.state == MemberState::Alive && (member.role == Role::Full || member.zone == zone)
        };
        self.all.values().filter(may_own).map(move |member| Candidate {
            node: member.id,
            weight: member.weight,
            in_zone: member.zone == zone,
        })
    }

    /// Whether this node can decide the steps of an account's call. During an upgrade, some cannot.
    pub fn runs_callflows(&self, node: NodeId) -> bool {
        self.all.get(&node).is_some_and(|member| member.call_format >= CALLFLOW_FORMAT)
    }

    /// False at a site of edges that is cut off.
    pub fn has_live_full_member(&self) -> bool {
        self.all.values().any(|it| it.role == Role::Full && it.state != MemberState::Down)
    }

    /// The members that answer, whether they are draining or not.
    pub fn up(&self) -> impl Iterator<Item = &Member> {
        self.all.values().filter(|member| member.state != MemberState::Down)
    }

    /// The links of the members that are up. A dead member's facts still say `Attached`.
    pub fn links(&self) -> impl Iterator<Item = (&Member, &SwitchFact)> {
        self.up().flat_map(|member| member.switches.iter().map(move |fact| (member, fact)))
    }

    /// The [`Members::links`] that are attached.
    pub fn attachments(&self) -> impl Iterator<Item = (&Member, &SwitchFact)> {
        self.links().filter(|(_, fact)| fact.link == SwitchLink::Attached)
    }

    /// The members that are attached to a switch: one, except during a takeover.
    pub fn attached_to(&self, switch: &str) -> impl Iterator<Item = &Member> {
        self.attachments().filter(move |(_, fact)| fact.name == switch).map(|(member, _)| member)
    }

    /// Whether a member is attached to a switch, or is about to be. None will be while the other
    /// side of a partition serves it.
    pub fn reach(&self, switch: &str) -> bool {
        let facts = || self.links().map(|(_, fact)| fact).filter(|fact| fact.name == switch);
        let is_held_apart = facts().any(|fact| fact.is_held_apart == Some(true));
        facts().any(|fact| match fact.link {
            SwitchLink::Attached => true,
            SwitchLink::Standby => !is_held_apart,
            SwitchLink::Unreachable => false,
        })
    }

    /// Whether this node may be given work or asked for anything.
    pub fn is_alive(&self, node: NodeId) -> bool {
        self.all.get(&node).is_some_and(|member| member.state == MemberState::Alive)
    }
}

/// One member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// The node.
    pub id: NodeId,
    /// The name its operator gave it.
    pub name: String,
    /// Whether it is alive, as this node sees it.
    pub state: MemberState,
    /// Where its QUIC listens, `host:port`; none until it has been heard of, and if it cannot be
    /// dialled.
    pub address: Option<String>,
    /// The full members through which it is reached, where it cannot be dialled.
    pub via: Vec<NodeId>,
    /// How it reaches the others, if its release reports that: see [`Members::path`].
    pub paths: Option<Paths>,
    /// Where its REST listens, `host:port`; none until it has been heard of.
    pub api_address: Option<String>,
    /// What it may do.
    pub role: Role,
    /// Its zone.
    pub zone: String,
    /// Its capacity relative to the others.
    pub weight: u16,
    /// The version of fipple that it runs.
    pub version: String,
    /// When it was started, in Unix milliseconds by its own clock. It changes with each restart.
    pub started_at_ms: u64,
    /// When its certificate expires, in Unix milliseconds. It renews it long before.
    pub certificate_expires_at_ms: u64,
    /// The latest version of the channel variables that it understands; 0 in a release without
    /// callflows, and until it has been heard of.
    pub call_format: u32,
    /// The latest format of documents that it understands; 0 in a release without automerge, and
    /// until it has been heard of.
    pub document_format: u32,
    /// The latest format of the log that it understands; 0 in a release without one, and until it
    /// has been heard of.
    pub log_format: u32,
    /// Whether it can send webhooks and emails. Programs for routers cannot.
    pub is_sender: bool,
    /// Whether it tells switches the tickets that they need for calls to each other.
    pub gives_tickets: bool,
    /// Whether it can look after prepaid credit, text messages and faxes. Programs for routers
    /// cannot. None in a release without prepaid credit, and until it has been heard of.
    pub is_steward: Option<bool>,
    /// Where it carries the sound of streams, if it does.
    pub stream_address: Option<SocketAddr>,
    /// How busy it is.
    pub load: Load,
    /// The switches that it serves, or stands by for.
    pub switches: Vec<SwitchFact>,
}

impl Member {
    /// Whether a switch is one of its own. Standing by for another machine's does not count.
    pub fn has_switch(&self, name: &str) -> bool {
        self.switches.iter().any(|fact| fact.name == name && !fact.is_through_keeper())
    }

    /// A living full member, for tests and examples to change.
    pub fn example(id: NodeId) -> Self {
        Self {
            id,
            name: id.to_string(),
            state: MemberState::Alive,
            address: None,
            via: Vec::new(),
            paths: None,
            api_address: None,
            role: Role::Full,
            zone: "west".to_owned(),
            weight: 1,
            version: String::new(),
            started_at_ms: 0,
            certificate_expires_at_ms: 0,
            call_format: 0,
            document_format: 0,
            log_format: 0,
            is_sender: false,
            gives_tickets: false,
            is_steward: None,
            stream_address: None,
            load: Load::default(),
            switches: Vec::new(),
        }
    }
}

/// How busy a node is: roughly, and of the last minute.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Load {
    /// Calls that it owns.
    #[n(0)]
    pub calls: u64,
    /// Events a second of the switches that it is attached to.
    #[n(1)]
    pub events_per_second: u64,
}

/// How the connection from this node to another is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Link {
    /// How long a packet takes there and back.
    pub round_trip: Duration,
    /// How far the other's clock is ahead of this node's, in milliseconds; none until it has
    /// reported its time.
    pub clock_skew_ms: Option<i64>,
}

/// Whether a member is alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberState {
    /// It answers.
    Alive,
    /// It answers, and has said that it will leave: it gets no new work.
    Leaving,
    /// It answers neither this node nor those that this node asked.
    Down,
}

impl MemberState {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Alive, Self::Leaving, Self::Down];

    /// The word for it in REST, on the command line and in metrics.
    pub fn word(self) -> &'static str {
        match self {
            Self::Alive => "alive",
            Self::Leaving => "draining",
            Self::Down => "down",
        }
    }
}

/// What a node says about a switch that it is configured for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct SwitchFact {
    /// The switch's name, the same on all nodes.
    #[n(0)]
    pub name: String,
    /// The switch's zone.
    #[n(1)]
    pub zone: String,
    /// Where this node reaches it, `host:port` or [`Self::THROUGH_KEEPER`].
    #[n(2)]
    pub address: String,
    /// The state of the node's link to it.
    #[n(3)]
    #[cbor(decode_with = "known_link")]
    pub link: SwitchLink,
    /// The fence that the switch has, as the attached node found it.
    #[n(4)]
    #[cbor(decode_with = "known")]
    pub fence: Option<Fence>,
    /// Why the node cannot reach it, if it cannot.
    #[n(5)]
    #[cbor(decode_with = "known")]
    pub trouble: Option<SwitchTrouble>,
    /// Which run of the switch the node is, or was last, connected to: the first bytes of its
    /// `Core-UUID`.
    #[n(6)]
    pub run: Option<u64>,
    /// When the node last found it to be another run than before, in Unix milliseconds by the
    /// node's clock.
    #[n(7)]
    pub restarted_at_ms: Option<u64>,
    /// What a probe of the link has shown; none without a finding, and in a release without probes.
    #[n(8)]
    #[cbor(decode_with = "known")]
    pub health: Option<LinkHealth>,
    /// True while the gate's holder answers over the switch, but is down as far as this node can
    /// tell. None otherwise.
    #[n(9)]
    pub is_held_apart: Option<bool>,
}

impl SwitchFact {
    /// The address of a switch that the node reaches through its keeper.
    pub const THROUGH_KEEPER: &str = "keeper";

    /// Whether a text can be a name, zone or address here. Peers refuse all of a node's facts over
    /// one that cannot.
    pub fn can_hold(text: &str) -> bool {
        text.len() <= FACT_TEXT_MAX_BYTES && is_plain(text)
    }

    /// The [`Self::run`] of a switch with this `Core-UUID`, which is random: its first eight bytes.
    pub fn run_of(core_uuid: &str) -> u64 {
        let digits = core_uuid.chars().filter_map(|digit| digit.to_digit(16)).take(16);
        digits.fold(0, |run, digit| run << 4 | u64::from(digit))
    }

    /// Whether it is the managed switch of another machine.
    pub fn is_through_keeper(&self) -> bool {
        self.address == Self::THROUGH_KEEPER
    }
}

/// Decodes an enum in a node's facts. A variant from a later version becomes none, because facts
/// reach nodes of all versions and the rest is still useful.
fn known<'b, C, T: Decode<'b, C>>(
    decoder: &mut Decoder<'b>,
    context: &mut C,
) -> Result<Option<T>, Error> {
    let begin = decoder.position();
    match Option::<T>::decode(decoder, context) {
        Err(error) if error.is_unknown_variant() => {
            decoder.set_position(begin);
            decoder.skip()?;
            Ok(None)
        }
        read => read,
    }
}

/// A link state from a later version counts as unusable.
fn known_link<C>(decoder: &mut Decoder<'_>, context: &mut C) -> Result<SwitchLink, Error> {
    Ok(known(decoder, context)?.unwrap_or(SwitchLink::Unreachable))
}

/// The state of a node's link to a switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub enum SwitchLink {
    /// It cannot be reached from there.
    #[n(0)]
    Unreachable,
    /// It can be reached from there, and another node is the one attached.
    #[n(1)]
    Standby,
    /// This node is attached: it hears the switch's events and carries its commands.
    #[n(2)]
    Attached,
}

/// The measured quality of a node's link to a switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub enum LinkHealth {
    /// No reply was late, while the attached node's link is lossy.
    #[n(0)]
    Clean,
    /// Many replies were late.
    #[n(1)]
    Lossy,
}

/// Why a node cannot use a switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub enum SwitchTrouble {
    /// It has said that it is shut down (`SHUTDOWN`, or in its last words).
    #[n(0)]
    ShutDown,
    /// The connection ended without notice: the process was killed, or a middlebox reset it.
    #[n(1)]
    Crashed,
    /// It does not answer in time: its power or the network is gone, or it is frozen.
    #[n(2)]
    Silent,
    /// It refuses the password, or its ACL the node's address.
    #[n(3)]
    Refused,
    /// Its machine answers, and nothing listens at its address.
    #[n(4)]
    NotRunning,
    /// It answers, and something is wrong with it, or with what is configured; the log says what.
    #[n(5)]
    Unusable,
}

impl SwitchLink {
    /// The word for it in REST, on the command line and in metrics.
    pub fn word(self) -> &'static str {
        match self {
            Self::Unreachable => "unreachable",
            Self::Standby => "standby",
            Self::Attached => "attached",
        }
    }
}

impl SwitchTrouble {
    /// All of them.
    pub const ALL: [Self; 6] = [
        Self::ShutDown,
        Self::Crashed,
        Self::Silent,
        Self::Refused,
        Self::NotRunning,
        Self::Unusable,
    ];

    /// The word for it in REST, on the command line and in the log.
    pub fn word(self) -> &'static str {
        match self {
            Self::ShutDown => "shut_down",
            Self::Crashed => "crashed",
            Self::Silent => "silent",
            Self::Refused => "refused",
            Self::NotRunning => "not_running",
            Self::Unusable => "unusable",
        }
    }

    /// The trouble to report after another connection attempt fails with `next`. How the switch
    /// ended is more useful than the fact that it is gone.
    #[must_use]
    pub fn then(self, next: Self) -> Self {
        match (self, next) {
            (Self::ShutDown, Self::NotRunning | Self::Silent | Self::Crashed) => Self::ShutDown,
            (Self::Crashed, Self::NotRunning) => Self::Crashed,
            (_, next) => next,
        }
    }
}
