//! Who belongs to a cluster, and for how long, in simulated time: hours and weeks that no test
//! could wait for.

use std::time::Duration;

use fipple::cluster::Members;
use fipple::config::Config;
use fipple_protocol::NodeId;
use fipple_simulation::{LinkQuality, Purpose, RestRequest, Trace, World, simulate};

/// How long a cluster may take to be whole again, whatever happened to it.
const WHOLE: Duration = Duration::from_secs(30);

const DAY_MS: i64 = 86_400_000;

fn world_of(full_members: usize, edges: usize) -> World {
    let mut world = World::new(1, LinkQuality::default(), Trace::default()).unwrap();
    for _ in 0..full_members {
        world.add_node(Config::default()).unwrap();
    }
    for _ in 0..edges {
        world.add_edge(Config::default()).unwrap();
    }
    for node in 0..world.node_count() {
        world.start_node(node).unwrap();
    }
    is_whole_in_time(&mut world, "at first");
    world
}

/// What a node thinks of all members, by their numbers.
fn members<T>(
    world: &mut World,
    node: usize,
    of: impl Fn(&Members, NodeId) -> T,
) -> Option<Vec<T>> {
    let ids: Vec<NodeId> =
        (0..world.node_count()).map(|node| world.node_id(node).parse().unwrap()).collect();
    let members = world.ask(node, async |node| node.cluster().members().borrow().clone())?;
    Some(ids.into_iter().map(|id| of(&members, id)).collect())
}

fn is_whole_in_time(world: &mut World, when: &str) {
    let sees_all = |world: &mut World, node| {
        members(world, node, Members::is_alive)
            .is_some_and(|alive| alive.into_iter().all(|alive| alive))
    };
    let whole = world.eventually(WHOLE, |world| {
        (0..world.node_count()).all(|node| sees_all(world, node)).then_some(())
    });
    assert!(whole.is_some(), "{when}: {:?}", members(world, 0, Members::is_alive));
}

/// When each node's certificate ends, as it says itself.
fn certificates_end_at_ms(world: &mut World) -> Vec<u64> {
    let end = |world: &mut World, node| {
        let ends = |members: &Members, id| {
            members.all.get(&id).map_or(0, |one| one.certificate_expires_at_ms)
        };
        members(world, node, ends).map_or(0, |ends| ends[node])
    };
    (0..world.node_count()).map(|node| end(world, node)).collect()
}

/// Waits until each node has a certificate that lasts so much longer than the one before.
fn are_renewed_in_time(world: &mut World, before: &[u64], days: i64) {
    let is_renewed = |(now, before): (&u64, &u64)| *now >= before + (days * DAY_MS) as u64;
    let renewed = world.eventually(Duration::from_secs(60), |world| {
        certificates_end_at_ms(world).iter().zip(before).all(is_renewed).then_some(())
    });
    assert!(renewed.is_some(), "{before:?} became {:?}", certificates_end_at_ms(world));
}

#[test]
fn nobody_speaks_with_a_revoked_member_after_five_seconds() {
    simulate(|| {
        let mut world = world_of(10, 0);
        let revoked: NodeId = world.node_id(7).parse().unwrap();
        let connected = |world: &mut World| {
            let links = |world: &mut World, node| {
                world.ask(node, async |node| node.cluster().links().contains_key(&revoked))
            };
            (0..10).filter(|node| links(world, *node) == Some(true)).count()
        };
        assert_eq!(connected(&mut world), 9);
        let request = RestRequest {
            method: "POST",
            path: format!("/v2/cluster/members/{revoked}"),
            body: Some(r#"{"data":{"action":"revoke"}}"#.into()),
            purpose: Purpose::List,
        };
        world.send_rest(2, request);
        let end = world.now() + Duration::from_secs(5);
        world.run_until(end, &mut ());
        assert_eq!(world.next_answer().unwrap().outcome.unwrap().0, 200);
        assert_eq!(connected(&mut world), 0);
        // It keeps asking to be let in.
        let end = world.now() + Duration::from_secs(30);
        world.run_until(end, &mut ());
        assert_eq!(connected(&mut world), 0);
    });
}

#[test]
fn a_cluster_that_was_killed_is_whole_again_whatever_the_order_in_which_its_nodes_start_and_where()
{
    simulate(|| {
        let mut world = world_of(4, 0);
        for round in 0..24 {
            // They remember where the others are.
            let settled = world.now() + Duration::from_secs(5);
            world.run_until(settled, &mut ());
            for node in 0..4 {
                if round % 2 == 0 {
                    world.kill_node(node)
                } else {
                    world.power_off_node(node)
                }
                // One alone is where it was, and not where the seed is.
                if node != 1 + round % 3 {
                    world.set_node_port(node, 7_500 + round as u16);
                }
            }
            // Each order once: the round's digits choose from those that are left.
            let (mut left, mut digits) = (vec![0, 1, 2, 3], round);
            let mut order = Vec::new();
            while !left.is_empty() {
                order.push(left.remove(digits % left.len()));
                digits /= left.len() + 1;
            }
            for node in &order {
                world.start_node(*node).unwrap();
                let next = world.now() + Duration::from_millis(700);
                world.run_until(next, &mut ());
            }
            is_whole_in_time(&mut world, &format!("started in the order {order:?}"));
        }
    });
}

#[test]
fn certificates_are_renewed_before_they_end_and_after_all_have_ended() {
    simulate(|| {
        let mut world = world_of(3, 2);
        let set_clocks = |world: &mut World, days: i64| {
            (0..5).for_each(|node| world.set_clock_offset_ms(node, days * DAY_MS));
        };
        let first = certificates_end_at_ms(&mut world);
        set_clocks(&mut world, 5);
        are_renewed_in_time(&mut world, &first, 4);

        let second = certificates_end_at_ms(&mut world);
        (0..5).for_each(|node| world.stop_node(node));
        let stopped = world.now() + Duration::from_secs(20);
        world.run_until(stopped, &mut ());
        set_clocks(&mut world, 5 + 21);
        for node in 0..5 {
            world.kill_node(node);
            world.start_node(node).unwrap();
        }
        is_whole_in_time(&mut world, "three weeks later");
        are_renewed_in_time(&mut world, &second, 20);
    });
}
