//! Two sites, each with an edge and a switch behind a router that lets nobody in, and three full
//! members elsewhere: in the simulator, so that nothing here depends on how fast this machine is.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple::config::Config;
use fipple::switch::{Fallback, SwitchConfig};
use fipple_emulator::{Config as SwitchSetup, InboundCall};
use fipple_simulation::{LinkQuality, Purpose, RestRequest, Trace, World, simulate};

/// How long anything may take, in simulated time.
const LIMIT: Duration = Duration::from_secs(60);

/// The nodes: three full members, and an edge for each of two switches.
const FULL: std::ops::Range<usize> = 0..3;
const EDGES: [usize; 2] = [3, 4];

fn two_sites() -> World {
    let mut world = World::new(1, LinkQuality::default(), Trace::default()).unwrap();
    for _ in FULL {
        world.add_node(Config::default()).unwrap();
    }
    for zone in ["north", "south"] {
        let name = format!("fs{}", world.add_switch(SwitchSetup::default()).unwrap() + 1);
        let address = format!("{name}:8021");
        let (password, fallback) = ("ClueCon".into(), Fallback::default());
        let switch =
            SwitchConfig { name, zone: zone.into(), address, password, fallback, fence: None };
        world
            .add_edge(Config { zone: zone.into(), switches: vec![switch], ..Config::default() })
            .unwrap();
    }
    (0..world.node_count()).for_each(|node| world.start_node(node).unwrap());
    world
}

/// Waits until each of these nodes takes all of them for alive.
fn meet(world: &mut World, nodes: &[usize]) {
    let ids: BTreeSet<String> = nodes.iter().map(|node| world.node_id(*node).to_owned()).collect();
    for node in nodes {
        let alive = world.eventually(LIMIT, |world| {
            let members =
                world.ask(*node, async |node| node.cluster().members().borrow().clone())?;
            let alive =
                members.all.keys().filter(|id| members.is_alive(**id)).map(ToString::to_string);
            (alive.collect::<BTreeSet<_>>() == ids).then_some(())
        });
        assert_eq!(alive, Some(()), "node{} does not see all others", node + 1);
    }
}

/// Through whom an edge is reached, once these are two.
fn relays(world: &mut World, edge: usize) -> Vec<String> {
    let relays = world.eventually(LIMIT, |world| {
        let id = world.node_id(edge).parse().unwrap();
        let members = world.ask(edge, async |node| node.cluster().members().borrow().clone())?;
        let via = &members.all.get(&id)?.via;
        (via.len() == 2).then(|| via.iter().map(ToString::to_string).collect())
    });
    relays.unwrap()
}

/// A call comes in at a switch and is commanded through a node; who owned it.
fn call(world: &mut World, switch: usize, through: usize) -> String {
    let mut call = InboundCall::new("1001", "5000");
    call.variables.push(("fipple_flow".to_owned(), "park".to_owned()));
    let uuid = world
        .act(switch, |switch, now| switch.inbound_call(now, &call))
        .unwrap()
        .unwrap()
        .to_string();
    let owner = world.eventually(LIMIT, |world| {
        Some(world.switch(switch)?.channel_variable(&uuid, "fipple_owner")?.to_owned())
    });
    let request = RestRequest {
        method: "POST",
        path: format!("/v2/channels/{uuid}"),
        body: Some(r#"{"data":{"action":"hangup"}}"#.to_owned()),
        purpose: Purpose::Command(uuid.clone()),
    };
    world.send_rest(through, request);
    let answer = world.eventually(LIMIT, World::next_answer).unwrap();
    assert_eq!(answer.outcome.as_ref().map(|(status, _)| *status), Ok(200), "{answer:?}");
    owner.unwrap()
}

#[test]
fn edges_behind_routers_control_their_own_switches_and_reach_each_other() {
    simulate(|| {
        let mut world = two_sites();
        let [north, south] = EDGES;
        meet(&mut world, &[0, 1, 2, north, south]);
        // An edge has nothing to do with the calls of another site: full members command them.
        for (switch, own) in [(0, north), (1, south)] {
            assert_eq!(
                call(&mut world, switch, FULL.start),
                world.node_id(own),
                "of its zone there is one node"
            );
        }

        // One of the two full members dies through which the southern edge is reached.
        let relays = relays(&mut world, south);
        let dead = FULL.into_iter().find(|node| world.node_id(*node) == relays[0]).unwrap();
        world.kill_node(dead);
        let alive = FULL.into_iter().find(|node| *node != dead).unwrap();
        assert_eq!(call(&mut world, 1, alive), world.node_id(south));
        let left: Vec<usize> = (0..5).filter(|node| *node != dead).collect();
        meet(&mut world, &left);

        // The routers forget what was open.
        EDGES.into_iter().for_each(|edge| world.restart_router(edge));
        for (switch, own) in [(0, north), (1, south)] {
            assert_eq!(call(&mut world, switch, alive), world.node_id(own));
        }
        meet(&mut world, &left);
    });
}
