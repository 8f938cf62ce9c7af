//! Sites that have gone silent as a whole. Their machines' own notices are then only symptoms.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::message;
use fipple_cluster::{DEFAULT_ZONE, Member, MemberState, Members, Role};
use fipple_pbx::accounts::reviews::Named;
use fipple_pbx::catalog::{Control, Listed, Switches};
use fipple_protocol::NodeId;

use super::{Notice, Notices, causes};

pub(super) const WHILE_CUT_OFF: &str = "Local calls and voicemail work, but other sites may be \
    unreachable. Outside and emergency calls fail, unless the site still reaches a trunk. \
    Changes, messages and CDRs are merged when the link is back.";

/// A node, as far as its place matters.
pub(super) struct Resident<'a> {
    pub(super) id: NodeId,
    pub(super) name: &'a str,
    pub(super) zone: &'a str,
    pub(super) role: Role,
    pub(super) is_up: bool,
}

impl<'a> Resident<'a> {
    pub(super) fn of(member: &'a Member) -> Self {
        let Member { id, name, zone, role, state, .. } = member;
        Self { id: *id, name, zone, role: *role, is_up: *state != MemberState::Down }
    }

    /// Its zone. An edge is a site of its own if nobody gave it one.
    fn site(&self) -> &'a str {
        if self.role == Role::Edge && self.zone == DEFAULT_ZONE { self.name } else { self.zone }
    }
}

/// What is known about the cluster's sites.
pub(super) struct Sites<'a> {
    pub(super) nodes: Vec<Resident<'a>>,
    pub(super) switches: &'a Switches,
    pub(super) controls: &'a [Control<'a>],
}

/// A notice about a machine that does not answer, with the machine's name.
type Loss<'a> = (&'a str, &'a Notice);

impl<'a> Sites<'a> {
    /// The outages of whole sites that are behind these notices about nodes and switches.
    pub(super) fn findings(&self, notices: &'a [Notice]) -> Vec<Notice> {
        let live = self.live();
        let mut lost = BTreeMap::<_, Vec<Loss<'_>>>::new();
        for notice in notices {
            // Without a node there, nothing tells a silent site from switches that refuse us.
            if let Some((site, name)) = self.locate(notice)
                && !live.contains(site)
                && self.nodes.iter().any(|node| node.site() == site)
            {
                lost.entry(site).or_default().push((name, notice));
            }
        }
        let mut found = Vec::new();
        for (site, losses) in lost.iter().filter(|(_, losses)| losses.len() > 1) {
            found.push(self.covering(down(site, losses), losses));
        }
        if let [own] = Vec::from_iter(live)[..]
            && lost.len() > 1
        {
            let losses: Vec<_> = lost.into_values().flatten().collect();
            found.push(self.covering(isolated(own, &losses), &losses));
        }
        found
    }

    /// The sites where a node or a switch answers.
    fn live(&self) -> BTreeSet<&'a str> {
        let nodes = self.nodes.iter().filter(|node| node.is_up).map(Resident::site);
        let reached = self.controls.iter().filter(|control| control.connected().next().is_some());
        nodes.chain(reached.map(|control| self.site_of(control.switch))).collect()
    }

    fn node(&self, id: NodeId) -> Option<&Resident<'a>> {
        self.nodes.iter().find(|node| node.id == id)
    }

    fn site_of(&self, switch: &'a Listed) -> &'a str {
        switch.edge.and_then(|edge| self.node(edge)).map_or(switch.zone.as_str(), Resident::site)
    }

    /// The site and the name of what a notice reports as down.
    fn locate(&self, notice: &Notice) -> Option<(&'a str, &'a str)> {
        match notice.key.split_once('/')? {
            ("switch_down", name) => {
                self.switches.get(name).map(|switch| (self.site_of(switch), &*switch.name))
            }
            ("node_down", id) => self.node(id.parse().ok()?).map(|node| (node.site(), node.name)),
            _ => None,
        }
    }

    /// Gives a site's notice the places of those that it replaces, and their highest severity.
    fn covering(&self, notice: Notice, losses: &[Loss<'_>]) -> Notice {
        let parts = losses.iter().map(|(_, part)| *part);
        let mut notice =
            notice.on(parts.clone().flat_map(|part| causes::places(part, self.switches)));
        notice.shown.severity = parts.map(|part| part.severity).min().unwrap_or_default();
        notice
    }
}

impl Notices {
    /// Whether this node tells people of what every node of a site finds while it is cut off.
    pub(super) fn speaks_for_site(&self) -> bool {
        is_first_of_site(&self.cluster.members().borrow(), self.cluster.local())
    }
}

fn is_first_of_site(members: &Members, local: NodeId) -> bool {
    let Some(own) = members.all.get(&local).map(Resident::of) else { return true };
    let mut earlier = members.all.values().map(Resident::of).filter(|node| node.id < local);
    !earlier.any(|node| node.is_up && node.role == own.role && node.site() == own.site())
}

fn names(losses: &[Loss<'_>]) -> Named {
    let mut named = Named::default();
    for name in losses.iter().map(|(name, _)| *name).collect::<BTreeSet<_>>() {
        named.add(|| name.to_owned());
    }
    named
}

fn down(site: &str, losses: &[Loss<'_>]) -> Notice {
    Notice::new(
        format!("site_down/{site}"),
        message!("Site {0} is down or cut off: no answer from {1}", site, names(losses).message()),
        "Other sites cannot call its phones. If only its link is down, local calls continue there.",
        "Check the site's power and internet connection, and that its firewall passes the nodes' \
         UDP port (7400 by default).",
    )
}

fn isolated(site: &str, losses: &[Loss<'_>]) -> Notice {
    Notice::new(
        format!("site_isolated/{site}"),
        message!(
            "Site {0} reaches no other site: no answer from {1}",
            site,
            names(losses).message()
        ),
        WHILE_CUT_OFF,
        "Check the site's internet connection, and that its firewall passes the nodes' UDP port \
         (7400 by default). If both are fine, check the other sites.",
    )
}

#[cfg(test)]
mod tests {
    use fipple_cluster::MemberState::{Alive, Down};
    use fipple_cluster::SwitchLink::Attached;
    use fipple_pbx::catalog::Origin::{Configured, Managed};
    use fipple_pbx::catalog::examples::{id, listed, member, members};
    use fipple_rest::operator::Severity::{self, Critical, Warning};

    use super::*;

    fn node(number: u8, zone: &str, state: MemberState) -> Member {
        Member { zone: zone.into(), ..member(number, state, &[]) }
    }

    fn edge(number: u8, zone: &str, state: MemberState) -> Member {
        Member { role: Role::Edge, ..node(number, zone, state) }
    }

    fn switch(name: &str, zone: &str, home: Option<u8>) -> Listed {
        let origin = home.map_or(Configured, |home| Managed(id(home)));
        Listed { zone: zone.into(), ..listed(name, origin) }
    }

    fn node_down(number: u8) -> Notice {
        Notice::new(format!("node_down/{}", id(number)), "", "", "")
    }

    fn switch_down(name: &str) -> Notice {
        Notice::new(format!("switch_down/{name}"), "", "", "").critical()
    }

    /// What the operator reads on node 1.
    fn shown(nodes: &[Member], switches: &[Listed], parts: &[Notice]) -> Vec<(String, Severity)> {
        let (members, switches) = (members(nodes.to_vec()), Switches::of(switches.to_vec()));
        let controls = switches.controls(&members, id(1));
        let nodes = members.all.values().map(Resident::of).collect();
        let mut all = Sites { nodes, switches: &switches, controls: &controls }.findings(parts);
        all.extend_from_slice(parts);
        causes::drop_symptoms(&mut all, &switches);
        all.into_iter().map(|notice| (notice.shown.key, notice.shown.severity)).collect()
    }

    #[test]
    fn a_site_with_several_machines_has_one_notice() {
        let nodes = [node(1, "hq", Alive), node(2, "east", Down), node(3, "east", Down)];
        let found =
            shown(&nodes, &[switch("a", "east", Some(2))], &[switch_down("a"), node_down(3)]);
        assert_eq!(found, [("site_down/east".into(), Critical)]);
        let found = shown(&nodes, &[], &[node_down(2), node_down(3)]);
        assert_eq!(found, [("site_down/east".into(), Warning)]);
    }

    #[test]
    fn a_node_and_its_self_managed_switch_have_one_notice() {
        let nodes = [node(1, "hq", Alive), edge(2, "east", Down)];
        let found = shown(&nodes, &[switch("a", "east", None)], &[switch_down("a"), node_down(2)]);
        assert_eq!(found, [("site_down/east".into(), Critical)]);
    }

    #[test]
    fn a_site_is_not_down_while_a_node_or_a_switch_answers_there() {
        let mut nodes = [node(1, "hq", Alive), node(2, "west", Down), node(3, "west", Down)];
        let (switches, parts) = ([switch("a", "west", None)], [node_down(2), node_down(3)]);
        nodes[0].switches = member(1, Alive, &[("a", "", Attached)]).switches;
        assert_eq!(shown(&nodes, &switches, &parts).len(), 2);
        nodes[0] = node(1, "west", Alive);
        assert_eq!(shown(&nodes, &[], &parts).len(), 2);
    }

    #[test]
    fn a_site_that_reaches_no_other_blames_its_own_link() {
        let mut nodes = vec![node(1, "hq", Alive), node(2, "east", Down), node(3, "east", Down)];
        nodes.push(edge(4, "shop", Down));
        let switches = [switch("shop", "shop", Some(4))];
        let parts = [node_down(2), node_down(3), switch_down("shop")];
        assert_eq!(shown(&nodes, &switches, &parts), [("site_isolated/hq".into(), Critical)]);
        nodes.push(node(5, "cloud", Alive));
        let apart = [("site_down/east".into(), Warning), ("switch_down/shop".into(), Critical)];
        assert_eq!(shown(&nodes, &switches, &parts), apart);
    }

    #[test]
    fn edges_without_a_zone_are_sites_of_their_own() {
        let mut nodes = vec![node(1, "hq", Alive), node(2, "cloud", Alive)];
        nodes.extend([3, 4].map(|number| edge(number, DEFAULT_ZONE, Down)));
        assert_eq!(shown(&nodes, &[], &[node_down(3), node_down(4)]).len(), 2);
    }

    #[test]
    fn the_first_living_edge_speaks_for_its_site() {
        let shop = [edge(2, "shop", Down), edge(3, "shop", Alive), edge(4, "shop", Alive)];
        let all = members(shop.into_iter().chain([edge(1, "mill", Alive)]));
        assert_eq!([1, 3, 4].map(|node| is_first_of_site(&all, id(node))), [true, true, false]);
    }
}
