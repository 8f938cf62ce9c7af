//! The default swarm: scenarios that a seed draws.

use fipple_determinism::Stream;

use super::shapes::{Machines, Shape, faults};
use super::{ClockSetting, Fault, PHONE_CALLS_PERCENT, Scenario, TimedFault, Workload};
use crate::engine::Place;
use crate::network::LinkQuality;

/// A scenario of this seed. Each seed leaves out most shapes of trouble, so that some seeds have
/// much of one shape and those that hide each other are seen apart.
pub(super) fn swarm(seed: u64, nodes: Option<usize>, switches: Option<usize>) -> Scenario {
    let mut draw = Stream::new(seed, "faults");
    let drawn = (draw.in_range(2..=5) as usize, *draw.choose(&[1, 2, 2, 2, 3]).unwrap_or(&2));
    let (nodes, switches) = (nodes.unwrap_or(drawn.0), switches.unwrap_or(drawn.1));
    let disturbed_s = draw.in_range(30..=60);
    let latency_min_ms = *draw.choose(&[2, 5, 10]).unwrap_or(&5);
    let network = LinkQuality {
        latency_min_ms,
        latency_max_ms: latency_min_ms + draw.in_range(0..=20),
        loss_ppm: *draw.choose(&[0, 0, 1_000, 10_000]).unwrap_or(&0),
        duplication_ppm: *draw.choose(&[0, 0, 1_000]).unwrap_or(&0),
    };
    let disorder_ppm = *draw.choose(&[60, 60, 5_000]).unwrap_or(&60);
    let mut workload = Workload {
        calls_per_100_s: draw.in_range(30..=200),
        phone_calls_percent: PHONE_CALLS_PERCENT,
        patience_s: PATIENCE_S,
        commands_per_call: draw.in_range(0..=4),
        writes_per_100_s: draw.in_range(0..=50),
        listings_per_100_s: draw.in_range(0..=50),
        ..Workload::default()
    };
    let clocks = (1..=nodes).filter_map(|node| clock(&mut draw, node)).collect();
    let script_pause_ms = *draw.choose(&[0, 0, 1, 3]).unwrap_or(&0);
    let shapes: Vec<Shape> =
        Shape::ALL.into_iter().filter(|shape| draw.happens(shape.per_million())).collect();
    // Such a long freeze does not fit into a shorter period.
    let disturbed_s =
        if shapes.contains(&Shape::NodeStandsStillForLong) { 60 } else { disturbed_s };
    let mut troubles = Vec::new();
    let mut at_ms = 8_000;
    while let Some(shape) = draw.choose(&shapes).copied() {
        at_ms += draw.in_range(500..=12_000);
        let for_ms = draw.in_range(shape.lasts_ms());
        if at_ms + for_ms > disturbed_s * 1_000 {
            break;
        }
        troubles.extend(faults(shape, &mut draw, Machines { nodes, switches }, at_ms, for_ms));
        // Often the next one comes when this one is over.
        if draw.happens(700_000) {
            at_ms += for_ms;
        }
    }
    if Stream::new(seed, "patience").happens(ENDLESS_PATIENCE_PPM) {
        workload.patience_s = ENDLESS_PATIENCE_S;
    }
    let mut disturbed_s = disturbed_s;
    let mut rare = Stream::new(seed, "blackout");
    if rare.happens(BLACKOUT_PPM) {
        workload.patience_s = BLACKOUT_PATIENCE_S;
        let begins_ms = disturbed_s * 1_000;
        let blackout = blackout(&mut rare, nodes, switches);
        disturbed_s += BLACKOUT_S;
        troubles.extend(blackout.into_iter().map(|fault| {
            let late_ms = rare.in_range(0..=1_500);
            TimedFault { at_ms: begins_ms + late_ms, for_ms: BLACKOUT_S * 1_000 - late_ms, fault }
        }));
    }
    recover_late(&mut Stream::new(seed, "recovery"), disturbed_s, &mut troubles);
    let edges = edges(&mut Stream::new(seed, "edges"), nodes, disturbed_s, &mut troubles);
    fill_a_disk(&mut Stream::new(seed, "disks"), nodes, disturbed_s, &mut troubles);
    let mut odd = Stream::new(seed, "odd switches");
    disturb_a_switch(&mut odd, switches, disturbed_s, &mut troubles);
    let old_scripts = (1..=switches).filter(|_| odd.happens(OLD_SCRIPTS_PPM)).collect();
    if odd.happens(OTHER_PROGRAMS_PPM) {
        workload.originated_per_100_s = odd.in_range(0..=30);
        workload.interruptions_per_100_s = odd.in_range(0..=30);
    }
    workload.texts_per_100_s = Stream::new(seed, "texts").in_range(0..=30);
    let mut features = Stream::new(seed, "feature rate");
    if features.happens(FEATURES_PPM) {
        workload.features_per_100_s = features.in_range(10..=30);
    }
    Scenario {
        seed: Some(seed),
        nodes,
        edges_keep_office: !edges.is_empty()
            && Stream::new(seed, "edge accounts").happens(EDGES_KEEP_OFFICE_PPM),
        edges,
        upgraded: Vec::new(),
        far: Vec::new(),
        switches,
        managed: Vec::new(),
        old_scripts,
        disturbed_s,
        quiet_s: QUIET_S,
        planted: None,
        network,
        disorder_ppm,
        script_pause_ms,
        workload,
        neighbours: super::Neighbours::default(),
        prepaid: super::Prepaid::default(),
        applications: super::Applications::default(),
        archive: super::Archive::default(),
        streams: super::Streams::default(),
        clocks,
        faults: troubles,
        rules: Vec::new(),
    }
}

/// How long a swarm's run goes on after its faults: twice as long as anything may take to heal, the
/// slowest being a TCP connection that waits to send again after a partition of 15 s.
const QUIET_S: u64 = 60;

/// How many of a million seeds have parking, pickup, queues and conferences.
const FEATURES_PPM: u32 = 400_000;

/// How long callers wait, in seconds.
const PATIENCE_S: u64 = 40;

/// How many of a million seeds have mostly callers who wait until the run ends. Their calls pile
/// up, and live through several takeovers.
const ENDLESS_PATIENCE_PPM: u32 = 300_000;

/// How long those wait, in seconds: half of it is longer than a run.
const ENDLESS_PATIENCE_S: u64 = 600;

/// How many of a million seeds end with no node that controls any switch. It comes from a stream of
/// its own, so that it changes nothing in the others.
const BLACKOUT_PPM: u32 = 80_000;

/// How long that takes, in seconds: longer than it may take until all callers have reached the
/// fallback.
const BLACKOUT_S: u64 = 60;

/// How long callers wait then, in seconds: most of them until it is over.
const BLACKOUT_PATIENCE_S: u64 = 180;

/// What takes all nodes away from all switches: they die, or nothing reaches the switches any more.
fn blackout(draw: &mut Stream, nodes: usize, switches: usize) -> Vec<Fault> {
    if draw.happens(300_000) {
        return vec![Fault::Partition { away: (0..switches).map(Place::Switch).collect() }];
    }
    let nodes = (0..nodes).map(Place::Node);
    nodes
        .map(
            |place| {
                if draw.happens(300_000) {
                    Fault::PowerOff { place }
                } else {
                    Fault::Kill { place }
                }
            },
        )
        .collect()
}

/// Of a million seeds with enough nodes, how many have edges among them.
const EDGES_PPM: u32 = 400_000;

/// Of a million seeds with edges, in how many they keep the office's account, as
/// docs/office/phones.md tells operators to.
const EDGES_KEEP_OFFICE_PPM: u32 = 700_000;

/// Draws which nodes are edges, and when their routers are started again. Two full members are
/// left, through which the edges speak with each other. It has a stream of its own, so that it
/// changes nothing in other seeds.
fn edges(
    draw: &mut Stream,
    nodes: usize,
    disturbed_s: u64,
    troubles: &mut Vec<TimedFault>,
) -> Vec<usize> {
    if nodes < 4 || !draw.happens(EDGES_PPM) {
        return Vec::new();
    }
    let first = draw.in_range(3..=nodes as u64) as usize;
    for edge in first..=nodes {
        if draw.happens(500_000) {
            let at_ms = draw.in_range(8_000..=disturbed_s * 1_000);
            let fault = Fault::RestartRouter { place: Place::Node(edge - 1) };
            troubles.push(TimedFault { at_ms, for_ms: 0, fault });
        }
    }
    (first..=nodes).collect()
}

/// The longest time between the start of a switch and `sofia recover`.
const RECOVERED_LATEST_MS: u64 = 20_000;

/// Of a million seeds, how many have a disk that is full for a while.
const FULL_DISK_PPM: u32 = 250_000;

/// Often the calls of a switch come back only when somebody has noticed that it has crashed.
fn recover_late(draw: &mut Stream, disturbed_s: u64, troubles: &mut Vec<TimedFault>) {
    let mut recoveries = Vec::new();
    for TimedFault { at_ms, for_ms, fault } in troubles.iter_mut() {
        let later_ms = *at_ms + *for_ms + draw.in_range(1_000..=RECOVERED_LATEST_MS);
        if let Fault::Crash { place, recover } = fault
            && *recover
            && draw.happens(500_000)
            && later_ms <= disturbed_s * 1_000
        {
            *recover = false;
            let fault = Fault::Recover { place: *place };
            recoveries.push(TimedFault { at_ms: later_ms, for_ms: 0, fault });
        }
    }
    troubles.extend(recoveries);
}

/// Fills the disk of a node, for as long as somebody takes who clears it up, or makes it slow. This
/// comes from a stream of its own, so that it changes nothing in other seeds.
fn fill_a_disk(draw: &mut Stream, nodes: usize, disturbed_s: u64, troubles: &mut Vec<TimedFault>) {
    if draw.happens(FULL_DISK_PPM) {
        let place = Place::Node(draw.in_range(0..=nodes as u64 - 1) as usize);
        let at_ms = draw.in_range(3_000..=disturbed_s * 1_000);
        let for_ms = draw.in_range(1_000..=20_000).min(disturbed_s * 1_000 - at_ms);
        let is_slow = draw.happens(400_000);
        let delay_ms = draw.in_range(20..=500) as u32;
        let fault =
            if is_slow { Fault::SlowDisk { place, delay_ms } } else { Fault::FullDisk { place } };
        troubles.push(TimedFault { at_ms, for_ms, fault });
    }
}

/// How many of a million switches have scripts from the release before.
const OLD_SCRIPTS_PPM: u32 = 150_000;

/// In how many of a million seeds other programs use the cluster and the switches.
const OTHER_PROGRAMS_PPM: u32 = 300_000;

/// In how many of a million seeds a switch is slow for a while, or its clock jumps.
const ODD_SWITCH_PPM: u32 = 300_000;

/// How much slower than usual a switch is at most: short commands then take 6 ms, and a call is
/// taken over in 0.2 s.
const SLOWNESS_MAX: u64 = 300;

/// How far the clock of a switch jumps at most, ahead or back, in milliseconds.
const SWITCH_CLOCK_JUMP_MS: u64 = 600_000;

/// Makes a switch slow, or changes its clock. This comes from a stream of its own, so that it
/// changes nothing in other seeds.
fn disturb_a_switch(
    draw: &mut Stream,
    switches: usize,
    disturbed_s: u64,
    troubles: &mut Vec<TimedFault>,
) {
    if !draw.happens(ODD_SWITCH_PPM) {
        return;
    }
    let place = Place::Switch(draw.in_range(0..=switches as u64 - 1) as usize);
    let at_ms = draw.in_range(8_000..=disturbed_s * 1_000);
    let for_ms = draw.in_range(1_000..=30_000).min(disturbed_s * 1_000 - at_ms);
    let fault = match draw.in_range(0..=3) {
        0 => Fault::WrongClock {
            place,
            offset_ms: draw.in_range(0..=SWITCH_CLOCK_JUMP_MS).cast_signed(),
        },
        1 => Fault::WrongClock {
            place,
            offset_ms: -draw.in_range(0..=SWITCH_CLOCK_JUMP_MS).cast_signed(),
        },
        _ => Fault::SlowSwitch { place, times: draw.in_range(10..=SLOWNESS_MAX) as u32 },
    };
    // A clock that was wrong is not set right again: that would be another jump.
    let for_ms = if matches!(fault, Fault::WrongClock { .. }) { 0 } else { for_ms };
    troubles.push(TimedFault { at_ms, for_ms, fault });
}

fn clock(draw: &mut Stream, node: usize) -> Option<ClockSetting> {
    draw.happens(300_000).then(|| ClockSetting {
        node,
        offset_ms: draw.in_range(0..=4_000) as i64 - 2_000,
        // Quartz is within 100 ppm.
        drift_ppm: draw.in_range(0..=200) as i32 - 100,
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn two_hundred_seeds_have_every_kind_of_fault_and_end_all_of_them() {
        let mut kinds = BTreeSet::new();
        for seed in 0..200 {
            let scenario = swarm(seed, None, None);
            assert_eq!(swarm(seed, None, None), scenario);
            for timed in &scenario.faults {
                assert!(timed.at_ms + timed.for_ms <= scenario.disturbed_s * 1_000);
                kinds.insert(format!("{:?}", timed.fault).split(' ').next().unwrap().to_owned());
            }
        }
        let expected = [
            "BadLink",
            "Crash",
            "CutOneWay",
            "FullDisk",
            "Kill",
            "Partition",
            "Pause",
            "PowerOff",
            "Recover",
            "RestartRouter",
            "SlowDisk",
            "SlowSwitch",
            "Split",
            "Stop",
            "WrongClock",
        ];
        assert_eq!(kinds, expected.map(str::to_owned).into());
    }
}
