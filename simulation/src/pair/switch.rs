//! FreeSWITCH with `fipple_credit.lua`: legs, their CDR files and their bookings.

use std::collections::{BTreeMap, BTreeSet};

use mlua::IntoLuaMulti;

use super::PairBug;
use super::machine::{Machine, Outside, Record};
use super::phones::Call;
use super::wire::Calls;

/// How long a leg lasts after a hang-up that did not reach this switch.
pub(super) const MEDIA_TIMEOUT_MS: u64 = 60_000;

/// `GUARD` of `fipple_pot.lua`.
const GUARD_S: u64 = 2;

/// `BEGINS_SECONDS` of `fipple_credit.lua`.
const BEGINS_S: u64 = 20;

/// How often the timers of prepaid legs are looked at: well within the lead of a renewal.
const TIMERS_MS: u64 = 2_000;

/// An answered leg.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Leg {
    pub(super) term: u64,
    pub(super) answered_ms: u64,
    pub(super) is_prepaid: bool,
}

#[derive(Debug, Default)]
pub(super) struct Switch {
    /// When it has started. None while it is dead.
    pub(super) ready_ms: Option<u64>,
    pub(super) hangs_since_ms: Option<u64>,
    /// None on a standby.
    pub(super) term: Option<u64>,
    pub(super) calls: Calls,
    /// The keys of `fipple_shared`.
    pub(super) shared: BTreeSet<String>,
    pub(super) is_pot_open: bool,
    ringing: BTreeMap<String, Call>,
}

impl Switch {
    pub(super) fn works(&self) -> bool {
        self.term.is_some() && self.hangs_since_ms.is_none()
    }
}

impl Machine {
    /// SIGKILL: no records and no bookings.
    pub(super) fn kill_switch(&mut self, outside: &mut Outside) {
        let now_ms = outside.now_ms;
        for leg in std::mem::take(&mut self.switch).calls.legs.keys() {
            if !self.keeper.has_leg(leg) {
                outside.phones.update(leg, |call| call.forget(self.index, now_ms));
            }
        }
    }

    pub(super) fn change_pot(
        &mut self,
        outside: &Outside,
        command: impl IntoLuaMulti,
    ) -> mlua::Result<()> {
        let Switch { term, is_pot_open, calls, ringing, .. } = &self.switch;
        let term = term.filter(|_| !outside.has(PairBug::NoTerm)).unwrap_or(0);
        let state = (term, outside.now_ms / 1_000, *is_pot_open);
        let legs = calls.legs.keys().chain(ringing.keys());
        let (pot, corrections) = outside.rules.change(&self.disk.pot, state, legs, command)?;
        self.disk.pot = pot;
        self.disk.rebooked.extend(corrections);
        Ok(())
    }

    pub(super) fn ring(&mut self, outside: &Outside, leg: String, call: Call) -> mlua::Result<()> {
        if call.is_prepaid {
            if !self.switch.is_pot_open {
                return Ok(());
            }
            self.change_pot(outside, ("admit", &*leg))?;
            if !self.disk.pot.holds().iter().any(|hold| hold.leg == leg && hold.seconds > 0) {
                return self.change_pot(outside, ("settle", leg, 0, "call"));
            }
        }
        self.switch.ringing.insert(leg, call);
        Ok(())
    }

    pub(super) fn run_switch(&mut self, outside: &mut Outside) -> mlua::Result<()> {
        let (now_ms, Some(term)) =
            (outside.now_ms, self.switch.term.filter(|_| self.switch.works()))
        else {
            return Ok(());
        };
        let answered = self.switch.ringing.extract_if(.., |_, it| it.answered_ms <= now_ms);
        for (leg, call) in answered.collect::<Vec<_>>() {
            let is_prepaid = call.is_prepaid;
            outside.note(self.index, format_args!("answers {leg}, prepaid: {is_prepaid}"));
            self.switch
                .calls
                .legs
                .insert(leg.clone(), Leg { term, answered_ms: now_ms, is_prepaid });
            if is_prepaid {
                self.change_pot(outside, ("answer", &*leg))?;
            }
            outside
                .phones
                .calls
                .insert(leg, Call { answered_ms: now_ms, heard_ms: now_ms, ..call });
        }
        let is_over = |leg: &&String| {
            let call = &outside.phones.calls[*leg];
            let gets_bye = self.answers() && outside.phones.view(call.phone) == self.index;
            now_ms >= call.hangs_up_ms + if gets_bye { 0 } else { MEDIA_TIMEOUT_MS }
        };
        for leg in self.switch.calls.legs.keys().filter(is_over).cloned().collect::<Vec<_>>() {
            self.end_leg(outside, &leg)?;
        }
        if now_ms.is_multiple_of(TIMERS_MS) { self.run_timers(outside) } else { Ok(()) }
    }

    /// Renews holds, ends the legs whose credit is used up, and sweeps.
    fn run_timers(&mut self, outside: &mut Outside) -> mlua::Result<()> {
        let now_ms = outside.now_ms;
        for leg in self.switch.calls.ended.keys().cloned().collect::<Vec<_>>() {
            self.settle_released(outside, &leg)?;
        }
        if self.disk.pot.totals().held > 0 {
            self.change_pot(outside, "renew")?;
        }
        for hold in self.disk.pot.holds() {
            let (leg, paid_until_s) = (&hold.leg, hold.answered_s + hold.seconds);
            let (seconds, ends_s) = match hold.answered_s {
                0 => (0, hold.created_s + BEGINS_S),
                _ => (hold.seconds, paid_until_s),
            };
            let Switch { calls, shared, ringing, is_pot_open, .. } = &self.switch;
            if calls.legs.contains_key(leg) {
                if now_ms / 1_000 + GUARD_S >= paid_until_s {
                    outside.phones.update(leg, |call| call.ran_out_of_credit = true);
                    self.end_leg(outside, leg)?;
                }
            } else if *is_pot_open
                && now_ms / 1_000 > ends_s
                && !shared.contains(leg)
                && !ringing.contains_key(leg)
            {
                outside.note(self.index, format_args!("sweeps {leg}: {seconds} s"));
                self.change_pot(outside, ("settle", &**leg, seconds, "lost"))?;
            }
        }
        Ok(())
    }

    pub(super) fn end_leg(&mut self, outside: &mut Outside, name: &str) -> mlua::Result<()> {
        let Some(leg) = self.switch.calls.legs.remove(name) else { return Ok(()) };
        let seconds = (outside.now_ms - leg.answered_ms).div_ceil(1_000);
        outside.note(self.index, format_args!("ends {name} after {seconds} s"));
        self.disk
            .held
            .insert(name.to_owned(), Record { term: leg.term, written_ms: outside.now_ms });
        if leg.is_prepaid && self.switch.shared.contains(name) {
            self.switch.calls.ended.insert(name.to_owned(), seconds);
            self.change_pot(outside, ("shorten", name, seconds))?;
        } else if leg.is_prepaid {
            self.change_pot(outside, ("settle", name, seconds, "call"))?;
        }
        Ok(())
    }

    /// Books a leg that has ended while it was shared.
    pub(super) fn settle_released(&mut self, outside: &Outside, leg: &str) -> mlua::Result<()> {
        if !self.switch.shared.contains(leg)
            && let Some(seconds) = self.switch.calls.ended.remove(leg)
        {
            self.change_pot(outside, ("settle", leg, seconds, "call", true))?;
        }
        Ok(())
    }
}
