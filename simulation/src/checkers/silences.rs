//! Times how long callers hear nothing, for the rules that limit it.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_emulator::journal::Entry;
use fipple_emulator::{Switch, Time};

use super::control::{SharedControl, leg_of};
use super::{Checker, Finding, Verdict};
use crate::cases;
use crate::engine::{Place, Seen, World};

/// A limit on one kind of silence.
pub(super) struct SilenceRule {
    pub(super) invariant: &'static str,
    /// Its row in the table of cases.
    pub(super) row: &'static str,
    /// What the leg has done, in the words of a finding.
    pub(super) complaint: &'static str,
    pub(super) is_silent: fn(&Switch, &str) -> bool,
    /// Silence that is part of the call itself.
    pub(super) intended: Duration,
}

/// Judges each silence once a second while it lasts, and when it ends, be it with a hangup.
pub(super) struct Silences {
    rule: SilenceRule,
    control: SharedControl,
    since: BTreeMap<String, Time>,
}

impl Silences {
    pub(super) fn new(rule: SilenceRule, control: SharedControl) -> Self {
        cases::declare(rule.row);
        Self { rule, control, since: BTreeMap::new() }
    }

    fn is_silent(&self, switch: &Switch, uuid: &str) -> bool {
        switch.ledger().call(uuid).is_some_and(|leg| leg.hung_up_by.is_none())
            && (self.rule.is_silent)(switch, uuid)
    }

    fn follow(&mut self, switch: usize, uuid: &str, is_silent: bool, now: Time) -> Verdict {
        let since = match is_silent {
            true => Some(*self.since.entry(uuid.to_owned()).or_insert(now)),
            false => self.since.remove(uuid),
        };
        let Some(since) = since.filter(|since| *since < now) else { return Ok(()) };
        let (control, row) = (self.control.borrow(), self.rule.row);
        let limit = control.step_limit(switch, (since, now)) + self.rule.intended;
        let delay = control.last_delay(uuid, (since, now));
        let is_slow = control.slowness(switch, (since, now)) > 0;
        let reason = if is_slow { "slow switch" } else { delay.map_or("no fault", |it| it.reason) };
        let due = delay.map_or(since, |delay| delay.until) + limit;
        let [waited, allowed] = [now, due].map(|it| Duration::from_micros(it.micros_since(since)));
        if now > due {
            cases::judged(row);
            return Err(Finding::new(format!(
                "call {uuid} on {} {} for {waited:.1?}; the limit is {allowed:.1?} ({reason})",
                Place::Switch(switch),
                self.rule.complaint,
            )));
        }
        if !is_silent {
            cases::count(row, (waited > limit).then_some(reason));
            cases::timed(row, reason, waited);
        }
        Ok(())
    }
}

impl Checker for Silences {
    fn invariant(&self) -> &'static str {
        self.rule.invariant
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        let Some(uuid) = leg_of(entry) else { return Ok(()) };
        // A step can be over in the instant in which it began.
        let has_step = matches!(entry, Entry::StepRan { .. }) && self.rule.intended.is_zero();
        self.follow(seen.switch, uuid, !has_step && self.is_silent(seen.state, uuid), seen.at)
    }

    fn looked(&mut self, world: &World) -> Verdict {
        for number in 0..world.switch_count() {
            let Some(switch) = world.switch(number) else { continue };
            for uuid in switch.living_channels() {
                self.follow(number, uuid, self.is_silent(switch, uuid), world.now())?;
            }
        }
        Ok(())
    }
}
