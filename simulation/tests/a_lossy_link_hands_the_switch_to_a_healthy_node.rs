//! Which node controls a switch when links to it lose packets.

use std::time::Duration;

use fipple::config::Config;
use fipple::switch::SwitchConfig;
use fipple_emulator::Config as SwitchSetup;
use fipple_protocol::gate::Tenure;
use fipple_simulation::{LinkQuality, Place, Trace, World, simulate};

/// As docs/operator/failover.md promises.
const HANDOVER: Duration = Duration::from_secs(30);

/// Long enough for many probes.
const WATCHED: Duration = Duration::from_secs(120);

/// Three nodes and a switch, and the node that is attached.
fn world(seed: u64) -> (World, usize) {
    let mut world = World::new(seed, LinkQuality::default(), Trace::default()).unwrap();
    world.add_switch(SwitchSetup::default()).unwrap();
    let switch = SwitchConfig {
        name: "fs1".into(),
        zone: "default".into(),
        address: "fs1:8021".into(),
        password: "ClueCon".into(),
        fallback: Default::default(),
        fence: None,
    };
    for _ in 0..3 {
        let config = Config { switches: vec![switch.clone()], ..Config::default() };
        let node = world.add_node(config).unwrap();
        world.start_node(node).unwrap();
    }
    world.run_until(world.now() + Duration::from_secs(15), &mut ());
    let attached = holder(&world).unwrap();
    (world, attached)
}

fn holder(world: &World) -> Option<usize> {
    let switch = world.switch(0)?;
    let tenure = switch.hash_value("fipple", &format!("gate.{}", switch.core_uuid()))?;
    let id = tenure.parse::<Tenure>().unwrap().node.to_string();
    (0..world.node_count()).find(|node| world.node_id(*node) == id)
}

/// The nodes that hold the gate from now on, one after the other.
fn holders(world: &mut World, period: Duration) -> Vec<usize> {
    let end = world.now() + period;
    let mut holders = Vec::new();
    while world.now() < end {
        holders.extend(holder(world));
        world.run_until(world.now() + Duration::from_millis(100), &mut ());
    }
    holders.dedup();
    holders
}

fn set_loss(world: &mut World, node: usize, other: Place, percent: u32) {
    let quality = LinkQuality { loss_ppm: percent * 10_000, ..LinkQuality::default() };
    world.set_link(Place::Node(node), other, Some(quality));
    world.set_link(other, Place::Node(node), Some(quality));
}

#[test]
fn the_switch_moves_once_to_the_node_with_a_clean_link() {
    for seed in 1..=3 {
        simulate(move || {
            let (mut world, attached) = world(seed);
            let [also_lossy, healthy] = [1, 2].map(|offset| (attached + offset) % 3);
            set_loss(&mut world, attached, Place::Switch(0), 20);
            set_loss(&mut world, also_lossy, Place::Switch(0), 20);
            assert_eq!(holders(&mut world, HANDOVER), [attached, healthy], "seed {seed}");
            for percent in [0, 20, 0] {
                set_loss(&mut world, attached, Place::Switch(0), percent);
                assert_eq!(holders(&mut world, HANDOVER), [healthy], "seed {seed}");
            }
        });
    }
}

#[test]
fn a_node_that_loses_packets_to_everybody_hands_over_too() {
    simulate(|| {
        let (mut world, attached) = world(4);
        let others = [1, 2].map(|offset| Place::Node((attached + offset) % 3));
        for other in others.into_iter().chain([Place::Switch(0)]) {
            set_loss(&mut world, attached, other, 20);
        }
        let successor = *holders(&mut world, HANDOVER).last().unwrap();
        assert_ne!(successor, attached);
        assert_eq!(holders(&mut world, WATCHED), [successor]);
    });
}

#[test]
fn the_switch_stays_if_every_link_is_lossy() {
    for (seed, percent) in [(1, 5), (2, 10), (3, 20)] {
        simulate(move || {
            let (mut world, attached) = world(seed);
            (0..3).for_each(|node| set_loss(&mut world, node, Place::Switch(0), percent));
            assert_eq!(holders(&mut world, WATCHED), [attached], "{percent}%");
            (0..3).for_each(|node| set_loss(&mut world, node, Place::Switch(0), 0));
            assert_eq!(holders(&mut world, HANDOVER), [attached], "after {percent}%");
        });
    }
}

#[test]
fn the_switch_stays_if_it_is_slow_itself() {
    simulate(|| {
        let (mut world, attached) = world(5);
        // Each command then takes 300 ms.
        for times in [15_000, 0, 15_000, 0] {
            world.act(0, |switch, _| switch.set_slowness(times));
            assert_eq!(holders(&mut world, HANDOVER), [attached]);
        }
    });
}
