//! The caller ID and privacy of an outside leg.

use fipple_model::{Document, Limits, Party};

use super::{Call, Purpose};
use crate::caller::Caller;
use crate::engine::Turn;
use crate::number::normalized;
use crate::privacy::Privacy;
use crate::text::{display_name, number};

/// Who a call is from. Each trunk chooses the kind of caller ID.
#[derive(Clone, Debug)]
pub(super) struct Identity<'a> {
    internal: Caller,
    external: Caller,
    emergency: Caller,
    /// The kind that overrides the trunk's choice.
    kind: Option<&'a str>,
    /// The account's own number, if it sends an outside caller on.
    pub(super) diverted_by: Option<String>,
    pub(super) privacy: Privacy,
}

impl<'a> Identity<'a> {
    pub(super) fn new(
        turn: &Turn<'_>,
        call: &Call<'a>,
        actor: Party<'_>,
        is_emergency: bool,
    ) -> Self {
        let caller = |kind| match call.purpose {
            Purpose::Dialed | Purpose::Fixed => presented(turn, kind),
            Purpose::Forwarded(how) if how.keeps_caller_id() => presented(turn, "external"),
            Purpose::Forwarded(_) => Caller::of(actor, "external").or(presented(turn, "external")),
            Purpose::Unattended(from) => {
                let chosen = Caller { number: number(from), ..Caller::default() };
                // Without a name, the switch would send that of the leg that dials.
                let name = display_name(turn.program.account.view().name());
                let account =
                    Caller::of(actor, "external").or(Caller { name, ..Caller::default() });
                chosen.or(Caller::of(actor, kind)).or(account)
            }
        };
        let (privacy, diverted_by) = match call.purpose {
            _ if is_emergency => (Privacy::default(), None),
            Purpose::Unattended(_) => (Privacy::of_party(actor), None),
            _ => (privacy(turn, call, actor), diverted_by(turn, actor)),
        };
        Self {
            internal: caller("internal"),
            external: caller("external"),
            emergency: caller("emergency"),
            kind: if is_emergency { Some("emergency") } else { call.caller_id_type },
            diverted_by,
            privacy,
        }
    }

    /// Replaces the numbers that the account neither owns nor has had approved with its main
    /// number. An outside caller who is sent on keeps theirs.
    pub(super) fn keep_to_own(&mut self, turn: &Turn<'_>, limits: Limits<'_>) {
        let account = &turn.program.account;
        let is_own = |number: &str| is_own(turn, limits, number);
        let main = number(account.view().settings().caller_id("external").number);
        let main = || Some(main.clone()).filter(|main| is_own(main));
        let outsider = turn.facts.device.is_none().then(|| Caller::as_called(turn).number);
        for caller in [&mut self.internal, &mut self.external, &mut self.emergency] {
            if outsider.as_ref() != Some(&caller.number) && !is_own(&caller.number) {
                let hidden = (!caller.is_extension()).then(|| "anonymous".to_owned());
                caller.number = main().or(hidden).unwrap_or_else(|| caller.number.clone());
            }
        }
        if self.diverted_by.as_deref().is_some_and(|number| !is_own(number)) {
            self.diverted_by = main();
        }
    }

    /// The caller for a trunk that prefers this kind of caller ID.
    pub(super) fn caller(&self, kind: Option<&str>) -> &Caller {
        match self.kind.or(kind) {
            Some("internal") => &self.internal,
            Some("emergency") => &self.emergency,
            _ => &self.external,
        }
    }
}

/// Whether the account has a number, or has had it approved.
pub(super) fn is_own(turn: &Turn<'_>, limits: Limits<'_>, number: &str) -> bool {
    let number = normalized(number, &turn.program.account.country);
    number.starts_with('+')
        && (limits.approved_caller_ids().any(|approved| approved == number)
            || turn.document(&number).is_some_and(|it| Document(it).kind() == "number"))
}

/// Outside callers keep their number, even when a phone transfers them. Only emergency services
/// get that phone's instead, because they have to find it.
fn presented(turn: &Turn<'_>, kind: &str) -> Caller {
    let is_emergency = kind == "emergency";
    let device = turn.acting_device().or(turn.facts.actor.as_deref().filter(|_| is_emergency));
    let party = turn.party(device);
    let is_passed_on = turn.facts.device.is_none() && !is_emergency;
    if device.is_none() || is_passed_on && party.forwarding().keeps_caller_id() {
        let own = Caller::as_called(turn);
        // An application has called an agent, whose extension means nothing outside.
        let placed = turn.facts.placed().filter(|_| own.is_extension());
        let from = placed.map(|(from, _)| Caller { name: number(from), number: number(from) });
        return from.unwrap_or(own).rewritten(turn);
    }
    let own = Caller::of(party, kind).or(Caller::of(party, "external"));
    own.or(Caller::as_called(turn)).rewritten(turn)
}

/// The caller's wish always counts. So does that of a party that sends the call on under its own
/// number.
fn privacy(turn: &Turn<'_>, call: &Call<'_>, actor: Party<'_>) -> Privacy {
    let shows_actor = match call.purpose {
        Purpose::Forwarded(how) => !how.keeps_caller_id(),
        _ if turn.acting_device() == turn.facts.device.as_deref() => false,
        _ => turn.facts.device.is_some() || !actor.forwarding().keeps_caller_id(),
    };
    let wish = Privacy::outside(turn);
    if shows_actor { wish.or(Privacy::of_party(actor)) } else { wish }
}

fn diverted_by(turn: &Turn<'_>, actor: Party<'_>) -> Option<String> {
    if turn.facts.device.is_some() {
        return None;
    }
    let route = turn.route;
    // After a transfer, the route has the target instead of the DID.
    let is_did = route.number.starts_with('+') && route.hops == 0 && turn.facts.actor.is_none();
    let own = Some(Caller::of(actor, "external").number).filter(|own| !own.is_empty());
    own.or_else(|| is_did.then(|| number(&route.number)))
}
