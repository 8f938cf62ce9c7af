//! The shapes that trouble takes: which machines are concerned, and which faults come together.

use std::ops::RangeInclusive;

use fipple_determinism::Stream;

use super::{CLOCK_OFFSET_MAX_MS, Fault, Scenario, TimedFault};
use crate::engine::Place;
use crate::network::LinkQuality;

/// How long a blackout takes, in milliseconds: longer than all callers may take to reach the
/// fallback.
const BLACKOUT_MS: u64 = 60_000;

/// Longer than any retention period in a run.
const YEAR_MS: i64 = 400 * 86_400_000;

/// How much slower than usual a switch is at most: short commands then take 6 ms, and a call is
/// taken over in 0.2 s.
const SLOWNESS_MAX: u64 = 300;

/// A kind of trouble.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    NodeDies,
    NodeLosesPower,
    NodeIsDrained,
    NodeFreezes,
    /// A node is frozen for so long that its lease expires.
    NodeFreezesForLong,
    /// Two nodes, often those that own and attach, or all.
    NodesDieTogether,
    /// All nodes die and a switch crashes. The switch is back before them.
    NodesDieWithSwitch,
    /// No node controls any switch for [`BLACKOUT_MS`].
    Blackout,
    /// Each node is restarted in turn.
    RollingRestart,
    NodeIsReplaced,
    SwitchEnds,
    SwitchIsDestroyed,
    SwitchIsSlow,
    SwitchClockJumps,
    /// In half of the cases, the switch's own node is dead too.
    KeeperFails,
    AnyMachinesApart,
    /// Some nodes from the others, and all of them reach the switches.
    NodesFromNodes,
    /// A node and a switch, from everything else.
    NodeAloneWithSwitch,
    /// The zones, or else two halves. Often both reach the clients.
    Sites,
    SwitchesApart,
    ClientsApart,
    OneWay,
    BadLink,
    RouterRestarts,
    /// A node is drained while the network is apart.
    DrainedWhileApart,
    WrongClock,
    /// The clock jumps under a running node, or the node starts with it, maybe before its peers.
    ClockIsYearsOff,
    FullDisks,
    SlowDisk,
    /// The node runs on with the damage, and then restarts.
    FlippedBits,
}

impl Shape {
    pub(super) const REPAIRED: [Self; 30] = [
        Self::NodeDies,
        Self::NodeLosesPower,
        Self::NodeIsDrained,
        Self::NodeFreezes,
        Self::NodeFreezesForLong,
        Self::NodesDieTogether,
        Self::NodesDieWithSwitch,
        Self::Blackout,
        Self::RollingRestart,
        Self::NodeIsReplaced,
        Self::SwitchEnds,
        Self::SwitchIsDestroyed,
        Self::SwitchIsSlow,
        Self::SwitchClockJumps,
        Self::KeeperFails,
        Self::AnyMachinesApart,
        Self::NodesFromNodes,
        Self::NodeAloneWithSwitch,
        Self::Sites,
        Self::SwitchesApart,
        Self::ClientsApart,
        Self::OneWay,
        Self::BadLink,
        Self::RouterRestarts,
        Self::DrainedWhileApart,
        Self::WrongClock,
        Self::ClockIsYearsOff,
        Self::FullDisks,
        Self::SlowDisk,
        Self::FlippedBits,
    ];

    /// These may also last for good.
    pub(super) const PERMANENT: [Self; 5] = [
        Self::NodeDies,
        Self::NodeLosesPower,
        Self::NodeAloneWithSwitch,
        Self::NodesFromNodes,
        Self::Sites,
    ];

    /// Whether this can happen to a scenario's machines, after the faults that it has so far.
    pub(super) fn fits(self, scenario: &Scenario) -> bool {
        let has = |is_it: fn(&Fault) -> bool| scenario.faults.iter().any(|it| is_it(&it.fault));
        match self {
            Self::NodesFromNodes => scenario.nodes > 1,
            Self::KeeperFails => !scenario.managed.is_empty(),
            Self::RouterRestarts => !scenario.edges.is_empty(),
            Self::SwitchesApart => scenario.workload.tie_calls_per_100_s > 0,
            Self::NodeIsReplaced => {
                !scenario.replaceable().is_empty() && scenario.permanent_faults().next().is_none()
            }
            // A damaged store is fetched again from another full member.
            Self::FlippedBits => scenario.full_members().count() > 1,
            // The rules of credit meter calls by the world's clock, and know no late timers.
            Self::SwitchIsSlow | Self::SwitchClockJumps => scenario.prepaid.is_off(),
            Self::SwitchIsDestroyed => {
                scenario.switches > 1 && !has(|fault| matches!(fault, Fault::Destroy { .. }))
            }
            _ => true,
        }
    }

    /// The least share that this has of every seed's trouble. It is 0 unless the scenario's
    /// machines or tenants are there to meet it.
    pub(super) fn weight(self, scenario: &Scenario) -> usize {
        let has_programs = !scenario.streams.is_off() || !scenario.applications.is_off();
        let has_archive = !scenario.archive.is_off();
        match self {
            Self::NodeIsReplaced if has_archive => 8,
            Self::ClockIsYearsOff | Self::FullDisks | Self::NodesDieTogether if has_archive => 2,
            Self::SwitchEnds if !scenario.prepaid.is_off() => 4,
            Self::NodeDies | Self::NodeFreezes if has_programs => 2,
            Self::RollingRestart if !scenario.upgraded_on_restart.is_empty() => 2,
            Self::KeeperFails | Self::SwitchesApart => 2,
            _ => 0,
        }
    }

    /// How many of a million seeds have this shape if its weight is 0.
    pub(super) fn per_million(self, scenario: &Scenario) -> u32 {
        match self {
            Self::NodesDieWithSwitch | Self::SwitchIsDestroyed if !scenario.prepaid.is_off() => {
                400_000
            }
            Self::NodeIsReplaced | Self::FlippedBits => 400_000,
            Self::NodeFreezesForLong
            | Self::NodesDieWithSwitch
            | Self::RollingRestart
            | Self::ClockIsYearsOff => 80_000,
            Self::Blackout
            | Self::SwitchIsDestroyed
            | Self::SwitchClockJumps
            | Self::ClientsApart => 120_000,
            _ => 250_000,
        }
    }

    /// How long it lasts, in milliseconds.
    pub(super) fn lasts_ms(self, scenario: &Scenario) -> RangeInclusive<u64> {
        match self {
            Self::SwitchIsDestroyed | Self::SwitchClockJumps | Self::RouterRestarts => 0..=0,
            Self::NodeFreezesForLong => 32_000..=42_000,
            Self::Blackout => BLACKOUT_MS..=BLACKOUT_MS,
            Self::RollingRestart => 4_000 * scenario.nodes as u64..=6_000 * scenario.nodes as u64,
            // A node that cannot reach its switch is followed by another after some twelve seconds.
            Self::OneWay => 200..=22_000,
            Self::SwitchIsSlow | Self::SwitchesApart => 1_000..=30_000,
            Self::FullDisks | Self::SlowDisk => 1_000..=20_000.max(10_000 * scenario.pace()),
            Self::ClockIsYearsOff => 1_000..=10_000 * scenario.pace(),
            _ => 200..=15_000,
        }
    }

    /// Whether a node may be left without its documents.
    pub(super) fn wipes_store(self) -> bool {
        matches!(self, Self::NodeIsReplaced | Self::FlippedBits)
    }

    /// The faults of this shape if it begins at a moment and lasts so long.
    pub(super) fn faults(
        self,
        draw: &mut Stream,
        scenario: &Scenario,
        at_ms: u64,
        for_ms: u64,
    ) -> Vec<TimedFault> {
        let mut trouble = Trouble { draw, scenario, at_ms, for_ms, faults: Vec::new() };
        trouble.take(self);
        trouble.faults
    }
}

/// The faults of one shape, while they are drawn.
struct Trouble<'a> {
    draw: &'a mut Stream,
    scenario: &'a Scenario,
    at_ms: u64,
    for_ms: u64,
    faults: Vec<TimedFault>,
}

impl Trouble<'_> {
    fn take(&mut self, shape: Shape) {
        let place = self.any(0..self.scenario.nodes, Place::Node);
        let switch = self.any(0..self.scenario.switches, Place::Switch);
        match shape {
            Shape::NodeDies => self.add(Fault::Kill { place }),
            Shape::NodeLosesPower => self.add(Fault::PowerOff { place }),
            Shape::NodeIsDrained => self.add(Fault::Stop { place }),
            Shape::NodeFreezes | Shape::NodeFreezesForLong => self.add(Fault::Pause { place }),
            Shape::NodesDieTogether => {
                let count = if self.draw.happens(700_000) { 2 } else { self.scenario.nodes };
                self.kill_nodes(count);
            }
            Shape::NodesDieWithSwitch => {
                self.kill_nodes(self.scenario.nodes);
                self.add_part(0, self.for_ms / 4, Fault::Crash { place: switch, recover: true });
            }
            Shape::Blackout => self.black_out(switch),
            Shape::RollingRestart => {
                let turn_ms = self.for_ms / self.scenario.nodes as u64;
                for (turn, place) in (0..).zip(self.shuffled_nodes()) {
                    self.add_part(turn * turn_ms, turn_ms / 2, Fault::Stop { place });
                }
            }
            Shape::NodeIsReplaced => self.replace_node(),
            Shape::SwitchEnds => self.end_switch(switch),
            Shape::SwitchIsDestroyed => self.add(Fault::Destroy { place: switch }),
            Shape::SwitchIsSlow => {
                let times = self.draw.in_range(10..=SLOWNESS_MAX) as u32;
                self.add(Fault::SlowSwitch { place: switch, times });
            }
            Shape::SwitchClockJumps => self.set_clock(switch, 600_000),
            Shape::KeeperFails => self.fail_keeper(),
            Shape::AnyMachinesApart => self.cut_off_some(),
            Shape::NodesFromNodes => {
                let some = self.some_nodes();
                let others = self.nodes().filter(|node| !some.contains(node)).collect();
                self.add(Fault::Split { some, others });
            }
            Shape::NodeAloneWithSwitch => self.add(Fault::Partition { away: vec![place, switch] }),
            Shape::Sites => self.split_sites(),
            Shape::SwitchesApart => {
                let other = self.switches().filter(|other| *other != switch).take(1);
                self.add(Fault::Split { some: vec![switch], others: other.collect() });
            }
            Shape::ClientsApart => self.add(Fault::Partition { away: vec![Place::Client] }),
            Shape::OneWay => {
                let (from, to) = self.link(place, switch);
                self.add(Fault::CutOneWay { from, to });
            }
            Shape::BadLink => {
                let (between, and) = self.link(place, switch);
                let quality = self.bad_quality();
                self.add(Fault::BadLink { between, and, quality });
            }
            Shape::RouterRestarts => {
                let place = self.any(self.scenario.edges.iter().map(|it| it - 1), Place::Node);
                self.add(Fault::RestartRouter { place });
            }
            Shape::DrainedWhileApart => {
                self.cut_off_some();
                let later_ms = self.draw.in_range(0..=self.for_ms / 2);
                self.add_part(later_ms, self.for_ms - later_ms, Fault::Stop { place });
            }
            // Certificates are valid from an hour before they were issued.
            Shape::WrongClock => self.set_clock(place, 1_500_000),
            Shape::ClockIsYearsOff => self.set_clock_years_off(),
            Shape::FullDisks => {
                self.some_nodes().into_iter().for_each(|place| self.add(Fault::FullDisk { place }));
            }
            Shape::SlowDisk => {
                let delay_ms = self.draw.in_range(20..=500) as u32;
                self.add(Fault::SlowDisk { place, delay_ms });
            }
            Shape::FlippedBits => {
                self.add_part(0, 0, Fault::FlippedBits { place });
                self.add_part(self.for_ms, 1_000, Fault::Kill { place });
            }
        }
    }

    fn add(&mut self, fault: Fault) {
        self.add_part(0, self.for_ms, fault);
    }

    fn add_part(&mut self, later_ms: u64, for_ms: u64, fault: Fault) {
        self.faults.push(TimedFault { at_ms: self.at_ms + later_ms, for_ms, fault });
    }

    fn any(&mut self, numbers: impl Iterator<Item = usize>, place: fn(usize) -> Place) -> Place {
        let numbers: Vec<_> = numbers.collect();
        place(self.draw.choose(&numbers).copied().unwrap_or_default())
    }

    fn nodes(&self) -> impl Iterator<Item = Place> + use<> {
        (0..self.scenario.nodes).map(Place::Node)
    }

    fn switches(&self) -> impl Iterator<Item = Place> + use<> {
        (0..self.scenario.switches).map(Place::Switch)
    }

    fn shuffled_nodes(&mut self) -> Vec<Place> {
        let mut nodes: Vec<_> = self.nodes().collect();
        self.draw.shuffle(&mut nodes);
        nodes
    }

    /// At least one node, but not all of several.
    fn some_nodes(&mut self) -> Vec<Place> {
        let mut some = self.shuffled_nodes();
        some.truncate(self.draw.in_range(1..=(some.len() as u64 - 1).max(1)) as usize);
        some.sort_unstable();
        some
    }

    /// A node and another node or a switch, the one or the other first.
    fn link(&mut self, node: Place, switch: Place) -> (Place, Place) {
        let other = match self.any(0..self.scenario.nodes, Place::Node) {
            other if other != node && self.draw.happens(500_000) => other,
            _ => switch,
        };
        if self.draw.happens(500_000) { (node, other) } else { (other, node) }
    }

    fn bad_quality(&mut self) -> LinkQuality {
        let latency_min_ms = self.draw.in_range(20..=100);
        LinkQuality {
            latency_min_ms,
            latency_max_ms: latency_min_ms + self.draw.in_range(0..=300),
            loss_ppm: self.draw.in_range(10_000..=300_000) as u32,
            duplication_ppm: self.draw.in_range(0..=50_000) as u32,
        }
    }

    fn kill_nodes(&mut self, count: usize) {
        for place in self.shuffled_nodes().into_iter().take(count) {
            let for_ms = self.draw.in_range(self.for_ms / 2..=self.for_ms);
            self.add_part(0, for_ms, Fault::Kill { place });
        }
    }

    fn black_out(&mut self, switch: Place) {
        if self.draw.happens(300_000) {
            return self.add(Fault::Partition { away: self.switches().collect() });
        }
        for place in self.nodes() {
            let later_ms = self.draw.in_range(0..=1_500);
            let loses_power = self.draw.happens(300_000);
            let fault = if loses_power { Fault::PowerOff { place } } else { Fault::Kill { place } };
            self.add_part(later_ms, self.for_ms, fault);
        }
        if self.draw.happens(400_000) {
            self.add_part(1_500, 2_000, Fault::Crash { place: switch, recover: true });
        }
    }

    /// The oldest machines go first, so that in a long run no copy stays where it was written.
    fn replace_node(&mut self) {
        let faults = &self.scenario.faults;
        let replaced_at = |node| faults.iter().rposition(|it| it.fault.replaced() == Some(node));
        let mut nodes = self.scenario.replaceable();
        self.draw.shuffle(&mut nodes);
        nodes.sort_by_key(|node| replaced_at(*node));
        let place = Place::Node(nodes[0]);
        let leaves = self.draw.happens(400_000);
        self.add(if leaves { Fault::Leave { place } } else { Fault::Die { place } });
        // Only the archive's rules can tell which data had both its copies there.
        if !self.scenario.archive.is_off() && nodes.len() > 2 && self.draw.happens(80_000) {
            let later_ms = self.draw.in_range(0..=5_000);
            self.add_part(later_ms, 0, Fault::Die { place: Place::Node(nodes[1]) });
        }
    }

    fn end_switch(&mut self, place: Place) {
        let fault = match self.draw.in_range(0..=6) {
            0 => Fault::Kill { place },
            1 => Fault::PowerOff { place },
            2 | 3 => Fault::PowerCut { place, lost_ms: self.draw.in_range(0..=5_000) },
            4 | 5 => Fault::Crash { place, recover: true },
            _ => Fault::Crash { place, recover: false },
        };
        // Often the calls come back only when somebody has noticed the crash.
        let recovers_late = matches!(fault, Fault::Crash { recover: false, .. });
        self.add(fault);
        if recovers_late && self.draw.happens(600_000) {
            let later_ms = self.for_ms + self.draw.in_range(1_000..=20_000);
            self.add_part(later_ms, 0, Fault::Recover { place });
        }
    }

    fn fail_keeper(&mut self) {
        let number = self.draw.choose(&self.scenario.managed).map_or(0, |number| number - 1);
        let place = Place::Switch(number);
        let mut later_ms = 0;
        if self.draw.happens(500_000) {
            later_ms = self.draw.in_range(0..=5_000);
            let for_ms = later_ms + self.for_ms + self.draw.in_range(0..=8_000);
            self.add_part(0, for_ms, Fault::Kill { place: Place::Node(number) });
        }
        let fault = match self.draw.happens(700_000) {
            true => Fault::KillKeeper { place },
            false => Fault::PauseKeeper { place },
        };
        self.add_part(later_ms, self.for_ms, fault);
    }

    fn cut_off_some(&mut self) {
        let mut away = self.some_nodes();
        away.extend(self.switches().filter(|_| self.draw.happens(300_000)));
        self.add(Fault::Partition { away });
    }

    fn split_sites(&mut self) {
        let mut site: Vec<_> = self.scenario.far.iter().map(|it| Place::Node(it - 1)).collect();
        if site.is_empty() {
            site = self.shuffled_nodes();
            site.truncate((self.scenario.nodes / 2).max(1));
        }
        let first = usize::from(self.draw.happens(500_000));
        site.extend(self.switches().skip(first).step_by(2));
        site.sort_unstable();
        let machines = self.nodes().chain(self.switches());
        let others: Vec<_> = machines.filter(|place| !site.contains(place)).collect();
        if others.is_empty() || self.draw.happens(500_000) {
            self.add(Fault::Partition { away: site });
        } else {
            self.add(Fault::Split { some: site, others });
        }
    }

    fn set_clock(&mut self, place: Place, most_ms: u64) {
        let offset_ms = self.draw.in_range(0..=2 * most_ms).cast_signed() - most_ms.cast_signed();
        self.add(Fault::WrongClock { place, offset_ms });
    }

    fn set_clock_years_off(&mut self) {
        let offsets_ms = [YEAR_MS, 20 * YEAR_MS, -YEAR_MS, -CLOCK_OFFSET_MAX_MS.cast_signed()];
        let offset_ms = offsets_ms[self.draw.in_range(0..=3) as usize];
        let nodes = self.shuffled_nodes();
        self.add(Fault::WrongClock { place: nodes[0], offset_ms });
        let restarted = [0, 1, nodes.len()][self.draw.in_range(0..=2) as usize];
        for (index, place) in nodes.into_iter().take(restarted).enumerate() {
            self.add_part(0, if index == 0 { 1_000 } else { 10_000 }, Fault::Kill { place });
        }
    }
}
