//! Makes faults happen, and repairs them. If several faults break the same thing, it is repaired
//! when the last of them ends.

use std::collections::BTreeMap;

use fipple_emulator::Time;

use crate::engine::{Place, World};
use crate::error::Error;
use crate::network::LinkQuality;
use crate::replacements::Replacements;
use crate::scenario::{Fault, Scenario};

/// What is broken.
#[derive(Default)]
pub(crate) struct Faults {
    /// The faults that have begun and not ended.
    pub(crate) ongoing: Vec<Fault>,
    pub(crate) replacements: Replacements,
    /// When a disk last flipped bits.
    pub(crate) flipped_at: Option<Time>,
    /// How many faults keep a machine's process from running.
    down: BTreeMap<Place, u32>,
    /// How many faults keep it from doing anything.
    still: BTreeMap<Place, u32>,
    /// How far nodes' clocks are off by themselves, in milliseconds.
    offsets_ms: BTreeMap<usize, i64>,
    /// The numbers of the nodes that restart with a later protocol version, from 1.
    upgraded_on_restart: Vec<usize>,
}

impl Faults {
    pub(crate) fn new(scenario: &Scenario) -> Self {
        let offsets_ms =
            scenario.clocks.iter().map(|clock| (clock.node - 1, clock.offset_ms)).collect();
        let upgraded_on_restart = scenario.upgraded_on_restart.clone();
        Self { offsets_ms, upgraded_on_restart, ..Self::default() }
    }

    /// Breaks something.
    pub(crate) fn begin(&mut self, world: &mut World, fault: &Fault) {
        self.ongoing.push(fault.clone());
        self.apply(world, fault);
    }

    fn apply(&mut self, world: &mut World, fault: &Fault) {
        match fault {
            Fault::Leave { place } => on_node(*place, |node| self.replacements.begin(node, true)),
            Fault::Die { place } => on_node(*place, |node| self.replacements.begin(node, false)),
            Fault::Kill { place } => {
                add(&mut self.down, *place);
                match place {
                    Place::Node(node) => world.kill_node(*node),
                    Place::Switch(switch) => world.kill_switch(*switch),
                    Place::Client => {}
                }
            }
            Fault::Crash { place, .. } | Fault::PowerCut { place, .. } => {
                add(&mut self.down, *place);
                if let Place::Switch(switch) = place {
                    world.crash_switch(*switch);
                }
            }
            Fault::Recover { place } => {
                if let Place::Switch(switch) = place {
                    // One that is down has nobody to type the command.
                    let _ = world.act(*switch, |switch, now| switch.recover_calls(now));
                }
            }
            Fault::PowerOff { place } | Fault::Destroy { place } => {
                add(&mut self.down, *place);
                match place {
                    Place::Node(node) => world.power_off_node(*node),
                    Place::Switch(switch) => world.power_off_switch(*switch),
                    Place::Client => {}
                }
            }
            Fault::Stop { place } => {
                add(&mut self.down, *place);
                on_node(*place, |node| world.stop_node(node));
            }
            Fault::Pause { place } => {
                add(&mut self.still, *place);
                on_node(*place, |node| world.pause_node(node));
            }
            Fault::WrongClock { place: Place::Switch(switch), offset_ms } => {
                let _ = world.act(*switch, |switch, now| switch.change_clock(now, *offset_ms));
            }
            Fault::WrongClock { place, offset_ms } => {
                on_node(*place, |node| {
                    world.set_clock_offset_ms(node, self.own_offset_ms(node) + offset_ms)
                });
            }
            Fault::SlowSwitch { place, times } => set_slowness(world, *place, *times),
            Fault::RestartRouter { place } => on_node(*place, |node| world.restart_router(node)),
            Fault::SlowDisk { place, delay_ms } => {
                on_node(*place, |node| world.set_disk_delay_ms(node, *delay_ms));
            }
            Fault::FullDisk { place } => on_node(*place, |node| world.set_disk_full(node, true)),
            Fault::FlippedBits { place } => {
                self.flipped_at = Some(world.now());
                on_node(*place, |node| world.flip_bits(node));
            }
            Fault::KillKeeper { place } => {
                on_switch(*place, |it| world.set_keeper_killed(it, true))
            }
            Fault::PauseKeeper { place } => {
                on_switch(*place, |it| world.set_keeper_paused(it, true))
            }
            Fault::Partition { away } => partition(world, away, true),
            Fault::Split { some, others } => split(world, some, others, true),
            Fault::CutOneWay { from, to } => world.set_cut(*from, *to, true),
            Fault::BadLink { between, and, quality } => {
                set_link(world, *between, *and, Some(*quality));
            }
        }
    }

    /// Mends it.
    ///
    /// # Errors
    /// [`Error::Runtime`].
    pub(crate) fn end(&mut self, world: &mut World, fault: &Fault) -> Result<(), Error> {
        if let Some(index) = self.ongoing.iter().position(|ongoing| ongoing == fault) {
            self.ongoing.remove(index);
        }
        match fault {
            Fault::Kill { place } | Fault::PowerOff { place } | Fault::Stop { place } => {
                if remove(&mut self.down, *place) {
                    if let Place::Node(node) = place
                        && self.upgraded_on_restart.contains(&(node + 1))
                    {
                        world.upgrade_node(*node);
                    }
                    start(world, *place)?;
                }
            }
            Fault::Crash { place, .. } | Fault::PowerCut { place, .. } => {
                if let Place::Switch(switch) = place
                    && remove(&mut self.down, *place)
                {
                    world.restart_switch(
                        *switch,
                        matches!(fault, Fault::Crash { recover: true, .. }),
                    );
                }
            }
            Fault::Pause { place } => {
                if remove(&mut self.still, *place) {
                    on_node(*place, |node| world.resume_node(node));
                }
            }
            Fault::WrongClock { place, .. } => {
                on_node(*place, |node| world.set_clock_offset_ms(node, self.own_offset_ms(node)));
            }
            Fault::SlowSwitch { place, .. } => set_slowness(world, *place, 0),
            Fault::SlowDisk { place, .. } => {
                on_node(*place, |node| world.set_disk_delay_ms(node, 0));
            }
            Fault::FullDisk { place } => on_node(*place, |node| world.set_disk_full(node, false)),
            Fault::RestartRouter { .. }
            | Fault::FlippedBits { .. }
            | Fault::Recover { .. }
            | Fault::Leave { .. }
            | Fault::Die { .. }
            | Fault::Destroy { .. } => {}
            Fault::KillKeeper { place } => {
                on_switch(*place, |it| world.set_keeper_killed(it, false))
            }
            Fault::PauseKeeper { place } => {
                on_switch(*place, |it| world.set_keeper_paused(it, false))
            }
            Fault::Partition { away } => partition(world, away, false),
            Fault::Split { some, others } => split(world, some, others, false),
            Fault::CutOneWay { from, to } => world.set_cut(*from, *to, false),
            Fault::BadLink { between, and, .. } => set_link(world, *between, *and, None),
        }
        // These faults set a value, which one that is still going on needs again.
        let settings = self.ongoing.iter().filter(|fault| {
            matches!(
                fault,
                Fault::BadLink { .. }
                    | Fault::FullDisk { .. }
                    | Fault::SlowDisk { .. }
                    | Fault::SlowSwitch { .. }
                    | Fault::WrongClock { place: Place::Node(_), .. }
            )
        });
        for fault in settings.cloned().collect::<Vec<_>>() {
            self.apply(world, &fault);
        }
        Ok(())
    }

    fn own_offset_ms(&self, node: usize) -> i64 {
        self.offsets_ms.get(&node).copied().unwrap_or_default()
    }
}

/// Starts a machine's process. One that was asked to stop and has not by now is killed, as systemd
/// does.
fn start(world: &mut World, place: Place) -> Result<(), Error> {
    match place {
        Place::Node(node) => {
            world.kill_node(node);
            return world.start_node(node);
        }
        Place::Switch(switch) => world.start_switch(switch),
        Place::Client => {}
    }
    Ok(())
}

fn set_slowness(world: &mut World, place: Place, times: u32) {
    if let Place::Switch(switch) = place {
        // One that is down is as fast as ever when it starts.
        let _ = world.act(switch, |switch, _| switch.set_slowness(times));
    }
}

/// A scenario's check lets these faults happen to nodes only.
fn on_node(place: Place, act: impl FnOnce(usize)) {
    if let Place::Node(node) = place {
        act(node);
    }
}

fn on_switch(place: Place, act: impl FnOnce(usize)) {
    if let Place::Switch(switch) = place {
        act(switch);
    }
}

fn add(counts: &mut BTreeMap<Place, u32>, place: Place) {
    *counts.entry(place).or_default() += 1;
}

/// Takes one away; whether none is left.
fn remove(counts: &mut BTreeMap<Place, u32>, place: Place) -> bool {
    let count = counts.entry(place).or_default();
    *count = count.saturating_sub(1);
    *count == 0
}

fn partition(world: &mut World, away: &[Place], cut: bool) {
    let nodes = (0..world.node_count()).map(Place::Node);
    let switches = (0..world.switch_count()).map(Place::Switch);
    let all = nodes.chain(switches).chain([Place::Client]);
    let others: Vec<Place> = all.filter(|place| !away.contains(place)).collect();
    split(world, away, &others, cut);
}

fn split(world: &mut World, some: &[Place], others: &[Place], cut: bool) {
    for here in some {
        for there in others {
            world.set_cut(*here, *there, cut);
            world.set_cut(*there, *here, cut);
        }
    }
}

fn set_link(world: &mut World, one: Place, other: Place, quality: Option<LinkQuality>) {
    world.set_link(one, other, quality);
    world.set_link(other, one, quality);
}
