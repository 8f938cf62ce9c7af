//! What a gateway is sent: the numbers, headers and codecs. The leg also carries its price and cost
//! into its record.

use serde_json::Value;

use super::choice::{Offer, Outgoing};
use super::failover::Codes;
use super::numbers::{CALLED, CALLING, in_format, rewritten};
use crate::caller::Caller;
use crate::dial::{Leg, Target, is_number};
use crate::engine::{Fields, Turn, flag, number, object, text, texts};
use crate::number::{Class, normalized};
use crate::privacy::Privacy;
use crate::text::{self, is_plain};

/// The variable of a leg with the [`fipple_rates::Tariff`] that its account pays.
pub const PRICE: &str = "fipple_price";

/// The variable of a leg with the [`fipple_rates::Tariff`] of its carrier.
pub const COST: &str = "fipple_cost";

/// The variable with the number to which both apply, before any carrier's format.
pub const RATED_NUMBER: &str = "fipple_number";

/// The most headers of a gateway, and the longest name and value together, in bytes. An INVITE of
/// more than 1,300 bytes does not fit into one UDP packet.
pub(super) const HEADERS_MAX: usize = 8;
const HEADER_MAX_BYTES: usize = 200;

/// A gateway that can take a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Gateway {
    target: Target,
    /// How long it may take to ring, in seconds, if the carrier has such a limit.
    patience: Option<u64>,
    variables: Vec<String>,
    pub(crate) codes: Codes,
    /// Who seems to call.
    pub(crate) caller: Caller,
}

impl Gateway {
    /// The leg that rings for so many seconds. It does not name the caller.
    pub(crate) fn leg(self, timeout: u64, payer: Option<String>) -> Leg {
        let Self { target, patience, variables, codes, .. } = self;
        Leg { payer, patience, variables, codes, ..Leg::new(target, timeout) }
    }

    /// Tells the switch whether other gateways came before this one, and whether some follow.
    pub(super) fn take_place(&mut self, place: usize, count: usize) {
        self.variables.extend((place > 0).then(|| "fipple_retry=true".to_owned()));
        self.variables.extend((place + 1 < count).then(|| "fipple_may_rest=true".to_owned()));
    }
}

/// A call through one gateway.
pub(super) struct Invite<'a> {
    pub(super) offer: &'a Offer<'a>,
    pub(super) call: &'a Outgoing<'a>,
    pub(super) name: String,
    pub(super) settings: &'a Fields,
    /// An emergency call keeps its caller ID, and no limit applies to it.
    pub(super) is_emergency: bool,
}

impl Invite<'_> {
    /// None if the number cannot be sent.
    pub(super) fn gateway(self, turn: &Turn<'_>) -> Option<Gateway> {
        let (carrier, settings) = (self.offer.carrier, self.settings);
        let number = Some(self.called(turn)).filter(|number| is_number(number))?;
        let mut caller = (self.call.caller)(match text(settings, "caller_id_type") {
            "" => self.offer.caller_id_type(),
            kind => kind,
        });
        let mut variables = Vec::new();
        let mut patience = None;
        if !self.is_emergency {
            let privacy = Privacy::outside(turn);
            variables = self.identity(turn, &caller, privacy);
            variables.extend(self.limits(turn).into_iter().chain(self.charges()));
            if Class::of(self.call.number, &turn.program.account.country).attracts_fraud() {
                variables.push(format!("fipple_abroad={}", text::number(self.call.number)));
            }
            caller.number = self.calling(turn, self.fixed_caller().unwrap_or(&caller.number));
            caller = privacy.hide(caller);
            patience = self::number(settings, "progress_timeout");
            patience = patience.or(self::number(carrier, "grace_period"));
        }
        let codecs: Vec<_> = texts(settings, "codecs").filter(|name| is_codec(name)).collect();
        if !codecs.is_empty() {
            variables.push(format!("absolute_codec_string=^^:{}", codecs.join(":")));
        }
        let is_withheld = variables.contains(&header("Privacy", "id"));
        let headers = headers(settings).filter(|(name, value)| {
            is_header(name, value) && !(is_withheld && name.eq_ignore_ascii_case("privacy"))
        });
        variables.extend(headers.take(HEADERS_MAX).map(|(name, value)| header(name, value)));
        let target = Target::Outside { gateway: self.name, number };
        Some(Gateway { target, patience, variables, codes: Codes::of(carrier), caller })
    }

    fn country<'b>(&'b self, turn: &Turn<'b>) -> &'b str {
        let own = Some(text(self.offer.carrier, "country")).filter(|own| !own.is_empty());
        own.unwrap_or(&turn.program.account.country)
    }

    fn called(&self, turn: &Turn<'_>) -> String {
        let Offer { carrier, classifier, number, .. } = *self.offer;
        let mut number =
            in_format(number, text(self.settings, "invite_format"), self.country(turn));
        if !self.is_emergency {
            number = rewritten(carrier, CALLED, number);
        }
        let around =
            |number, one| format!("{}{number}{}", text(one, "prefix"), text(one, "suffix"));
        classifier.into_iter().chain([self.settings]).fold(number, around)
    }

    fn calling(&self, turn: &Turn<'_>, number: &str) -> String {
        let number = match text(self.settings, "caller_id_format") {
            "" => number.to_owned(),
            format => {
                let number = normalized(number, &turn.program.account.country);
                in_format(&number, format, self.country(turn))
            }
        };
        text::number(&rewritten(self.offer.carrier, CALLING, number))
    }

    /// The only caller ID that the carrier accepts, if it has one.
    fn fixed_caller(&self) -> Option<&str> {
        Some(text(self.offer.carrier, "caller_id_number")).filter(|number| !number.is_empty())
    }

    /// The headers that tell the carrier whose call it is. Without any, the switch asserts the
    /// caller ID, and carriers refuse one that does not belong to their customer.
    fn identity(&self, turn: &Turn<'_>, caller: &Caller, privacy: Privacy) -> Vec<String> {
        const NOT_ASSERTED: &str = "sip_cid_type=none";
        let (carrier, mut variables) = (self.offer.carrier, Vec::new());
        let uri = |number: &str| format!("<sip:{}@{}>", self.calling(turn, number), self.domain());
        // The switch dials the account's own number if a call leaves as it came.
        let forwarder = self.call.forwarder.as_deref().filter(|own| *own != self.call.number);
        let forwarder = forwarder.map(|own| self.fixed_caller().unwrap_or(own));
        if let Some(own) = forwarder.filter(|_| flag(carrier, "diversion") != Some(false)) {
            variables.push(header("Diversion", &format!("{};reason=unknown;counter=1", uri(own))));
        }
        let asserted = match text(carrier, "asserted_identity") {
            "caller" if !privacy.hides_number => return variables,
            "caller" => None,
            "" => forwarder,
            number => Some(number),
        };
        // The carrier still has to know who calls, and keeps it to itself (RFC 3325).
        let own = self.fixed_caller().or((!caller.is_extension()).then_some(&caller.number));
        let asserted = asserted.or(own.filter(|_| privacy.hides_number));
        variables.extend(privacy.hides_number.then(|| header("Privacy", "id")));
        if let Some(number) = asserted {
            variables.extend([NOT_ASSERTED.into(), header("P-Asserted-Identity", &uri(number))]);
        } else if privacy.hides_number
            || self.fixed_caller().is_none()
                && self.call.number.starts_with('+')
                && caller.is_extension()
        {
            // The carrier then shows the number of the login.
            variables.push(NOT_ASSERTED.to_owned());
        }
        variables
    }

    /// The domain of the addresses in headers.
    fn domain(&self) -> &str {
        let names = ["from_uri_realm", "realm", "server"].map(|name| text(self.settings, name));
        let found = names.into_iter().find(|name| is_plain(name, ".-_"));
        found.unwrap_or("unknown.invalid")
    }

    /// The carrier's name for the switch, how many calls it takes, and how many in a second.
    fn limits(&self, turn: &Turn<'_>) -> Option<String> {
        let most = |name: &str| number(self.offer.carrier, name).unwrap_or(0);
        let (calls, per_second) = (most("calls"), most("calls_per_second"));
        let carrier = format!("{}-{}", self.offer.owner(turn), self.offer.id);
        let has_limits = (calls > 0 || per_second > 0) && is_plain(&carrier, "-_");
        has_limits.then(|| format!("fipple_limits={carrier}/{calls}/{per_second}"))
    }

    fn charges(&self) -> Vec<String> {
        let tariffs = [(PRICE, &self.offer.price), (COST, &self.offer.cost)].into_iter();
        let known = tariffs.filter_map(|(name, tariff)| Some((name, tariff.as_ref()?)));
        let mut variables: Vec<_> = known.map(|(name, one)| format!("{name}={one}")).collect();
        if !variables.is_empty() {
            variables.push(format!("{RATED_NUMBER}={}", text::number(self.call.number)));
        }
        if is_plain(&self.offer.payers, "-_/+") {
            variables.push(format!("fipple_credit={}", self.offer.payers));
        }
        variables
    }
}

fn header(name: &str, value: &str) -> String {
    format!("sip_h_{name}={value}")
}

/// The headers that a gateway's settings add to outbound calls. Kazoo has them in `out`, or
/// directly.
pub(super) fn headers(settings: &Fields) -> impl Iterator<Item = (&str, &str)> {
    let all = object(settings, "custom_sip_headers");
    let lists = all.into_iter().chain(all.and_then(|all| object(all, "out")));
    let headers = lists.flatten().filter(|(_, value)| !value.is_object());
    headers.map(|(name, value)| (name.as_str(), Value::as_str(value).unwrap_or_default()))
}

/// Other headers, such as Route, could send the call to a server that no operator has allowed.
pub(super) fn is_header(name: &str, value: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    let is_own = lower.starts_with("x-") || lower.starts_with("p-") || lower == "privacy";
    is_own
        && is_plain(name, "-_")
        && is_plain(value, " !#%&()*+-./:;<=>?@_~")
        && !value.contains(":_:")
        && name.len() + value.len() <= HEADER_MAX_BYTES
}

pub(super) fn is_codec(name: &str) -> bool {
    is_plain(name, "@-.")
}
