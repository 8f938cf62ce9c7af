//! How each member reaches each other one. Members publish this in their facts, so every node knows
//! every path, also between two members that cannot talk to each other.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_protocol::NodeId;
use minicbor::{Decode, Encode};
use tokio::time::Instant;

use crate::registry::Role;
use crate::{Member, MemberState, Members};

/// How long a path must be worse before that is published. Each change goes to all members, and a
/// handshake or a restart takes less.
pub const PATH_SETTLING: Duration = Duration::from_secs(5);

/// How two members talk to each other, from the best way to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Path {
    /// One has dialed the other.
    Direct,
    /// A full member forwards their packets.
    Relayed,
    /// They have no connection.
    Blocked,
}

impl Path {
    const ALL: [Self; 3] = [Self::Direct, Self::Relayed, Self::Blocked];

    /// The word for it in REST and on the command line.
    pub fn word(self) -> &'static str {
        match self {
            Self::Direct => "direct",
            Self::Relayed => "relayed",
            Self::Blocked => "blocked",
        }
    }
}

/// One member's paths to all others. Facts must stay small, so members go by half of their ID, and
/// the longest list is left out: it stands for everybody else.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Paths {
    #[n(0)]
    direct: Option<Vec<u64>>,
    #[n(1)]
    relayed: Option<Vec<u64>>,
    #[n(2)]
    blocked: Option<Vec<u64>>,
}

impl Paths {
    /// Packs the paths to these members.
    pub fn of(all: &[(NodeId, Path)]) -> Self {
        let with = |wanted: Path| all.iter().filter(move |(_, path)| *path == wanted);
        // On a tie, the better path stands for everybody else.
        let usual = Path::ALL.into_iter().rev().max_by_key(|path| with(*path).count());
        let [direct, relayed, blocked] = Path::ALL.map(|path| {
            (Some(path) != usual).then(|| with(path).map(|(node, _)| short_id(*node)).collect())
        });
        Self { direct, relayed, blocked }
    }

    /// The path to a member.
    pub fn to(&self, node: NodeId) -> Path {
        let lists = || Path::ALL.into_iter().zip([&self.direct, &self.relayed, &self.blocked]);
        let id = short_id(node);
        let listed = lists().find(|(_, list)| list.as_ref().is_some_and(|list| list.contains(&id)));
        let found = listed.or_else(|| lists().find(|(_, list)| list.is_none()));
        found.map_or(Path::Direct, |(path, _)| path)
    }
}

/// With fewer bits, a new member could search for a key that passes for another member's.
fn short_id(node: NodeId) -> u64 {
    (u128::from_be_bytes(*node.as_bytes()) >> 64) as u64
}

impl Members {
    /// The path between two members: the worse one of what they report. None if both run a release
    /// that reports no paths. Such members only relay for edges.
    pub fn path(&self, one: NodeId, other: NodeId) -> Option<Path> {
        let reported = |by, to| Some(self.all.get(&by)?.paths.as_ref()?.to(to));
        reported(one, other).max(reported(other, one))
    }

    /// The members that are known to be able to relay between these two.
    pub fn relays_between(&self, one: NodeId, other: NodeId) -> Vec<NodeId> {
        let reaches = |relay: NodeId, end: NodeId| {
            relay != end && self.path(relay, end) == Some(Path::Direct)
        };
        let full = self.up().filter(|member| member.role == Role::Full).map(|member| member.id);
        full.filter(|relay| reaches(*relay, one) && reaches(*relay, other)).collect()
    }

    /// The members that are up, and to which this one has no direct path. Two edges behind NAT are
    /// always relayed, so they are only listed if that fails.
    pub fn indirect_paths<'a>(
        &'a self,
        from: &'a Member,
    ) -> impl Iterator<Item = (&'a Member, Path)> {
        let others = self.up().filter(|to| to.id != from.id && from.state != MemberState::Down);
        others.filter_map(|to| match self.path(from.id, to.id)? {
            Path::Direct => None,
            Path::Relayed if !from.via.is_empty() && !to.via.is_empty() => None,
            path => Some((to, path)),
        })
    }

    /// Each pair of members with such an [indirect path](Self::indirect_paths), once.
    pub fn pairs_with(&self, wanted: Path) -> Vec<(&Member, &Member)> {
        let mut pairs = Vec::new();
        for one in self.all.values() {
            let others = self.indirect_paths(one).filter(|(_, path)| *path == wanted);
            pairs.extend(others.filter(|(to, _)| one.id < to.id).map(|(other, _)| (one, other)));
        }
        pairs
    }
}

/// Decides when this node publishes its paths.
#[derive(Default)]
pub(super) struct PathWatch {
    /// Since when paths have been worse than this node has published.
    worse_since: BTreeMap<NodeId, Instant>,
}

impl PathWatch {
    /// Takes the paths as they are now, and returns what to publish, if that has changed.
    pub(super) fn update(
        &mut self,
        now: Instant,
        mut seen: Vec<(NodeId, Path)>,
        published: &Paths,
    ) -> Option<Paths> {
        let before = std::mem::take(&mut self.worse_since);
        for (node, path) in &mut seen {
            let since = before.get(node).copied().unwrap_or(now);
            if *path > published.to(*node) && now - since < PATH_SETTLING {
                self.worse_since.insert(*node, since);
                *path = published.to(*node);
            }
        }
        seen.iter().any(|(node, path)| *path != published.to(*node)).then(|| Paths::of(&seen))
    }
}

#[cfg(test)]
mod tests {
    use super::Path::{Blocked, Direct, Relayed};
    use super::*;

    fn id(number: u8) -> NodeId {
        NodeId::from_bytes([number; 16])
    }

    #[test]
    fn a_hundred_paths_take_a_few_bytes_whichever_kind_is_usual() {
        for [usual, rare, single] in
            [[Direct, Relayed, Blocked], [Relayed, Direct, Blocked], [Blocked, Direct, Relayed]]
        {
            let path_to = |number| match number {
                0 => single,
                1..=3 => rare,
                _ => usual,
            };
            let all: Vec<_> = (0..100).map(|number| (id(number), path_to(number))).collect();
            let bytes = crate::encode(&Paths::of(&all));
            assert!(bytes.len() < 48, "{}", bytes.len());
            let read: Paths = minicbor::decode(&bytes).unwrap();
            assert!(all.iter().all(|(node, path)| read.to(*node) == *path));
        }
        assert_eq!(Paths::of(&[]).to(id(1)), Direct);
    }

    #[test]
    fn a_worse_path_is_published_once_it_has_lasted_and_a_better_one_at_once() {
        let start = Instant::now();
        let mut watch = PathWatch::default();
        let mut published = Paths::default();
        let mut see = |second, path| {
            let now = start + Duration::from_secs(second);
            published = watch.update(now, vec![(id(1), path)], &published)?;
            Some(published.to(id(1)))
        };
        assert_eq!([see(0, Blocked), see(4, Direct), see(6, Blocked)], [None; 3]);
        assert_eq!([see(10, Relayed), see(11, Relayed)], [None, Some(Relayed)]);
        assert_eq!([see(20, Relayed), see(21, Direct)], [None, Some(Direct)]);
    }

    #[test]
    fn a_pair_depends_on_the_full_members_that_reach_both() {
        let reporting = |number, paths: &[(NodeId, Path)]| {
            let mut all: Vec<_> = (10..20).map(|other| (id(other), Direct)).collect();
            all.extend(paths);
            Member { paths: Some(Paths::of(&all)), ..Member::example(id(number)) }
        };
        let all = [
            reporting(1, &[(id(2), Relayed), (id(4), Blocked), (id(6), Blocked)]),
            Member::example(id(2)),
            reporting(3, &[]),
            reporting(4, &[]),
            Member { role: Role::Edge, ..reporting(5, &[]) },
            Member { state: MemberState::Down, ..reporting(6, &[]) },
            Member::example(id(7)),
        ];
        let members = Members { all: all.map(|member| (member.id, member)).into() };
        let pairs = |path| -> Vec<_> {
            members.pairs_with(path).iter().map(|(one, other)| (one.id, other.id)).collect()
        };
        assert_eq!(pairs(Relayed), [(id(1), id(2))]);
        assert_eq!(pairs(Blocked), [(id(1), id(4))]);
        assert_eq!(members.relays_between(id(1), id(2)), [id(3)]);
        assert_eq!(members.path(id(2), id(7)), None);
    }
}
