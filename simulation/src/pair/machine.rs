//! One machine of the pair: its disk, its processes, and its surroundings.

use std::collections::BTreeMap;
use std::fmt::Arguments;

use fipple_determinism::Stream;
use fipple_protocol::pair::{Rank, Taken};

use super::books::{Books, raise};
use super::keeper::Keeper;
use super::phones::Phones;
use super::pot::{Pot, Rules, Totals};
use super::switch::Switch;
use super::vrrp::Vrrp;
use super::wire::Wire;
use super::{PairBug, PairPlan};

/// A CDR file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Record {
    pub(super) term: u64,
    pub(super) written_ms: u64,
}

/// What survives a pulled plug, besides the serialized state machines.
#[derive(Debug, Default)]
pub(super) struct Disk {
    pub(super) pot: Pot,
    /// Whether the machine has served since it last followed, so that only it may have this pot.
    pub(super) owns_pot: bool,
    /// Pots that wait to be wound up.
    pub(super) aside: Vec<Pot>,
    pub(super) held: BTreeMap<String, Record>,
    /// Legs and terms of the records that nodes may collect.
    pub(super) released: Vec<(String, u64)>,
    pub(super) corrected: Taken,
    /// Corrections that replace only a booking.
    pub(super) rebooked: Taken,
}

#[derive(Debug, Default)]
pub(super) struct Machine {
    /// 0 has the lower IP address.
    pub(super) index: usize,
    /// Whether it has power and is not frozen.
    pub(super) is_running: bool,
    /// Whether it reaches the router, the phones and the nodes.
    pub(super) has_link: bool,
    pub(super) vrrp: Vrrp,
    /// What the keeper has last told keepalived.
    pub(super) rank: Rank,
    pub(super) disk: Disk,
    pub(super) switch: Switch,
    pub(super) keeper: Keeper,
}

/// The beginning of a term.
pub(super) struct Takeover {
    pub(super) pot: Totals,
    /// Whether the partner was silent, and so may have been spending too.
    pub(super) is_blind: bool,
}

/// Everything but the machines.
pub(super) struct Outside {
    pub(super) plan: PairPlan,
    pub(super) now_ms: u64,
    pub(super) dice: Stream,
    pub(super) rules: Rules,
    pub(super) wire: Wire,
    pub(super) has_router: bool,
    pub(super) phones: Phones,
    pub(super) books: Books,
    pub(super) takeovers: Vec<Takeover>,
    /// When a batch was last acknowledged.
    pub(super) contact_ms: u64,
    pub(super) trace: Vec<String>,
}

impl Outside {
    pub(super) fn has(&self, bug: PairBug) -> bool {
        self.plan.bug == Some(bug)
    }

    pub(super) fn note(&mut self, machine: usize, event: Arguments<'_>) {
        if self.plan.is_traced {
            let (seconds, name) = (self.now_ms as f64 / 1_000.0, ["a", "b"][machine]);
            self.trace.push(format!("{seconds:8.2} {name}: {event}"));
        }
    }
}

impl Machine {
    /// Whether a phone or a node that sends to this machine reaches a switch with a term.
    pub(super) fn answers(&self) -> bool {
        self.is_running && self.has_link && self.vrrp.is_master() && self.switch.works()
    }

    /// Without its keeper, a machine keeps the address only for a switch that has calls to lose.
    pub(super) fn vrrp_rank(&self) -> Rank {
        let is_attended = self.keeper.is_alive() || self.switch.term.is_some();
        if is_attended { self.rank } else { Rank::Unfit }
    }

    pub(super) fn lose_power(&mut self, outside: &mut Outside) {
        self.stop_keeper(outside);
        self.kill_switch(outside);
        (self.vrrp, self.rank) = Default::default();
    }

    /// The work of the nodes: they collect records, and confirm, top up and copy the pot.
    pub(super) fn meet_nodes(&mut self, outside: &mut Outside) -> mlua::Result<()> {
        // A standby's files go through its partner.
        if self.answers() || self.keeper.partner(outside.now_ms).is_some() {
            for (leg, term) in self.disk.released.drain(..) {
                outside.books.records.entry(leg).or_default().push(term);
            }
            raise(&mut outside.books.corrected, std::mem::take(&mut self.disk.corrected));
            raise(&mut outside.books.rebooked, std::mem::take(&mut self.disk.rebooked));
        }
        if !self.answers() {
            return Ok(());
        }
        if !self.switch.is_pot_open {
            self.change_pot(outside, ("confirm", &*outside.books.copy.0))?;
            self.switch.is_pot_open = true;
        }
        if self.disk.pot.totals().paid < outside.books.paid {
            self.change_pot(outside, ("pay", outside.books.paid))?;
        }
        let Totals { version: (_, serial), stored, .. } = self.disk.pot.totals();
        if serial > stored {
            outside.books.store(&self.disk.pot);
            self.change_pot(outside, "stored")?;
        }
        Ok(())
    }
}
