//! What is wrong with the members of the cluster and with their switches.

use std::collections::{BTreeMap, BTreeSet};

use fipple_protocol::Fence;

use super::Notice;
use crate::cluster::{Member, MemberState, Members, SwitchFact, SwitchLink, SwitchTrouble};

pub(super) fn findings(members: &Members) -> Vec<Notice> {
    let is_down = |member: &&Member| member.state == MemberState::Down;
    let mut found: Vec<_> = members.all.values().filter(is_down).map(node_down).collect();
    let mut switches: BTreeMap<&str, Vec<&SwitchFact>> = BTreeMap::new();
    for member in members.all.values() {
        for fact in &member.switches {
            // What a dead node said last about a switch is no longer true.
            switches.entry(&fact.name).or_default().extend((!is_down(&member)).then_some(fact));
        }
    }
    found.extend(switches.into_iter().filter_map(|(name, facts)| switch(name, &facts)));
    found.extend(misspelled_zone(members));
    let is_old = |it: &&Member| members.is_alive(it.id) && !members.runs_callflows(it.id);
    found.extend(members.all.values().filter(is_old).map(without_callflows));
    found
}

fn without_callflows(Member { id, name, .. }: &Member) -> Notice {
    Notice::new(
        format!("node_outdated/{id}"),
        format!("Node {name} runs a release without callflows"),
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
        format!("{one} and {other} are different zones"),
        "An edge in one zone does not get the other zone's calls or accounts.",
        "If they are meant to be one zone, spell it the same way on all nodes.",
    ))
}

fn node_down(Member { id, name, .. }: &Member) -> Notice {
    Notice::new(
        format!("node_down/{id}"),
        format!("Node {name} does not answer"),
        "The other nodes have its calls, if they reach its switches. The cluster has less reserve.",
        format!("Start it, or check its network. If it is gone: `fipple members remove {name}`."),
    )
}

fn switch(name: &str, facts: &[&SwitchFact]) -> Option<Notice> {
    let Some(attached) = facts.iter().find(|fact| fact.link == SwitchLink::Attached) else {
        let cause = match facts.iter().find_map(|fact| fact.trouble) {
            Some(SwitchTrouble::ShutDown) => "it was shut down",
            Some(SwitchTrouble::Crashed) => "it has crashed",
            Some(SwitchTrouble::Silent) => "its machine does not answer",
            Some(SwitchTrouble::Refused) => "it refuses the password or the address of the nodes",
            Some(SwitchTrouble::NotRunning) => "FreeSWITCH does not run there",
            Some(SwitchTrouble::Unusable) => "something is missing on it",
            None => "no living node reaches it",
        };
        let down = Notice::new(
            format!("switch_down/{name}"),
            format!("No node controls switch {name}: {cause}"),
            "New calls there fail, or go to its fallback.",
            format!("`fipple switch check {name}` says what to fix."),
        );
        return Some(down.critical());
    };
    attached.fence.filter(|fence| *fence != Fence::Strict).map(|_| {
        Notice::new(
            format!("switch_scripts/{name}"),
            format!("Switch {name} lacks fipple's scripts"),
            "Callflows do not run there. If a node dies, a command can run twice.",
            "Load mod_lua, and run `fipple switch install` on its machine.",
        )
    })
}

#[cfg(test)]
mod tests {
    use fipple_protocol::NodeId;

    use super::*;

    fn member(number: u8, state: MemberState, link: SwitchLink, fence: Fence) -> Member {
        let fact = SwitchFact {
            name: "fs1".into(),
            zone: "west".into(),
            address: String::new(),
            link,
            fence: Some(fence),
            trouble: (link == SwitchLink::Unreachable).then_some(SwitchTrouble::NotRunning),
            run: None,
            restarted_at_ms: None,
        };
        let example = Member::example(NodeId::from_bytes([number; 16]));
        Member {
            name: format!("n{number}"),
            state,
            call_format: 3,
            switches: vec![fact],
            ..example
        }
    }

    fn titles(all: [Member; 2]) -> Vec<String> {
        let members = Members { all: all.into_iter().map(|one| (one.id, one)).collect() };
        findings(&members).into_iter().map(|notice| notice.title).collect()
    }

    #[test]
    fn a_member_without_callflows_is_noticed() {
        let one = |number, link| member(number, MemberState::Alive, link, Fence::Strict);
        let old = Member { call_format: 1, ..one(2, SwitchLink::Standby) };
        assert_eq!(
            titles([one(1, SwitchLink::Attached), old]),
            ["Node n2 runs a release without callflows"]
        );
    }

    #[test]
    fn zones_that_differ_only_in_case_are_noticed() {
        let one = |number, link| member(number, MemberState::Alive, link, Fence::Strict);
        let other = Member { zone: "West".into(), ..one(2, SwitchLink::Standby) };
        assert_eq!(
            titles([one(1, SwitchLink::Attached), other]),
            ["West and west are different zones"]
        );
    }

    #[test]
    fn a_switch_is_judged_by_what_living_nodes_say() {
        use {MemberState::*, SwitchLink::*};
        let well =
            [member(1, Alive, Attached, Fence::Strict), member(2, Alive, Standby, Fence::None)];
        assert!(titles(well).is_empty());
        let dead = member(1, Down, Attached, Fence::Strict);
        assert_eq!(
            titles([dead.clone(), member(2, Alive, Unreachable, Fence::None)]),
            [
                "Node n1 does not answer",
                "No node controls switch fs1: FreeSWITCH does not run there"
            ]
        );
        let bare = titles([dead, member(2, Alive, Attached, Fence::Snippet)]);
        assert_eq!(bare[1], "Switch fs1 lacks fipple's scripts");
    }
}
