//! In the end, the switches of a group carry an account's conferences and queues to the same one.
//!
//! Emulated switches do not carry these calls, so this judges the files that decide it.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Checker, Finding, Rest, Verdict};
use crate::cases::{self, NOT_DUE};
use crate::engine::Place;

/// Nodes meet again and attach within 30 s, and retry a file after 10 s.
const AGREED_AFTER: Duration = Duration::from_secs(40);

const FILE: &str = "fipple_features.office.txt";

pub(super) struct OneHome;

/// The switch to which a file sends calls first: the switch itself if it names no other.
fn home_in(file: &str) -> Option<&str> {
    let first =
        |key: &str| file.lines().find_map(|line| line.strip_prefix(key)?.split_whitespace().next());
    first("homes ").or(first("switch "))
}

impl Checker for OneHome {
    fn invariant(&self) -> &'static str {
        "conferences and queues have one home"
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let world = rest.world;
        let home = |number| Some((home_in(world.switch(number)?.stored_file(FILE)?)?, number));
        let is_due = world.now() >= rest.quiet_since + AGREED_AFTER;
        for group in &rest.groups.all {
            let homes: BTreeMap<_, _> = group.switches.iter().copied().filter_map(home).collect();
            if homes.is_empty() {
                continue;
            }
            cases::count(self.invariant(), (homes.len() > 1 && !is_due).then_some(NOT_DUE));
            if homes.len() > 1 && is_due {
                let view = |(home, at): (_, &usize)| format!("{home} for {}", Place::Switch(*at));
                let views: Vec<_> = homes.iter().map(view).collect();
                return Err(Finding::new(format!("it is {}", views.join(", but "))));
            }
        }
        Ok(())
    }
}
