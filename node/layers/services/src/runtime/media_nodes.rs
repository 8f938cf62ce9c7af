//! Tells each attached switch which nodes carry sound. The switch remembers them when all nodes
//! that control its calls are dead.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_cluster::{Cluster, Member, MemberState, Members, Role};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::{Inert, NodeId, inert};
use tokio::time::{Instant, sleep, timeout_at};

use super::feature::{self, Inboxes, Startup};

/// Where `fipple_stream.lua` looks.
const PLACE: &str = "fipple_audio/nodes";

/// Where a node carries the streams of its managed switch, unless `streams` says otherwise.
pub const BESIDE_SWITCH: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 7402);

/// How often the list is written again. Reloading mod_hash makes the switch forget it.
const REPEAT: Duration = Duration::from_secs(60);

/// The pause after a failed update of the switch.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// How long a node that is down stays the switch's last resort. Trying it delays a stream, and its
/// address may have gone to another machine.
const LAST_RESORT_FOR: Duration = Duration::from_secs(3600);

/// The living nodes that carry sound for a switch: those in its zone, and the others.
pub fn media_nodes_for(members: &Members, switch: &str) -> [Vec<SocketAddr>; 2] {
    let facts = members.all.values().flat_map(|member| &member.switches);
    let zone = { facts }.find(|fact| fact.name == switch).map(|fact| &fact.zone);
    let mut lists = [Vec::new(), Vec::new()];
    for (member, address) in carriers(members, switch) {
        // A switch finds the default only if a node runs on its own machine.
        let is_far = zone != Some(&member.zone) || address == BESIDE_SWITCH;
        let list = &mut lists[usize::from(is_far)];
        if member.state == MemberState::Alive && !list.contains(&address) {
            list.push(address);
        }
    }
    lists
}

/// The members that may carry sound for a switch, in any state. An edge gets only the callers of
/// its own switches.
fn carriers<'a>(
    members: &'a Members,
    switch: &'a str,
) -> impl Iterator<Item = (&'a Member, SocketAddr)> {
    let has_full_member =
        members.all.values().any(|one| one.role == Role::Full && one.has_switch(switch));
    members.all.values().filter_map(move |member| {
        // An edge names its switches itself.
        let is_own = member.switches.iter().any(|fact| fact.name == switch) && !has_full_member;
        Some((member, member.stream_address.filter(|_| member.role == Role::Full || is_own)?))
    })
}

/// The nodes that carry sound or recently did, and when each was last up. The switch may still
/// reach one that this node cannot.
#[derive(Default)]
struct Roster(BTreeMap<NodeId, (SocketAddr, Instant)>);

impl Roster {
    /// Takes over what the switch was told before. A node that restarts during a partition has not
    /// heard of the other side.
    fn inherit(&mut self, list: &str, now: Instant) {
        let (_living, roster) = list.trim().split_once(' ').unwrap_or_default();
        for (node, address) in roster.split(',').filter_map(|entry| entry.split_once('@')) {
            if let (Ok(node), Ok(address)) = (node.parse(), address.parse()) {
                self.0.entry(node).or_insert((address, now));
            }
        }
    }

    fn update(&mut self, members: &Members, switch: &str, now: Instant) {
        let earlier = self.0.extract_if(.., |node, _| members.all.contains_key(node));
        let earlier: BTreeMap<_, _> = earlier.collect();
        for (member, address) in carriers(members, switch) {
            let last_up = match member.state {
                MemberState::Alive => now,
                MemberState::Down => earlier.get(&member.id).map_or(now, |(_, at)| *at),
                MemberState::Leaving => continue,
            };
            self.0.insert(member.id, (address, last_up));
        }
    }

    /// The value for [`PLACE`]. The roster follows a space, at which older scripts stop reading.
    fn list(
        &mut self,
        members: &Members,
        is_enrolled: impl Fn(NodeId) -> bool,
        switch: &str,
        now: Instant,
    ) -> Inert {
        self.update(members, switch, now);
        self.0.retain(|node, _| is_enrolled(*node));
        let join =
            |nodes: Vec<SocketAddr>| Inert::join(nodes.iter().map(|it| inert!("{},", it)), "");
        let [near, far] = media_nodes_for(members, switch).map(join);
        let recent = self.0.iter().filter(|(_, (_, at))| now - *at < LAST_RESORT_FOR);
        let recent = Inert::join(recent.map(|(node, (at, _))| inert!("{}@{},", node, at)), "");
        if recent.is_empty() {
            inert!("{};{}", near, far)
        } else {
            inert!("{};{} {}", near, far, recent)
        }
    }
}

/// Its name in 0.3.0, which stays a public path.
#[doc(hidden)]
pub use media_nodes_for as carriers_of;

/// The service. Cloning is cheap.
#[derive(Clone, Default)]
pub(crate) struct SoundNodes(Arc<OnceLock<Cluster>>);

#[async_trait]
impl SwitchService for SoundNodes {
    async fn serve(&self, switch: &str, api: SwitchApi) {
        let Some(cluster) = self.0.get() else { return std::future::pending().await };
        let mut members = cluster.members();
        let registry = cluster.registry();
        let mut roster = Roster::default();
        let mut has_inherited = false;
        // An empty list is only written over another one. Most clusters never have a stream.
        let mut told = Inert::from(";");
        let mut due = Instant::now();
        loop {
            let is_enrolled = |node| registry.borrow().member(node).is_some();
            let current = members.borrow_and_update().clone();
            let list = roster.list(&current, is_enrolled, switch, Instant::now());
            let is_news = list != ";" || list != told;
            if is_news && !has_inherited {
                match api.run(inert!("hash select/{}", PLACE)).await {
                    Ok(earlier) => {
                        roster.inherit(&earlier, Instant::now());
                        has_inherited = true;
                    }
                    Err(_) => sleep(RETRY_PAUSE).await,
                }
                continue;
            }
            if Instant::now() >= due || list != told {
                if is_news && api.run(inert!("hash insert/{}/{}", PLACE, list)).await.is_err() {
                    sleep(RETRY_PAUSE).await;
                    continue;
                }
                (told, due) = (list, Instant::now() + REPEAT);
            }
            if let Ok(Err(_stopped)) = timeout_at(due, members.changed()).await {
                return std::future::pending().await;
            }
        }
    }
}

impl feature::Feature for SoundNodes {
    fn listen(&self, inboxes: &mut Inboxes) {
        inboxes.pbx.calls.add_service(Arc::new(self.clone()));
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        self.0.get_or_init(|| node.tasks.cluster.clone());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use fipple_cluster::{SwitchFact, SwitchLink};

    use super::*;

    #[test]
    fn near_nodes_come_first_and_a_foreign_edge_gets_no_caller() {
        let member = |port: u8, zone: &str, role, state, switch: &str| {
            let id = NodeId::from_bytes([port; 16]);
            let (name, zone) = (switch.to_owned(), zone.to_owned());
            let switch = SwitchFact {
                name,
                zone: zone.clone(),
                address: String::new(),
                link: SwitchLink::Attached,
                fence: None,
                trouble: None,
                run: None,
                restarted_at_ms: None,
                health: None,
                is_held_apart: None,
            };
            let stream_address = Some(SocketAddr::from(([192, 0, 2, 1], port.into())));
            let switches = vec![switch];
            (id, Member { zone, role, state, switches, stream_address, ..Member::example(id) })
        };
        let all = [
            member(1, "west", Role::Full, MemberState::Alive, "fs1"),
            member(2, "east", Role::Full, MemberState::Alive, "fs2"),
            member(3, "west", Role::Full, MemberState::Down, "fs1"),
            member(4, "shop", Role::Edge, MemberState::Alive, "fs3"),
            member(5, "west", Role::Edge, MemberState::Alive, "fs1"),
        ];
        let members = Members { all: all.into() };
        let ports = |switch| -> [Vec<u16>; 2] {
            media_nodes_for(&members, switch).map(|all| all.iter().map(SocketAddr::port).collect())
        };
        assert_eq!(ports("fs1"), [vec![1], vec![2]]);
        assert_eq!(ports("fs3"), [vec![4], vec![1, 2]]);
    }

    fn id(number: u8) -> NodeId {
        NodeId::from_bytes([number; 16])
    }

    fn members(states: &[(u8, MemberState)]) -> Members {
        let member = |&(number, state): &(u8, MemberState)| {
            let stream_address = Some(SocketAddr::from(([192, 0, 2, number], 7402)));
            (id(number), Member { state, stream_address, ..Member::example(id(number)) })
        };
        Members { all: states.iter().map(member).collect() }
    }

    #[test]
    fn a_node_that_is_down_stays_the_last_resort_for_a_while() {
        let mut roster = Roster::default();
        let start = Instant::now();
        let split = members(&[(1, MemberState::Alive), (2, MemberState::Down)]);
        let alone = format!(";192.0.2.1:7402, {}@192.0.2.1:7402,", id(1));
        let both = format!("{alone}{}@192.0.2.2:7402,", id(2));
        assert_eq!(roster.list(&split, |_| true, "fs1", start), both.as_str());
        for later in [LAST_RESORT_FOR, LAST_RESORT_FOR + REPEAT] {
            assert_eq!(roster.list(&split, |_| true, "fs1", start + later), alone.as_str());
        }
    }

    #[test]
    fn a_restarted_node_keeps_those_it_has_not_heard_unless_they_are_excluded() {
        let now = Instant::now();
        let whole = members(&[(1, MemberState::Alive), (2, MemberState::Alive)]);
        let earlier = Roster::default().list(&whole, |_| true, "fs1", now).to_string();
        let mut roster = Roster::default();
        roster.inherit(&earlier, now);
        let alone = members(&[(1, MemberState::Alive)]);
        let mut has_second = |members: &Members, excluded| {
            let list = roster.list(members, |node| node != id(excluded), "fs1", now);
            list.to_string().contains("192.0.2.2")
        };
        assert!(has_second(&alone, 9));
        assert!(!has_second(&alone, 2));
        assert!(!has_second(&members(&[(2, MemberState::Leaving)]), 9));
    }
}
