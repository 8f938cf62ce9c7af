//! When a switch may fail to find a phone: it has no copy of the phone's credentials, and none of
//! the nodes that it asks can answer. "Phones can register" limits how long a copy may be missing.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_emulator::journal::Entry;
use fipple_emulator::{RequestId, Time};

use super::control::{Control, RECONNECTED};
use super::outages::{Period, before};
use super::{Finding, Verdict};
use crate::cases;
use crate::engine::{Place, Seen};
use crate::office::REALM;
use crate::scenario::Fault;

/// How long a switch's directory lookups take to time out, and a node to start.
const LOOKUP: Duration = Duration::from_secs(5);

/// The status with which a request ends if its switch dies.
const TIMED_OUT: u16 = 408;

/// A REGISTER or an INVITE of one of the office's phones, and its result.
pub(super) struct Request {
    pub(super) switch: usize,
    pub(super) phone: String,
    /// `None` for a REGISTER.
    pub(super) number: Option<String>,
    pub(super) status: u16,
    pub(super) period: Period,
    /// Whether the switch has a copy of the phone's credentials.
    pub(super) has_copy: bool,
}

impl Request {
    pub(super) fn is_refused(&self) -> bool {
        self.status >= 400
    }

    /// Why the switch could not accept it.
    pub(super) fn excuse(&self, control: &Control) -> Option<&'static str> {
        match self.status {
            TIMED_OUT => Some("switch crashed"),
            _ if self.has_copy => None,
            _ => why_unknown(control, self.switch, self.period),
        }
    }

    pub(super) fn finding(&self) -> Finding {
        let Self { phone, status, .. } = self;
        let switch = Place::Switch(self.switch);
        let deed =
            self.number.as_ref().map_or("registered".to_owned(), |to| format!("called {to}"));
        let means = match self.has_copy {
            true => "it has the phone's credentials",
            false => "it can ask a node",
        };
        Finding::new(format!(
            "phone {phone} {deed}, and {switch} answered {status}, although {means}"
        ))
    }

    /// Counts a refused call as a case of a rule.
    pub(super) fn judge_refusal(&self, control: &Control, rule: &'static str) -> Verdict {
        let excuse = self.excuse(control);
        cases::count(rule, excuse);
        excuse.map(drop).ok_or_else(|| self.finding())
    }
}

/// The requests that switches have not answered yet.
#[derive(Default)]
pub(super) struct Requests(BTreeMap<(usize, RequestId), Request>);

impl Requests {
    /// Returns the request that this entry answers.
    pub(super) fn follow(&mut self, seen: &Seen<'_>, entry: &Entry) -> Option<Request> {
        match entry {
            Entry::Requested { request, user, realm, number } if realm == REALM => {
                let pending = Request {
                    switch: seen.switch,
                    phone: user.clone(),
                    number: number.clone(),
                    status: 0,
                    period: (seen.at, seen.at),
                    has_copy: false,
                };
                self.0.insert((seen.switch, *request), pending);
                None
            }
            Entry::Replied(reply) => {
                let mut request = self.0.remove(&(seen.switch, reply.request))?;
                request.status = reply.status;
                request.period.1 = seen.at;
                request.has_copy = seen.state.has_copy_of(&request.phone);
                Some(request)
            }
            _ => None,
        }
    }
}

/// Why a switch without a copy of a phone could not look it up in a period.
pub(super) fn why_unknown(
    control: &Control,
    switch: usize,
    period: Period,
) -> Option<&'static str> {
    let mut asked = control.directories[switch].iter();
    asked.all(|node| cannot_answer(control, *node, switch, period)).then(|| {
        let so_far = (Time(0), period.1);
        let wipes = |fault: &Fault| {
            matches!(
                fault,
                Fault::Kill { place } | Fault::PowerOff { place } if *place == Place::Switch(switch)
            )
        };
        if control.outages.any(so_far, wipes) {
            "switch restarted blank"
        } else if control
            .holders(switch, so_far)
            .any(|it| control.edges_without_office.contains(&it))
        {
            "edge lacks the account"
        } else {
            "phone not copied yet"
        }
    })
}

/// Whether a fault can keep a node from answering a switch's lookup.
fn cannot_answer(control: &Control, node: usize, switch: usize, (from, to): Period) -> bool {
    let (place, period) = (Place::Node(node), (before(from, LOOKUP), to));
    let is_out_of_reach = |fault: &Fault| {
        fault.stops(place)
            || fault.degrades(place, Place::Switch(switch))
            || fault.hampers_disk(node)
    };
    // It fetches its documents from the others first.
    let has_lost_documents =
        |fault: &Fault| fault.replaced() == Some(node) || *fault == Fault::FlippedBits { place };
    control.outages.any(period, is_out_of_reach)
        || control.starting[node] >= period.0
        || control.outages.any((before(from, RECONNECTED), to), has_lost_documents)
}
