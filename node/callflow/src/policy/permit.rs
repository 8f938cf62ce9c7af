//! An allowed call: the only source of outside legs.

use fipple_protocol::{Inert, inert};
use fipple_rates::Tariff;

use crate::BRIDGE_TIMEOUT_MAX_SECONDS;
use crate::caller::Caller;
use crate::carriers::Codes;
use crate::dial::{Leg, Target, is_number};
use crate::number::Class;
use crate::privacy::Privacy;
use crate::text::is_plain;

/// The terms on which a call may leave the account.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Permit {
    /// The normalized number.
    pub number: String,
    /// Its class; [`Class::Internal`] if it is not in the numbering plan.
    pub class: Class,
    /// The device, user or service that the call is charged to; none for the account itself.
    pub payer: Option<String>,
    /// What the called party must not see.
    pub privacy: Privacy,
    /// The limits that the call counts against, from its own account upward.
    pub limits: Vec<CallLimit>,
    /// The gateways to try, in order; never empty. For an emergency call, the switch tries its own
    /// emergency routes first.
    pub routes: Vec<TrunkRoute>,
}

/// A limit on the concurrent calls of an account and all its sub-accounts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallLimit {
    /// The account's ID.
    pub account: String,
    /// The maximum.
    pub calls: u64,
}

/// A call through one gateway.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrunkRoute {
    /// The trunk's ID.
    pub trunk: String,
    /// The trunk's name.
    pub name: String,
    /// The ID of the account that has the trunk.
    pub owner: String,
    /// The gateway's name on the switch.
    pub gateway: String,
    /// The trunk's rule that matched, if it has rules.
    pub rule: Option<String>,
    /// The called number, as sent.
    pub number: String,
    /// The caller's name, as sent.
    pub caller_name: String,
    /// The caller's number, as sent.
    pub caller_number: String,
    /// The number that the carrier is given to show; none if it gets only the trunk's username.
    pub presented_number: Option<String>,
    /// What the account pays.
    pub price: Option<Tariff>,
    /// What the carrier charges.
    pub cost: Option<Tariff>,
    /// Whether the call's switch has the gateway.
    pub(super) is_local: bool,
    pub(super) progress_timeout: Option<u64>,
    pub(super) variables: Vec<Inert>,
    pub(super) codes: Codes,
}

/// The target of an outside leg. Its fields are private, so that only a [`Permit`] can make one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Outside {
    gateway: String,
    number: String,
    tightest_limit: Option<u64>,
}

impl Outside {
    pub(crate) fn gateway(&self) -> &str {
        &self.gateway
    }

    pub(crate) fn number(&self) -> &str {
        &self.number
    }

    pub(crate) fn tightest_limit(&self) -> Option<u64> {
        self.tightest_limit
    }
}

impl Permit {
    /// How long a PSTN number rings by default, in seconds. Its own voicemail answers earlier.
    pub(crate) const TIMEOUT_S: u64 = 120;

    pub(crate) fn is_emergency(&self) -> bool {
        self.class == Class::Emergency
    }

    /// For switch scripts of earlier releases, which enforce one limit only.
    pub(super) fn tightest_limit(&self) -> Option<u64> {
        self.limits.iter().map(|limit| limit.calls).min()
    }

    /// The leg for the route with this index, which rings for `timeout` seconds.
    pub(crate) fn leg(&self, index: usize, timeout: u64) -> Option<Leg> {
        let route = self.routes.get(index)?.clone();
        let target = Outside {
            gateway: route.gateway,
            number: route.number,
            tightest_limit: self.tightest_limit(),
        };
        let mut leg = Leg {
            caller: Some(Caller { name: route.caller_name, number: route.caller_number }),
            payer: self.payer.clone(),
            patience: route.progress_timeout,
            variables: route.variables,
            codes: route.codes,
            ..Leg::new(Target::Outside(target), timeout)
        };
        if self.is_emergency() {
            leg.timeout = BRIDGE_TIMEOUT_MAX_SECONDS.into();
            // A payer that does not fit into a dial string would drop the leg.
            leg.payer = leg.payer.filter(|payer| is_plain(payer, "-_."));
            // `fipple_step.lua` moves such a call to the switch's emergency path.
            leg.variables.push(inert!("fipple_emergency={}", self.number));
            return Some(leg);
        }
        let limits = self.limits.iter().filter(|limit| is_plain(&limit.account, "-_."));
        let slots: Vec<_> = limits.map(|one| format!("{}/{}", one.account, one.calls)).collect();
        // A site's own trunk comes before that of another switch.
        let yields = !route.is_local && self.routes[index..].iter().any(|later| later.is_local);
        let has_next = index + 1 < self.routes.len();
        let variables = [
            yields.then(|| "fipple_stays=true".into()),
            // What phones show if this leg is transferred.
            is_number(&self.number).then(|| inert!("fipple_party_number={}", self.number)),
            (!slots.is_empty()).then(|| inert!("fipple_slots={}", slots.join("+"))),
            (index > 0).then(|| "fipple_retry=true".into()),
            has_next.then(|| "fipple_may_rest=true".into()),
            // For a leg that the switch fails over by itself, such as one in a ring group.
            leg.patience.filter(|_| has_next).map(|seconds| inert!("fipple_patience={}", seconds)),
        ];
        leg.variables.extend(variables.into_iter().flatten());
        Some(leg)
    }
}
