//! A trunk's server or outbound proxy.

use std::fmt;
use std::net::IpAddr;

use fipple_model::{Gateway, Transport, Trunk};

use super::addresses::Network;
use super::gateway::GatewayProblem;

/// A name or an address that is safe in a SIP URI and in a switch's command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Server {
    /// An IPv6 address is in brackets.
    host: String,
    /// Without one, DNS has it (RFC 3263).
    pub port: Option<u16>,
}

impl Server {
    /// A gateway's server, and its outbound proxy.
    pub fn of(gateway: Gateway<'_>) -> Result<(Self, Option<Self>), GatewayProblem> {
        let name = gateway.server().trim();
        let host = Self::host(name).ok_or_else(|| GatewayProblem::Server(name.to_owned()))?;
        let port = gateway.port().and_then(|port| port.try_into().ok()).filter(|port| *port > 0);
        let proxy = gateway
            .outbound_proxy()
            .map(|text| Self::parse(text).ok_or_else(|| GatewayProblem::Proxy(text.to_owned())));
        Ok((Self { host, port }, proxy.transpose()?))
    }

    /// Where a gateway's requests go: its outbound proxy, or else its server.
    pub fn next_hop(gateway: Gateway<'_>) -> Option<Self> {
        Self::of(gateway).ok().map(|(server, proxy)| proxy.unwrap_or(server))
    }

    /// Reads `HOST` or `HOST:PORT`.
    pub fn parse(text: &str) -> Option<Self> {
        // An IPv6 address without a port has colons too.
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) if !host.contains(':') || host.ends_with(']') => {
                (host, Some(port.parse().ok().filter(|port| *port > 0)?))
            }
            _ => (text, None),
        };
        Some(Self { host: Self::host(host)?, port })
    }

    /// A name or an address as a SIP URI has it; none if it is neither.
    pub(super) fn host(text: &str) -> Option<String> {
        let address = text.trim_start_matches('[').trim_end_matches(']').parse();
        if let Ok(IpAddr::V6(address)) = address {
            return Some(format!("[{address}]"));
        }
        let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        let is_name = text.len() <= 253
            && text.split('.').all(|label| !label.is_empty() && label.bytes().all(fits));
        is_name.then(|| text.to_ascii_lowercase())
    }

    /// Its name or address, without brackets.
    pub fn name(&self) -> &str {
        self.host.trim_matches(['[', ']'])
    }

    /// Its address as an ACL; none if it is a name.
    pub(super) fn network(&self) -> Option<String> {
        let address: IpAddr = self.name().parse().ok()?;
        Some(format!("{address}/{}", if address.is_ipv4() { 32 } else { 128 }))
    }

    pub(super) fn is_ipv6(&self) -> bool {
        self.host.starts_with('[')
    }

    /// Whether the operator has allowed it for calls without a registration.
    pub fn is_trusted_by(&self, trunk: Trunk<'_>) -> bool {
        let address: Option<IpAddr> = self.name().parse().ok();
        trunk.trusted_addresses().any(|one| match (address, one.parse::<Network>()) {
            (Some(address), Ok(network)) => network.contains(address),
            _ => Self::host(one).as_ref() == Some(&self.host),
        })
    }

    /// Whether calls may go only to addresses that have accepted a registration. A tenant could
    /// point this name at a carrier that trusts the switch's address.
    pub(super) fn is_pinned_by(&self, trunk: Trunk<'_>) -> bool {
        self.network().is_none() && !self.is_approved_by(trunk)
    }

    /// Whether the operator has named it for this trunk.
    pub fn is_approved_by(&self, trunk: Trunk<'_>) -> bool {
        trunk.trusted_names().any(|name| name.eq_ignore_ascii_case(&self.host))
            || self.is_trusted_by(trunk)
    }

    /// The only wildcard that covers its name (RFC 9525, section 6.3).
    pub(super) fn wildcard(&self) -> Option<String> {
        let (_, domain) = self.host.split_once('.').filter(|_| self.network().is_none())?;
        domain.contains('.').then(|| format!("*.{domain}"))
    }

    /// Whether its certificate is known to have only that.
    pub fn has_wildcard_in(&self, trunk: Trunk<'_>) -> bool {
        trunk.wildcard_names().any(|name| name.eq_ignore_ascii_case(&self.host))
    }

    /// Sofia-SIP connects to `maddr`, and compares the host with the certificate's names as text.
    pub(super) fn wildcard_uri(&self) -> Option<String> {
        let named = Self { host: self.wildcard()?, port: self.port };
        Some(format!("sip:{named};maddr={};transport=tls", self.host))
    }

    /// mod_sofia accepts challenges only from what precedes the last colon
    /// (`sofia_glue_get_host_from_cfg`). Even an empty port would turn SRV off, so a name is
    /// repeated as a user with an empty password. That is never sent.
    pub(super) fn uri(&self, transport: Transport) -> String {
        let (host, transport) = (&self.host, transport.word());
        match self.port {
            Some(port) => format!("sip:{host}:{port};transport={transport}"),
            None if self.network().is_some() => {
                format!("sip:{host}:;transport={transport}")
            }
            None => format!("sip:{host}:@{host};transport={transport}"),
        }
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.host)?;
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_optional_also_after_an_ipv6_address() {
        for (text, expected) in [
            ("SIP.example", Some("sip.example")),
            ("sip.example:5061", Some("sip.example:5061")),
            ("2001:db8::1", Some("[2001:db8::1]")),
            ("[2001:db8::1]:5061", Some("[2001:db8::1]:5061")),
            ("sip:sip.example", None),
            ("[2001:db8::1]", Some("[2001:db8::1]")),
            ("sip.example:", None),
            ("sip.example:99999", None),
            (":5060", None),
            ("sip.example;transport=tcp", None),
        ] {
            assert_eq!(Server::parse(text).map(|it| it.to_string()).as_deref(), expected, "{text}");
        }
    }
}
