//! How a provisioned phone reaches its switch.

use serde_json::{Map, Value};

const SIP_PORT: &str = "5060";
const TLS_PORT: u16 = 5061;

/// How often a phone registers and refreshes its NAT mapping: see `deploy/freeswitch/profile.xml`.
pub(super) const EXPIRY_SECONDS: u32 = 120;
pub(super) const KEEPALIVE_SECONDS: u32 = 20;

/// What a phone encrypts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Security {
    Plain,
    /// Only media. With TLS, the phone could not even make an emergency call: a switch has none.
    Srtp,
    /// Media, and SIP on this port.
    Tls(u16),
}

impl Security {
    /// Asks a switch about its profile for phones.
    pub(crate) const QUESTION: &str = "sofia xmlstatus profile internal";

    /// The most that all switches support, from their answers. None if there are switches, but no
    /// profile runs: the phone should keep its settings and ask again later.
    pub(crate) fn supported(answers: &[String]) -> Option<Self> {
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
    pub(crate) async fn choose<E>(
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

/// A device's `enforce_security`, if it is set.
pub(super) fn is_enforced(device: &Map<String, Value>) -> Option<bool> {
    device.get("media")?["encryption"]["enforce_security"].as_bool()
}

/// The host and the port for a registrar that is written as `HOST` or `HOST:PORT`.
pub(super) fn host_and_port(registrar: &str, security: Option<Security>) -> (&str, String) {
    let (host, port) = match registrar.rsplit_once(':') {
        Some((host, port)) if !host.ends_with(':') && !port.ends_with(']') => (host, port),
        _ => (registrar, SIP_PORT),
    };
    match security {
        Some(Security::Tls(port)) => (host, port.to_string()),
        _ => (host, port.to_owned()),
    }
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
