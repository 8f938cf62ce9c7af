//! Which nodes could carry a switch's streams. While none can, a stream may break.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_emulator::Time;

use crate::engine::{Place, World};
use crate::scenario::Fault;

/// How long a switch takes to learn that a node is back.
const ANNOUNCED: Duration = Duration::from_secs(6);

#[derive(Default)]
pub(super) struct Carriers {
    /// When a fault was last seen between a switch, a node and the program, by switch and node.
    disturbed: BTreeMap<(usize, usize), Time>,
}

impl Carriers {
    pub(super) fn look(&mut self, world: &World, faults: &[Fault]) {
        for fault in faults {
            for switch in 0..world.switch_count() {
                for node in world.full_members() {
                    let ends = [Place::Switch(switch), Place::Client];
                    if ends.iter().any(|end| fault.disturbs(Place::Node(node), *end)) {
                        self.disturbed.insert((switch, node), world.now());
                    }
                }
            }
        }
    }

    /// Why a stream on this switch may break now.
    pub(super) fn excuse(
        &self,
        switch: usize,
        world: &World,
        faults: &[Fault],
    ) -> Option<&'static str> {
        let is_able = |node| {
            self.disturbed.get(&(switch, node)).is_none_or(|at| *at + ANNOUNCED <= world.now())
        };
        if world.switch(switch).is_none() {
            return Some("switch crashed");
        } else if !world.full_members().into_iter().any(is_able) {
            return Some("no node in reach");
        }
        let mut own = faults.iter().filter(|it| it.places().contains(&Place::Switch(switch)));
        own.find_map(|fault| match fault {
            // RTP is not sent again.
            Fault::BadLink { .. } | Fault::CutOneWay { .. } => Some("bad link"),
            Fault::SlowSwitch { .. } => Some("slow switch"),
            _ => None,
        })
    }
}
