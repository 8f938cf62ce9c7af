//! What can break, and how it is repaired.

use std::fmt;
use std::str::FromStr;

use fipple_emulator::Time;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::SECONDS_MAX;
use crate::engine::Place;
use crate::network::LinkQuality;

/// A fault, with its time and duration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "toml::Table")]
pub struct TimedFault {
    /// When it breaks, in milliseconds from the start.
    pub at_ms: u64,
    /// For how long, or `"forever"`. A fault that outlasts `quiet_s` is never repaired.
    #[serde(serialize_with = "write_duration")]
    pub for_ms: u64,
    /// What.
    #[serde(flatten)]
    pub fault: Fault,
}

impl TimedFault {
    /// The `for_ms` of a fault that is never repaired: no scenario is longer.
    pub const FOREVER_MS: u64 = SECONDS_MAX * 1_000;

    pub(crate) fn start(&self) -> Time {
        Time(self.at_ms.saturating_mul(1_000))
    }

    pub(crate) fn end(&self) -> Time {
        Time(self.at_ms.saturating_add(self.for_ms).saturating_mul(1_000))
    }
}

const FOREVER: &str = "forever";

fn write_duration<S: Serializer>(for_ms: &u64, serializer: S) -> Result<S::Ok, S::Error> {
    match *for_ms {
        TimedFault::FOREVER_MS => serializer.serialize_str(FOREVER),
        for_ms => serializer.serialize_u64(for_ms),
    }
}

/// Reads a fault in two parts, because serde accepts unknown keys in flattened structs.
impl TryFrom<toml::Table> for TimedFault {
    type Error = String;

    fn try_from(mut table: toml::Table) -> Result<Self, String> {
        let mut milliseconds = |key: &str| {
            let value = table.remove(key).ok_or_else(|| format!("a fault has no {key}"))?;
            if key == "for_ms" && value.as_str() == Some(FOREVER) {
                return Ok(Self::FOREVER_MS);
            }
            let number = value.as_integer().and_then(|number| u64::try_from(number).ok());
            number.ok_or_else(|| format!("{key} is {value}, but must be a number of milliseconds"))
        };
        let (at_ms, for_ms) = (milliseconds("at_ms")?, milliseconds("for_ms")?);
        let fault =
            table.try_into().map_err(|error: toml::de::Error| error.message().to_owned())?;
        Ok(Self { at_ms, for_ms, fault })
    }
}

/// What can break.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
pub enum Fault {
    /// The process is killed, and the system closes its sockets. Repaired by starting it again.
    Kill {
        /// A node or a switch.
        place: Place,
    },
    /// The power fails: no other machine is notified, and data that was not synced may be lost.
    /// Repaired by starting the machine again.
    PowerOff {
        /// A node or a switch.
        place: Place,
    },
    /// The process of a switch is killed. When it starts again, it still has the calls that it had
    /// written to disk.
    Crash {
        /// A switch.
        place: Place,
        /// Whether the answered calls come back, as with `sofia recover`.
        recover: bool,
    },
    /// The same without recovery, and the switch's disk lacks the last changes of prepaid credit.
    PowerCut {
        /// A switch.
        place: Place,
        /// How far back the file goes, in milliseconds.
        lost_ms: u64,
    },
    /// A switch is destroyed with its disk. Nobody repairs it: the operator writes it off.
    Destroy {
        /// A switch.
        place: Place,
    },
    /// Somebody runs `sofia recover` on a switch that has crashed and runs again. This needs no
    /// repair.
    Recover {
        /// A switch.
        place: Place,
    },
    /// The node is stopped properly, as for maintenance, and started again.
    Stop {
        /// A node.
        place: Place,
    },
    /// The node leaves the cluster, and its disk is wiped. Repaired by joining a new machine.
    Leave {
        /// A full member.
        place: Place,
    },
    /// The machine is destroyed with its disk, and the operator removes the member. Repaired by
    /// joining a new machine.
    Die {
        /// A full member.
        place: Place,
    },
    /// The process is frozen for a while.
    Pause {
        /// A node.
        place: Place,
    },
    /// The keeper of a managed switch is killed, and started again.
    KillKeeper {
        /// A switch.
        place: Place,
    },
    /// The keeper of a managed switch is frozen for a while.
    PauseKeeper {
        /// A switch.
        place: Place,
    },
    /// A group of machines is cut off from all others.
    Partition {
        /// The machines in the group.
        away: Vec<Place>,
    },
    /// Two groups of machines are cut off from each other. All others reach both.
    Split {
        /// One group.
        some: Vec<Place>,
        /// The other.
        others: Vec<Place>,
    },
    /// Packets from one machine to another are lost, but not those in the other direction.
    CutOneWay {
        /// From where.
        from: Place,
        /// To where.
        to: Place,
    },
    /// The link between two machines is bad.
    BadLink {
        /// One machine.
        between: Place,
        /// The other.
        and: Place,
        /// How bad.
        quality: LinkQuality,
    },
    /// The router of an edge restarts, and forgets all connections. This needs no repair.
    RestartRouter {
        /// A node that is an edge.
        place: Place,
    },
    /// A node's disk is full.
    FullDisk {
        /// A node.
        place: Place,
    },
    /// Each write to a node's disk takes a while.
    SlowDisk {
        /// A node.
        place: Place,
        /// How long, in milliseconds.
        delay_ms: u32,
    },
    /// A node's disk flips some bits in the documents. This needs no repair.
    FlippedBits {
        /// A node.
        place: Place,
    },
    /// Something else keeps the machine of a switch busy, and each command takes longer.
    SlowSwitch {
        /// A switch.
        place: Place,
        /// How many times as long as usual.
        times: u32,
    },
    /// The clock jumps. That of a switch stays wrong.
    WrongClock {
        /// A node or a switch.
        place: Place,
        /// How far it is ahead, in milliseconds.
        offset_ms: i64,
    },
}

impl Fault {
    /// Checks that the fault can happen to these machines.
    ///
    /// # Errors
    /// Says what is wrong.
    pub(super) fn check(&self) -> Result<(), String> {
        let needs = |fits: bool, what: &str| if fits { Ok(()) } else { Err(what.to_owned()) };
        match self {
            Self::Kill { place } | Self::PowerOff { place } => needs(
                *place != Place::Client,
                "kill and power_off need a node or a switch, not the client",
            ),
            Self::WrongClock { place, .. } => needs(
                *place != Place::Client,
                "wrong_clock needs a node or a switch, not the client",
            ),
            Self::Stop { place }
            | Self::Leave { place }
            | Self::Die { place }
            | Self::Pause { place }
            | Self::SlowDisk { place, .. }
            | Self::FullDisk { place }
            | Self::FlippedBits { place }
            | Self::RestartRouter { place } => {
                let what = format!("this kind of fault needs a node, not {place}");
                needs(matches!(place, Place::Node(_)), &what)
            }
            Self::Crash { place, .. }
            | Self::PowerCut { place, .. }
            | Self::Destroy { place }
            | Self::KillKeeper { place }
            | Self::PauseKeeper { place }
            | Self::Recover { place }
            | Self::SlowSwitch { place, .. } => {
                let what = format!("this kind of fault needs a switch, not {place}");
                needs(matches!(place, Place::Switch(_)), &what)
            }
            Self::Split { some, others } => {
                let apart = !some.is_empty() && !others.is_empty();
                let apart = apart && some.iter().all(|place| !others.contains(place));
                needs(
                    apart,
                    "split needs machines in `some` and in `others`, and none of them in both",
                )
            }
            Self::Partition { away } => {
                needs(!away.is_empty(), "partition needs at least one machine in `away`")
            }
            Self::CutOneWay { from: one, to: other } => {
                needs(one != other, &format!("cut_one_way needs two machines, but has {one} twice"))
            }
            Self::BadLink { between, and, quality } => {
                needs(
                    between != and,
                    &format!("bad_link needs two machines, but has {between} twice"),
                )?;
                quality.check("bad_link: quality")
            }
        }
    }

    /// Whether this must not affect calls.
    pub(crate) fn spares_calls(&self) -> bool {
        matches!(
            self,
            Self::WrongClock { .. }
                | Self::SlowSwitch { .. }
                | Self::SlowDisk { .. }
                | Self::FullDisk { .. }
                | Self::FlippedBits { .. }
        )
    }

    /// The node whose machine this replaces.
    pub(crate) fn replaced(&self) -> Option<usize> {
        match self {
            Self::Leave { place: Place::Node(node) } | Self::Die { place: Place::Node(node) } => {
                Some(*node)
            }
            _ => None,
        }
    }

    /// The node whose documents this destroys.
    pub(crate) fn wipes(&self) -> Option<usize> {
        match self {
            Self::Die { place: Place::Node(node) }
            | Self::FlippedBits { place: Place::Node(node) } => Some(*node),
            _ => None,
        }
    }

    /// The machines that this affects.
    pub fn places(&self) -> Vec<Place> {
        match self {
            Self::Kill { place }
            | Self::PowerOff { place }
            | Self::Stop { place }
            | Self::Leave { place }
            | Self::Die { place }
            | Self::Pause { place }
            | Self::Crash { place, .. }
            | Self::PowerCut { place, .. }
            | Self::Destroy { place }
            | Self::KillKeeper { place }
            | Self::PauseKeeper { place }
            | Self::Recover { place }
            | Self::SlowSwitch { place, .. }
            | Self::SlowDisk { place, .. }
            | Self::RestartRouter { place }
            | Self::FullDisk { place }
            | Self::FlippedBits { place }
            | Self::WrongClock { place, .. } => vec![*place],
            Self::Split { some, others } => [some.as_slice(), others].concat(),
            Self::Partition { away } => away.clone(),
            Self::CutOneWay { from, to } => vec![*from, *to],
            Self::BadLink { between, and, .. } => vec![*between, *and],
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list =
            |places: &[Place]| places.iter().map(Place::to_string).collect::<Vec<_>>().join(", ");
        match self {
            Self::Kill { place } => write!(f, "{place} is killed"),
            Self::PowerOff { place } => write!(f, "{place} loses power"),
            Self::Crash { place, recover: true } => {
                write!(f, "{place} crashes and will recover its calls")
            }
            Self::Crash { place, recover: false } => write!(f, "{place} crashes"),
            Self::PowerCut { place, lost_ms } => {
                write!(f, "{place} loses power and the last {lost_ms} ms of its files")
            }
            Self::Destroy { place } => write!(f, "{place} is destroyed"),
            Self::Recover { place } => write!(f, "{place} runs `sofia recover`"),
            Self::Stop { place } => write!(f, "{place} is stopped"),
            Self::Leave { place } => write!(f, "{place} leaves and is replaced"),
            Self::Die { place } => write!(f, "{place} dies and is replaced"),
            Self::Pause { place } => write!(f, "{place} freezes"),
            Self::KillKeeper { place } => write!(f, "the keeper of {place} is killed"),
            Self::PauseKeeper { place } => write!(f, "the keeper of {place} freezes"),
            Self::Partition { away } => write!(f, "a partition cuts off {}", list(away)),
            Self::Split { some, others } => {
                write!(f, "{} cannot reach {}", list(some), list(others))
            }
            Self::CutOneWay { from, to } => write!(f, "packets from {from} to {to} are lost"),
            Self::BadLink { between, and, .. } => {
                write!(f, "the link between {between} and {and} is bad")
            }
            Self::RestartRouter { place } => write!(f, "the router of {place} restarts"),
            Self::FullDisk { place } => write!(f, "the disk of {place} is full"),
            Self::SlowDisk { place, delay_ms } => {
                write!(f, "the disk of {place} takes {delay_ms} ms for a write")
            }
            Self::FlippedBits { place } => write!(f, "the disk of {place} flips bits"),
            Self::SlowSwitch { place, times } => write!(f, "{place} is {times} times slower"),
            Self::WrongClock { place, offset_ms } => {
                write!(f, "the clock of {place} is off by {offset_ms} ms")
            }
        }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(node) => write!(f, "node{}", node + 1),
            Self::Switch(switch) => write!(f, "fs{}", switch + 1),
            Self::Client => f.write_str("client"),
        }
    }
}

impl FromStr for Place {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = |prefix: &str| {
            let number: usize = text.strip_prefix(prefix)?.parse().ok()?;
            number.checked_sub(1)
        };
        if text == "client" {
            return Ok(Self::Client);
        }
        number("node")
            .map(Self::Node)
            .or_else(|| number("fs").map(Self::Switch))
            .ok_or_else(|| format!("there is no machine {text:?}. Write node1, fs1 or client"))
    }
}

impl Serialize for Place {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Place {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}
