//! How much the rules about stored data have judged.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::AddAssign;

use serde::{Deserialize, Serialize};

/// What the rules about stored data have judged, in one run or in a sweep.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Tally {
    /// Items that had to be readable, by kind.
    pub judged: BTreeMap<String, u64>,
    /// Those whose copies were all destroyed before a repair was possible.
    pub excused: u64,
    /// Machines that were replaced after `leave`.
    pub leaves: u64,
    /// Machines that were replaced after they died.
    pub deaths: u64,
    /// Sums that claimed to be whole.
    pub whole_sums: u64,
    /// Sums that were refused or marked as incomplete.
    pub partial_sums: u64,
    /// How often a node with a full disk was found to have stepped back.
    pub steps_back: u64,
}

impl AddAssign<&Self> for Tally {
    fn add_assign(&mut self, other: &Self) {
        for (kind, count) in &other.judged {
            *self.judged.entry(kind.clone()).or_default() += count;
        }
        self.excused += other.excused;
        self.leaves += other.leaves;
        self.deaths += other.deaths;
        self.whole_sums += other.whole_sums;
        self.partial_sums += other.partial_sums;
        self.steps_back += other.steps_back;
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { judged, excused, leaves, deaths, whole_sums, partial_sums, steps_back } = self;
        let kinds: Vec<_> = judged.iter().map(|(kind, count)| format!("{kind} {count}")).collect();
        let total: u64 = judged.values().sum();
        writeln!(f, "{total} items judged, {excused} excused ({})", kinds.join(", "))?;
        writeln!(
            f,
            "{leaves} machines left and {deaths} died, {whole_sums} sums were whole and \
             {partial_sums} not, {steps_back} checks of full nodes"
        )
    }
}
