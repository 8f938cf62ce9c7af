//! The connected groups that permanent faults leave behind. Each is judged by itself.

use crate::checkers::gate_holder;
use crate::engine::{Place, World};
use crate::scenario::Fault;

/// The excuse of a case that needs a machine which its group will never reach again.
pub(crate) const CUT_OFF: &str = "cut off for good";

/// Working nodes that reach each other, directly or through full members.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Group {
    pub(crate) nodes: Vec<usize>,
    pub(crate) full_members: Vec<usize>,
    /// The running switches that these nodes control.
    pub(crate) switches: Vec<usize>,
    /// Whether all its full members reach the clients' machine.
    pub(crate) reaches_clients: bool,
}

/// All groups at the end of a run. A node that stays down or cannot write is in none.
pub(crate) struct Groups {
    pub(crate) all: Vec<Group>,
    /// Whether all nodes are in one group.
    pub(crate) is_whole: bool,
}

impl Groups {
    /// `faults` are those that have not been repaired.
    pub(crate) fn of(world: &World, faults: &[Fault]) -> Self {
        let mut all = connect(world.node_count(), &world.full_members(), faults);
        for number in 0..world.switch_count() {
            let Some(switch) = world.switch(number) else { continue };
            let reaches = |node: &usize| {
                world.has_route(*node, number)
                    && is_linked(faults, Place::Node(*node), Place::Switch(number))
            };
            let holder = gate_holder(switch).and_then(|id| world.node_ids().get(&id).copied());
            let able = all.iter().flat_map(|group| &group.nodes).copied().filter(reaches);
            let Some(node) = able.min_by_key(|node| Some(*node) != holder) else { continue };
            let group = all.iter_mut().filter(|group| group.nodes.contains(&node));
            group.for_each(|group| group.switches.push(number));
        }
        let is_whole = all.first().is_some_and(|group| group.nodes.len() == world.node_count());
        Self { all, is_whole }
    }

    pub(crate) fn with(&self, machine: Place) -> Option<&Group> {
        self.all.iter().find(|group| match machine {
            Place::Node(node) => group.nodes.contains(&node),
            Place::Switch(switch) => group.switches.contains(&switch),
            Place::Client => false,
        })
    }

    /// Whether a machine's group has a full member, which can store what it produces.
    pub(crate) fn can_store(&self, machine: Place) -> bool {
        self.with(machine).is_some_and(|group| !group.full_members.is_empty())
    }

    /// Whether a node's group can send webhooks.
    pub(crate) fn can_announce(&self, node: usize) -> bool {
        self.with(Place::Node(node)).is_some_and(|group| group.reaches_clients)
    }
}

fn is_linked(faults: &[Fault], one: Place, other: Place) -> bool {
    !faults.iter().any(|fault| fault.disturbs(one, other))
}

fn connect(nodes: usize, full_members: &[usize], faults: &[Fault]) -> Vec<Group> {
    let works = |node: &usize| {
        !faults.iter().any(|fault| fault.stops(Place::Node(*node)) || fault.hampers_disk(*node))
    };
    let reaches = |node: usize, group: &Group| {
        group.full_members.iter().any(|it| is_linked(faults, Place::Node(node), Place::Node(*it)))
    };
    let mut groups: Vec<Group> = Vec::new();
    for node in full_members.iter().copied().filter(works) {
        let joined = groups.extract_if(.., |group| reaches(node, group));
        let mut members: Vec<_> = joined.flat_map(|group| group.nodes).chain([node]).collect();
        members.sort_unstable();
        let reaches_clients =
            members.iter().all(|it| is_linked(faults, Place::Node(*it), Place::Client));
        let full_members = members.clone();
        groups.push(Group { nodes: members, full_members, switches: Vec::new(), reaches_clients });
    }
    // Edges relay nothing, so they connect no groups.
    for edge in (0..nodes).filter(|node| !full_members.contains(node)).filter(works) {
        match groups.iter_mut().find(|group| reaches(edge, group)) {
            Some(group) => group.nodes.push(edge),
            None => groups.push(Group { nodes: vec![edge], ..Group::default() }),
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The groups of three full members and two edges.
    fn groups(faults: &[Fault]) -> Vec<Vec<usize>> {
        let mut all: Vec<_> =
            connect(5, &[0, 1, 2], faults).into_iter().map(|it| it.nodes).collect();
        all.sort();
        all
    }

    #[test]
    fn only_working_full_members_connect_nodes() {
        let nodes = |numbers: &[usize]| numbers.iter().copied().map(Place::Node).collect();
        let split = Fault::Split { some: nodes(&[0]), others: nodes(&[1]) };
        assert_eq!(groups(std::slice::from_ref(&split)), [[0, 1, 2, 3, 4]]);
        let death = Fault::Kill { place: Place::Node(2) };
        assert_eq!(groups(&[split, death]), [vec![0, 3, 4], vec![1]]);
        let site = Fault::Partition { away: nodes(&[1, 4]) };
        assert_eq!(groups(&[site]), [vec![0, 2, 3], vec![1, 4]]);
        let edges = Fault::Partition { away: nodes(&[3, 4]) };
        assert_eq!(groups(&[edges]), [vec![0, 1, 2], vec![3], vec![4]]);
    }
}
