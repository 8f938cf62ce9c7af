//! The addresses from which carriers send calls.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use ipnet::IpNet;

/// The most networks of a carrier: the switch reads no more than 100 from a list. Most carriers
/// have five.
pub(super) const NETWORKS_MAX: usize = 90;

/// The numbers that carriers may call. Everything from the first semicolon on belongs to a ported
/// number (RFC 4694), as in `+13125550100;npdi=yes;rn=+13125550001`.
const NUMBER: &str = r"^(\+?[\w.*#-]{1,64})(?:;.*)?$";

/// The leading part of a number that is safe to log. The switch would run a command hidden in the
/// rest.
const HARMLESS: &str = r"^([\w+.*#-]{0,64})";

/// What the switch logs if a carrier calls something else.
const UNKNOWN: &str = "WARNING fipple: a carrier at ${sip_network_ip} calls $1 and further \
                       characters, which is no number: ask it to send numbers such as +13125550100";

/// An address such as `192.0.2.10`, or all that begin with the same bits: `198.51.100.0/24`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Network(IpNet);

/// The text is not an address or a network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotANetwork;

impl Network {
    /// Whether an address belongs to it.
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&address.to_canonical())
    }

    pub(super) fn is_ipv6(&self) -> bool {
        self.0.addr().is_ipv6()
    }
}

impl FromStr for Network {
    type Err = NotANetwork;

    fn from_str(text: &str) -> Result<Self, NotANetwork> {
        let (address, bits) = text.split_once('/').map_or((text, None), |(a, b)| (a, Some(b)));
        let address: IpAddr = address.parse().map_err(|_| NotANetwork)?;
        let all = if address.is_ipv4() { 32 } else { 128 };
        let bits = match bits {
            // Not "+24", which also is a number to Rust.
            Some(bits) if bits.bytes().all(|byte| byte.is_ascii_digit()) => {
                bits.parse().map_err(|_| NotANetwork)?
            }
            Some(_) => return Err(NotANetwork),
            None => all,
        };
        // A whole internet is nobody's address.
        let network = IpNet::new(address, bits).ok().filter(|_| bits > 0).ok_or(NotANetwork)?;
        Ok(Self(network.trunc()))
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The extension of the context "public" that hands calls from a carrier's networks to fipple; none
/// if there are none. `name` is that of the carrier's file.
pub(super) fn extension(
    name: &str,
    networks: impl Iterator<Item = Network>,
    requires_srtp: bool,
) -> Option<String> {
    let srtp = match requires_srtp {
        true => "<action application=\"set\" data=\"rtp_secure_media=mandatory\"/>\n",
        false => "",
    };
    let networks: Vec<_> = networks.take(NETWORKS_MAX).map(|network| network.to_string()).collect();
    (!networks.is_empty()).then(|| {
        let networks = networks.join(",");
        let sender = format!(
            "<condition field=\"${{acl(${{sip_network_ip}} {networks})}}\" expression=\"^true$\"/>"
        );
        // FreeSWITCH ignores everything else in the lines with the tag "include".
        format!(
            "<include>\n<extension name=\"{name}\">\n{sender}\n\
             <condition field=\"destination_number\" expression=\"{NUMBER}\">\n\
             {srtp}<action application=\"transfer\" data=\"$1 XML fipple_carriers\"/>\n\
             </condition>\n</extension>\n\
             <extension name=\"{name}.unknown\" continue=\"true\">\n{sender}\n\
             <condition field=\"destination_number\" expression=\"{HARMLESS}\">\n\
             <action application=\"log\" data=\"{UNKNOWN}\"/>\n\
             </condition>\n</extension>\n</include>\n"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_contains_its_addresses_only() {
        for (network, inside, outside) in [
            ("192.0.2.10", "192.0.2.10", "192.0.2.11"),
            ("198.51.100.7/24", "198.51.100.255", "198.51.101.0"),
            ("198.51.100.0/31", "198.51.100.1", "198.51.100.2"),
            ("10.0.0.0/8", "::ffff:10.1.2.3", "2001:db8::1"),
            ("2001:db8::/32", "2001:db8:1::1", "2001:db9::1"),
            ("2001:db8::1", "2001:db8::1", "10.0.0.1"),
        ] {
            let network: Network = network.parse().unwrap();
            assert!(network.contains(inside.parse().unwrap()), "{network} {inside}");
            assert!(!network.contains(outside.parse().unwrap()), "{network} {outside}");
        }
        assert_eq!("198.51.100.7/24".parse::<Network>().unwrap().to_string(), "198.51.100.0/24");
    }

    #[test]
    fn other_texts_are_no_networks() {
        for text in [
            "",
            "/",
            "0.0.0.0/0",
            "::/0",
            "192.0.2.1/33",
            "192.0.2.1/+24",
            "192.0.2.1/-1",
            "192.0.2.1/24/8",
            "192.0.2",
            "sip.example",
            "1.2.3.4 5.6.7.8",
            "1.2.3.4/32)}",
        ] {
            assert_eq!(text.parse::<Network>(), Err(NotANetwork), "{text}");
        }
    }

    #[test]
    fn a_number_ends_where_its_parameters_begin() {
        let [number, harmless] =
            [NUMBER, HARMLESS].map(|text| fipple_callflow::pattern(text).unwrap());
        let called = |text: &str| Some(number.captures(text)?[1].to_owned());
        for text in ["+13125550100", "+13125550100;npdi", "+13125550100;npdi=yes;rn=+13125550001"] {
            assert_eq!(called(text).as_deref(), Some("+13125550100"), "{text}");
        }
        for text in ["", ";npdi", "1 2", "1${system(id)}", "1'2"] {
            assert_eq!(called(text), None, "{text}");
            let logged = harmless.captures(text).unwrap()[1].to_owned();
            assert!(!logged.contains(['$', '\'', ' ', ';']), "{logged}");
        }
    }

    #[test]
    fn calls_from_the_networks_of_a_carrier_are_its_calls() {
        let networks = |count: u32| {
            (0..count)
                .map(|number| Network(IpAddr::from((0x0a00_0000 + number).to_be_bytes()).into()))
        };
        assert_eq!(extension("a", networks(0), false), None);
        let text = extension("a", networks(2), false).unwrap();
        assert!(text.contains("${acl(${sip_network_ip} 10.0.0.0/32,10.0.0.1/32)}"), "{text}");
        let text = extension("a", networks(1_000), false).unwrap();
        assert_eq!(text.matches("/32").count(), 2 * NETWORKS_MAX);
    }
}
