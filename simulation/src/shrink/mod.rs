//! Shrinks a failing scenario: tries one edit after another, and keeps those after which it still
//! breaks the same rule.

mod edits;

use std::collections::BTreeSet;

use crate::checkers::Violation;
use crate::engine::Place;
use crate::scenario::Scenario;

/// Returns the smallest scenario that it finds to break the rule of `violation`. `play` plays one,
/// and `progress` gets each that has failed.
pub fn shrink(
    scenario: Scenario,
    violation: Violation,
    play: &mut dyn FnMut(&Scenario) -> Option<Violation>,
    progress: &mut dyn FnMut(&Scenario),
) -> Scenario {
    let tried = [scenario.to_toml()].into();
    Search { smallest: scenario, violation, tried, play, progress }.run()
}

/// How large a scenario is, in words.
pub fn scenario_size(scenario: &Scenario) -> String {
    format!(
        "nodes: {}, switches: {}, faults: {}, seconds: {}, calls and requests per 100 s: {}",
        scenario.nodes,
        scenario.switches,
        scenario.faults.len(),
        scenario.disturbed_s + scenario.quiet_s,
        edits::rates(scenario).iter().map(|rate| rate.value).sum::<i64>(),
    )
}

struct Search<'a> {
    smallest: Scenario,
    /// How that one fails.
    violation: Violation,
    /// The scenarios that have been played, as TOML.
    tried: BTreeSet<String>,
    play: &'a mut dyn FnMut(&Scenario) -> Option<Violation>,
    progress: &'a mut dyn FnMut(&Scenario),
}

impl Search<'_> {
    /// Each edit can make another one possible, so this repeats until none is.
    fn run(mut self) -> Scenario {
        loop {
            let before = self.smallest.clone();
            self.cut_after_failure();
            self.remove_faults();
            self.remove_machines();
            self.reduce_calls();
            self.reduce_time();
            if self.smallest == before {
                return before;
            }
        }
    }

    /// Keeps a smaller scenario if it fails in the same way, and returns whether it does.
    fn attempt(&mut self, smaller: Option<Scenario>) -> bool {
        let Some(smaller) = smaller.filter(|it| it.check().is_ok()) else { return false };
        if !self.tried.insert(smaller.to_toml()) {
            return false;
        }
        let Some(violation) = (self.play)(&smaller) else { return false };
        if violation.invariant != self.violation.invariant {
            return false;
        }
        (self.progress)(&smaller);
        self.smallest = smaller;
        self.violation = violation;
        true
    }

    fn repeat(&mut self, edit: impl Fn(&Scenario) -> Option<Scenario>) {
        while self.attempt(edit(&self.smallest)) {}
    }

    /// Removes all of these items at once, or else as many of each half as it can.
    fn remove<T>(&mut self, items: &[T], without: &impl Fn(&Scenario, &[T]) -> Option<Scenario>) {
        if !items.is_empty() && !self.attempt(without(&self.smallest, items)) && items.len() > 1 {
            let (first, second) = items.split_at(items.len() / 2);
            self.remove(second, without);
            self.remove(first, without);
        }
    }

    fn cut_after_failure(&mut self) {
        let seconds = self.violation.at_us / 1_000_000 + 1;
        self.attempt(edits::disturbed_for(&self.smallest, seconds));
    }

    fn remove_faults(&mut self) {
        self.remove(&self.smallest.faults.clone(), &|scenario, faults| {
            let mut smaller = scenario.clone();
            smaller.faults.retain(|timed| !faults.contains(timed));
            Some(smaller)
        });
    }

    fn remove_machines(&mut self) {
        self.remove(&edits::roles(&self.smallest), &edits::without_roles);
        let switches = (0..self.smallest.switches).rev().map(Place::Switch);
        for machine in switches.chain((0..self.smallest.nodes).rev().map(Place::Node)) {
            self.attempt(edits::without_machine(&self.smallest, machine));
        }
    }

    fn reduce_calls(&mut self) {
        let without = |scenario: &Scenario, rates: &[_]| edits::with_rates(scenario, rates, |_| 0);
        self.remove(&edits::rates(&self.smallest), &without);
        for rate in edits::rates(&self.smallest).chunks(1) {
            self.repeat(|scenario| edits::with_rates(scenario, rate, |value| value / 2));
        }
    }

    fn reduce_time(&mut self) {
        self.repeat(edits::with_earlier_faults);
        for index in 0..self.smallest.faults.len() {
            self.repeat(|scenario| edits::with_shorter_fault(scenario, index));
        }
        self.repeat(|scenario| edits::disturbed_for(scenario, scenario.disturbed_s / 2));
        // A run still lasts until the deadlines of its cases have passed.
        self.attempt(Some(Scenario { quiet_s: 0, ..self.smallest.clone() }));
        self.repeat(|it| Some(Scenario { quiet_s: it.quiet_s / 2, ..it.clone() }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::Fault;

    const LARGE: &str = r#"
        nodes = 5
        switches = 3
        far = [5]
        disturbed_s = 60
        quiet_s = 60
        workload = { calls_per_100_s = 160, texts_per_100_s = 40 }
        faults = [
            { at_ms = 10000, for_ms = 9000, kind = "kill", place = "node1" },
            { at_ms = 32000, for_ms = 16000, kind = "pause", place = "node4" },
            { at_ms = 50000, for_ms = 9000, kind = "kill", place = "fs3" },
        ]"#;

    fn broken(rule: &str, at_ms: u64) -> Violation {
        Violation { invariant: rule.into(), at_us: at_ms * 1_000, what: String::new() }
    }

    fn shrunk(mut play: impl FnMut(&Scenario) -> Option<Violation>) -> Scenario {
        let large: Scenario = toml::from_str(LARGE).unwrap();
        let violation = play(&large).unwrap();
        shrink(large, violation, &mut play, &mut |_| {})
    }

    #[test]
    fn only_what_breaks_the_same_rule_is_left() {
        // It takes some calls, and 4 s of a pause that begins once two nodes have met.
        let small = shrunk(|scenario| {
            let mut pauses =
                scenario.faults.iter().filter(|it| matches!(it.fault, Fault::Pause { .. }));
            let pause = pauses.find(|it| it.at_ms >= 8_000 && it.for_ms >= 4_000)?;
            let rule = if scenario.workload.calls_per_100_s >= 20 { "ours" } else { "another" };
            (scenario.nodes >= 2).then(|| broken(rule, pause.at_ms + 4_000))
        });
        assert_eq!((small.nodes, small.switches, small.far.len()), (2, 1, 0));
        assert_eq!(Vec::from_iter(edits::rates(&small).iter().map(|rate| rate.value)), [20]);
        let [pause] = &small.faults[..] else { panic!("{:?}", small.faults) };
        assert_eq!(pause.at_ms, 8_000);
        assert!(pause.for_ms < 8_000, "{pause:?}");
        assert_eq!(small.disturbed_s + small.quiet_s, 13);
    }
}
