//! Which of a switch's SIP profiles reaches a gateway's server.
//!
//! A name is reached over IPv4 wherever that is possible: carriers often know a customer only by
//! that address. Only the switch resolves SRV records, so it is asked which names need IPv6.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_base::Error;
use fipple_control::switch::families::{FAMILIES_VARIABLE, Family, TRUNK_PROFILE, profile_address};
use fipple_control::switch::scripts::{Reply, Script};
use fipple_model::Transport;
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, inert};
use tokio::time::sleep;

use super::Server;

/// A new name is looked up before its gateway starts. If DNS takes longer than a second, the
/// gateway starts with IPv4, and moves when the answer arrives.
const LOOKUP_PAUSE: Duration = Duration::from_millis(200);
const LOOKUP_PAUSES_MAX: usize = 5;

/// The gateways in one question. Each takes three of a script's arguments.
const ASKED_MAX: usize = 30;

/// Where a gateway goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Placement {
    Main,
    Ipv6,
    /// Into the main profile, where it shows as down.
    Lacking(Family),
}

/// A gateway whose next hop is a name.
pub(super) struct NamedHop {
    pub(super) gateway: String,
    pub(super) transport: Transport,
    pub(super) server: Server,
}

/// What one switch can reach.
#[derive(Debug)]
pub(super) struct Reach {
    /// That of the main profile; none on a managed switch without IPv4.
    main: Option<Family>,
    has_ipv6_profile: bool,
    /// The gateways whose names need IPv6.
    ipv6_names: BTreeSet<String>,
    /// Whether a gateway cannot work until DNS has answered.
    pub(super) awaits_dns: bool,
}

impl Reach {
    pub(super) async fn ask<R>(api: &impl Fn(Inert) -> R) -> Result<Self, Error>
    where
        R: Future<Output = Result<String, Refusal>>,
    {
        let families = api(inert!("global_getvar {}", FAMILIES_VARIABLE)).await?;
        let has_ipv6_profile = families.contains(Family::Ipv6.word());
        let main = if has_ipv6_profile {
            families.contains(Family::Ipv4.word()).then_some(Family::Ipv4)
        } else {
            // An operator's own profile can be on IPv6.
            let status = api(inert!("sofia xmlstatus profile {}", TRUNK_PROFILE)).await?;
            Some(profile_address(&status).map_or(Family::Ipv4, Family::of))
        };
        Ok(Self { main, has_ipv6_profile, ipv6_names: BTreeSet::new(), awaits_dns: false })
    }

    pub(super) fn has_ipv4(&self) -> bool {
        self.main == Some(Family::Ipv4)
    }

    /// Finds out which of these need IPv6. Older scripts name none.
    pub(super) async fn look_up<R>(
        &mut self,
        api: &impl Fn(Inert) -> R,
        mut pending: Vec<NamedHop>,
    ) -> Result<(), Error>
    where
        R: Future<Output = Result<String, Refusal>>,
    {
        let preferred = if self.has_ipv4() { Family::Ipv4 } else { Family::Ipv6 };
        let mut is_any_unknown = false;
        for pauses in 0..=LOOKUP_PAUSES_MAX {
            let mut running = BTreeSet::new();
            for hops in pending.chunks(ASKED_MAX) {
                let mut question = Script::RESOLVER.verb("families").arg(preferred.word());
                for NamedHop { gateway, transport, server } in hops {
                    question = question.arg(gateway).arg(transport.word()).arg(server.to_string());
                }
                let answer = api(question.line()).await?;
                for line in Reply(&answer).lines().into_iter().flatten() {
                    match line.split_once(' ') {
                        Some((gateway, "ipv6")) => _ = self.ipv6_names.insert(gateway.to_owned()),
                        Some((gateway, "pending")) => _ = running.insert(gateway.to_owned()),
                        Some((_, "unknown")) => is_any_unknown = true,
                        _ => {}
                    }
                }
            }
            pending.retain(|hop| running.contains(&hop.gateway));
            if pending.is_empty() || pauses == LOOKUP_PAUSES_MAX {
                break;
            }
            sleep(LOOKUP_PAUSE).await;
        }
        self.awaits_dns = self.main.is_none() && (is_any_unknown || !pending.is_empty());
        Ok(())
    }

    pub(super) fn place(&self, gateway: &str, next_hop: &Server) -> Placement {
        let needed = match next_hop.name().parse() {
            Ok(address) => Family::of(address),
            Err(_) if self.main == Some(Family::Ipv6) => Family::Ipv6,
            Err(_) if self.ipv6_names.contains(gateway) => Family::Ipv6,
            Err(_) => Family::Ipv4,
        };
        match needed {
            _ if self.main == Some(needed) => Placement::Main,
            Family::Ipv6 if self.has_ipv6_profile => Placement::Ipv6,
            _ => Placement::Lacking(needed),
        }
    }

    pub(super) fn has_ipv6_profile(&self) -> bool {
        self.has_ipv6_profile
    }
}

#[cfg(test)]
mod tests {
    use super::Placement::{Ipv6, Lacking, Main};
    use super::*;

    /// Where a switch puts an IPv4 address, an IPv6 address, a name, and a name that needs IPv6.
    async fn placements(families: &str, profile: &str) -> [Placement; 4] {
        let api = |command: Inert| {
            std::future::ready(Ok(match command.split(' ').next() {
                Some("global_getvar") => families.to_owned(),
                Some("sofia") => format!("<sip-ip>{profile}</sip-ip>"),
                _ => "+OK\nfour.test ipv4\nsix.test ipv6\n".to_owned(),
            }))
        };
        let server = |name: &str| Server::parse(name).unwrap();
        let hops = ["four.test", "six.test"].map(|name| NamedHop {
            gateway: name.to_owned(),
            transport: Transport::Udp,
            server: server(name),
        });
        let mut reach = Reach::ask(&api).await.unwrap();
        reach.look_up(&api, hops.into()).await.unwrap();
        ["192.0.2.9", "[2001:db8::9]:5060", "four.test", "six.test"]
            .map(|name| reach.place(name, &server(name)))
    }

    #[tokio::test]
    async fn a_gateway_goes_to_the_profile_with_its_family() {
        let no_ipv4 = Lacking(Family::Ipv4);
        let no_ipv6 = Lacking(Family::Ipv6);
        for (families, profile, expected) in [
            ("ipv4", "10.0.0.5", [Main, no_ipv6, Main, no_ipv6]),
            ("ipv4,ipv6", "10.0.0.5", [Main, Ipv6, Main, Ipv6]),
            ("ipv6", "127.0.0.1", [no_ipv4, Ipv6, no_ipv4, Ipv6]),
            ("-ERR no reply", "10.0.0.5", [Main, no_ipv6, Main, no_ipv6]),
            ("-ERR no reply", "2001:db8::5", [no_ipv4, Main, Main, Main]),
        ] {
            assert_eq!(placements(families, profile).await, expected, "{families} {profile}");
        }
    }
}
