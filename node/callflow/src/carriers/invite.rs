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

/// What the trunk's identity header has.
enum Assertion<'a> {
    /// The caller ID, which the switch asserts by itself.
    CallerId,
    Number(&'a str),
    /// The carrier then shows the number of the login.
    Nothing,
}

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

/// Whether a gateway gives its carrier the number of an outside caller who is sent on.
pub fn shows_forwarded_caller(gateway: Gateway<'_>) -> bool {
    const MOBILE: &str = "+12025550100";
    const OWN: &str = "+12025550101";
    const CALLER: &str = "+12025550102";
    let invite = Invite {
        gateway,
        classifier: None,
        number: MOBILE,
        captured: MOBILE,
        caller: &Caller { name: String::new(), number: CALLER.to_owned() },
        diverted_by: Some(OWN),
        privacy: Privacy::default(),
        home: "US",
        is_emergency: false,
    };
    let presented = invite.presented_number();
    presented == Some(invite.calling(CALLER)) && presented != Some(invite.calling(OWN))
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

    /// The headers that tell the carrier whose call it is.
    pub(crate) fn identity(&self) -> Vec<Inert> {
        let mut variables = Vec::new();
        let is_withheld = self.privacy.hides_number;
        if let Some(own) = self.forwarder().filter(|_| self.gateway.trunk.wants_diversion()) {
            let uri = inert!("<sip:{}@{}>", self.calling(own), domain(self.gateway));
            variables.push(header("Diversion", &inert!("{};reason=unknown;counter=1", uri)));
        }
        variables.extend(is_withheld.then(|| header("Privacy", &"id".into())));
        match self.assertion() {
            Assertion::CallerId => {}
            Assertion::Number(number) => {
                variables.extend(identity(self.gateway, &self.calling(number), is_withheld));
            }
            Assertion::Nothing => variables.push(NOT_ASSERTED.into()),
        }
        variables
    }

    /// The number that the carrier is given to show: the one in `From`, or else the one in the
    /// identity header. None if it gets only the trunk's username.
    pub(crate) fn presented_number(&self) -> Option<String> {
        let has_header = self.gateway.trunk.identity_header() != IdentityHeader::None;
        match self.assertion() {
            _ if self.is_emergency || self.gateway.has_caller_in_from() => {
                Some(self.shown_caller().number)
            }
            Assertion::CallerId => Some(self.shown_caller().number),
            Assertion::Number(number) if has_header => Some(self.calling(number)),
            Assertion::Number(_) | Assertion::Nothing => None,
        }
    }

    /// The account's own number, if it sends an outside caller on.
    fn forwarder(&self) -> Option<&str> {
        // The switch dials the account's own number if a call leaves as it came.
        let own = self.diverted_by.filter(|own| *own != self.number)?;
        Some(self.gateway.trunk.fixed_caller_id().unwrap_or(own))
    }

    fn assertion(&self) -> Assertion<'_> {
        let trunk = self.gateway.trunk;
        let fixed = trunk.fixed_caller_id();
        let is_withheld = self.privacy.hides_number;
        let is_automatic = trunk.identity_header() == IdentityHeader::Asserted;
        let passes_caller = trunk.passes_caller_id()
            && !self.gateway.has_caller_in_from()
            && !is_withheld
            && self.caller.public_number().is_some();
        let chosen = match trunk.asserted_identity() {
            AssertedIdentity::Caller if !is_withheld && is_automatic => return Assertion::CallerId,
            AssertedIdentity::Caller => None,
            // Most carriers refuse a number that does not belong to their customer.
            AssertedIdentity::Account => self.forwarder().filter(|_| !passes_caller),
            AssertedIdentity::Fixed(number) => Some(number),
        };
        // The carrier still has to know who calls, and keeps it to itself (RFC 3325).
        let own = fixed.or(self.caller.public_number()).or(self.forwarder());
        let is_extension =
            fixed.is_none() && self.number.starts_with('+') && self.caller.is_extension();
        match chosen.or(own.filter(|_| is_withheld || !is_automatic)) {
            Some(number) => Assertion::Number(number),
            None if is_withheld || !is_automatic || is_extension => Assertion::Nothing,
            None => Assertion::CallerId,
        }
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
