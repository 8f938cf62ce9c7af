//! How a provisioned phone reaches its switch.

use std::fmt;

use super::servers::{Server, Servers};

const SIP_PORT: u16 = 5060;
pub(super) const TLS_PORT: u16 = 5061;

/// How often a phone on the backup tries the primary. Phones accept no less.
pub(super) const FAILBACK_SECONDS: u32 = 60;

/// How often a phone refreshes its NAT mapping: see `deploy/freeswitch/profile.xml`.
pub(super) const KEEPALIVE_SECONDS: u32 = 20;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Transport {
    pub servers: Servers,
    /// None if the phone keeps its own settings.
    pub security: Option<Security>,
}

/// An outbound proxy. Without a port, phones look up the host's SRV records.
#[derive(Clone, Copy, Default)]
pub(super) struct Proxy<'a> {
    pub(super) host: &'a str,
    pub(super) port: Option<u16>,
}

impl fmt::Display for Proxy<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.host)?;
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

impl Transport {
    pub(super) fn has_tls(&self) -> bool {
        self.security.is_some_and(Security::has_tls)
    }

    /// A desk phone's primary and backup. Addresses work while DNS is down, so SRV is only for TLS,
    /// where both servers must go by the one name in the certificate.
    pub(super) fn proxies(&self) -> (Proxy<'_>, Option<Proxy<'_>>) {
        let Servers { primary, backup, srv_domain, .. } = &self.servers;
        let [primary, backup] = [primary, backup].map(|it| it.as_ref().map(|it| self.proxy(it)));
        match srv_domain {
            Some(host) if self.has_tls() => (Proxy { host, port: None }, None),
            _ => (primary.unwrap_or_default(), backup),
        }
    }

    fn proxy<'a>(&self, server: &'a Server) -> Proxy<'a> {
        let (host, port) = host_and_port(&server.address);
        let port = match self.security {
            Some(Security::Tls(usual)) => server.tls_port.unwrap_or(usual),
            _ => port,
        };
        Proxy { host, port: Some(port) }
    }
}

/// What a phone encrypts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Security {
    Plain,
    /// Only media. With TLS, the phone could not even make an emergency call: a switch has none.
    Srtp,
    /// Media, and SIP on this port.
    Tls(u16),
}

impl Security {
    /// Asks a switch about its profile for phones.
    pub const QUESTION: &str = "sofia xmlstatus profile internal";

    /// The most that its switches support, from their answers. None if there are switches, but no
    /// profile runs: the phone should keep its settings and ask again later.
    pub fn supported(answers: &[String]) -> Option<Self> {
        let of_profile = |status: &String| {
            let url =
                status.split_once("<tls-url>").and_then(|(_, url)| url.split(['<', ';']).next());
            let port = url.and_then(|url| url.rsplit(':').next()?.parse().ok());
            port.map_or(Self::Srtp, Self::Tls)
        };
        let running = answers.iter().filter(|status| status.contains("<profile>"));
        let least = running.map(of_profile).min_by_key(|it| it.has_tls());
        least.or(answers.is_empty().then_some(Self::Tls(TLS_PORT)))
    }

    /// What to set on a phone; none if it keeps its own settings. `supported` is only awaited for a
    /// device that enforces encryption.
    pub async fn choose<E>(
        is_enforced: Option<bool>,
        registrar: &str,
        supported: impl Future<Output = Result<Self, E>>,
    ) -> Result<Option<Self>, E> {
        // It may be a proxy that has TLS where the switches have none.
        let names_tls = registrar.ends_with(&format!(":{TLS_PORT}"));
        Ok(match (is_enforced, names_tls) {
            (Some(true), true) => Some(Self::Tls(TLS_PORT)),
            (Some(true), false) => Some(supported.await?),
            (Some(false), false) => Some(Self::Plain),
            _ => None,
        })
    }

    pub(super) fn has_srtp(self) -> bool {
        self != Self::Plain
    }

    pub(super) fn has_tls(self) -> bool {
        matches!(self, Self::Tls(_))
    }
}

/// The host and the port for a registrar that is written as `HOST` or `HOST:PORT`.
pub(super) fn host_and_port(registrar: &str) -> (&str, u16) {
    let parts = registrar.rsplit_once(':').filter(|(host, _)| !host.ends_with(':'));
    let parsed = parts.and_then(|(host, port)| Some((host, port.parse().ok()?)));
    parsed.unwrap_or((registrar, SIP_PORT))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tls_is_only_used_if_every_running_switch_has_it() {
        let tls = "<profile><tls-url>sip:mod_sofia@192.0.2.1:5071</tls-url>";
        let (plain, down) = ("<profile>", "Invalid Profile!");
        let supported = |answers: [&str; 2]| Security::supported(&answers.map(str::to_owned));
        assert_eq!(supported([tls, down]), Some(Security::Tls(5071)));
        assert_eq!(supported([tls, plain]), Some(Security::Srtp));
        assert_eq!(supported([down, ""]), None);
    }
}
