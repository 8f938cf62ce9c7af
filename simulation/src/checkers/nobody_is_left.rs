//! A transferred party hears another party or some audio, except just after a fault.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_emulator::hearing::Heard;
use fipple_emulator::{Switch, Time};

use super::disturbances::Disturbances;
use super::{Checker, Finding, Verdict};
use crate::engine::{Place, World};
use crate::scenario::Fault;

/// How long somebody may hear nothing: longer than a takeover, and than a node takes to notice that
/// it is needed.
const SILENT_AFTER: Duration = Duration::from_secs(20);

#[derive(Default)]
pub(super) struct NobodyIsLeft {
    disturbances: Disturbances,
    silent_since: BTreeMap<(usize, String), Time>,
}

/// Whether a phone has sent this caller elsewhere, and he hears nothing.
fn is_left(switch: &Switch, uuid: &str) -> bool {
    let has = |name| switch.channel_variable(uuid, name).is_some();
    (has("sip_refer_to") || has("att_xfer_kill_uuid")) && switch.hears(uuid) == Heard::Silence
}

impl Checker for NobodyIsLeft {
    fn invariant(&self) -> &'static str {
        "nobody is left in silence"
    }

    fn faulted(&mut self, at: Time, fault: &Fault, begins: bool) {
        self.disturbances.faulted(at, fault, begins);
    }

    fn looked(&mut self, world: &World) -> Verdict {
        let now = world.now();
        if !self.disturbances.quiet_for(Duration::ZERO, now) {
            self.silent_since.clear();
        }
        for number in 0..world.switch_count() {
            let Some(switch) = world.switch(number) else { continue };
            let silent = switch.living_channels().filter(|uuid| is_left(switch, uuid));
            let silent: Vec<String> = silent.map(ToString::to_string).collect();
            self.silent_since.retain(|(of, uuid), _| *of != number || silent.contains(uuid));
            for uuid in silent {
                let since = *self.silent_since.entry((number, uuid.clone())).or_insert(now);
                if now > since + SILENT_AFTER {
                    return Err(Finding::new(format!(
                        "caller {uuid} on {} was transferred, and has heard nothing for \
                         {SILENT_AFTER:?}",
                        Place::Switch(number)
                    )));
                }
            }
        }
        Ok(())
    }
}
