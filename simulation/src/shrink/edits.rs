//! The ways to make a scenario smaller. Each returns `None` if it does not apply.
//!
//! Rates and machines are found in the scenario's TOML, so a new workload or fault needs no code
//! here.

use toml::{Table, Value};

use crate::engine::Place;
use crate::scenario::Scenario;

/// How the name of each rate ends.
const RATE: &str = "_per_100_s";

/// The settings that list nodes by their numbers, and those that list switches.
const NODE_LISTS: [&str; 4] = ["edges", "far", "upgraded", "upgraded_on_restart"];
const SWITCH_LISTS: [&str; 2] = ["managed", "old_scripts"];

/// A rate of one of the workloads.
#[derive(Debug, Clone)]
pub(super) struct Rate {
    table: String,
    name: String,
    pub(super) value: i64,
}

fn table_of(scenario: &Scenario) -> Table {
    Table::try_from(scenario).unwrap_or_default()
}

fn edited(scenario: &Scenario, edit: impl FnOnce(&mut Table) -> Option<()>) -> Option<Scenario> {
    let mut table = table_of(scenario);
    edit(&mut table)?;
    table.try_into().ok()
}

/// The rates that are not zero.
pub(super) fn rates(scenario: &Scenario) -> Vec<Rate> {
    let mut rates = Vec::new();
    for (table, settings) in table_of(scenario) {
        for (name, value) in settings.as_table().into_iter().flatten() {
            if let Some(value) = value.as_integer().filter(|it| *it > 0 && name.ends_with(RATE)) {
                rates.push(Rate { table: table.clone(), name: name.clone(), value });
            }
        }
    }
    rates
}

/// Applies `change` to each of these rates.
pub(super) fn with_rates(
    scenario: &Scenario,
    rates: &[Rate],
    change: fn(i64) -> i64,
) -> Option<Scenario> {
    edited(scenario, |table| {
        for rate in rates {
            let value = table.get_mut(&rate.table)?.get_mut(&rate.name)?;
            *value = change(value.as_integer()?).into();
        }
        Some(())
    })
}

/// The settings that make some machines differ from the others, as far as they are in use.
pub(super) fn roles(scenario: &Scenario) -> Vec<&'static str> {
    let table = table_of(scenario);
    let is_used = |name: &&str| {
        table.get(*name).and_then(Value::as_array).is_some_and(|list| !list.is_empty())
    };
    NODE_LISTS.into_iter().chain(SWITCH_LISTS).chain(["clocks"]).filter(is_used).collect()
}

pub(super) fn without_roles(scenario: &Scenario, roles: &[&str]) -> Option<Scenario> {
    edited(scenario, |table| roles.iter().try_for_each(|name| table.remove(*name).map(drop)))
}

/// Removes a machine and its own faults. Those after it move up.
pub(super) fn without_machine(scenario: &Scenario, machine: Place) -> Option<Scenario> {
    let (count, lists, removed) = match machine {
        Place::Node(node) => ("nodes", &NODE_LISTS[..], node),
        Place::Switch(switch) => ("switches", &SWITCH_LISTS[..], switch),
        Place::Client => return None,
    };
    let renumber = |value: &mut Value| {
        let number = value.as_integer().unwrap_or_default();
        *value = (number - i64::from(number > removed as i64 + 1)).into();
        number != removed as i64 + 1
    };
    edited(scenario, |table| {
        let count = table.get_mut(count)?;
        *count = (count.as_integer()? - 1).into();
        for (name, list) in table.iter_mut() {
            let Some(list) = list.as_array_mut() else { continue };
            if lists.contains(&name.as_str()) {
                list.retain_mut(renumber);
            } else if name == "clocks" && matches!(machine, Place::Node(_)) {
                list.retain_mut(|clock| clock.get_mut("node").is_some_and(renumber));
            } else if name == "faults" {
                list.retain_mut(|fault| rename(fault, machine));
            }
        }
        Some(())
    })
}

/// Renames the machines that move up in a fault, or in a part of one. Returns whether it can do
/// without the one that is removed.
fn rename(value: &mut Value, removed: Place) -> bool {
    match value {
        Value::Table(fault) => fault.iter_mut().all(|(_, part)| rename(part, removed)),
        Value::Array(group) => {
            group.retain_mut(|machine| rename(machine, removed));
            !group.is_empty()
        }
        Value::String(name) => {
            let moved = match (name.parse(), removed) {
                (Ok(place), _) if place == removed => return false,
                (Ok(Place::Node(own)), Place::Node(gone)) if own > gone => Place::Node(own - 1),
                (Ok(Place::Switch(own)), Place::Switch(gone)) if own > gone => {
                    Place::Switch(own - 1)
                }
                _ => return true,
            };
            *name = moved.to_string();
            true
        }
        _ => true,
    }
}

/// Ends the faults after so many seconds, and drops those that would begin later.
pub(super) fn disturbed_for(scenario: &Scenario, seconds: u64) -> Option<Scenario> {
    let old_end_ms = scenario.disturbed_s * 1_000;
    let end_ms = Some(seconds * 1_000).filter(|end_ms| *end_ms < old_end_ms)?;
    let mut smaller = Scenario { disturbed_s: seconds, ..scenario.clone() };
    smaller.faults.retain(|timed| timed.at_ms <= end_ms);
    for timed in smaller.faults.iter_mut().filter(|it| it.at_ms + it.for_ms <= old_end_ms) {
        timed.for_ms = timed.for_ms.min(end_ms - timed.at_ms);
    }
    Some(smaller)
}

/// Halves the time before the first fault.
pub(super) fn with_earlier_faults(scenario: &Scenario) -> Option<Scenario> {
    let first_ms = scenario.faults.iter().map(|timed| timed.at_ms).min()?;
    let seconds = Some(first_ms / 2_000).filter(|seconds| *seconds > 0)?;
    let mut smaller = Scenario { disturbed_s: scenario.disturbed_s - seconds, ..scenario.clone() };
    smaller.faults.iter_mut().for_each(|timed| timed.at_ms -= seconds * 1_000);
    Some(smaller)
}

/// Halves a fault that lasts over a second.
pub(super) fn with_shorter_fault(scenario: &Scenario, index: usize) -> Option<Scenario> {
    let mut smaller = scenario.clone();
    let timed = smaller.faults.get_mut(index).filter(|timed| timed.for_ms > 1_000)?;
    timed.for_ms = timed.for_ms.min((scenario.disturbed_s + scenario.quiet_s) * 1_000) / 2;
    Some(smaller)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_machines_after_a_removed_one_move_up() {
        let before = r#"
            nodes = 4
            edges = [4]
            far = [2, 3]
            old_scripts = [2]
            clocks = [{ node = 2 }, { node = 3 }]
            faults = [
                { at_ms = 1, for_ms = 1, kind = "kill", place = "node2" },
                { at_ms = 2, for_ms = 1, kind = "partition", away = ["node2", "node4", "fs2"] },
                { at_ms = 3, for_ms = 1, kind = "split", some = ["node2"], others = ["node1"] },
            ]"#;
        let after = r#"
            nodes = 3
            edges = [3]
            far = [2]
            old_scripts = [2]
            clocks = [{ node = 2 }]
            faults = [{ at_ms = 2, for_ms = 1, kind = "partition", away = ["node3", "fs2"] }]"#;
        let smaller = without_machine(&toml::from_str(before).unwrap(), Place::Node(1));
        assert_eq!(smaller, Some(toml::from_str(after).unwrap()));
    }
}
