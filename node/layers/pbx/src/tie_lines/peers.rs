//! What a switch has to know about the others.
//!
//! Switches register with those of full members, and an edge's also with the others of its zone.
//! So lines grow with the number of branches, not with its square, and no switch outside a zone
//! registers at an address that an edge has chosen.

use std::fmt;
use std::net::SocketAddr;

use curve25519_dalek::montgomery::MontgomeryPoint;
use fipple_base::hex::{from_hex, to_hex};
use fipple_protocol::{Inert, inert};
use ring::hmac;

use super::certificate::{self, PEM_MAX_BYTES, subject_hash};
use crate::catalog::{Listed, Origin, Switches};

/// A switch's private X25519 key.
pub(super) struct Secret([u8; 32]);

impl Secret {
    pub(super) fn parse(hex: &str) -> Option<Self> {
        from_hex(hex)?.try_into().ok().map(Self)
    }

    pub(super) fn public_key(&self) -> String {
        to_hex(MontgomeryPoint::mul_base_clamped(self.0).as_bytes())
    }

    /// The key and the certificate for TLS.
    pub(super) fn certificate(&self) -> Result<(String, String), rcgen::Error> {
        let seed = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &self.0), b"tls");
        certificate::generate(seed.as_ref(), &self.public_key())
    }

    /// Only the two switches can compute it. The names keep one that copies a key apart from the
    /// key's owner.
    fn password(&self, public_key: &str, mut names: [&str; 2]) -> Option<String> {
        let shared = MontgomeryPoint(from_hex(public_key)?.try_into().ok()?).mul_clamped(self.0);
        names.sort_unstable();
        let key = hmac::Key::new(hmac::HMAC_SHA256, shared.as_bytes());
        Some(to_hex(&hmac::sign(&key, names.join(" ").as_bytes()).as_ref()[..16]))
    }
}

/// It is displayed as an argument of `fipple_ties.lua put`. The catalog has checked the names.
#[derive(Default)]
pub(super) struct Peer<'a> {
    pub(super) name: &'a str,
    password: Option<String>,
    /// Where to register or, without a password, where to send calls.
    addresses: Vec<SocketAddr>,
    relays: Vec<&'a str>,
    /// The subject hash and the certificate, if both switches have TLS.
    certificate: Option<(String, &'a str)>,
    /// Whether this switch reaches it through its profiles for IPv6.
    is_ipv6: bool,
    pub(super) may_relay: bool,
    /// Whether this switch makes test calls to it.
    pub(super) is_tested: bool,
}

impl fmt::Display for Peer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let addresses: Vec<_> = self.addresses.iter().map(ToString::to_string).collect();
        let password = self.password.as_deref().unwrap_or_default();
        write!(f, "{}/{password}/{}/{}", self.name, addresses.join("+"), self.relays.join("+"))?;
        let hash = self.certificate.as_ref().map(|(hash, _)| hash.as_str());
        match (hash, self.is_ipv6) {
            (hash, true) => write!(f, "/{}/ipv6", hash.unwrap_or_default()),
            (Some(hash), false) => write!(f, "/{hash}"),
            (None, false) => Ok(()),
        }
    }
}

impl Peer<'_> {
    /// An argument of `fipple_tie_tls.lua`. Only a switch that registers there has to trust it.
    pub(super) fn trust(&self) -> Option<Inert> {
        let (hash, pem) = self.certificate.as_ref().filter(|_| !self.addresses.is_empty())?;
        Some(inert!("{}:{}", hash, Inert::hex(pem)))
    }
}

/// Whether two switches use tie lines. Otherwise they know each other by address, as two with
/// `[[switch]]` do: a node of an earlier release may serve those.
pub fn are_tied(all: &Switches, pair: [&Listed; 2]) -> bool {
    pair.iter().all(|it| it.home().is_some() || all.tie_key(&it.name).is_some())
        && pair.iter().any(|it| it.origin != Origin::Configured)
}

/// The trunk port at a switch's main address.
fn main_address(switch: &Listed) -> Option<SocketAddr> {
    if switch.home().is_some() { switch.sip.for_encrypted_ties() } else { switch.sip.trunks }
}

/// Two switches use IPv6 only if one of them has nothing else.
fn need_ipv6(pair: [&Listed; 2]) -> bool {
    pair.into_iter().filter_map(main_address).any(|address| address.is_ipv6())
}

/// Where a switch takes a peer's tie line, behind any NAT; none if it lacks the peer's address
/// family.
pub fn tie_address(all: &Switches, switch: &Listed, peer: &Listed) -> Option<SocketAddr> {
    let main = main_address(switch)?;
    if main.is_ipv6() || !need_ipv6([switch, peer]) {
        return Some(main);
    }
    Some((all.observed.get(&switch.name)?.ipv6?, main.port()).into())
}

/// Where a switch sends calls for one that it has no tie line to.
pub(crate) fn direct_address(from: &Listed, to: &Listed) -> Option<SocketAddr> {
    let is_configured = [from, to].iter().all(|it| it.origin == Origin::Configured);
    let is_far = !is_configured && from.zone != to.zone;
    public_address(from, to).filter(|_| is_far).or(to.sip.trunks)
}

/// None if both are behind the same router.
fn public_address(from: &Listed, to: &Listed) -> Option<SocketAddr> {
    let public = to.sip.public.filter(|_| to.sip.public != from.sip.public)?;
    Some(SocketAddr::new(public, to.sip.trunks?.port()))
}

pub(super) fn of<'a>(own: &Listed, all: &'a Switches, secret: &Secret) -> Vec<Peer<'a>> {
    let has_hub = all.iter().any(|it| it.edge.is_none());
    let registers = |from: &Listed, to: &Listed| {
        to.edge.is_none() || from.edge.is_some() && (from.zone == to.zone || !has_hub)
    };
    // A relay hears the calls, so an edge's switch is one only for its own zone.
    let may_relay = |relay: &Listed, to: &Listed| relay.edge.is_none() || relay.zone == to.zone;
    let peer = |other: &'a Listed| {
        let mut peer = Peer { name: &other.name, ..Peer::default() };
        if !are_tied(all, [own, other]) {
            peer.addresses.push(direct_address(own, other)?);
            peer.is_tested = [own, other].iter().any(|it| it.origin != Origin::Configured);
            return Some(peer);
        }
        let over_ipv6 = need_ipv6([own, other]);
        let ends = tie_address(all, own, other).zip(tie_address(all, other, own));
        // Without a common address family, only a relay connects them.
        if (registers(own, other) || registers(other, own)) && (!over_ipv6 || ends.is_some()) {
            let observed = all.observed.get(&own.name);
            peer.is_ipv6 = over_ipv6 && observed.is_some_and(|own| own.ipv6.is_some());
            let key = all.tie_key(&other.name);
            peer.password = key.and_then(|key| secret.password(key, [&own.name, &other.name]));
            peer.may_relay = may_relay(other, own);
            let certificate_of = |it: &Listed| {
                let pem = all.observed.get(&it.name)?.tie_certificate.as_deref();
                pem.filter(|pem| pem.len() <= PEM_MAX_BYTES && !pem.is_empty())
            };
            let pem = certificate_of(own).and(certificate_of(other));
            peer.certificate = key.filter(|_| peer.password.is_some()).map(subject_hash).zip(pem);
        }
        let is_registrant = peer.password.is_some() && registers(own, other);
        let is_tester = own.name > other.name || !registers(other, own);
        if is_registrant && over_ipv6 {
            peer.addresses.extend(ends.map(|(_, there)| there));
            // No public address tells whether a firewall is in between.
            peer.is_tested = is_tester;
        } else if is_registrant {
            let [here, there] = [own, other].map(|it| match peer.certificate {
                Some(_) => it.sip.for_encrypted_ties(),
                None => it.sip.trunks,
            });
            // Two sites may use the same private addresses.
            peer.addresses.extend(there.filter(|_| there != here));
            peer.addresses.extend(public_address(own, other));
            peer.addresses.dedup();
            let is_far = own.sip.public != other.sip.public || own.zone != other.zone;
            peer.is_tested = is_far && is_tester;
        }
        let relays = all.observed.get(&other.name).into_iter().flat_map(|it| &it.relays);
        let relays = relays.filter_map(|name| all.get(name)).filter(|it| may_relay(it, other));
        peer.relays = relays.map(|it| it.name.as_str()).collect();
        Some(peer)
    };
    all.iter().filter(|other| other.name != own.name).filter_map(peer).collect()
}

#[cfg(test)]
mod tests {
    use fipple_protocol::NodeId;

    use super::*;
    use crate::catalog::Sip;
    use crate::catalog::observed::Observed;

    /// Headquarters is s0. All sites have the same private address.
    fn sites(count: u8) -> Switches {
        let site = |number: u8| Listed {
            pair: None,
            name: format!("s{number}"),
            zone: format!("z{number}"),
            origin: Origin::Managed(NodeId::from_bytes([number; 16])),
            edge: (number > 0).then(|| NodeId::from_bytes([number; 16])),
            since_ms: 0,
            sip: Sip {
                trunks: Some(([192, 168, 1, 10], 5080).into()),
                public: Some([203, 0, 113, number].into()),
                ..Sip::default()
            },
        };
        let mut all = Switches::of((0..count).map(site).collect());
        for number in 0..count {
            let tie_key = Some(Secret([number; 32]).public_key());
            let observed = Observed { tie_key, relays: vec!["s0".into()], ..Observed::default() };
            all.observed.insert(format!("s{number}"), observed);
        }
        all
    }

    fn peers_of(number: u8, all: &Switches) -> Vec<Peer<'_>> {
        of(all.get(&format!("s{number}")).unwrap(), all, &Secret([number; 32]))
    }

    #[test]
    fn a_hundred_branches_register_with_headquarters_only() {
        let all = sites(101);
        let (hq, branch) = (peers_of(0, &all), peers_of(1, &all));
        assert!(hq.iter().all(|it| it.password.is_some() && it.addresses.is_empty()));
        let password = hq[0].password.as_ref().unwrap();
        assert_ne!(hq[0].password, hq[1].password);
        assert_eq!(branch[0].to_string(), format!("s0/{password}/203.0.113.0:5080/s0"));
        assert!(branch[1..].iter().all(|it| it.to_string() == format!("{}///s0", it.name)));
    }

    #[test]
    fn only_the_lines_of_a_switch_without_ipv4_use_ipv6() {
        let before = sites(3);
        let mut listed: Vec<_> = before.iter().cloned().collect();
        listed[1].sip = Sip { trunks: "[2001:db8:1::5]:5080".parse().ok(), ..Sip::default() };
        let mut all = Switches::of(listed);
        all.observed.clone_from(&before.observed);
        let mut give = |name: &str, address: &str| {
            all.observed.get_mut(name).unwrap().ipv6 = address.parse().ok();
            all.clone()
        };
        let line = |all: &Switches, from: u8, index: usize| peers_of(from, all)[index].to_string();

        let without_common_family = give("s1", "2001:db8:1::5");
        assert_eq!(line(&without_common_family, 1, 0), "s0///s0");

        let dual_stack = give("s0", "2001:db8::5");
        assert!(line(&dual_stack, 1, 0).ends_with("/[2001:db8::5]:5080/s0//ipv6"));
        assert!(line(&dual_stack, 0, 0).ends_with("//s0//ipv6"));
        assert_eq!(line(&dual_stack, 0, 1), line(&before, 0, 1));
        assert_eq!(line(&dual_stack, 2, 0), line(&before, 2, 0));
    }

    #[test]
    fn no_text_of_an_edge_reaches_another_switch() {
        let (mut all, text) = (sites(3), "\"/>\n\napi status".to_owned());
        let (tie_key, relays) = (Some(text.clone()), vec![text, "s2".into()]);
        all.observed.insert("s1".into(), Observed { tie_key, relays, ..Observed::default() });
        assert_eq!(peers_of(0, &all)[0].to_string(), "s1///");
    }
}
