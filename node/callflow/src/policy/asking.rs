//! Gathers the policy's input for a callflow step.

use fipple_model::{Callflow, Trunk};

use super::destination::{Destination, singles_out};
use super::identity::is_own;
use super::trunks::is_private_line;
use super::{
    Actor, Call, Chain, Denial, Identity, Purpose, Rates, Reason, Request, Verdict, authorize,
};
use crate::carriers::meant;
use crate::dialplan::{dials_outside, is_barred_at_site, is_emergency_call};
use crate::engine::{Turn, Wanted};
use crate::number::{Class, country, is_emergency, with_area_code, withheld, without_end_key};
use crate::privacy::Privacy;
use crate::routing::pattern;
use crate::vacant::{is_former, is_unexplained};

/// Asks the policy, and notes the verdict for [`explain`](crate::engine::explain).
pub(crate) fn ask(turn: &Turn<'_>, call: Call<'_>) -> Verdict {
    let account = &turn.program.account;
    let (home, dialed) = (country(&account.country), without_end_key(call.number));
    let withheld = withheld(dialed, home);
    let number = withheld.as_deref().unwrap_or(dialed);
    let mut destination = destination(turn, number);
    let is_emergency = destination.is_emergency();
    if turn.route.is_from_application
        && (is_emergency || is_barred_at_site(turn, &meant(turn, number)))
    {
        return Err(refuse(
            turn,
            destination.number,
            Class::Emergency,
            Reason::ApplicationEmergency,
        ));
    }
    // An emergency call must not wait for a lookup that it does not need.
    let look = |wanted| if is_emergency { &[] } else { turn.look(wanted) };
    let mut chain = Chain::new(&account.id, look(Wanted::Accounts));
    if let Ok(chain) = &mut chain {
        chain.allowed.extend(account.allowed.iter().map(String::as_str));
    }
    let party = turn.party(match call.actor {
        Actor::Member(id) => Some(id),
        Actor::Account | Actor::Service(_) | Actor::Outsider => None,
    });
    let trunks = turn.look(Wanted::Carriers).iter();
    let trunks: Vec<_> = trunks.map(|(id, fields)| Trunk::new(id, fields)).collect();
    let digits = meant(turn, number);
    let may_be_private = !is_emergency && !digits.starts_with('+');
    let may_be_vacant = may_be_private
        && match call.purpose {
            Purpose::Forwarded(_) => true,
            // A phone's key or directory may still have it.
            Purpose::Dialed => is_unexplained(turn, &digits),
            Purpose::Fixed | Purpose::Unattended(_) => false,
        };
    if may_be_vacant && is_former(turn, &digits) {
        return Err(refuse_vacant(turn, digits));
    }
    let has_own_route = may_be_private && has_own_route(turn, &digits);
    let has_rule = |trunk: &Trunk<'_>| trunk.rules().any(|rule| singles_out(rule, &digits));
    let is_private = has_own_route || may_be_private && trunks.iter().any(has_rule);
    if is_private && destination.is_public() {
        destination = destination.into_short_code(digits);
    }
    let mut identity = Identity::new(turn, &call, party, is_emergency);
    if withheld.is_some() && !is_emergency {
        identity.privacy = Privacy::FULL;
    }
    let is_parents = |trunk: &Trunk<'_>| trunk.owner_id().is_some_and(|owner| owner != account.id);
    if let Some(limits) = chain.as_ref().ok().and_then(Chain::caller_id_limits)
        && trunks.iter().any(is_parents)
    {
        identity.keep_to_own(turn, limits);
    }
    let mut request = Request {
        call,
        country: &account.country,
        party,
        chain,
        identity,
        has_own_route,
        trunks,
        rates: Rates(look(Wanted::Tariffs(destination.rated_number()))),
        seed: turn.facts.call.bytes().map(usize::from).sum(),
        switch: &turn.facts.switch,
        destination,
    };
    let mut verdict = authorize(&request);
    // A carrier completes a local number by itself, but a rate deck needs the area code.
    if let Err(denial) = &mut verdict
        && matches!(denial.reason, Reason::NoPrice | Reason::NoCost(_))
        && request.destination.lacks_area_code()
        && !is_private
    {
        denial.reason = Reason::NoAreaCode;
        if let Some(full) = with_area_code(&denial.number, party.caller_id("external").number, home)
        {
            request.destination = Destination::new(&full, &account.country);
            request.rates = Rates(look(Wanted::Tariffs(full)));
            verdict = authorize(&request);
        }
    }
    turn.note(&verdict);
    verdict
}

/// Refuses a caller ID that an application has chosen, if the account is limited to its own
/// numbers. A later step would take it for that of an outside caller, and pass it on.
pub(crate) fn check_caller_id(turn: &Turn<'_>, caller_id: &str) -> Result<(), Denial> {
    let chain = Chain::new(&turn.program.account.id, turn.look(Wanted::Accounts));
    let limits = chain.ok().as_ref().and_then(Chain::caller_id_limits);
    let number = meant(turn, caller_id);
    let is_callers = number == meant(turn, &turn.facts.caller_number);
    if is_callers || limits.is_none_or(|limits| is_own(turn, limits, &number)) {
        return Ok(());
    }
    Err(refuse(turn, number, Class::Internal, Reason::ForeignCallerId))
}

pub(crate) fn refuse_vacant(turn: &Turn<'_>, number: String) -> Denial {
    refuse(turn, number, Class::Internal, Reason::VacantExtension)
}

/// Notes the denial for timelines and dry runs.
fn refuse(turn: &Turn<'_>, number: String, class: Class, reason: Reason) -> Denial {
    let denial = Denial { number, class, reason };
    turn.note(&Err(denial.clone()));
    denial
}

/// Whether a callflow or a trunk is meant for this number, unlike a default route.
pub(crate) fn has_explicit_route(turn: &Turn<'_>, number: &str) -> bool {
    let is_meant = |trunk: Trunk<'_>| {
        let takes = |rule| pattern(rule).is_some_and(|rule| rule.is_match(number));
        let is_taken = trunk.rules().next().is_none() || trunk.rules().any(takes);
        is_taken && is_private_line(trunk) || trunk.rules().any(|rule| singles_out(rule, number))
    };
    has_own_route(turn, number)
        || turn.look(Wanted::Carriers).iter().any(|(id, trunk)| is_meant(Trunk::new(id, trunk)))
}

/// A callflow or trunk rule may send an emergency alias, such as 9999, to another PBX.
fn destination(turn: &Turn<'_>, number: &str) -> Destination {
    let home = &turn.program.account.country;
    let destination = Destination::new(number, home);
    if destination.is_emergency() && !is_emergency(number, home) && !is_emergency_call(turn, number)
    {
        return destination.into_short_code(meant(turn, number));
    }
    destination
}

fn has_own_route(turn: &Turn<'_>, number: &str) -> bool {
    let is_route = |callflow: Callflow<'_>| {
        let is_named = callflow.has_number(number)
            || callflow.patterns().any(|pattern| singles_out(pattern, number));
        is_named && dials_outside(turn, callflow)
    };
    turn.callflow(number).is_some_and(is_route)
}
