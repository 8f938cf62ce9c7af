//! Different switches with one name, as when two sites copy the same sample configuration, or two
//! machines join on both sides of a partition.

use std::collections::BTreeMap;

use fipple_base::message;
use fipple_base::message::Message;
use fipple_cluster::{Member, MemberState, Role, SwitchFact};
use fipple_pbx::catalog::{Control, Listed};
use futures_util::future::join_all;

use super::{Notice, Notices};

/// A member, and the FreeSWITCH process that it reaches: see [`SwitchFact::run`].
type Sighting<'a> = (&'a Member, u64);

impl Notices {
    pub(super) async fn about_namesakes(&self) -> Vec<Notice> {
        let catalog = self.catalog.now();
        let members = self.cluster.members().borrow().clone();
        // The members' facts lack an edge's switch whose name belongs to another zone.
        let ask = async |claim: &Listed| {
            let edge = members.all.get(&claim.edge?)?;
            if edge.state == MemberState::Down {
                return None;
            }
            let core_uuid = self.core_uuid_at_edge(claim).await?;
            Some((claim.name.clone(), edge.id, SwitchFact::run_of(&core_uuid)))
        };
        let asked: Vec<_> = catalog.disputed.iter().map(ask).collect();
        let at_edges: Vec<_> = join_all(asked).await.into_iter().flatten().collect();
        let mut found: Vec<_> = catalog.namesakes.iter().filter_map(managed).collect();
        for control in catalog.controls(&members, self.cluster.local()) {
            let name = &control.switch.name;
            if catalog.namesakes.iter().any(|namesake| namesake.name == *name) {
                continue;
            }
            let hidden = at_edges.iter().filter(|(claimed, ..)| claimed == name);
            let hidden = hidden.filter_map(|(_, edge, run)| Some((members.all.get(edge)?, *run)));
            found.extend(self_managed(&control, hidden.collect()));
        }
        found
    }
}

fn namesake(key: String, name: &str, remedy: Message) -> Notice {
    let title = message!("Two switches are named {0}", name);
    Notice::new(key, title, "Calls and commands can go to the wrong one.", remedy).critical()
}

fn managed(switch: &Listed) -> Option<Notice> {
    let (name, home) = (&switch.name, switch.home()?);
    let address = switch.sip.phones.filter(|sip| !sip.ip().is_loopback());
    let machine = address.map_or(home.to_string(), |sip| sip.ip().to_string());
    let remedy = message!(
        "On {0}, run `fipple switch remove {1}`, and then `fipple up` with another --name.",
        machine,
        name
    );
    Some(namesake(format!("switch_namesake/{home}"), name, remedy))
}

/// One notice for each further switch that members reach under this name. Addresses cannot tell:
/// one switch can have several, and every site has its own 127.0.0.1.
fn self_managed<'a>(control: &Control<'a>, mut sightings: Vec<Sighting<'a>>) -> Vec<Notice> {
    let switch = control.switch;
    // A pair's standby machine runs a FreeSWITCH of its own.
    let direct = control
        .connected()
        .filter(|(member, fact)| !fact.is_through_keeper() && switch.standby() != Some(member.id));
    sightings.extend(direct.filter_map(|(member, fact)| Some((member, fact.run?))));
    // The first one keeps the name. A managed switch cannot change its own.
    sightings.sort_by_key(|(member, _)| {
        let is_elsewhere = member.zone != switch.zone;
        (switch.home() != Some(member.id), member.role == Role::Edge, is_elsewhere, member.id)
    });
    let Some(&(first, first_run)) = sightings.first() else { return Vec::new() };
    let mut others = BTreeMap::new();
    for (member, run) in sightings.into_iter().filter(|(_, run)| *run != first_run) {
        others.entry(run).or_insert(member);
    }
    let notice = |other: &Member| {
        let remedy = message!(
            "Node {0} reaches a different switch under that name than node {1}. Rename it in the \
             [[switch]] or --switch of each node that reaches it, and restart them. Then run \
             `fipple switch install` on its machine again.",
            other.name,
            first.name
        );
        namesake(format!("switch_namesake/{}/{}", switch.name, other.id), &switch.name, remedy)
    };
    others.into_values().map(notice).collect()
}

#[cfg(test)]
mod tests {
    use fipple_cluster::MemberState::{Alive, Down};
    use fipple_cluster::SwitchLink::{self, Attached, Standby, Unreachable};
    use fipple_pbx::catalog::Origin::{self, Configured, Managed};
    use fipple_pbx::catalog::Switches;
    use fipple_pbx::catalog::examples::{id, listed, member, members};

    use super::*;

    /// The nodes that are told to rename their switch. Each link has the run that it reaches.
    fn blamed(origin: Origin, links: &[(MemberState, SwitchLink, u64)]) -> Vec<String> {
        let members = members(links.iter().zip(1..).map(|(&(state, link, run), number)| {
            let mut member = member(number, state, &[("a", "127.0.0.1:8021", link)]);
            member.switches[0].run = Some(run);
            member
        }));
        let switches = Switches::of(vec![listed("a", origin)]);
        let found = self_managed(&switches.controls(&members, id(1))[0], Vec::new());
        found.iter().map(|notice| notice.remedy.split(' ').nth(1).unwrap().to_owned()).collect()
    }

    #[test]
    fn each_further_switch_has_one_notice() {
        let links = [(Attached, 1), (Attached, 2), (Standby, 2), (Attached, 3)];
        let links = links.map(|(link, run)| (Alive, link, run));
        assert_eq!(blamed(Configured, &links), ["n2", "n4"]);
        assert_eq!(blamed(Managed(id(4)), &links), ["n1", "n2"]);
    }

    #[test]
    fn an_earlier_run_is_no_other_switch() {
        let links = [
            (Alive, Attached, 2),
            (Alive, Standby, 2),
            (Down, Attached, 1),
            (Alive, Unreachable, 1),
        ];
        assert_eq!(blamed(Configured, &links), [""; 0]);
    }
}
