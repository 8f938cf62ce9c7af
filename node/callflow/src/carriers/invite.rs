//! What a gateway is sent: the numbers, headers and codecs.

use fipple_model::{AssertedIdentity, Classifier, Gateway, IdentityHeader};
use fipple_protocol::{Inert, inert};

use super::numbers::{CALLED, CALLING, in_format, rewritten};
use crate::caller::Caller;
use crate::number::normalized;
use crate::privacy::Privacy;
use crate::text::{self, is_plain};

/// The variable of a leg with the [`fipple_rates::Tariff`] that its account pays.
pub const PRICE: &str = "fipple_price";

/// The variable of a leg with what the resellers above its account pay, the highest first:
/// `ACCOUNT/TARIFF+ACCOUNT/TARIFF`. The tariff of one who pays nothing is empty.
pub const RESALE: &str = "fipple_resale";

/// The variable of a leg with the [`fipple_rates::Tariff`] of its carrier.
pub const COST: &str = "fipple_cost";

/// The variable with the number to which both apply, before any carrier's format.
pub const RATED_NUMBER: &str = "fipple_number";

/// The most headers of a gateway, and the longest name and value together, in bytes. An INVITE of
/// more than 1,300 bytes does not fit into one UDP packet.
pub(super) const HEADERS_MAX: usize = 8;
const HEADER_MAX_BYTES: usize = 200;

/// Keeps the switch from adding a `P-Asserted-Identity` of its own.
const NOT_ASSERTED: &str = "sip_cid_type=none";

/// A call through one gateway.
pub(crate) struct Invite<'a> {
    pub(crate) gateway: Gateway<'a>,
    /// The trunk's settings for the number's class.
    pub(crate) classifier: Option<Classifier<'a>>,
    /// The called number, normalized.
    pub(crate) number: &'a str,
    /// The part of it that the trunk's rules want.
    pub(crate) captured: &'a str,
    pub(crate) caller: &'a Caller,
    /// The account's own number, if it sends an outside caller on.
    pub(crate) diverted_by: Option<&'a str>,
    pub(crate) privacy: Privacy,
    /// The account's country.
    pub(crate) home: &'a str,
    /// No formatter changes the number or the caller ID of an emergency call.
    pub(crate) is_emergency: bool,
}

impl Invite<'_> {
    /// The called number in the trunk's format, without prefixes and suffixes.
    pub(crate) fn rewritten(&self) -> String {
        let number = in_format(self.captured, self.gateway.number_format(), self.country());
        if self.is_emergency { number } else { rewritten(self.gateway.trunk, CALLED, number) }
    }

    /// The called number as it is sent.
    pub(crate) fn called(&self) -> String {
        let number = self.rewritten();
        self.gateway.affix(&self.classifier.map(|class| class.affix(&number)).unwrap_or(number))
    }

    /// The caller in `From`.
    pub(crate) fn shown_caller(&self) -> Caller {
        let mut caller = self.privacy.hide(self.caller.clone());
        if !self.is_emergency && !self.privacy.hides_number {
            let fixed = self.gateway.trunk.fixed_caller_id();
            caller.number = self.calling(fixed.unwrap_or(&caller.number));
        }
        caller
    }

    /// The variables that the gateway's own settings add.
    pub(crate) fn codecs_and_headers(&self) -> Vec<Inert> {
        codecs_and_headers(self.gateway, self.privacy.hides_number)
    }

    /// The headers that tell the carrier whose call it is. Without any, the switch asserts the
    /// caller ID, and carriers refuse one that does not belong to their customer.
    pub(crate) fn identity(&self) -> Vec<Inert> {
        let (trunk, caller, mut variables) = (self.gateway.trunk, self.caller, Vec::new());
        let (fixed, is_withheld) = (trunk.fixed_caller_id(), self.privacy.hides_number);
        let uri = |number: &str| inert!("<sip:{}@{}>", self.calling(number), domain(self.gateway));
        // The switch dials the account's own number if a call leaves as it came.
        let forwarder = self.diverted_by.filter(|own| *own != self.number);
        let forwarder = forwarder.map(|own| fixed.unwrap_or(own));
        if let Some(own) = forwarder.filter(|_| trunk.wants_diversion()) {
            variables.push(header("Diversion", &inert!("{};reason=unknown;counter=1", uri(own))));
        }
        let is_automatic = trunk.identity_header() == IdentityHeader::Asserted;
        let asserted = match trunk.asserted_identity() {
            AssertedIdentity::Caller if !is_withheld && is_automatic => return variables,
            AssertedIdentity::Caller => None,
            AssertedIdentity::Account => forwarder,
            AssertedIdentity::Fixed(number) => Some(number),
        };
        // The carrier still has to know who calls, and keeps it to itself (RFC 3325).
        let own = fixed.or(caller.public_number()).or(forwarder);
        let asserted = asserted.or(own.filter(|_| is_withheld || !is_automatic));
        variables.extend(is_withheld.then(|| header("Privacy", &"id".into())));
        if let Some(number) = asserted {
            variables.extend(identity(self.gateway, &self.calling(number), is_withheld));
        } else if is_withheld
            || !is_automatic
            || fixed.is_none() && self.number.starts_with('+') && caller.is_extension()
        {
            // The carrier then shows the number of the login.
            variables.push(NOT_ASSERTED.into());
        }
        variables
    }

    fn country(&self) -> &str {
        self.gateway.trunk.country().unwrap_or(self.home)
    }

    fn calling(&self, number: &str) -> String {
        let number = match self.gateway.caller_id_format() {
            Some(format) => in_format(&normalized(number, self.home), format, self.country()),
            None => number.to_owned(),
        };
        text::number(&rewritten(self.gateway.trunk, CALLING, number))
    }
}

/// The domain of the addresses in headers.
fn domain(gateway: Gateway<'_>) -> &str {
    gateway.domains().find(|name| is_plain(name, ".-_")).unwrap_or("unknown.invalid")
}

/// The variables that put a number into the trunk's identity header.
pub(super) fn identity(gateway: Gateway<'_>, number: &str, is_withheld: bool) -> Vec<Inert> {
    let uri = inert!("<sip:{}@{}>", number, domain(gateway));
    let own = match gateway.trunk.identity_header() {
        IdentityHeader::Asserted => Some(header("P-Asserted-Identity", &uri)),
        IdentityHeader::Preferred => Some(header("P-Preferred-Identity", &uri)),
        IdentityHeader::RemoteParty => {
            let privacy = if is_withheld { "full" } else { "off" };
            let value = inert!("{};party=calling;screen=yes;privacy={}", uri, privacy);
            Some(header("Remote-Party-ID", &value))
        }
        IdentityHeader::None => None,
    };
    [NOT_ASSERTED.into()].into_iter().chain(own).collect()
}

/// `omits_privacy` leaves out the gateway's own `Privacy` header.
pub(super) fn codecs_and_headers(gateway: Gateway<'_>, omits_privacy: bool) -> Vec<Inert> {
    let mut variables = Vec::new();
    let codecs: Vec<_> = gateway.codecs().filter(|name| is_codec(name)).collect();
    if !codecs.is_empty() {
        variables.push(inert!("absolute_codec_string=^^:{}", codecs.join(":")));
    }
    let headers = gateway.headers().filter(|(name, value)| {
        is_header(name, value) && !(omits_privacy && name.eq_ignore_ascii_case("privacy"))
    });
    let headers = headers.filter_map(|(name, value)| Some(header(name, &Inert::header(value)?)));
    variables.extend(headers.take(HEADERS_MAX));
    variables
}

fn header(name: &str, value: &Inert) -> Inert {
    inert!("sip_h_{}={}", name, value)
}

/// Other headers, such as Route, could send the call to a server that no operator has allowed.
pub(super) fn is_header(name: &str, value: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    let is_own = lower.starts_with("x-") || lower.starts_with("p-") || lower == "privacy";
    is_own
        && is_plain(name, "-_")
        && Inert::header(value).is_some()
        && name.len() + value.len() <= HEADER_MAX_BYTES
}

pub(super) fn is_codec(name: &str) -> bool {
    is_plain(name, "@-.")
}
