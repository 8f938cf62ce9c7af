//! Switches that no node controls, or only one.

use std::time::Duration;

use fipple_base::message;
use fipple_base::message::Message;
use fipple_cluster::{SwitchFact, SwitchTrouble};
use fipple_pbx::catalog::{Control, Listed, Switches};
use fipple_protocol::peer::{Request, Response};
use fipple_protocol::{Fence, NodeId};
use futures_util::future::join_all;

use super::{Notice, Notices};

/// How long an edge may take to show that it controls a switch: a round trip on a slow uplink.
const EDGE_TIMEOUT: Duration = Duration::from_secs(3);

impl Notices {
    /// The edges' claims that are ignored because of their zone, although the edge is attached.
    pub(super) async fn misplaced<'a>(&self, switches: &'a Switches) -> Vec<&'a Listed> {
        let confirm = async |claim: &'a Listed| self.core_uuid_at_edge(claim).await.map(|_| claim);
        let asked: Vec<_> = switches.disputed.iter().map(confirm).collect();
        join_all(asked).await.into_iter().flatten().collect()
    }

    /// Asks the switch behind an edge's claim who it is. None unless the edge is attached to it.
    pub(super) async fn core_uuid_at_edge(&self, claim: &Listed) -> Option<String> {
        let command = "global_getvar core_uuid".to_owned();
        let request = Request::SwitchApi { switch: claim.name.clone(), command };
        match self.cluster.request(claim.edge?, request, EDGE_TIMEOUT).await {
            Response::Text(core_uuid) => Some(core_uuid),
            _ => None,
        }
    }
}

/// `could_be_covered` says whether a living member is able to stand by for a node.
pub(super) fn finding(
    control: &Control<'_>,
    could_be_covered: impl Fn(NodeId) -> bool,
    misplaced: &[&Listed],
) -> Option<Notice> {
    let name = &control.switch.name;
    let Some((_, attached)) = control.attached() else {
        let is_it = |claim: &&&Listed| claim.name == *name && control.switch.home().is_none();
        return Some(match misplaced.iter().find(is_it) {
            Some(claim) => wrong_zone(control.switch, &claim.zone),
            None => down(control).critical(),
        });
    };
    if attached.fence.is_some_and(|fence| fence != Fence::Strict) {
        return Some(Notice::new(
            format!("switch_scripts/{name}"),
            message!("Switch {0} lacks fipple's scripts", name),
            "Callflows do not run there. If a node dies, a command can run twice.",
            "Load mod_lua, and run `fipple switch install` on its machine.",
        ));
    }
    let home = control.switch.home()?;
    let is_alone = control.connected().all(|(member, _)| member.id == home);
    (is_alone && could_be_covered(home)).then(|| without_standby(name))
}

fn wrong_zone(Listed { name, zone, .. }: &Listed, of_edge: &str) -> Notice {
    Notice::new(
        format!("switch_zone/{name}"),
        message!(
            "Switch {0} is configured for zone {1}, but its edge is in zone {2}",
            name,
            zone,
            of_edge
        ),
        "Calls work there, but the other nodes see neither its calls nor its phones.",
        message!(
            "Add `zone = \"{0}\"` to its [[switch]] on each full member, and restart them.",
            of_edge
        ),
    )
}

fn down(control: &Control<'_>) -> Notice {
    let name = &control.switch.name;
    let key = format!("switch_down/{name}");
    if control.is_machine_down() {
        return Notice::new(
            key,
            message!("Machine {0} is down or cut off, with its node and its switch", name),
            "If it is down, its phones work only through a backup server. If it is cut off, local \
             calls continue there. Until it is back, other switches serve the conferences, queues \
             and parking lots whose home it is.",
            message!(
                "Check its power and network, and run `fipple up` there. If it is gone for good: \
                 `fipple members remove {0}`.",
                name
            ),
        );
    }
    let cause = match control.trouble() {
        Some(SwitchTrouble::ShutDown) => "it was shut down",
        Some(SwitchTrouble::Crashed) => "it has crashed",
        Some(SwitchTrouble::Silent) => "its Event Socket or its machine does not answer",
        Some(SwitchTrouble::Refused) => "it refuses the password or the address of the nodes",
        Some(SwitchTrouble::NotRunning) => "FreeSWITCH does not run there",
        Some(SwitchTrouble::Unusable) => "something is missing on it",
        None => "no living node reaches it",
    };
    let mut remedy = message!("`fipple switch check {0}` says what to fix.", name);
    let is_silent = |it: &&SwitchFact| {
        it.trouble == Some(SwitchTrouble::Silent) && it.address != SwitchFact::THROUGH_KEEPER
    };
    if let Some(fact) = control.links.iter().map(|(_, fact)| *fact).find(is_silent) {
        remedy = message!("Allow TCP to its Event Socket at {0}. {1}", fact.address, remedy);
    }
    Notice::new(
        key,
        message!("No node controls switch {0}: {1}", name, Message::from(cause)),
        "New calls there fail, or go to its fallback.",
        remedy,
    )
}

fn without_standby(name: &str) -> Notice {
    Notice::new(
        format!("switch_standby/{name}"),
        message!("Switch {0} has no standby node", name),
        "Nothing, until its node stops. Then new calls fail, except emergency calls.",
        "Run `fipple up` on its machine, and open the other members' UDP port to it.",
    )
}

#[cfg(test)]
mod tests {
    use fipple_cluster::Member;
    use fipple_cluster::MemberState::{Alive, Down};
    use fipple_cluster::SwitchLink::{Attached, Standby, Unreachable};
    use fipple_pbx::catalog::Origin::{self, Configured, Managed};
    use fipple_pbx::catalog::examples::{id, listed, member, members};
    use fipple_rest::operator::Severity;

    use super::*;

    fn notice(origin: Origin, all: &[&Member], misplaced: &[&Listed]) -> Notice {
        let switches = Switches::of(vec![listed("a", origin)]);
        let members = members(all.iter().copied().cloned());
        finding(&switches.controls(&members, id(2))[0], |_| members.is_alive(id(2)), misplaced)
            .unwrap_or_default()
    }

    #[test]
    fn a_switch_is_judged_by_what_living_nodes_say() {
        let dead = member(1, Down, &[("a", "", Attached)]);
        let title = |other: &Member| notice(Configured, &[&dead, other], &[]).shown.title;
        assert_eq!(
            title(&member(2, Alive, &[("a", "", Unreachable)])),
            "No node controls switch a: FreeSWITCH does not run there"
        );
        let mut other = member(2, Alive, &[("a", "", Attached)]);
        assert_eq!(title(&other), "");
        other.switches[0].fence = Some(Fence::Snippet);
        assert_eq!(title(&other), "Switch a lacks fipple's scripts");
    }

    #[test]
    fn a_machine_that_was_not_heard_since_the_start_is_down() {
        let found = notice(Managed(id(1)), &[&member(2, Alive, &[])], &[]);
        assert!(found.title.starts_with("Machine a is down"), "{found:?}");
        assert_eq!(found.severity, Severity::Critical);
    }

    #[test]
    fn a_standby_is_missed_only_if_a_member_could_be_one() {
        let home = member(1, Alive, &[("a", "", Attached)]);
        let key = |other| notice(Managed(id(1)), &[&home, &other], &[]).shown.key;
        assert_eq!(key(member(2, Alive, &[("a", "keeper", Unreachable)])), "switch_standby/a");
        assert_eq!(key(member(2, Alive, &[("a", "keeper", Standby)])), "");
        assert_eq!(key(member(2, Down, &[])), "");
    }

    #[test]
    fn a_switch_that_works_in_another_zone_is_not_critical() {
        let claim = Listed { zone: "east".into(), edge: Some(id(1)), ..listed("a", Configured) };
        let found = notice(Configured, &[&member(2, Alive, &[("a", "", Unreachable)])], &[&claim]);
        assert_eq!((found.key.as_str(), found.severity), ("switch_zone/a", Severity::Warning));
        assert!(found.remedy.contains("zone = \"east\""), "{found:?}");
    }
}
