//! Times how long callers wait or hear nothing, for the rules that limit it.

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
    pub(super) limit: Limit,
}

/// How long it may last.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Limit {
    /// Until the next step is due. A fault on the call's path postpones that.
    NextStep,
    /// Until the switch's comfort tone is due, which needs no node.
    ComfortTone,
    /// The time for a step, after this much silence that is part of the call itself.
    AfterPause(Duration),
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
        let period = (since, now);
        let is_slow = control.slowness(switch, period) > 0;
        let limit = match self.rule.limit {
            Limit::ComfortTone if !is_slow => control.comfort_limit,
            Limit::NextStep | Limit::ComfortTone => control.step_limit(switch, period),
            Limit::AfterPause(pause) => control.step_limit(switch, period) + pause,
        };
        let delay = control.last_delay(uuid, period);
        // What a caller hears depends on the switch alone.
        let (delay, reason) = match self.rule.limit {
            Limit::NextStep => (delay, delay.map_or("no fault", |it| it.reason)),
            _ if control.was_stopped(switch, period) => (delay, "switch crashed"),
            _ => (None, "switch running"),
        };
        let reason = if is_slow { "slow switch" } else { reason };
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
        let has_step = matches!(entry, Entry::StepRan { .. })
            && !matches!(self.rule.limit, Limit::AfterPause(_));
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
