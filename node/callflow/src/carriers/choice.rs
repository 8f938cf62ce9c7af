//! Which gateways take a call, and in which order.

use fipple_rates::Tariff;
use serde_json::Value;

use super::gateway_name;
use super::invite::{Gateway, Invite};
use crate::caller::Caller;
use crate::engine::{Fields, Turn, Wanted, flag, number, object, text, texts};
use crate::number::Class;
use crate::routing::{captured, pattern};

/// The longest service number, such as 116117 or 988. No price list has these.
const SERVICE_DIGITS_MAX: usize = 6;

/// The `weight_cost` of a carrier that has none.
const USUAL_WEIGHT: u64 = 50;

/// A call to the public network.
pub(crate) struct Outgoing<'a> {
    /// The called number, normalized.
    pub(crate) number: &'a str,
    /// The flags that a carrier needs for it.
    pub(crate) flags: &'a [&'a str],
    /// Who seems to call, if a carrier wants this kind of caller ID. The kind may be empty.
    pub(crate) caller: &'a dyn Fn(&str) -> Caller,
    /// The account's own number, if it sends on somebody from outside.
    pub(crate) forwarder: Option<String>,
}

/// A carrier that takes the call.
pub(super) struct Offer<'a> {
    pub(super) id: &'a str,
    pub(super) carrier: &'a Fields,
    /// Its settings for this class of numbers.
    pub(super) classifier: Option<&'a Fields>,
    /// The part of the number that its rules want.
    pub(super) number: &'a str,
    pub(super) price: Option<Tariff>,
    pub(super) cost: Option<Tariff>,
    /// The prepaid accounts that pay, each with its rate, as `fipple_credit.lua` reads them.
    pub(super) payers: String,
}

/// The gateways for a call, in the order in which to try them. A node that takes over the call
/// finds the same order.
pub(crate) fn gateways(turn: &Turn<'_>, call: &Outgoing<'_>) -> Vec<Gateway> {
    let class = Class::of(call.number, &turn.program.account.country);
    let is_emergency = class == Class::Emergency;
    let mut carriers: Vec<_> = turn.look(Wanted::Carriers).iter().collect();
    carriers.retain(|(_, carrier)| flag(carrier, "enabled") != Some(false));
    if is_emergency && carriers.iter().any(|(_, one)| flag(one, "emergency") == Some(true)) {
        carriers.retain(|(_, carrier)| flag(carrier, "emergency") == Some(true));
    }
    let offers = carriers.into_iter().filter_map(|(id, carrier)| {
        let (number, classifier, price, cost) = (call.number, None, None, None);
        let plain = Offer { id, carrier, classifier, number, price, cost, payers: String::new() };
        if is_emergency {
            Some(plain)
        } else {
            plain.accepted(call, class)?.priced(turn, call, class)
        }
    });
    let mut offers: Vec<_> = offers.collect();
    offers.sort_by_cached_key(Offer::rank);
    let invites = offers.iter().flat_map(|offer| {
        let invite = move |(name, settings)| Invite { offer, call, name, settings, is_emergency };
        offer.gateways(turn).into_iter().map(invite)
    });
    let mut all: Vec<_> = invites.filter_map(|invite| invite.gateway(turn)).collect();
    if !is_emergency {
        let count = all.len();
        all.iter_mut().enumerate().for_each(|(place, gateway)| gateway.take_place(place, count));
    }
    all
}

impl<'a> Offer<'a> {
    /// None if the carrier does not take such a call.
    fn accepted(self, call: &Outgoing<'_>, class: Class) -> Option<Self> {
        let carrier = self.carrier;
        let needs_flags = flag(carrier, "require_flags") == Some(true);
        let has_flag = |wanted: &&str| texts(carrier, "flags").any(|own| own == *wanted);
        if needs_flags && call.flags.is_empty() || !call.flags.iter().all(has_flag) {
            return None;
        }
        let classifiers = object(carrier, "classifiers");
        let names = [class.name(), class.name_in_kazoo()];
        let classifier = names.into_iter().find_map(|name| object(classifiers?, name));
        if classifier.is_some_and(|settings| flag(settings, "enabled") == Some(false)) {
            return None;
        }
        by_rules(carrier, "cid_rules", &(call.caller)(self.caller_id_type()).number)?;
        Some(Self { classifier, number: by_rules(carrier, "rules", self.number)?, ..self })
    }

    /// None if a list lacks the number, or the call would not pay.
    fn priced(self, turn: &Turn<'_>, call: &Outgoing<'_>, class: Class) -> Option<Self> {
        if call.number.len() <= SERVICE_DIGITS_MAX {
            return Some(self);
        }
        let tariffs = turn.look(Wanted::Tariffs(call.number.to_owned()));
        let of = |payee: &str| -> Option<Option<Tariff>> {
            let Some((_, found)) = tariffs.iter().find(|(id, _)| id == payee) else {
                return Some(None);
            };
            let tariff = text(found, "tariff").parse().ok();
            (tariff.is_some() || class == Class::TollFree).then_some(tariff)
        };
        let own = tariffs.iter().find(|(id, _)| id.is_empty());
        let payers = own.map_or("", |(_, found)| text(found, "payers")).to_owned();
        let offer = Self { price: of("")?, cost: of(self.id)?, payers, ..self };
        if class == Class::TollFree && !offer.payers.is_empty() {
            // Such a call needs no credit, so its record must not show a price.
            return Some(Self { price: None, payers: String::new(), ..offer });
        }
        offer.pays().then_some(offer)
    }

    /// Whether the price leaves the margin. Amounts in different currencies cannot be compared.
    fn pays(&self) -> bool {
        let (Some(price), Some(cost)) = (&self.price, &self.cost) else { return true };
        let percent = 100 + u128::from(number(self.carrier, "margin_percent").unwrap_or(0));
        let amount = |tariff: &Tariff| u128::from(tariff.rate.typical_price().0);
        flag(self.carrier, "allow_loss") == Some(true)
            || !price.currency.is_empty() && price.currency != cost.currency
            || 100 * amount(price) >= percent * amount(cost)
    }

    /// By weight, then by cost. Carriers without a price list follow those that have one.
    fn rank(&self) -> impl Ord + use<'a> {
        let weights = self.classifier.into_iter().chain([self.carrier]);
        let weight = { weights }.find_map(|settings| number(settings, "weight_cost"));
        let cost = self.cost.as_ref().map(|one| (one.currency.clone(), one.rate.typical_price()));
        (weight.unwrap_or(USUAL_WEIGHT), cost.is_none(), cost, self.id)
    }

    pub(super) fn caller_id_type(&self) -> &'a str {
        object(self.carrier, "caller_id_options").map_or("", |options| text(options, "type"))
    }

    /// The ID of the account that has the carrier.
    pub(super) fn owner<'b>(&'b self, turn: &Turn<'b>) -> &'b str {
        match text(self.carrier, "pvt_account_id") {
            "" => &turn.program.account.id,
            owner => owner,
        }
    }

    /// The names and settings of its enabled gateways.
    fn gateways(&self, turn: &Turn<'_>) -> Vec<(String, &'a Fields)> {
        let list = self.carrier.get("gateways").and_then(Value::as_array).into_iter().flatten();
        let named = list.enumerate().filter_map(|(index, settings)| {
            let settings =
                settings.as_object().filter(|one| flag(one, "enabled") != Some(false))?;
            let own = texts(self.carrier, "pvt_gateways").nth(index).map(str::to_owned);
            Some((own.unwrap_or_else(|| gateway_name(self.owner(turn), self.id, index)), settings))
        });
        let mut gateways: Vec<_> = named.collect();
        if text(self.carrier, "gateway_strategy") == "random" {
            // The call's UUID is random, and the same for each node.
            let chance: usize = turn.facts.call.bytes().map(usize::from).sum();
            let first = chance.checked_rem(gateways.len()).unwrap_or(0);
            gateways.rotate_left(first);
        }
        gateways
    }
}

/// The part of a number that the first fitting rule captures; none if there are rules, and none
/// fits.
fn by_rules<'a>(carrier: &Fields, name: &str, number: &'a str) -> Option<&'a str> {
    let mut rules = texts(carrier, name).peekable();
    if rules.peek().is_none() {
        return Some(number);
    }
    rules.filter_map(pattern).find_map(|rule| captured(&rule, number))
}
