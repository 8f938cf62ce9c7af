//! The credentials in a directory lookup.

use std::borrow::Cow;
use std::net::{IpAddr, SocketAddr};

use fipple_base::percent::decoded;

use super::LoginSettings;

/// Characters of dialed numbers that some phones escape. The switch leaves existing escapes alone
/// when it encodes the form, so the form does not show which spelling the phone has signed.
const AMBIGUOUS: [(char, &str); 3] = [('#', "%23"), ('*', "%2A"), ('+', "%2B")];

/// A SIP request with a digest, as the form of a lookup describes it.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::directory) struct Attempt<'a>(&'a str);

impl<'a> Attempt<'a> {
    /// None if the lookup has another purpose, such as calling the phone.
    pub(in crate::directory) fn read(form: &'a str) -> Option<Self> {
        let attempt = Self(form);
        attempt.field("sip_auth_response")?;
        (attempt.field("action")? == "sip_auth").then_some(attempt)
    }

    /// A peer can only add fields that begin with `X-`.
    fn field(&self, name: &str) -> Option<Cow<'a, str>> {
        let mut fields = self.0.rsplit('&').filter_map(|field| field.split_once('='));
        fields.find(|(found, _)| found.eq_ignore_ascii_case(name)).map(|(_, value)| decoded(value))
    }

    /// Where the request came from; none if that is uncertain. Anybody can send `X-AUTH-IP`, so it
    /// only counts from a proxy.
    pub(super) fn source(&self, settings: Option<&LoginSettings>) -> Option<SocketAddr> {
        let peer: IpAddr = self.field("ip")?.parse().ok()?;
        let is_proxy = settings.and_then(|settings| settings.is_proxy(peer));
        let address = match (is_proxy, self.field("X-AUTH-IP")) {
            (Some(false), _) | (None, None) => peer,
            (Some(true), Some(forwarded)) => forwarded.parse().ok()?,
            (Some(true), None) | (None, Some(_)) => return None,
        };
        Some(SocketAddr::new(address, self.field("client_port")?.parse().ok()?))
    }

    /// The number that an INVITE calls, without parameters.
    pub(in crate::directory) fn dialed(&self) -> Option<String> {
        self.field("sip_auth_method").filter(|method| method == "INVITE")?;
        self.field("sip_request_user")?.split(';').next().map(|user| user.replace("%23", "#"))
    }

    /// Whether the digest was made with this hash of the password (RFC 2617, 3.2.2).
    pub(in crate::directory) fn matches(&self, a1_hash: &str) -> bool {
        let [method, uri, nonce, count, cnonce, qop, response] =
            ["method", "uri", "nonce", "nc", "cnonce", "qop", "response"]
                .map(|name| self.field(&format!("sip_auth_{name}")).unwrap_or_default());
        let nonces = match [&count, &cnonce, &qop].iter().any(|part| part.is_empty()) {
            true => nonce.into_owned(),
            false => format!("{nonce}:{count}:{cnonce}:{qop}"),
        };
        let mut spellings = vec![uri.to_string()];
        for (letter, escape) in AMBIGUOUS.into_iter().filter(|(letter, _)| uri.contains(*letter)) {
            spellings.extend(spellings.clone().iter().map(|uri| uri.replace(letter, escape)));
        }
        let md5 = |text: String| format!("{:x}", md5::compute(text));
        spellings.iter().any(|uri| {
            let a2_hash = md5(format!("{method}:{uri}"));
            md5(format!("{a1_hash}:{nonces}:{a2_hash}")).eq_ignore_ascii_case(&response)
        })
    }
}
