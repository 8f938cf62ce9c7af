//! A customer's web server hears of each leg that has a record, however often it fails and
//! whichever nodes die. A phone that rings for another switch is announced once: by the leg on the
//! caller's switch.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;

use super::control::SharedControl;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases::{self, NOT_DUE};
use crate::copies::{Contents, Loss};
use crate::engine::{Place, Seen};
use crate::groups::CUT_OFF;

/// How long an event can take when nothing is disturbed any more: a node has to attach to the
/// switch and fetch the record, and the server may have been paused for a minute.
const DELIVERY: Duration = Duration::from_secs(90);

pub(super) struct WebhooksHearOfCalls {
    control: SharedControl,
    for_other_switches: BTreeSet<String>,
}

impl WebhooksHearOfCalls {
    pub(super) fn new(control: SharedControl) -> Self {
        Self { control, for_other_switches: BTreeSet::new() }
    }
}

/// When the server last refused an event that is missing, or is from the backlog of an outage. Each
/// refusal doubles a pause, which has grown during that outage.
fn last_delaying_refusal(rest: &Rest<'_>, heard: &BTreeSet<&str>, repaired: Time) -> Time {
    let legs = rest.recorded.iter().flat_map(|(_, legs)| legs);
    let backlog: BTreeSet<_> = legs.filter(|it| it.at <= repaired).map(|it| &it.uuid).collect();
    let refused = rest.world.refused_by_web_server().into_iter();
    let delaying =
        refused.filter(|it| backlog.contains(&it.subject) || !heard.contains(&*it.subject));
    delaying.map(|it| it.at).max().unwrap_or_default()
}

/// A CDR that is restored from its switch is not announced again, so its webhook may be only in the
/// queue of a node that cannot send it.
fn why_unsent(uuid: &str, rest: &Rest<'_>) -> Option<&'static str> {
    let disks = Contents::of_all(rest.world);
    let field = format!("\"call_id\":\"{uuid}\"");
    let holders =
        Vec::from_iter((0..disks.len()).filter(|node| disks[*node].queue.contains(&field)));
    if holders.is_empty() {
        let had_it = |loss: &Loss| !loss.has_left && loss.disks[loss.node].queue.contains(&field);
        return rest.losses.iter().any(had_it).then_some("only copy destroyed");
    }
    (!holders.iter().any(|node| rest.groups.can_announce(*node))).then_some(CUT_OFF)
}

impl Checker for WebhooksHearOfCalls {
    fn invariant(&self) -> &'static str {
        "webhooks hear of calls"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        if let Entry::Created { uuid, .. } | Entry::Started { uuid, .. } = entry
            && seen.state.channel_variable(uuid, "fipple_called_account").is_some()
            && seen.state.channel_variable(uuid, "fipple_account").is_none()
        {
            self.for_other_switches.insert(uuid.to_string());
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let outages = &self.control.borrow().outages;
        let repaired = outages.last_repair(|it| outages.affects_webhooks(it));
        let heard = rest.world.heard_by_web_server();
        let heard: BTreeSet<_> = heard.iter().map(|event| event.subject.as_str()).collect();
        let repaired = repaired.max(last_delaying_refusal(rest, &heard, repaired));
        let mut counted = BTreeSet::new();
        // A leg is excused only if no node that has its record reaches the server.
        let mut recorded: Vec<_> = rest.recorded.iter().collect();
        recorded.sort_by_key(|(node, _)| !rest.groups.can_announce(*node));
        for (node, legs) in recorded {
            let mut own = legs.iter().filter(|leg| !self.for_other_switches.contains(&leg.uuid));
            let missing = own.find(|leg| {
                let is_missing = !heard.contains(leg.uuid.as_str());
                let excuse = match rest.groups.can_announce(*node) {
                    false => Some(CUT_OFF),
                    true if leg.at.max(repaired) + DELIVERY > rest.world.now() => Some(NOT_DUE),
                    true => is_missing.then(|| why_unsent(&leg.uuid, rest)).flatten(),
                };
                if counted.insert(&leg.uuid) {
                    cases::count(self.invariant(), excuse.filter(|_| is_missing));
                }
                is_missing && excuse.is_none()
            });
            if let Some(leg) = missing {
                return Err(Finding::new(format!(
                    "{} has a record of leg {}, and the web server of its account has not heard \
                     of it",
                    Place::Node(*node),
                    leg.uuid
                )));
            }
        }
        Ok(())
    }
}
