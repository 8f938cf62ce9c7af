//! Gathers the policy's input for a callflow step.

use fipple_model::{Callflow, Trunk};

use super::destination::{Destination, singles_out};
use super::{Actor, Call, Chain, Identity, Rates, Reason, Request, Verdict, authorize};
use crate::carriers::meant;
use crate::dialplan::{dials_outside, is_emergency_call};
use crate::engine::{Turn, Wanted};
use crate::number::{country, is_emergency, with_area_code, withheld, without_end_key};
use crate::privacy::Privacy;

/// Asks the policy, and notes the verdict for [`explain`](crate::engine::explain).
pub(crate) fn ask(turn: &Turn<'_>, call: Call<'_>) -> Verdict {
    let account = &turn.program.account;
    let (home, dialed) = (country(&account.country), without_end_key(call.number));
    let withheld = withheld(dialed, home);
    let number = withheld.as_deref().unwrap_or(dialed);
    let mut destination = destination(turn, number);
    let is_emergency = destination.is_emergency();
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
