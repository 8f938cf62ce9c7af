//! The facts that this node publishes about its switches.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fipple_cluster::net::Locked;
use fipple_cluster::{SwitchFact, SwitchLink, SwitchTrouble};

use super::peers::Peers;
use super::switch::Switch;

/// The facts that this node publishes about its switches.
pub(crate) struct Links {
    facts: Mutex<BTreeMap<String, SwitchFact>>,
    peers: Arc<dyn Peers>,
}

/// The state of a switch that is kept across connections.
#[derive(Clone, Debug, Default)]
pub(super) struct Known {
    /// Its last `Core-UUID`.
    pub(super) core_uuid: Option<String>,
    /// The time at which its last restart was detected, in Unix milliseconds.
    pub(super) restarted_at_ms: Option<u64>,
    /// Why it cannot be reached, while it cannot.
    pub(super) trouble: Option<SwitchTrouble>,
}

impl Links {
    pub(crate) fn new(peers: Arc<dyn Peers>) -> Self {
        Self { facts: Mutex::default(), peers }
    }

    /// Publishes this node's link to a switch, if it has changed.
    pub(super) fn set(&self, switch: &Switch, link: SwitchLink, known: &Known) {
        let trouble = known.trouble.filter(|_| link == SwitchLink::Unreachable);
        switch.metrics.gate.set_state(link, trouble);
        let config = &switch.config;
        let fact = SwitchFact {
            name: config.name.clone(),
            zone: config.zone.clone(),
            address: config.address.clone(),
            link,
            fence: (link == SwitchLink::Attached).then(|| switch.table().fence()),
            trouble,
            run: known.core_uuid.as_deref().map(SwitchFact::run_of),
            restarted_at_ms: known.restarted_at_ms,
            health: switch.link.health(),
            is_held_apart: None,
        };
        let mut facts = self.facts.locked();
        if facts.insert(config.name.clone(), fact.clone()) != Some(fact) {
            self.peers.publish_switches(facts.values().cloned().collect());
        }
    }

    /// Publishes the health of that link, if it has changed.
    pub(super) fn update_health(&self, switch: &Switch) {
        let health = switch.link.health();
        self.update(switch, |fact| std::mem::replace(&mut fact.health, health) != health);
    }

    /// Publishes whether a node that is out of contact serves the switch, if that has changed.
    pub(super) fn set_held_apart(&self, switch: &Switch, is_so: bool) {
        let new = is_so.then_some(true);
        self.update(switch, |fact| std::mem::replace(&mut fact.is_held_apart, new) != new);
    }

    /// `change` returns whether it has changed anything.
    fn update(&self, switch: &Switch, change: impl FnOnce(&mut SwitchFact) -> bool) {
        let mut facts = self.facts.locked();
        if facts.get_mut(&switch.config.name).is_some_and(change) {
            self.peers.publish_switches(facts.values().cloned().collect());
        }
    }

    /// Stops reporting a switch.
    pub(crate) fn remove(&self, name: &str) {
        let mut facts = self.facts.locked();
        facts.remove(name);
        self.peers.publish_switches(facts.values().cloned().collect());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_of_a_switch_are_told_apart() {
        assert_eq!(
            SwitchFact::run_of("c4db52f0-7fa7-4b0c-b3ef-a1571ec6abd8"),
            0xc4db_52f0_7fa7_4b0c
        );
        assert_ne!(
            SwitchFact::run_of("c4db52f0-7fa7-4b0c-b3ef-a1571ec6abd8"),
            SwitchFact::run_of("0062970c-f7fb-42d6-84c1-a681273b46a9")
        );
    }
}
