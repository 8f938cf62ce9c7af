//! Single links between full members are cut, and stay cut.

use std::time::Duration;

use fipple::cluster::{Members, Path};
use fipple::config::Config;
use fipple_protocol::NodeId;
use fipple_simulation::{LinkQuality, Place, Purpose, RestRequest, Trace, World, simulate};

/// How long anything may take, in simulated time.
const LIMIT: Duration = Duration::from_secs(30);

fn cluster(seed: u64, nodes: usize) -> World {
    let mut world = World::new(seed, LinkQuality::default(), Trace::default()).unwrap();
    for _ in 0..nodes {
        world.add_node(Config::default()).unwrap();
    }
    (0..nodes).for_each(|node| world.start_node(node).unwrap());
    world
}

fn cut(world: &mut World, one: usize, other: usize, is_cut: bool) {
    world.set_cut(Place::Node(one), Place::Node(other), is_cut);
    world.set_cut(Place::Node(other), Place::Node(one), is_cut);
}

fn id(world: &World, node: usize) -> NodeId {
    world.node_id(node).parse().unwrap()
}

fn members(world: &mut World, node: usize) -> Option<Members> {
    world.ask(node, async |node| Members::clone(&node.cluster().members().borrow()))
}

/// Waits until every node sees all others alive, and exactly these pairs with this path.
fn agree_on(world: &mut World, path: Path, pairs: &[(usize, usize)]) {
    let ordered = |one: NodeId, other: NodeId| (one.min(other), one.max(other));
    let mut expected: Vec<_> =
        pairs.iter().map(|(one, other)| ordered(id(world, *one), id(world, *other))).collect();
    expected.sort();
    for node in 0..world.node_count() {
        let mut last = None;
        let agreed = world.eventually(LIMIT, |world| {
            let members = last.insert(members(world, node)?);
            let found = members.pairs_with(path).into_iter().map(|(one, other)| (one.id, other.id));
            let is_whole = members.up().count() == world.node_count();
            (is_whole && found.eq(expected.iter().copied())).then_some(())
        });
        assert!(agreed.is_some(), "node{} lacks {path:?} {pairs:?}: {last:?}", node + 1);
    }
}

/// Whether a node gets the CDRs of all members.
fn has_all_records(world: &mut World, node: usize) -> bool {
    let path = "/v2/records".to_owned();
    world.send_rest(node, RestRequest { method: "GET", path, body: None, purpose: Purpose::List });
    let (status, body) = world.eventually(LIMIT, World::next_answer).unwrap().outcome.unwrap();
    let body: serde_json::Value = serde_json::from_slice(&body).unwrap();
    status == 200 && body["unanswered"].as_array().is_none_or(Vec::is_empty)
}

fn idle(world: &mut World, seconds: u64) {
    world.eventually(Duration::from_secs(seconds), |_| None::<()>);
}

#[test]
fn each_link_is_replaced_by_a_relay_and_returns_when_it_heals() {
    simulate(|| {
        let mut world = cluster(1, 4);
        agree_on(&mut world, Path::Relayed, &[]);
        for (one, other) in [(0, 1), (0, 2), (0, 3), (1, 2), (1, 3), (2, 3)] {
            // Half of them only lose one direction.
            let both = [(one, other), (other, one)].map(|(from, to)| [from, to].map(Place::Node));
            let lost = &both[..1 + (one + other) % 2];
            lost.iter().for_each(|[from, to]| world.set_cut(*from, *to, true));
            agree_on(&mut world, Path::Relayed, &[(one, other)]);
            assert!(has_all_records(&mut world, one) && has_all_records(&mut world, other));
            lost.iter().for_each(|[from, to]| world.set_cut(*from, *to, false));
            agree_on(&mut world, Path::Relayed, &[]);
        }
    });
}

#[test]
fn sites_that_only_reach_two_hubs_survive_an_outage_and_the_loss_of_a_hub() {
    simulate(|| {
        let mut world = cluster(2, 5);
        let apart = [(2, 3), (2, 4), (3, 4)];
        apart.iter().for_each(|(one, other)| cut(&mut world, *one, *other, true));
        agree_on(&mut world, Path::Relayed, &apart);

        for is_cut in [true, false] {
            (0..2).for_each(|hub| cut(&mut world, hub, 2, is_cut));
            idle(&mut world, 8);
        }
        agree_on(&mut world, Path::Relayed, &apart);

        for hub in 0..2 {
            cut(&mut world, hub, 2, true);
            agree_on(&mut world, Path::Relayed, &[apart.as_slice(), &[(hub, 2)]].concat());
            assert!((0..5).all(|node| has_all_records(&mut world, node)));
            cut(&mut world, hub, 2, false);
            agree_on(&mut world, Path::Relayed, &apart);
        }
    });
}

#[test]
fn the_ends_of_a_chain_have_no_path_and_everybody_knows() {
    // The order of the IDs decides who probes whom, and who is wrongly declared down at first.
    (0..6).for_each(chain);
}

fn chain(seed: u64) {
    simulate(move || {
        let mut world = cluster(seed, 4);
        agree_on(&mut world, Path::Relayed, &[]);
        [(0, 2), (0, 3), (1, 3)]
            .iter()
            .for_each(|(one, other)| cut(&mut world, *one, *other, true));
        idle(&mut world, 70);
        agree_on(&mut world, Path::Blocked, &[(0, 3)]);
        agree_on(&mut world, Path::Relayed, &[(0, 2), (1, 3)]);
        assert!(!has_all_records(&mut world, 0) && has_all_records(&mut world, 1));
    });
}
