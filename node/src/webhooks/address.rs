//! Which addresses webhooks and SMPP may reach.
//!
//! A tenant chooses the server, and the node connects to it. So by default it goes to the internet
//! only: not to the node's own machine, its neighbours, or the metadata service of a cloud.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use serde_json::Value;

use crate::carriers::Network;
use crate::documents::CLUSTER_DATABASE;
use crate::net::BoxStream;
use crate::outbox::Outbox;
use crate::outside::Problem;

/// The document in the database `cluster` whose `allow` has addresses and networks that may be
/// reached although they are not public.
const SETTINGS: &str = "webhooks";

/// Connects to `HOST:PORT`, at an address that was checked, whatever the name means a moment later.
pub(crate) async fn connect(outbox: &Outbox, server: &str) -> Result<BoxStream, Problem> {
    let addresses = outbox.host.network.resolve(server).await?;
    let settings = outbox.fields(CLUSTER_DATABASE, SETTINGS).await?.unwrap_or_default();
    let allowed = settings.get("allow").and_then(Value::as_array).into_iter().flatten();
    let allowed: Vec<Network> = allowed.filter_map(|one| one.as_str()?.parse().ok()).collect();
    let may_reach = |ip| is_public(ip) || allowed.iter().any(|one| one.contains(ip));
    let address = addresses.into_iter().find(|address| may_reach(address.ip()));
    let address = address.ok_or_else(|| {
        Problem::Later(format!(
            "{server} is not a public address: an operator can allow it in the document \
             `{SETTINGS}` of the database `{CLUSTER_DATABASE}`"
        ))
    })?;
    Ok(outbox.host.network.connect_tcp(address).await?)
}

/// Whether an address belongs to the public internet.
fn is_public(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => is_public_v4(address),
        IpAddr::V6(address) => is_public_v6(address),
    }
}

fn is_public_v4(address: Ipv4Addr) -> bool {
    let [first, second, third, _] = address.octets();
    let is_special = address.is_private()
        || address.is_loopback()
        || address.is_link_local()
        || address.is_documentation()
        || address.is_multicast()
        // "This network".
        || first == 0
        // Addresses behind a carrier's NAT.
        || (first == 100 && second & 0xc0 == 64)
        || (first == 192 && second == 0 && third == 0)
        // For benchmarks.
        || (first == 198 && second & 0xfe == 18)
        // Reserved, and broadcasts.
        || first >= 240;
    !is_special
}

fn is_public_v6(address: Ipv6Addr) -> bool {
    if let Some(address) = embedded(address) {
        return is_public_v4(address);
    }
    // All public addresses begin with these three bits. The second range is for documentation.
    let first = address.segments()[0];
    first & 0xe000 == 0x2000 && address.segments()[..2] != [0x2001, 0x0db8]
}

/// The IPv4 address to which packets for this one go.
fn embedded(address: Ipv6Addr) -> Option<Ipv4Addr> {
    let [a, b, c, d, e, f, g, h] = address.segments();
    let of = |high: u16, low: u16| Ipv4Addr::from((u32::from(high) << 16) | u32::from(low));
    match (a, b, c, d, e, f) {
        (0, 0, 0, 0, 0, 0xffff) | (0x64, 0xff9b, 0, 0, 0, 0) => Some(of(g, h)),
        // 6to4.
        (0x2002, high, low, ..) => Some(of(high, low)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_internet_is_public() {
        for (address, expected) in [
            ("93.184.216.34", true),
            ("127.0.0.1", false),
            ("10.1.2.3", false),
            ("172.31.0.1", false),
            ("192.168.1.1", false),
            ("169.254.169.254", false),
            ("100.64.0.1", false),
            ("0.0.0.0", false),
            ("224.0.0.1", false),
            ("255.255.255.255", false),
            ("2606:2800:220:1::1", true),
            ("::1", false),
            ("::", false),
            ("fe80::1", false),
            ("fd00::1", false),
            ("::ffff:127.0.0.1", false),
            ("::ffff:93.184.216.34", true),
            ("64:ff9b::a9fe:a9fe", false),
            ("2002:7f00:1::", false),
        ] {
            assert_eq!(is_public(address.parse().unwrap()), expected, "{address}");
        }
    }
}
