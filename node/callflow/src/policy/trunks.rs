//! Which gateways take a call, and in which order. A cursor holds an index into that order, so it
//! must be the same on every node and in every release.

use fipple_model::{Classifier, Gateway, Trunk};
use fipple_protocol::{Inert, inert};

use super::destination::{Destination, singles_out};
use super::rating::Charge;
use super::{Chain, Purpose, Reason, Request, TrunkRoute, check};
use crate::carriers::{ALLOWED_HEADERS, Codes, Invite, allowed_headers, gateway_name};
use crate::dial::is_number;
use crate::number::Class;
use crate::routing::{captured, pattern};
use crate::text::{is_plain, number};

/// A gateway that takes the number.
struct Offer<'a> {
    invite: Invite<'a>,
    rule: Option<&'a str>,
    charge: Charge<'a>,
    /// Whether the fraud alarm watches the call.
    is_watched: bool,
}

/// The routes for an ordinary call, or why the first gateway that takes the number cannot be used.
pub(super) fn routes(request: &Request<'_>, chain: &Chain<'_>) -> Result<Vec<TrunkRoute>, Reason> {
    let (mut offers, mut refusal) = (Vec::new(), None);
    for offer in gateways(request).filter_map(|offer| offer.matching(request)) {
        match offer.judged(request, chain) {
            Ok(offer) => offers.push(offer),
            Err(reason) => refusal = refusal.or(Some(reason)),
        }
    }
    let routes = in_order(offers, request);
    if routes.is_empty() { Err(refusal.unwrap_or(Reason::NoTrunk)) } else { Ok(routes) }
}

/// The emergency trunks, or else all trunks. No rule, rate or limit applies.
pub(super) fn for_emergency(request: &Request<'_>) -> Vec<TrunkRoute> {
    let (flagged, others) =
        gateways(request).partition(|offer| offer.trunk().takes_emergency_calls());
    let mut choices = [flagged, others].into_iter().map(|offers| in_order(offers, request));
    choices.find(|routes| !routes.is_empty()).unwrap_or_else(|| {
        // The switch has emergency routes of its own, and only needs a leg that marks the call.
        let caller = request.identity.caller(None).clone();
        vec![TrunkRoute {
            trunk: String::new(),
            name: String::new(),
            owner: String::new(),
            gateway: "emergency".to_owned(),
            rule: None,
            number: request.destination.number.clone(),
            caller_name: caller.name,
            presented_number: Some(caller.number.clone()),
            caller_number: caller.number,
            price: None,
            cost: None,
            is_local: true,
            progress_timeout: None,
            variables: Vec::new(),
            codes: Codes::default(),
        }]
    })
}

/// All enabled gateways.
fn gateways<'a>(request: &'a Request<'a>) -> impl Iterator<Item = Offer<'a>> {
    let of_trunk = |trunk: &Trunk<'a>| {
        let mut all: Vec<_> = trunk.gateways().filter(|gateway| gateway.is_enabled()).collect();
        if trunk.balances_load() {
            let first = request.seed.checked_rem(all.len()).unwrap_or(0);
            all.rotate_left(first);
        }
        all
    };
    request.trunks.iter().flat_map(of_trunk).map(|gateway| Offer::new(request, gateway))
}

/// By weight, then by cost. Trunks without a rate deck follow those that have one.
fn in_order(mut offers: Vec<Offer<'_>>, request: &Request<'_>) -> Vec<TrunkRoute> {
    offers.sort_by_cached_key(|offer| {
        let trunk = offer.trunk();
        let weight = offer.invite.classifier.and_then(Classifier::weight).or(trunk.weight());
        let cost = offer.charge.cost.as_ref();
        let cost = cost.map(|cost| (cost.currency.clone(), cost.rate.typical_price()));
        (weight.unwrap_or(Trunk::USUAL_WEIGHT), cost.is_none(), cost, trunk.id)
    });
    offers.into_iter().filter_map(|offer| offer.route(request)).collect()
}

impl<'a> Offer<'a> {
    fn new(request: &'a Request<'a>, gateway: Gateway<'a>) -> Self {
        let Request { destination, identity, country, .. } = request;
        let invite = Invite {
            gateway,
            classifier: None,
            number: &destination.number,
            captured: &destination.number,
            caller: identity.caller(gateway.caller_id_type()),
            diverted_by: identity.diverted_by.as_deref(),
            privacy: identity.privacy,
            home: country,
            is_emergency: destination.is_emergency(),
        };
        Self { invite, rule: None, charge: Charge::default(), is_watched: false }
    }

    fn trunk(&self) -> Trunk<'a> {
        self.invite.gateway.trunk
    }

    fn owner(&self, request: &Request<'a>) -> &'a str {
        self.trunk().owner_id().unwrap_or(request.party.account.id)
    }

    /// None if the trunk does not take such a call.
    fn matching(self, request: &Request<'_>) -> Option<Self> {
        let trunk = self.trunk();
        let classifier = classifier(trunk, request.destination.class_on_any_trunk());
        if request.call.trunk.is_some_and(|only| only != trunk.id)
            || !trunk.matches_flags(request.call.flags)
            || classifier.is_some_and(|class| !class.is_enabled())
        {
            return None;
        }
        let caller = request.identity.caller(trunk.caller_id_type());
        first_match(trunk.caller_id_rules(), &caller.number)?;
        let (rule, captured) = first_match(trunk.rules(), self.invite.number)?;
        Some(Self { invite: Invite { classifier, captured, ..self.invite }, rule, ..self })
    }

    /// Applies restrictions and rates to what the number means on this gateway.
    fn judged(self, request: &Request<'a>, chain: &Chain<'_>) -> Result<Self, Reason> {
        let to = &request.destination;
        let classes = self.classes(request)?;
        classes.iter().try_for_each(|class| check(chain, &request.party, *class))?;
        let is_free = to.is_short() && classes.iter().all(|class| *class == Class::TollFree);
        let charge =
            if is_free { Charge::default() } else { request.rates.charge(to, self.trunk())? };
        // A class that is merely assumed must not raise an alarm.
        let is_watched = to
            .likely_classes()
            .iter()
            .any(|class| class.attracts_fraud() && classes.contains(class));
        Ok(Self { charge, is_watched, ..self })
    }

    /// The classes that the call may belong to; none for an extension of another PBX.
    fn classes(&self, request: &Request<'a>) -> Result<Vec<Class>, Reason> {
        let to = &request.destination;
        if to.is_public() {
            return to.classes();
        }
        // The trunk's rules may strip an access code, and its prefix may complete a local number.
        let digits = self.invite.rewritten();
        let rewritten = Destination::new(&digits, request.country);
        let sent = Destination::new(&self.invite.called(), request.country);
        let mut classes = match self.is_explicit(request) {
            true if to.is_short_code() && digits == to.number => return Ok(Vec::new()),
            true => rewritten.likely_classes(),
            // The target is most likely an extension that no longer exists.
            false if matches!(request.call.purpose, Purpose::Forwarded(_)) => {
                return Err(Reason::UnknownNumber);
            }
            false if to.is_short_code() => return to.classes(),
            false => [to.classes()?, rewritten.likely_classes()].concat(),
        };
        classes.extend(sent.is_public().then(|| sent.class()));
        Ok(classes)
    }

    /// Whether the trunk's owner has configured a route for the number. A tenant's callflow must
    /// not make calls free on the provider's trunk.
    fn is_explicit(&self, request: &Request<'a>) -> bool {
        let to = &request.destination;
        let is_private = self.rule.is_some_and(|rule| singles_out(rule, &to.number))
            || is_private_line(self.trunk());
        let is_own = self.owner(request) == request.party.account.id;
        if to.is_short_code() {
            return is_own && (is_private || request.has_own_route);
        }
        let is_fixed = matches!(request.call.purpose, Purpose::Fixed) && to.is_short();
        is_private || is_own && (request.has_own_route || is_fixed)
    }

    /// None if the number or the gateway's name does not fit into a dial string.
    fn route(self, request: &Request<'a>) -> Option<TrunkRoute> {
        let (trunk, owner) = (self.trunk(), self.owner(request));
        let Self { invite, charge, .. } = self;
        let name = invite.gateway.custom_name().map(str::to_owned);
        let name = name.unwrap_or_else(|| gateway_name(owner, trunk.id, invite.gateway.index));
        let mut variables = Vec::new();
        if !invite.is_emergency {
            variables.extend(invite.identity());
            variables.extend(allowed_headers(trunk).map(|it| inert!("{}={}", ALLOWED_HEADERS, it)));
            variables.extend(capacity(owner, trunk));
            variables.extend(charge.variables(&request.destination));
        }
        if self.is_watched {
            let watched = number(&request.destination.rated_number());
            variables.push(inert!("fipple_abroad=+{}", watched.trim_start_matches('+')));
        }
        variables.extend(invite.codecs_and_headers());
        let caller = invite.shown_caller();
        Some(TrunkRoute {
            trunk: trunk.id.to_owned(),
            name: trunk.name().to_owned(),
            owner: owner.to_owned(),
            gateway: Some(name).filter(|name| is_plain(name, "_-"))?,
            rule: self.rule.map(str::to_owned),
            number: Some(invite.called()).filter(|called| is_number(called))?,
            caller_name: caller.name,
            caller_number: caller.number,
            presented_number: invite.presented_number(),
            price: charge.price,
            cost: charge.cost,
            is_local: trunk.is_for(request.switch),
            progress_timeout: invite.gateway.progress_timeout().filter(|_| !invite.is_emergency),
            variables,
            codes: Codes::of(trunk),
        })
    }
}

/// Whether a trunk takes no ordinary PSTN calls, and so leads to another PBX.
pub(super) fn is_private_line(trunk: Trunk<'_>) -> bool {
    [Class::National, Class::Mobile, Class::International]
        .into_iter()
        .all(|class| classifier(trunk, class).is_some_and(|class| !class.is_enabled()))
}

fn classifier(trunk: Trunk<'_>, class: Class) -> Option<Classifier<'_>> {
    trunk.classifier(class.name()).or_else(|| trunk.classifier(class.name_in_kazoo()))
}

/// The variable with a trunk's limits on concurrent calls and CPS.
fn capacity(owner: &str, trunk: Trunk<'_>) -> Option<Inert> {
    let (calls, per_second) = (trunk.concurrent_calls(), trunk.calls_per_second());
    let name = format!("{owner}-{}", trunk.id);
    let has_limits = (calls > 0 || per_second > 0) && is_plain(&name, "-_");
    has_limits.then(|| inert!("fipple_limits={}/{}/{}", name, calls, per_second))
}

/// The first rule that matches a number, and what it captures. Without rules, any number matches.
fn first_match<'a>(
    rules: impl Iterator<Item = &'a str>,
    number: &'a str,
) -> Option<(Option<&'a str>, &'a str)> {
    let mut rules = rules.peekable();
    if rules.peek().is_none() {
        return Some((None, number));
    }
    rules.find_map(|rule| Some((Some(rule), captured(&pattern(rule)?, number)?)))
}
