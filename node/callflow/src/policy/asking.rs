//! Gathers the policy's input for a callflow step.

use fipple_model::Trunk;

use super::destination::{Destination, singles_out};
use super::{Actor, Call, Chain, Identity, Rates, Request, Verdict, authorize};
use crate::carriers::meant;
use crate::dialplan::Callflow;
use crate::engine::{Turn, Wanted};

/// Asks the policy, and notes the verdict for [`explain`](crate::engine::explain).
pub(crate) fn ask(turn: &Turn<'_>, call: Call<'_>) -> Verdict {
    let account = &turn.program.account;
    let mut destination = Destination::new(call.number, &account.country);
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
    let digits = meant(turn, call.number);
    let may_be_private = !is_emergency && !digits.starts_with('+');
    let has_own_route = may_be_private && has_own_route(turn, &digits);
    let has_rule = |trunk: &Trunk<'_>| trunk.rules().any(|rule| singles_out(rule, &digits));
    if may_be_private && destination.is_public() && (has_own_route || trunks.iter().any(has_rule)) {
        destination = destination.into_short_code(digits);
    }
    let verdict = authorize(&Request {
        call,
        country: &account.country,
        party,
        chain,
        identity: Identity::new(turn, &call, party, is_emergency),
        has_own_route,
        trunks,
        rates: Rates(look(Wanted::Tariffs(destination.rated_number()))),
        seed: turn.facts.call.bytes().map(usize::from).sum(),
        destination,
    });
    turn.note(&verdict);
    verdict
}

fn has_own_route(turn: &Turn<'_>, number: &str) -> bool {
    let is_route = |callflow: Callflow<'_>| {
        let is_named = callflow.has_number(number)
            || callflow.patterns().any(|pattern| singles_out(pattern, number));
        is_named && callflow.dials_outside(turn)
    };
    Callflow::of(turn, number).is_some_and(is_route)
}
