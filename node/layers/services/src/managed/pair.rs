//! The files and problems of a pair: two machines that share a switch's address.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::{Ipv4Addr, SocketAddr};

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_pbx::catalog::PairMachine;
use fipple_protocol::pair::{Address, Rank, Taken};
use fipple_rest::operator::PairStatus;
pub use fipple_rest::operator::Readiness;
use fipple_store::retention::{Correction, Replaced};
use serde::{Deserialize, Serialize};

use super::folder::{File, Folder};
use super::problem::Problem;

/// The TCP port on which the keepers of a pair talk.
pub const PORT: u16 = 7401;

/// How many corrections wait for the node. A long split makes one for each prepaid account in it.
const CORRECTIONS_MAX: usize = 1_000;

/// The legs in one of them, which becomes a document of 40 KB.
const CORRECTED_LEGS_MAX: usize = 1_000;

/// What the keeper tells its node and the VRRP process.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Role {
    pub rank: Rank,
    /// The last term in which this machine has served.
    pub term: u64,
    /// How the other keeper reaches this one.
    pub machine: Option<PairMachine>,
    /// Whether the pair has a standby that is ready.
    pub has_standby: bool,
    /// Just after a takeover: the other machine's TCP connections, by its port and the peer.
    pub resets: Vec<(u16, SocketAddr)>,
    /// Just after a takeover: what ends the calls that were ringing.
    pub farewells: Vec<Datagram>,
}

/// A SIP message that the keeper sends for a dead switch.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Datagram {
    pub from: SocketAddr,
    pub to: SocketAddr,
    pub text: String,
}

impl File for Role {
    const NAME: &str = "role.json";
}

/// What the VRRP process tells the keeper.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Vrrp {
    pub address: Address,
    pub failure: Option<String>,
}

impl File for Vrrp {
    const NAME: &str = "vrrp.json";
}

/// The CDRs and bookings that a later term has replaced. The keeper writes it, and the node
/// publishes it.
#[derive(Default, Serialize, Deserialize)]
pub struct Corrections(pub(crate) Vec<Correction>);

impl File for Corrections {
    const NAME: &str = "corrections.json";
}

impl Corrections {
    /// `legs` has the term that counts for each.
    pub fn add(folder: &Folder, legs: Taken, replaced: Replaced) -> Result<(), Error> {
        let mut by_term = BTreeMap::<u64, Vec<String>>::new();
        legs.into_iter().for_each(|(leg, term)| by_term.entry(term).or_default().push(leg));
        if by_term.is_empty() {
            return Ok(());
        }
        let Self(mut all) = folder.read().ok().flatten().unwrap_or_default();
        for (term, legs) in by_term {
            let parts = legs.chunks(CORRECTED_LEGS_MAX);
            all.extend(parts.map(|legs| Correction { term, legs: legs.to_vec(), replaced }));
        }
        all.drain(..all.len().saturating_sub(CORRECTIONS_MAX));
        folder.write(&Self(all))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PairReport {
    pub address: Ipv4Addr,
    pub is_active: bool,
    pub term: u64,
    pub standby: Readiness,
}

impl From<PairReport> for PairStatus {
    fn from(PairReport { address, is_active, term, standby }: PairReport) -> Self {
        Self { address, role: if is_active { "active" } else { "standby" }.into(), term, standby }
    }
}

const NO_FAILOVER: &str = "If the active machine fails, its calls end and the phones stop working.";

impl Problem {
    pub fn no_standby(standby: Readiness, link_failure: Option<&Message>) -> Self {
        let (title, remedy) = match (standby, link_failure) {
            (Readiness::Missing, None) => (
                "The pair has no standby".into(),
                "Run the command that `fipple token create` prints on a second machine, with the \
                 same `--pair`. Or end the pair: `sudo fipple up --pair none`."
                    .into(),
            ),
            (Readiness::Missing, Some(why)) => (
                message!("The pair's standby is missing ({0})", why),
                message!(
                    "Run `sudo fipple up` on it, and open TCP port {0} between the two.",
                    PORT
                ),
            ),
            _ => (
                "The pair's standby is not ready".into(),
                "Run `fipple switch show` on it. If that finds nothing, check its load and its \
                 disk."
                    .into(),
            ),
        };
        Self::new("pair", title, NO_FAILOVER, remedy)
    }

    pub fn vrrp_fails(why: impl Display) -> Self {
        Self::new(
            "vrrp",
            message!("VRRP does not work: {0}", Message::plain(&why)),
            "This machine cannot take the pair's address.",
            "Run `sudo fipple up` on it.",
        )
    }

    pub fn vrrp_blocked() -> Self {
        Self::new(
            "vrrp",
            "The standby does not hear the active machine's VRRP",
            "Both claim the address every five minutes, which interrupts the audio for a moment.",
            "Allow IP protocol 112 and multicast to 224.0.0.18 between the two machines.",
        )
    }

    pub fn no_router() -> Self {
        Self::new(
            "router",
            "The router does not answer ARP",
            "This machine assumes that it is cut off, and does not take over the switch.",
            "Check its cable, and the router.",
        )
    }
}
