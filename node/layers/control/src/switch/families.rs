//! IPv4 and IPv6 for trunks and tie lines.
//!
//! A SIP profile has one address. So a managed switch has a second trunk profile for IPv6, which
//! its keeper starts while a file has gateways for it.

use std::net::IpAddr;

use fipple_base::message;
use fipple_base::message::Message;

/// The SIP profile for trunks. `fipple switch install` prepares it.
pub const TRUNK_PROFILE: &str = "external";

/// Its counterpart on a managed switch's IPv6 address.
pub const IPV6_TRUNK_PROFILE: &str = "external-ipv6";

/// How the files with that profile's gateways begin, in the switch's storage folder.
pub const IPV6_GATEWAY_FILES: &str = "fipple_gateways6.";

/// A managed switch's variable with the families that trunks can use, such as `ipv4,ipv6`.
pub const FAMILIES_VARIABLE: &str = "fipple_trunk_families";

/// Its variable with the address of [`IPV6_TRUNK_PROFILE`], whether that runs or not.
pub const IPV6_ADDRESS_VARIABLE: &str = "fipple_ipv6_address";

/// An address family.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    Ipv4,
    Ipv6,
}

impl Family {
    pub fn of(address: IpAddr) -> Self {
        if address.is_ipv4() { Self::Ipv4 } else { Self::Ipv6 }
    }

    /// Its name in variables and in the replies of scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Ipv4 => "ipv4",
            Self::Ipv6 => "ipv6",
        }
    }

    /// The Contact parameter of a gateway whose switch lacks this family. It puts the fact into the
    /// gateway's status, where FreeSWITCH would call a gateway without pings up.
    pub fn contact_parameter(self) -> String {
        format!("fipple-lacks={}", self.word())
    }

    /// Why such a gateway is down.
    pub fn why_lacking(self) -> Message {
        match self {
            Self::Ipv4 => message!(
                "the switch has only IPv6, and no IPv6 address is known for the server: see \
                 docs/office/carriers.md"
            ),
            Self::Ipv6 => message!(
                "the server has only IPv6, and the switch has no IPv6 address for trunks: see \
                 docs/office/carriers.md"
            ),
        }
    }
}

/// The address in the answer to `sofia xmlstatus profile NAME`; none if the profile is down.
pub fn profile_address(status: &str) -> Option<IpAddr> {
    status.split_once("<sip-ip>")?.1.split_once('<')?.0.parse().ok()
}
