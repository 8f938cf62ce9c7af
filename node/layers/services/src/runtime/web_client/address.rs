//! Which addresses webhooks, streams and SMPP may reach.
//!
//! A tenant chooses the server, and the node connects to it. So by default it goes to the internet
//! only: not to the node's own machine, its neighbours, or the metadata service of a cloud.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

use fipple_base::external::{Problem, connect_to_any};
use fipple_base::{Error, message};
use fipple_cluster::net::BoxStream;
use fipple_model::AllowList;
use fipple_pbx::carriers::Network;
use fipple_store::documents::{CLUSTER_DATABASE, Documents};
use serde_json::json;

use crate::runtime::outbox::Outbox;

/// The document in the database `cluster` whose `allow` has addresses and networks that all
/// accounts may reach, at any port.
const FOR_ALL: &str = "webhooks";

/// With an account's ID after it, the document there whose `allow` has addresses with ports. It is
/// not in the account, because resellers can write that.
const FOR_ONE: &str = "allowed.";

/// In an account's list, this stands for every port of an address.
const ANY_PORT: u16 = 0;

/// For whom the node connects.
#[derive(Clone, Copy, Debug)]
pub enum Purpose<'a> {
    /// A webhook or an SMSC of this account. Both lists count.
    Server(&'a str),
    /// A stream of this account. Only its own list counts.
    Stream(&'a str),
    /// The operator, who may reach everything.
    Operator,
}

async fn list<T: FromStr>(documents: &Documents, document: &str) -> Result<Vec<T>, Error> {
    let fields = match documents.get(CLUSTER_DATABASE, document).await {
        Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
        found => found?.map(|entry| entry.fields()),
    };
    Ok(AllowList(&fields.unwrap_or_default()).entries().flat_map(str::parse).collect())
}

/// The private addresses that one account may reach.
///
/// # Errors
/// If the documents cannot be read.
pub async fn allowed(documents: &Documents, account: &str) -> Result<Vec<SocketAddr>, Error> {
    list(documents, &format!("{FOR_ONE}{account}")).await
}

/// Replaces them.
///
/// # Errors
/// If the document cannot be written.
pub async fn allow(
    documents: &Documents,
    account: &str,
    addresses: &BTreeSet<SocketAddr>,
) -> Result<(), Error> {
    let fields = json!({ "allow": addresses });
    // Unconditional: the operator asks for it.
    documents.put(CLUSTER_DATABASE, &format!("{FOR_ONE}{account}"), fields).await
}

/// Whether all accounts may reach the node's own machine.
///
/// # Errors
/// If the documents cannot be read.
pub(crate) async fn is_loopback_open(documents: &Documents) -> Result<bool, Error> {
    let written: Vec<String> = list(documents, FOR_ALL).await?;
    Ok(written.iter().any(|text| has_loopback(text)))
}

fn has_loopback(network: &str) -> bool {
    let first = network.split('/').next().and_then(|first| first.parse::<IpAddr>().ok());
    let own = [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()];
    network.parse::<Network>().is_ok_and(|network| {
        first.is_some_and(|first| first.to_canonical().is_loopback())
            || own.into_iter().any(|address| network.contains(address))
    })
}

/// Those of these addresses that may be reached for a purpose.
///
/// # Errors
/// If the documents cannot be read.
pub async fn permitted(
    documents: &Documents,
    purpose: Purpose<'_>,
    mut addresses: Vec<SocketAddr>,
) -> Result<Vec<SocketAddr>, Error> {
    let limits: Option<(_, Vec<Network>)> = match purpose {
        Purpose::Server(account) => Some((account, list(documents, FOR_ALL).await?)),
        Purpose::Stream(account) => Some((account, Vec::new())),
        Purpose::Operator => None,
    };
    if let Some((account, networks)) = limits {
        let own = allowed(documents, account).await?;
        addresses.retain(|address| {
            let ip = address.ip();
            let is_own = own.contains(address) || own.contains(&SocketAddr::new(ip, ANY_PORT));
            is_public(ip) || is_own || networks.iter().any(|it| it.contains(ip))
        });
    }
    Ok(addresses)
}

/// Connects to `HOST:PORT`, at an address that was checked, whatever the name means a moment later.
pub(crate) async fn connect(
    outbox: &Outbox,
    purpose: Purpose<'_>,
    server: &str,
) -> Result<BoxStream, Problem> {
    let Outbox { host, documents, .. } = outbox;
    let addresses = permitted(documents, purpose, host.network.resolve(server).await?).await?;
    if addresses.is_empty() {
        return Err(Problem::Later(message!(
            "{0} is not a public address: an operator can allow it with `fipple account allow`",
            server
        )));
    }
    Ok(connect_to_any(&*host.network, addresses).await?.0)
}

/// Whether an address belongs to the public internet.
pub fn is_public(address: IpAddr) -> bool {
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
    fn loopback_is_found_however_it_is_written() {
        for network in ["127.0.0.1", "127.0.9.0/24", "0.0.0.0/1", "::1", "::/1"] {
            assert!(has_loopback(network), "{network}");
        }
        for network in ["10.0.0.0/8", "fd00::/8", "localhost", "127.0.0.1/99"] {
            assert!(!has_loopback(network), "{network}");
        }
    }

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
