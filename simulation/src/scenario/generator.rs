//! The fault generator, for every topology and workload. It decides when trouble comes, and
//! [`Shape`] what it is.

use fipple_determinism::Stream;

use super::shapes::Shape;
use super::{Scenario, TimedFault};

/// How many of a million seeds have a fault that is never repaired.
const PERMANENT_PPM: u32 = 250_000;

/// How long before the last moment for faults that one may begin, in milliseconds.
const PERMANENT_WITHIN_MS: u64 = 20_000;

/// How many of a million faults wait until the one before is over.
const IN_TURN_PPM: u32 = 700_000;

/// How long nothing else breaks after a replacement or a damaged store, in milliseconds. The node
/// has no documents until it has fetched them.
const REFETCHED_MS: u64 = 20_000;

impl Scenario {
    /// The scenario with what it leaves to the seed: see [`Self::draws_faults`].
    #[must_use]
    pub fn drawn(mut self, seed: u64) -> Self {
        if self.take_draws_faults() {
            self.draw_machines(seed);
            self.draw_faults(seed);
        }
        self.given.clear();
        self
    }

    /// The same with a keeper for each switch that has a node of its number. The seed adds faults
    /// of the keepers, even to a scenario that draws no others.
    #[must_use]
    pub fn with_keepers(mut self, seed: u64) -> Self {
        let draws_faults = self.take_draws_faults();
        if draws_faults {
            self.draw_machines(seed);
        }
        self.managed = (1..=self.switches.min(self.nodes)).collect();
        if draws_faults {
            self.draw_faults(seed);
        } else {
            let until_ms = self.disturbed_s * 1_000;
            self.given.insert("disturbed_s".to_owned());
            self.add_faults(&mut Stream::new(seed, "keepers"), &[Shape::KeeperFails], until_ms);
        }
        self.given.clear();
        self
    }

    fn take_draws_faults(&mut self) -> bool {
        let aliases = [
            &mut self.draws_faults,
            &mut self.prepaid.draws_faults,
            &mut self.streams.draws_faults,
            &mut self.applications.draws_faults,
            &mut self.archive.draws_faults,
        ];
        aliases.map(std::mem::take).contains(&true)
    }

    fn draw_faults(&mut self, seed: u64) {
        let mut draw = Stream::new(seed, "faults");
        if self.is_open("disturbed_s") {
            self.disturbed_s = draw.in_range(30..=60) * self.pace() + self.first_fault_ms() / 1_000;
        }
        let until_ms = self.disturbed_s * 1_000;
        let shapes = self.draw_shapes(&mut draw);
        let free_from_ms = self.add_faults(&mut draw, &shapes, until_ms);
        let from_ms = free_from_ms.max(until_ms.saturating_sub(PERMANENT_WITHIN_MS));
        let permanent: Vec<_> = Shape::PERMANENT.into_iter().filter(|it| it.fits(self)).collect();
        // The archive's last reading judges only a whole cluster.
        if self.archive.is_off()
            && from_ms <= self.disturbed_s * 1_000
            && draw.happens(PERMANENT_PPM)
            && let Some(shape) = draw.choose(&permanent)
        {
            let at_ms = draw.in_range(from_ms..=until_ms.max(from_ms));
            self.faults.extend(shape.faults(&mut draw, self, at_ms, TimedFault::FOREVER_MS));
        }
    }

    /// Each seed leaves out most shapes, so that some seeds have much of one, and shapes that hide
    /// each other are seen apart.
    fn draw_shapes(&self, draw: &mut Stream) -> Vec<Shape> {
        let mut shapes = Vec::new();
        for shape in Shape::REPAIRED.into_iter().filter(|shape| shape.fits(self)) {
            let is_drawn = draw.happens(shape.per_million(self));
            shapes.extend(vec![shape; shape.weight(self).max(is_drawn.into())]);
        }
        shapes
    }

    /// Adds faults that begin before `until_ms`. Returns when another one may begin at the
    /// earliest.
    fn add_faults(&mut self, draw: &mut Stream, shapes: &[Shape], until_ms: u64) -> u64 {
        let mut free_from_ms = self.first_fault_ms();
        let mut at_ms = free_from_ms;
        let mut all_over_ms = at_ms;
        loop {
            let fitting: Vec<_> = shapes.iter().filter(|shape| shape.fits(self)).collect();
            let Some(&&shape) = draw.choose(&fitting) else { return free_from_ms };
            if shape.wipes_store() {
                at_ms = at_ms.max(all_over_ms);
            }
            at_ms += draw.in_range(500..=8_000) * self.pace();
            if at_ms >= until_ms {
                return free_from_ms;
            }
            let for_ms = draw.in_range(shape.lasts_ms(self));
            for timed in shape.faults(draw, self, at_ms, for_ms) {
                // A full disk or a wrong clock may last into a replacement.
                if !timed.fault.spares_calls() {
                    all_over_ms = all_over_ms.max(timed.at_ms + timed.for_ms);
                }
                self.add_fault(timed);
            }
            if shape.wipes_store() {
                at_ms += for_ms + REFETCHED_MS;
                free_from_ms = at_ms;
            } else if draw.happens(IN_TURN_PPM) {
                at_ms += for_ms;
            }
        }
    }

    /// Adds a fault that ends within `disturbed_s`. If that is open, it grows to fit.
    fn add_fault(&mut self, mut timed: TimedFault) {
        if self.is_open("disturbed_s") {
            self.disturbed_s = self.disturbed_s.max((timed.at_ms + timed.for_ms).div_ceil(1_000));
        }
        if let Some(left_ms) = (self.disturbed_s * 1_000).checked_sub(timed.at_ms) {
            timed.for_ms = timed.for_ms.min(left_ms);
            self.faults.push(timed);
        }
    }

    /// The tenants are set up by then, and have something to lose. In milliseconds.
    fn first_fault_ms(&self) -> u64 {
        if !self.archive.is_off() {
            35_000
        } else if !self.prepaid.is_off() || !self.trunks.is_off() {
            15_000
        } else if !self.streams.is_off() || !self.applications.is_off() {
            12_000
        } else {
            8_000
        }
    }

    /// How many times slower trouble comes. Money takes a while to move after a fault, and stored
    /// data has deadlines of minutes.
    pub(super) fn pace(&self) -> u64 {
        if !self.archive.is_off() {
            10
        } else if !self.prepaid.is_off() {
            2
        } else {
            1
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn drawn(text: &str, seed: u64) -> Scenario {
        let scenario = Scenario::from_toml(text).unwrap().drawn(seed);
        scenario.check().unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        assert_eq!(Scenario::from_toml(&scenario.to_toml()).unwrap().drawn(seed), scenario);
        scenario
    }

    #[test]
    fn ordinary_seeds_draw_every_kind_of_fault_and_machine() {
        let all: Vec<_> = (0..400).map(|seed| Scenario::swarm(seed, None, None)).collect();
        let faults = all.iter().flat_map(|scenario| &scenario.faults);
        let kind = |timed: &TimedFault| serde_json::to_value(timed).unwrap()["kind"].to_string();
        let drawn: BTreeSet<_> = faults.map(|timed| kind(timed).replace('"', "`")).collect();
        // Serde's error lists all kinds, so a new one cannot be forgotten.
        let error = toml::from_str::<crate::Fault>("kind = 'none'").unwrap_err();
        let (_, kinds) = error.message().split_once("expected one of ").unwrap();
        assert_eq!(drawn, kinds.trim().split(", ").map(str::to_owned).collect());
        let share = |has: fn(&Scenario) -> bool| all.iter().filter(|it| has(it)).count() / 4;
        for percent in [
            share(|it| !it.edges.is_empty()),
            share(|it| !it.far.is_empty()),
            share(|it| !it.managed.is_empty()),
            share(|it| !it.upgraded.is_empty()),
            share(|it| !it.upgraded_on_restart.is_empty()),
            share(|it| !it.old_scripts.is_empty()),
            share(|it| it.permanent_faults().next().is_some()),
        ] {
            assert!((5..50).contains(&percent), "{percent}%");
        }
    }

    #[test]
    fn every_workload_gets_faults_on_any_machines() {
        for workload in [
            "",
            "prepaid.calls_per_100_s = 30",
            "streams.calls_per_100_s = 30",
            "applications.surveys_per_100_s = 30",
            "archive.calls_per_100_s = 8",
        ] {
            for machines in [
                "",
                "nodes = 1\nswitches = 1",
                "nodes = 9\nswitches = 5",
                "edges = [2, 3]",
                "managed = [1, 2]\nfar = [3]",
            ] {
                let text = format!("draws_faults = true\n{machines}\n{workload}");
                let with_faults = (0..40).filter(|seed| !drawn(&text, *seed).faults.is_empty());
                assert!(with_faults.count() > 35, "{text}");
            }
        }
    }

    #[test]
    fn what_a_file_sets_is_not_drawn() {
        let settings = "nodes = 6\nswitches = 4\nedges = []\nfar = [6]\nupgraded = []\n\
            old_scripts = [2]\nscript_pause_ms = 7\ndisturbed_s = 50\n";
        let given: toml::Table = toml::from_str(settings).unwrap();
        for table in ["", "[prepaid]", "[streams]", "[applications]", "[archive]"] {
            for seed in 0..20 {
                let scenario = drawn(&format!("{settings}{table}\ndraws_faults = true"), seed);
                let played: toml::Table = toml::from_str(&scenario.to_toml()).unwrap();
                given.iter().for_each(|(key, value)| assert_eq!(&played[key], value, "{key}"));
                assert!(!scenario.faults.is_empty());
            }
        }
    }

    #[test]
    fn saved_faults_are_kept() {
        let saved = include_str!("../../scenarios/ties.toml");
        let faults = Scenario::from_toml(saved).unwrap().faults;
        assert_eq!(drawn(saved, 1).faults, faults);
        let more = drawn(&format!("draws_faults = true\n{saved}"), 1).faults;
        assert!(more.starts_with(&faults) && more.len() > faults.len());
    }

    #[test]
    fn the_archive_outlives_several_machines() {
        let replaced = (0..50).map(|seed| {
            let scenario = drawn(include_str!("../../scenarios/archive.toml"), seed);
            scenario.faults.iter().filter_map(|timed| timed.fault.replaced()).count()
        });
        assert!(replaced.sum::<usize>() >= 150);
    }
}
