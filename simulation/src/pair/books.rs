//! What the nodes have collected: the log, and what has left it as webhooks.

use std::collections::BTreeMap;

use fipple_protocol::pair::Taken;

use super::pot::{Booking, Pot};

#[derive(Debug, Default)]
pub(super) struct Books {
    /// The term of each record of a leg. Each went out as a webhook.
    pub(super) records: BTreeMap<String, Vec<u64>>,
    /// The term and amount of each booking, by leg and time. A higher term replaces a lower one.
    bookings: BTreeMap<String, BTreeMap<u64, (u64, u64)>>,
    /// Records and bookings of a lower term are hidden.
    pub(super) corrected: Taken,
    /// The same for bookings alone.
    pub(super) rebooked: Taken,
    /// The latest version of the pot.
    pub(super) copy: Pot,
    /// The sum of all top-ups.
    pub(super) paid: u64,
}

pub(super) fn raise(terms: &mut Taken, new: Taken) {
    for (leg, term) in new {
        let known = terms.entry(leg).or_default();
        *known = term.max(*known);
    }
}

impl Books {
    pub(super) fn store(&mut self, pot: &Pot) {
        for Booking { leg, term, at_s, amount } in pot.new_bookings() {
            let entry = self.bookings.entry(leg).or_default().entry(at_s).or_default();
            *entry = (term, amount).max(*entry);
        }
        if pot.totals().version > self.copy.totals().version {
            self.copy = pot.without_bookings();
        }
    }

    pub(super) fn visible_records(&self, leg: &str) -> usize {
        let lowest = self.corrected.get(leg).copied().unwrap_or(0);
        self.records.get(leg).into_iter().flatten().filter(|term| **term >= lowest).count()
    }

    /// Their amounts.
    pub(super) fn visible_bookings(&self, leg: &str) -> Vec<u64> {
        let lowest = self.corrected.get(leg).max(self.rebooked.get(leg)).copied().unwrap_or(0);
        let entries = self.bookings.get(leg).into_iter().flat_map(BTreeMap::values);
        entries.filter(|(term, _)| *term >= lowest).map(|(_, amount)| *amount).collect()
    }
}
