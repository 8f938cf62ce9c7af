//! The outbound policy: whether a call may leave an account, and on what terms.
//!
//! `authorize` is a pure function that every outside leg passes, since only its [`Permit`] can make
//! one. In order:
//!
//! 1. Somebody in the account must have chosen the number.
//! 2. An emergency call then passes, whatever else is configured, unless an application's steps
//!    have led to it.
//! 3. `rights`: the device, its user, the account and every ancestor must allow the call.
//! 4. `trunks`: a trunk must take it, at a known rate wherever a rate deck applies. `destination`
//!    says how a number is judged that is not in the numbering plan.
//! 5. `identity`: caller ID and privacy.
//!
//! `asking` gathers the input for callflows, and `originating` for faxes and probes.

mod asking;
mod denial;
mod destination;
mod identity;
mod originating;
mod permit;
pub(crate) mod ranges;
mod rating;
mod rights;
mod trunks;

use fipple_model::{CallForward, Party, Trunk};

use destination::Destination;
use identity::Identity;
use rating::Rates;

pub(crate) use asking::{ask, check_caller_id, has_explicit_route, refuse_vacant};
pub use denial::{Denial, Holder, Reason};
pub use originating::{Originated, Origination, originate};
pub(crate) use permit::Outside;
pub use permit::{CallLimit, Permit, TrunkRoute};
pub use ranges::Ranges;
pub use rating::Quote;
pub use rights::{Chain, check};

/// What the policy decides.
pub type Verdict = Result<Permit, Denial>;

/// Who has chosen the number. Their restrictions apply, and the call is charged to them.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Actor<'a> {
    /// The device or user with this ID.
    Member(&'a str),
    /// The account, in a callflow.
    Account,
    /// A service of the account, such as `fax`.
    Service(&'a str),
    /// A caller from outside.
    Outsider,
}

/// How the call comes about.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Purpose<'a> {
    /// Somebody has dialed the number, or has been transferred to it.
    Dialed,
    /// A callflow step names the number.
    Fixed,
    /// A called phone forwards the call.
    Forwarded(CallForward<'a>),
    /// A fax, a probe or an application's call with this caller ID; empty for the account's.
    Unattended(&'a str),
}

/// A call that somebody wants to make.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call<'a> {
    pub(crate) actor: Actor<'a>,
    pub(crate) purpose: Purpose<'a>,
    /// In any spelling.
    pub(crate) number: &'a str,
    /// The flags that a trunk must have.
    pub(crate) flags: &'a [&'a str],
    /// The kind of caller ID to present, whatever the trunk prefers.
    pub(crate) caller_id_type: Option<&'a str>,
    /// The ID of the only trunk that may take it.
    pub(crate) trunk: Option<&'a str>,
}

impl<'a> Call<'a> {
    pub(crate) fn new(actor: Actor<'a>, purpose: Purpose<'a>, number: &'a str) -> Self {
        Self { actor, purpose, number, flags: &[], caller_id_type: None, trunk: None }
    }
}

/// Everything that a verdict depends on.
struct Request<'a> {
    call: Call<'a>,
    destination: Destination,
    /// The account's country.
    country: &'a str,
    /// The actor's documents, as far as they exist.
    party: Party<'a>,
    chain: Result<Chain<'a>, Reason>,
    identity: Identity<'a>,
    /// Whether one of the account's callflows routes this very number, or its range, to a trunk.
    has_own_route: bool,
    trunks: Vec<Trunk<'a>>,
    rates: Rates<'a>,
    /// Picks the first gateway for load balancing. It is the same on every node.
    seed: usize,
    /// The name of the call's switch.
    switch: &'a str,
}

fn authorize(request: &Request<'_>) -> Verdict {
    let (number, class) = (request.destination.number.clone(), request.destination.class());
    let payer = match request.call.actor {
        Actor::Member(id) | Actor::Service(id) => Some(id.to_owned()),
        Actor::Account | Actor::Outsider => None,
    };
    let privacy = request.identity.privacy;
    match terms(request) {
        Ok((routes, limits)) => Ok(Permit { number, class, payer, privacy, limits, routes }),
        Err(reason) => Err(Denial { number, class, reason }),
    }
}

fn terms(request: &Request<'_>) -> Result<(Vec<TrunkRoute>, Vec<CallLimit>), Reason> {
    let Request { call, party, .. } = request;
    if matches!(call.actor, Actor::Outsider) {
        return Err(Reason::NoActor);
    }
    if request.destination.is_emergency() {
        return match call.purpose {
            Purpose::Dialed | Purpose::Fixed => Ok((trunks::for_emergency(request), Vec::new())),
            Purpose::Forwarded(_) | Purpose::Unattended(_) => Err(Reason::AutomaticEmergency),
        };
    }
    let chain = request.chain.as_ref().map_err(Reason::clone)?;
    if let (Actor::Member(id), None, None) = (call.actor, party.device, party.user) {
        return Err(Reason::Deleted(Holder::new("device", id)));
    }
    check(chain, party, request.destination.class_on_any_trunk())?;
    Ok((trunks::routes(request, chain)?, chain.limits()))
}
