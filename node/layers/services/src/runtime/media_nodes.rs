//! Tells each attached switch which nodes carry sound. The switch remembers them when all nodes
//! that control its calls are dead.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_cluster::{Cluster, Member, MemberState, Members, Role};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::{Inert, inert};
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

/// The living nodes that carry sound for a switch: those in its zone, and the others. An edge gets
/// only the callers of its own switches.
pub fn media_nodes_for(members: &Members, switch: &str) -> [Vec<SocketAddr>; 2] {
    nodes_in_state(members, switch, MemberState::Alive)
}

/// The value for [`PLACE`]. Nodes that are down come last, because the switch may still reach them.
/// They follow a space, at which older scripts stop reading.
fn list_for(members: &Members, switch: &str) -> Inert {
    let join = |nodes: &[SocketAddr]| Inert::join(nodes.iter().map(|it| inert!("{},", it)), "");
    let [near, far] = media_nodes_for(members, switch);
    let mut down = nodes_in_state(members, switch, MemberState::Down).concat();
    down.retain(|address| !near.contains(address) && !far.contains(address));
    let living = inert!("{};{}", join(&near), join(&far));
    if down.is_empty() { living } else { inert!("{} {}", living, join(&down)) }
}

fn nodes_in_state(members: &Members, switch: &str, state: MemberState) -> [Vec<SocketAddr>; 2] {
    let own = |member: &Member| member.switches.iter().any(|fact| fact.name == switch);
    let facts = members.all.values().flat_map(|member| &member.switches);
    let zone = { facts }.find(|fact| fact.name == switch).map(|fact| &fact.zone);
    let has_full_member =
        members.all.values().any(|one| one.role == Role::Full && one.has_switch(switch));
    let mut lists = [Vec::new(), Vec::new()];
    for member in members.all.values().filter(|member| member.state == state) {
        // An edge names its switches itself.
        if member.role == Role::Full || own(member) && !has_full_member {
            // A switch finds the default only if a node runs on its own machine.
            let is_far = zone != Some(&member.zone) || member.stream_address == Some(BESIDE_SWITCH);
            let list = &mut lists[usize::from(is_far)];
            list.extend(member.stream_address.filter(|address| !list.contains(address)));
        }
    }
    lists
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
        // An empty list is only written over another one. Most clusters never have a stream.
        let (mut members, mut told, mut due) =
            (cluster.members(), Inert::from(";"), Instant::now());
        loop {
            let list = list_for(&members.borrow_and_update(), switch);
            if Instant::now() >= due || list != told {
                let is_news = list != ";" || list != told;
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
    use fipple_protocol::NodeId;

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
        assert_eq!(list_for(&members, "fs1"), "192.0.2.1:1,;192.0.2.1:2, 192.0.2.1:3,");
    }
}
