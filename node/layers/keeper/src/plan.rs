//! Everything from which a switch's configuration follows, divided by what it takes to change it.

use std::net::{IpAddr, Ipv4Addr};

use fipple_services::managed::folder::{Certificate, File};
use fipple_services::managed::report::{Listener, Profile};
use fipple_services::managed::settings::{Settings, VISITOR_SIP_PORT, VISITOR_WSS_PORT, WSS_PORT};
use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use super::addresses::Addresses;
use super::installation::Installation;

/// The keeper saves the plan in force, so that its successor knows what is running. Later releases
/// must be able to read it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Plan {
    /// A change takes a restart of FreeSWITCH.
    pub(super) core: Core,
    /// A change takes a restart of that SIP profile.
    pub(super) listeners: Vec<Listener>,
    /// This and the rest change during calls.
    pub(super) settings: Settings,
    pub(super) subnets: Vec<IpNet>,
    pub(super) public: Option<Ipv4Addr>,
    /// What trunks advertise instead of `public`.
    pub(super) trunks_public: Option<IpAddr>,
    pub(super) certificate: Option<Certificate>,
    /// Whether FreeSWITCH copies its SIP to the keeper.
    #[serde(default)]
    pub(super) has_capture: bool,
}

impl File for Plan {
    const NAME: &str = "applied.json";
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Core {
    pub(super) installation: Installation,
    /// Also the domain of all registrations.
    pub(super) address: IpAddr,
    pub(super) rtp_ports: (u16, u16),
}

impl Plan {
    pub(super) fn listener(&self, profile: Profile) -> Option<Listener> {
        self.listeners.iter().copied().find(|listener| listener.profile == profile)
    }

    /// The address for everything that uses IPv6.
    pub(super) fn ipv6(&self) -> Option<IpAddr> {
        self.listener(Profile::PhonesIpv6).map(|listener| listener.address)
    }

    /// The same if the machine has no IPv4 address.
    pub(super) fn only_ipv6(&self) -> Option<IpAddr> {
        self.ipv6().filter(|_| self.settings.is_placeholder(self.core.address))
    }

    /// The settings that the trunks' profile reads only when it starts.
    pub(super) fn trunk_options(&self) -> (String, bool) {
        (self.settings.trunk_tls_check.clone(), self.settings.prack)
    }

    /// As much of this plan as applies without stopping anything of the `running` one.
    pub(super) fn without_restart(mut self, running: &Self, up: &[Listener]) -> Self {
        if let Some(old) = up.iter().find(|listener| listener.profile == Profile::Trunks) {
            (self.settings.trunk_tls_check, self.settings.prack) = running.trunk_options();
            if self.listener(Profile::Trunks).is_none_or(|new| new.address != old.address) {
                self.trunks_public = running.trunks_public;
            }
        }
        let collides = |new: &Listener, old: &Listener| {
            new.profile == old.profile
                || new.address == old.address
                    && new.ports().any(|it| old.ports().any(|port| port == it))
        };
        self.listeners.retain(|new| !up.iter().any(|old| collides(new, old)));
        self.listeners.extend(up);
        self.listeners.sort_by_key(|listener| listener.profile);
        self.core = running.core.clone();
        // Trunks can do without a certificate.
        let needs_certificate =
            |it: &Listener| !it.profile.is_for_trunks() && it.secure_ports().next().is_some();
        if up.iter().any(needs_certificate) {
            self.certificate = self.certificate.or_else(|| running.certificate.clone());
        }
        self
    }
}

/// The SIP profiles that the settings ask for.
pub fn listeners(settings: &Settings, addresses: Addresses, has_tls: bool) -> Vec<Listener> {
    let phones = Listener {
        profile: Profile::Phones,
        address: addresses.ipv4,
        sip_port: settings.sip_port,
        tls_port: has_tls.then_some(settings.tls_port),
        wss_port: has_tls.then_some(WSS_PORT),
    };
    let other = |profile, sip_port, wss_port| Listener {
        profile,
        sip_port,
        wss_port,
        tls_port: None,
        ..phones
    };
    let trunks = Listener {
        address: addresses.trunks,
        tls_port: settings.free_trunk_tls_port(),
        ..other(Profile::Trunks, settings.trunk_port, None)
    };
    let only_ipv6 = addresses.ipv6.filter(|_| settings.is_placeholder(addresses.ipv4));
    let visitors = Listener {
        address: only_ipv6.unwrap_or(addresses.ipv4),
        ..other(Profile::Visitors, VISITOR_SIP_PORT, Some(VISITOR_WSS_PORT))
    };
    let all = [
        Some(phones),
        addresses.ipv6.map(|address| Listener { profile: Profile::PhonesIpv6, address, ..phones }),
        Some(trunks),
        has_tls.then_some(visitors),
    ];
    let extra = addresses.extra.into_iter().enumerate().map(|(index, address)| {
        Some(Listener { profile: Profile::ExtraPhones(index), address: address?, ..phones })
    });
    let trunks_ipv6 = addresses.trunks_ipv6.map(|address| Listener {
        profile: Profile::TrunksIpv6,
        address,
        ..trunks
    });
    all.into_iter().chain(extra).chain([trunks_ipv6]).flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Plan {
        pub(crate) fn example(settings: Settings, has_tls: bool) -> Self {
            let (ipv4, ipv6) = ([10, 0, 0, 5].into(), "2001:db8::5".parse().ok());
            let addresses =
                Addresses { ipv4, ipv6, trunks: ipv4, trunks_ipv6: None, extra: [None; 4] };
            let rtp_ports = (settings.rtp_start_port, settings.rtp_end_port);
            Self {
                core: Core {
                    installation: Installation::default(),
                    address: addresses.ipv4,
                    rtp_ports,
                },
                listeners: listeners(&settings, addresses, has_tls),
                settings,
                subnets: Vec::new(),
                public: Some([203, 0, 113, 7].into()),
                trunks_public: None,
                has_capture: true,
                certificate: has_tls
                    .then(|| Certificate { name: "pbx.test".into(), pem: "PEM".into() }),
            }
        }
    }

    #[test]
    fn during_calls_running_profiles_keep_their_ports_and_the_rest_applies() {
        let running = Plan::example(Settings::default(), false);
        let codecs = vec!["PCMA".into()];
        let settings =
            Settings { sip_port: 5070, rtp_end_port: 20_000, codecs, ..Settings::default() };
        let wanted = Plan::example(settings, true);
        let now = wanted.clone().without_restart(&running, &running.listeners);
        assert_eq!((&now.core, &now.listeners[..3]), (&running.core, &running.listeners[..]));
        assert_eq!(now.listeners[3], wanted.listeners[3]);
        assert_eq!(now.settings.codecs, ["PCMA"]);
    }
}
