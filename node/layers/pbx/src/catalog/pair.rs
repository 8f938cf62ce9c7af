//! Switches that two machines share. The one that has served the latest term is the switch's home.

use std::net::Ipv4Addr;

use fipple_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::{Listed, Origin};

/// How one keeper of a pair reaches the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PairMachine {
    /// The machine's own.
    pub address: Ipv4Addr,
    /// As PEM.
    pub certificate: String,
}

/// A member's half of a pair.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PairClaim {
    /// The address that both share.
    pub address: Ipv4Addr,
    /// The last term in which it has served.
    pub term: u64,
    /// None until its keeper has started the switch.
    pub machine: Option<PairMachine>,
    /// Whether it knows that the standby could take over.
    pub has_standby: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pair {
    pub active: PairClaim,
    pub standby: Option<(NodeId, PairClaim)>,
}

impl Listed {
    /// Makes another claim to its name its second machine, or returns that claim.
    pub(super) fn pair_with(&mut self, mut other: Self) -> Option<Self> {
        let half = |it: &Self| {
            let pair =
                it.pair.as_ref().filter(|pair| pair.standby.is_none() && it.edge.is_none())?;
            Some((it.home()?, pair.active.clone()))
        };
        let Some((mut active, mut standby)) = half(self).zip(half(&other)) else {
            return Some(other);
        };
        if active.1.address != standby.1.address {
            return Some(other);
        }
        if standby.1.term > active.1.term {
            std::mem::swap(&mut active, &mut standby);
            // The phones' address has not moved, whenever that machine came.
            other.sip.moved_ms = self.sip.moved_ms;
            if other.sip.phones.is_some() {
                self.sip = other.sip;
            }
        }
        self.origin = Origin::Managed(active.0);
        self.pair = Some(Pair { active: active.1, standby: Some(standby) });
        None
    }

    /// The member on the other machine of its pair.
    pub fn standby(&self) -> Option<NodeId> {
        Some(self.pair.as_ref()?.standby.as_ref()?.0)
    }

    /// The same, if it could take over.
    pub fn ready_standby(&self) -> Option<NodeId> {
        self.standby().filter(|_| self.pair.as_ref().is_some_and(|pair| pair.active.has_standby))
    }

    /// The members on whose machines it can run.
    pub fn machines(&self) -> impl Iterator<Item = NodeId> {
        self.home().into_iter().chain(self.standby())
    }
}

impl super::Switches {
    /// The other machine of the pair to which a member belongs.
    pub fn partner_of(&self, switch: &str, member: NodeId) -> Option<&PairMachine> {
        let switch = self.get(switch)?;
        let Pair { active, standby } = switch.pair.as_ref()?;
        let (other, standby) = standby.as_ref()?;
        match member {
            _ if member == *other => active.machine.as_ref(),
            _ if Some(member) == switch.home() => standby.machine.as_ref(),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::examples::{id, listed};
    use super::super::{Catalog, Switches};
    use super::*;

    impl Catalog {
        /// Lists only a pair of this name.
        pub(crate) fn list_pair(&self, name: &str) {
            let halves = [1, 2].map(|member| Listed { name: name.into(), ..half(member, 9, 1) });
            self.all.send_replace(Switches::of(halves.into()).into());
        }
    }

    fn half(member: u8, last_byte: u8, term: u64) -> Listed {
        let active = PairClaim {
            address: [10, 0, 0, last_byte].into(),
            term,
            machine: None,
            has_standby: false,
        };
        let pair = Some(Pair { active, standby: None });
        Listed { pair, since_ms: member.into(), ..listed("a", Origin::Managed(id(member))) }
    }

    #[test]
    fn the_latest_term_is_home_and_only_one_machine_with_the_same_address_joins() {
        for (terms, machines) in [([1, 0], [1, 3]), ([1, 2], [3, 1]), ([0, 0], [1, 3])] {
            let claims =
                vec![half(1, 9, terms[0]), half(2, 8, 7), half(3, 9, terms[1]), half(4, 9, 7)];
            let all = Switches::of(claims);
            let switch = all.get("a").unwrap();
            assert_eq!(switch.machines().collect::<Vec<_>>(), machines.map(id));
            assert_eq!((switch.since_ms, all.namesakes.len()), (1, 2));
        }
    }
}
