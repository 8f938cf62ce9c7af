//! What a node knows about a member is what the member has signed.

use super::{Checker, Finding, Sample, Verdict};
use crate::cases;
use crate::engine::Place;

pub(super) struct MembersAreGenuine;

impl Checker for MembersAreGenuine {
    fn invariant(&self) -> &'static str {
        "members are genuine"
    }

    fn sampled(&mut self, sample: &Sample) -> Verdict {
        for (id, name) in &sample.members {
            let number = sample.node_ids.get(id).copied();
            // Members know a new machine's ID before it has saved its key.
            if number.is_none() && sample.starting.contains(name) {
                cases::excused(self.invariant(), "joining");
                continue;
            }
            cases::judged(self.invariant());
            let genuine = number.map(|number| Place::Node(number).to_string());
            if genuine.as_ref() != Some(name) {
                let node = Place::Node(sample.node);
                return Err(Finding::new(format!(
                    "{node} knows member {id} as {name}, but its name is {genuine:?}"
                )));
            }
        }
        Ok(())
    }
}
