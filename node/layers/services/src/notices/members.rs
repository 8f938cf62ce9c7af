//! What is wrong with the members of the cluster.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::message;
use fipple_cluster::{Member, MemberState, Members};
use fipple_pbx::catalog::Control;
use fipple_protocol::NodeId;

use super::sites::{Resident, Sites};
use super::{Notice, Notices, switches};

impl Notices {
    pub(super) async fn about_members_and_switches(&self) -> Vec<Notice> {
        let catalog = self.catalog.now();
        let misplaced = self.misplaced(&catalog).await;
        let members = self.cluster.members().borrow().clone();
        let registry = self.cluster.registry().borrow().clone();
        let controls = catalog.controls(&members, self.cluster.local());
        let enrolled = registry.members().map(|(id, enrolled)| (id, enrolled.name.as_str()));
        let advise = |notice, silent| self.advise(notice, silent, &members);
        let mut found = findings(enrolled, &members, &controls, advise);
        let could_be_covered = |home| {
            let mut others = members.all.keys().filter(|it| **it != home && members.is_alive(**it));
            others.any(|other| self.cluster.can_stand_by(*other, home))
        };
        found.extend(controls.iter().filter_map(|it| {
            let notice = switches::finding(it, could_be_covered, &misplaced)?;
            Some(match it.switch.home().filter(|_| it.is_machine_down()) {
                Some(home) => advise(notice, home),
                None => notice,
            })
        }));
        let mut nodes: Vec<_> = members.all.values().map(Resident::of).collect();
        for (id, enrolled) in registry.members().filter(|(id, _)| !members.all.contains_key(id)) {
            // Not heard since this node started, so its zone may be unknown.
            let zone = catalog.managed_by(id).map(|switch| &switch.zone).or(enrolled.zone.as_ref());
            let (name, role) = (&enrolled.name, enrolled.role);
            nodes.extend(zone.map(|zone| Resident { id, name, zone, role, is_up: false }));
        }
        let sites = Sites { nodes, switches: &catalog, controls: &controls }.findings(&found);
        found.extend(sites);
        found
    }
}

/// `enrolled` also has the members that this node has not heard from since it started.
fn findings<'a>(
    enrolled: impl Iterator<Item = (NodeId, &'a str)>,
    members: &Members,
    controls: &[Control<'_>],
    advise: impl Fn(Notice, NodeId) -> Notice,
) -> Vec<Notice> {
    // The notice about the switch covers the whole machine.
    let is_covered =
        |id| controls.iter().any(|it| it.switch.home() == Some(id) && it.is_machine_down());
    let down = |(id, name)| match members.all.get(&id) {
        _ if is_covered(id) => None,
        Some(member) => (member.state == MemberState::Down).then(|| node_down(id, &member.name)),
        None => Some(node_down(id, name)),
    };
    let mut found: Vec<_> =
        enrolled.filter_map(|(id, name)| Some(advise(down((id, name))?, id))).collect();
    found.extend(misspelled_zone(members));
    let is_old = |it: &&Member| members.is_alive(it.id) && !members.runs_callflows(it.id);
    found.extend(members.all.values().filter(is_old).map(without_callflows));
    found
}

fn without_callflows(Member { id, name, .. }: &Member) -> Notice {
    Notice::new(
        format!("node_outdated/{id}"),
        message!("Node {0} runs a release without callflows", name),
        "While it is attached to a switch, calls from phones there go to the fallback.",
        "Upgrade it before phones make calls.",
    )
}

/// `West` and `west` are two zones, which is rarely intended.
fn misspelled_zone(members: &Members) -> Option<Notice> {
    let of_switches = members.all.values().flat_map(|member| &member.switches).map(|it| &it.zone);
    let zones: BTreeSet<_> = members.all.values().map(|it| &it.zone).chain(of_switches).collect();
    let mut seen = BTreeMap::new();
    let (one, other) =
        zones.into_iter().find_map(|zone| Some((seen.insert(zone.to_lowercase(), zone)?, zone)))?;
    Some(Notice::new(
        "zone_spelling",
        message!("{0} and {1} are different zones", one, other),
        "An edge in one zone does not get the other zone's calls or accounts.",
        "If they are meant to be one zone, spell it the same way on all nodes.",
    ))
}

fn node_down(id: NodeId, name: &str) -> Notice {
    Notice::new(
        format!("node_down/{id}"),
        message!("Node {0} does not answer", name),
        "The other nodes have its calls, if they reach its switches. The cluster has less reserve.",
        message!(
            "Start it, or check its network. If it is gone: `fipple members remove {0}`.",
            name
        ),
    )
}

#[cfg(test)]
mod tests {
    use fipple_pbx::catalog::examples::{id, listed, member, members};
    use fipple_pbx::catalog::{Listed, Origin, Switches};

    use super::MemberState::{Alive, Down};
    use super::*;

    /// What the first of two members finds.
    fn titles(second: Option<Member>, switches: Vec<Listed>) -> Vec<String> {
        let members = members(second.into_iter().chain([member(1, Alive, &[])]));
        let (enrolled, switches) = ([(id(1), "n1"), (id(2), "n2")], Switches::of(switches));
        let controls = switches.controls(&members, id(1));
        let found = findings(enrolled.into_iter(), &members, &controls, |notice, _| notice);
        found.into_iter().map(|notice| notice.shown.title).collect()
    }

    #[test]
    fn a_member_without_callflows_is_noticed() {
        let old = Member { call_format: 1, ..member(2, Alive, &[]) };
        assert_eq!(titles(Some(old), vec![]), ["Node n2 runs a release without callflows"]);
    }

    #[test]
    fn zones_that_differ_only_in_case_are_noticed() {
        let other = Member { zone: "West".into(), ..member(2, Alive, &[]) };
        assert_eq!(titles(Some(other), vec![]), ["West and west are different zones"]);
    }

    #[test]
    fn a_silent_node_is_noticed_unless_its_whole_machine_is() {
        for second in [Some(member(2, Down, &[])), None] {
            assert_eq!(titles(second.clone(), vec![]), ["Node n2 does not answer"]);
            assert!(titles(second, vec![listed("n2", Origin::Managed(id(2)))]).is_empty());
        }
    }
}
