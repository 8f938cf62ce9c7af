//! The rules that a pair must keep, each with the losses that no design could avoid.

use fipple_protocol::pair::{COPY_VALID_MS, HOLD_MS};

use super::faults::{Fault, Kind};
use super::losses::{COPIED_MS, Losses};
use super::machine::{Machine, Outside};
use super::phones::Call;
use super::pot::Totals;
use super::{Overspend, PairReport, PairViolation};

pub(super) const ONE_SWITCH: &str = "one switch serves";
pub(super) const SOMEBODY_SERVES: &str = "a pair in contact serves";
pub(super) const CALLS_SURVIVE: &str = "calls survive a fault";
pub(super) const ONE_RECORD: &str = "one record a leg";
const ONE_WEBHOOK: &str = "one webhook a leg";
const ONE_BOOKING: &str = "one booking a leg";
const LEDGER: &str = "the ledger matches the balance";
const OVERSPEND: &str = "overspending is bounded";

/// The patience for a hang, a restart of FreeSWITCH, and an ARP refresh.
pub(super) const SILENCE_MAX_MS: u64 = 9_500;

pub(super) struct Checks {
    /// None if there are several.
    only_fault: Option<Fault>,
    /// The longest time without an acknowledged batch.
    apart_ms: u64,
    /// Since when the machines have heard each other, without a switch or a new fault.
    idle_since_ms: u64,
    losses: Losses,
    report: PairReport,
}

impl Checks {
    pub(super) fn new(faults: &[Fault]) -> Self {
        let only_fault = faults.first().copied().filter(|_| faults.len() == 1);
        Self {
            only_fault,
            apart_ms: 0,
            idle_since_ms: 0,
            losses: Losses::default(),
            report: PairReport::default(),
        }
    }

    fn require(&mut self, invariant: &'static str, holds: bool, detail: impl FnOnce() -> String) {
        if !holds && self.report.violations.iter().all(|it| it.invariant != invariant) {
            self.report.violations.push(PairViolation { invariant, detail: detail() });
        }
    }

    /// Call it after each tick.
    pub(super) fn watch(&mut self, machines: &[Machine; 2], outside: &mut Outside) {
        let (now_ms, phones) = (outside.now_ms, &mut outside.phones);
        self.apart_ms = self.apart_ms.max(now_ms - outside.contact_ms);
        self.losses.watch(machines, outside.wire.has_path(), now_ms);
        let Some(fault) = self.only_fault else { return };
        let lasts_ms = fault.until_ms - fault.from_ms;
        let limit_ms = match fault.kind {
            // Both machines give the address up, and their copies expire.
            Kind::BothCut { has_carrier: false } if lasts_ms + SILENCE_MAX_MS > COPY_VALID_MS => {
                return;
            }
            Kind::BothCut { .. } => lasts_ms + SILENCE_MAX_MS,
            _ => SILENCE_MAX_MS,
        };
        let is_due = |call: &Call| {
            call.answered_ms + COPIED_MS <= fault.from_ms
                && now_ms < call.hangs_up_ms
                && !call.ran_out_of_credit
        };
        let mut heard = Vec::new();
        for (leg, call) in phones.calls.iter().filter(|(_, call)| is_due(call)) {
            let machine = &machines[phones.view(call.phone)];
            if machine.answers() && machine.switch.calls.legs.contains_key(leg) {
                heard.push(leg.clone());
            }
            self.require(CALLS_SURVIVE, now_ms <= call.heard_ms + limit_ms, || {
                format!("{leg} has had no audio since {} ms, after {:?}", call.heard_ms, fault.kind)
            });
        }
        heard.iter().for_each(|leg| phones.update(leg, |call| call.heard_ms = now_ms));
    }

    /// Call it after each tick. It holds during any number of faults.
    pub(super) fn somebody_serves(
        &mut self,
        machines: &[Machine; 2],
        faults: &[Fault],
        now_ms: u64,
    ) {
        if machines.iter().any(|it| it.answers() || it.keeper.partner(now_ms).is_none())
            || faults.iter().any(|fault| fault.from_ms == now_ms)
        {
            self.idle_since_ms = now_ms;
        }
        let since_ms = self.idle_since_ms;
        self.require(SOMEBODY_SERVES, now_ms <= since_ms + SILENCE_MAX_MS, || {
            format!("the machines hear each other, and neither has served since {since_ms} ms")
        });
    }

    /// Call it when the pair has had time to heal.
    pub(super) fn one_switch(&mut self, machines: &[Machine; 2]) {
        let roles = machines
            .each_ref()
            .map(|it| [it.switch.term.is_some(), it.vrrp.is_master(), it.keeper.pair.is_serving()]);
        self.require(ONE_SWITCH, roles.contains(&[true; 3]) && roles.contains(&[false; 3]), || {
            format!("whether each has a switch with a term, has the address, and serves: {roles:?}")
        });
    }

    pub(super) fn finish(
        mut self,
        machines: &[Machine; 2],
        faults: &[Fault],
        outside: Outside,
    ) -> PairReport {
        self.one_switch(machines);
        for (leg, call) in &outside.phones.calls {
            self.records(&outside, faults, leg, call);
        }
        if let Some(survivor) = machines.iter().find(|it| it.answers()) {
            self.money(&outside, &survivor.disk.pot.totals());
        }
        let (legs, takeovers) =
            (outside.phones.calls.len(), outside.takeovers.len().saturating_sub(1));
        PairReport { seed: outside.plan.seed, legs, takeovers, trace: outside.trace, ..self.report }
    }

    fn records(&mut self, outside: &Outside, faults: &[Fault], leg: &str, call: &Call) {
        let visible = outside.books.visible_records(leg);
        let mut terms = outside.books.records.get(leg).cloned().unwrap_or_default();
        // Running legs are only in memory. One fault loses just those that were not copied yet.
        let is_uncopied = |fault: Fault| call.answered_ms + COPIED_MS > fault.from_ms;
        let may_be_lost = visible == 0 && self.only_fault.is_none_or(is_uncopied);
        let forgotten = call.forgotten.filter(|_| may_be_lost);
        let loss = forgotten
            .and_then(|forgotten| self.losses.excuse(leg, forgotten, faults, outside.has_router));
        if let Some(loss) = loss {
            *self.report.losses.entry(loss).or_default() += 1;
        }
        self.require(ONE_RECORD, visible == 1 || loss.is_some(), || {
            format!("{leg} has {visible} records after corrections, of the terms {terms:?}")
        });
        // A machine that takes a leg over does not wait for its partner, which may be dead.
        let may_repeat =
            self.apart_ms >= HOLD_MS || call.is_taken_twice && self.only_fault.is_none();
        terms.sort_unstable();
        let is_once = terms.len() <= 1 || may_repeat && terms.is_sorted_by(|a, b| a < b);
        self.require(ONE_WEBHOOK, is_once, || format!("{leg} was released in the terms {terms:?}"));
        self.report.unrecorded += usize::from(visible == 0);
        self.report.corrected += usize::from(terms.len() > 1);
    }

    fn money(&mut self, outside: &Outside, pot: &Totals) {
        let (books, mut sum) = (&outside.books, 0);
        for (leg, call) in &outside.phones.calls {
            let amounts = books.visible_bookings(leg);
            self.require(ONE_BOOKING, amounts.len() == usize::from(call.is_prepaid), || {
                format!("{leg} has the bookings {amounts:?}")
            });
            sum += amounts.iter().sum::<u64>();
        }
        let Totals { spent, held, .. } = *pot;
        self.require(LEDGER, sum == spent && held == 0, || {
            format!("the ledger has {sum}, and the switch has spent {spent} and holds {held}")
        });
        // A takeover without contact can spend once more what its pot had not spent, reservations
        // included. One with contact can overspend nothing.
        let takeovers = outside.takeovers.iter().skip(1).filter(|takeover| takeover.is_blind);
        let takeovers = takeovers.map(|takeover| &takeover.pot);
        let bound = takeovers.clone().map(|pot| books.paid.saturating_sub(pot.spent)).sum();
        let amount = spent.saturating_sub(books.paid);
        self.require(OVERSPEND, amount <= bound, || format!("{amount} is more than {bound}"));
        let is_split = self.only_fault.is_some_and(|fault| fault.kind == Kind::Split);
        let reserved = takeovers.map(|it| it.held).sum();
        self.report.overspend = is_split.then_some(Overspend { amount, bound, reserved });
    }
}
