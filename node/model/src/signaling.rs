//! How a switch reaches a trunk, and how it identifies the caller there.

use crate::fields::at;
use crate::{Gateway, Trunk, words};

words! {
    /// What carries a trunk's SIP.
    pub enum Transport {
        Udp = "udp",
        Tcp = "tcp",
        Tls = "tls",
    }

    /// The header in which a trunk wants the caller's number.
    pub enum IdentityHeader {
        Asserted = "asserted",
        Preferred = "preferred",
        RemoteParty = "remote_party",
        None = "none",
    }
}

impl Trunk<'_> {
    /// `P-Asserted-Identity`, unless it wants another header.
    pub fn identity_header(self) -> IdentityHeader {
        at(self.fields, "identity_header").unwrap_or(IdentityHeader::Asserted)
    }

    /// Whether that header has the number of a forwarded outside caller, if `From` cannot.
    pub fn passes_caller_id(self) -> bool {
        at(self.fields, "pass_caller_id").unwrap_or(false)
    }
}

impl<'a> Gateway<'a> {
    /// UDP, unless it has another one.
    pub fn transport(self) -> Transport {
        at(self.fields, "transport").unwrap_or(Transport::Udp)
    }

    /// Whether its calls must use SRTP.
    pub fn requires_srtp(self) -> bool {
        at(self.fields, "srtp").unwrap_or(false)
    }

    /// Where all its requests go instead of the server, as `HOST` or `HOST:PORT`.
    pub fn outbound_proxy(self) -> Option<&'a str> {
        self.trimmed("outbound_proxy")
    }

    /// The name with which it answers challenges: the username, unless it has another.
    pub fn auth_username(self) -> Option<&'a str> {
        self.trimmed("auth_username").or_else(|| self.trimmed("username"))
    }

    /// How long a registration is to last, in seconds, if that was chosen.
    pub fn expire_seconds(self) -> Option<u64> {
        at(self.fields, "expire_seconds")
    }

    fn trimmed(self, name: &str) -> Option<&'a str> {
        at::<&str>(self.fields, name).map(str::trim).filter(|text| !text.is_empty())
    }
}
