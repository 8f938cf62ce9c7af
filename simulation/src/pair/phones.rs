//! The parties of the calls, and which machine each phone takes for the address.

use std::collections::BTreeMap;

use super::losses::Forgotten;

const PHONES: usize = 8;

/// What really happened to an answered call, whatever the switches believe.
#[derive(Debug, Default)]
pub(super) struct Call {
    pub(super) phone: usize,
    pub(super) is_prepaid: bool,
    pub(super) answered_ms: u64,
    pub(super) hangs_up_ms: u64,
    /// When its party last had audio.
    pub(super) heard_ms: u64,
    pub(super) ran_out_of_credit: bool,
    /// Who has forgotten it last, unless it has been restored since.
    pub(super) forgotten: Option<Forgotten>,
    /// Whether a machine took it over without having heard that the other had done so.
    pub(super) is_taken_twice: bool,
    /// The machine that took it over, until the other has heard of that.
    pub(super) taken_by: Option<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Phones {
    /// Each phone's ARP entry for the address.
    views: [usize; PHONES],
    pub(super) calls: BTreeMap<String, Call>,
}

impl Phones {
    /// Gratuitous ARP from the machines that hold the address. If both do, each gets half of the
    /// phones.
    pub(super) fn announce(&mut self, holds: [bool; 2]) {
        for (phone, view) in self.views.iter_mut().enumerate() {
            let sides = [phone % 2, 1 - phone % 2];
            *view = sides.into_iter().find(|side| holds[*side]).unwrap_or(*view);
        }
    }

    pub(super) fn view(&self, phone: usize) -> usize {
        self.views[phone % PHONES]
    }

    pub(super) fn update(&mut self, leg: &str, change: impl FnOnce(&mut Call)) {
        self.calls.get_mut(leg).map(change);
    }
}
