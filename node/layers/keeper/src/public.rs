//! Follows the public address. This runs beside everything else, so nothing waits for the internet.

use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use fipple_base::stun;
use fipple_cluster::net::Host;
use fipple_services::managed::folder::Desired;
use fipple_services::managed::problem::Problem;
use fipple_services::managed::settings::{Choice, Settings};
use tokio::sync::watch;
use tokio::time::timeout;

use super::Keeper;

/// How often the address is checked. After a change, inbound calls can fail for this long.
const INTERVAL: Duration = Duration::from_secs(30);

/// The pause after a failure. A line that comes back often has a new address.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// As long as STUN may take.
const DNS_TIMEOUT: Duration = Duration::from_secs(4);

/// After how many failures in a row a remembered address is reported as unverified: about five
/// minutes, which outlasts a router's reboot.
const FAILURES_TOLERATED: u32 = 25;

/// Where the address is looked up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Source {
    Stun(String),
    Dns(String),
}

impl Source {
    /// None if the settings need no lookup.
    fn of(settings: &Settings) -> Option<Self> {
        let is_loopback = matches!(settings.address, Choice::Fixed(ip) if ip.is_loopback());
        match &settings.public_address {
            Choice::Auto if !is_loopback => Some(Self::Stun(settings.stun_server.clone())),
            Choice::Fixed(name) if name.parse::<Ipv4Addr>().is_err() => {
                Some(Self::Dns(name.clone()))
            }
            _ => None,
        }
    }

    /// `known` stays while it is still one of the answers: a site with two uplinks would otherwise
    /// re-register its trunks all the time.
    async fn ask(&self, host: &Host, known: Option<Ipv4Addr>) -> Option<Ipv4Addr> {
        let mut answers = Vec::new();
        match self {
            Self::Stun(server) => {
                /// With two uplinks in turn, all of these miss the known one once in 256 times.
                const ATTEMPTS: usize = 8;
                while answers.len() < ATTEMPTS {
                    answers.push(stun::public_address(host, server).await.ok()?);
                    if known.is_none_or(|known| answers.contains(&known)) {
                        break;
                    }
                }
            }
            Self::Dns(name) => {
                let found = timeout(DNS_TIMEOUT, host.network.resolve(&format!("{name}:0"))).await;
                for socket in found.ok()?.ok()? {
                    if let IpAddr::V4(ip) = socket.ip() {
                        answers.push(ip);
                    }
                }
            }
        }
        known.filter(|known| answers.contains(known)).or(answers.pop())
    }
}

/// What a source has answered so far.
#[derive(Clone, Debug)]
pub(super) struct Lookup {
    source: Source,
    address: Option<Ipv4Addr>,
    /// Failures in a row.
    failures: u32,
}

/// The public address to use now.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Public {
    pub(super) address: Option<Ipv4Addr>,
    /// Whether the first lookup is still under way.
    pub(super) is_pending: bool,
    pub(super) problem: Option<Problem>,
}

impl Public {
    /// `remembered` is the address that the switch used last, perhaps before a reboot.
    pub(super) fn of(
        settings: &Settings,
        lookup: Option<Lookup>,
        remembered: Option<Ipv4Addr>,
    ) -> Self {
        let Some(source) = Source::of(settings) else {
            let Choice::Fixed(address) = &settings.public_address else { return Self::default() };
            return Self { address: address.parse().ok(), ..Self::default() };
        };
        let Some(lookup) = lookup.filter(|lookup| lookup.source == source) else {
            return Self { address: remembered, is_pending: true, problem: None };
        };
        let (Source::Stun(name) | Source::Dns(name)) = &source;
        let address = lookup.address.or(remembered);
        let is_stale = lookup.address.is_none() || lookup.failures > FAILURES_TOLERATED;
        let problem = match address {
            None => Some(Problem::no_public_address(name)),
            Some(_) => is_stale.then(|| Problem::stale_public_address(name)),
        };
        Self { address, is_pending: false, problem }
    }
}

pub(super) async fn follow(
    keeper: &Keeper<'_>,
    latest: &watch::Sender<Option<Lookup>>,
) -> Infallible {
    let source_of = |desired: &Option<Desired>| Source::of(&desired.as_ref()?.settings);
    let mut desired = keeper.desired.subscribe();
    loop {
        let (wanted, mut pause) = (source_of(&desired.borrow()), INTERVAL);
        if let Some(source) = wanted.clone() {
            let previous = latest.borrow().clone().filter(|lookup| lookup.source == source);
            let mut lookup = previous.unwrap_or(Lookup { source, address: None, failures: 0 });
            match lookup.source.ask(&keeper.host, lookup.address).await {
                Some(address) => (lookup.address, lookup.failures) = (Some(address), 0),
                None => (lookup.failures, pause) = (lookup.failures + 1, RETRY_INTERVAL),
            }
            latest.send_replace(Some(lookup));
        }
        let _ = timeout(pause, desired.wait_for(|desired| source_of(desired) != wanted)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remembered_address_serves_until_a_lookup_succeeds() {
        let settings = Settings::default();
        let [old, new] = [1, 2].map(|last| Some(Ipv4Addr::new(203, 0, 113, last)));
        let after = |address, failures, remembered| {
            let lookup = Lookup { source: Source::of(&settings).unwrap(), address, failures };
            let public = Public::of(&settings, Some(lookup), remembered);
            (public.address, public.problem.is_some())
        };
        assert_eq!(Public::of(&settings, None, old).address, old);
        assert_eq!(after(None, 1, old), (old, true));
        assert_eq!(after(None, 1, None), (None, true));
        assert_eq!(after(new, 3, old), (new, false));
        assert_eq!(after(new, FAILURES_TOLERATED + 1, old), (new, true));
    }

    #[test]
    fn nothing_is_looked_up_for_a_given_address_or_on_loopback() {
        let usual = Settings::default;
        for settings in [
            Settings { public_address: Choice::None, ..usual() },
            Settings { public_address: Choice::Fixed("203.0.113.7".into()), ..usual() },
            Settings { address: Choice::Fixed(Ipv4Addr::LOCALHOST), ..usual() },
        ] {
            assert_eq!(Source::of(&settings), None);
        }
    }
}
