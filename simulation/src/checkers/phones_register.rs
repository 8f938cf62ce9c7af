//! A phone can register if its switch has a copy of its credentials, or reaches a node. And a
//! switch that a healthy node attends soon has that copy, so that it needs no node later.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;

use super::control::{Control, RECONNECTED, SharedControl};
use super::directory::{Request, Requests};
use super::outages::before;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::engine::{Place, Seen, World};

pub(crate) const RULE: &str = "phones can register";

/// The row of the copies in the table of cases.
const COPIES: &str = "phones can register (copies)";

/// How long the first copy of an account may take.
const FIRST_COPY: Duration = Duration::from_secs(10);

/// How long a later one may: during a burst of changes, nodes write one a minute.
const LATER_COPY: Duration = Duration::from_secs(70);

pub(super) struct PhonesRegister {
    control: SharedControl,
    requests: Requests,
    /// The phones whose last REGISTER a switch has refused. All their retries are one case.
    refused: BTreeSet<(usize, String)>,
    /// The phones that have registered without a copy, and when.
    uncopied: BTreeMap<(usize, String), Time>,
}

impl PhonesRegister {
    pub(super) fn new(control: SharedControl) -> Self {
        cases::declare(COPIES);
        let (requests, refused, uncopied) = Default::default();
        Self { control, requests, refused, uncopied }
    }

    fn judge(&mut self, request: &Request) -> Verdict {
        let phone = (request.switch, request.phone.clone());
        if !request.is_refused() {
            if !self.refused.remove(&phone) {
                cases::judged(RULE);
            }
            if request.has_copy {
                cases::judged(COPIES);
            } else {
                self.uncopied.entry(phone).or_insert(request.period.1);
            }
            return Ok(());
        }
        let excuse = request.excuse(&self.control.borrow());
        if self.refused.insert(phone) || excuse.is_none() {
            cases::count(RULE, excuse);
        }
        excuse.map(drop).ok_or_else(|| request.finding())
    }
}

/// Whether nodes that have the office's documents have attended a switch for so long.
fn was_attended(control: &Control, switch: usize, now: Time, length: Duration) -> bool {
    let period = (before(now, length), now);
    let is_able = |node: usize| {
        !control.edges_without_office.contains(&node)
            && !control.outages.any((before(period.0, RECONNECTED), now), |fault| {
                fault.hampers_disk(node) || control.outages.hides_member(fault, node)
            })
    };
    control.holders(switch, period).all(is_able)
        && !control.has_changed_hands(switch, period)
        && !control.was_unattended(switch, period)
        && control.slowness(switch, period) == 0
}

impl Checker for PhonesRegister {
    fn invariant(&self) -> &'static str {
        RULE
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        match self.requests.follow(seen, entry) {
            Some(request) if request.number.is_none() => self.judge(&request),
            _ => Ok(()),
        }
    }

    fn looked(&mut self, world: &World) -> Verdict {
        let (control, now) = (self.control.borrow(), world.now());
        let mut verdict = Ok(());
        self.uncopied.retain(|(number, phone), registered| {
            let Some(switch) = world.switch(*number) else {
                cases::excused(COPIES, "switch crashed");
                return false;
            };
            let limit = if switch.has_copies_of_phones() { LATER_COPY } else { FIRST_COPY };
            let has_copy = switch.has_copy_of(phone);
            let is_late = !has_copy
                && now > *registered + limit
                && was_attended(&control, *number, now, limit);
            if is_late {
                verdict = Err(Finding::new(format!(
                    "{} has had a healthy node for {limit:?}, but no copy of phone {phone}",
                    Place::Switch(*number)
                )));
            }
            cases::judged_many(COPIES, (has_copy || is_late).into());
            !has_copy && !is_late
        });
        verdict
    }

    fn at_rest(&mut self, _: &Rest<'_>) -> Verdict {
        for _ in &self.uncopied {
            cases::excused(COPIES, "no healthy node with the account");
        }
        Ok(())
    }
}
