//! The servers and addresses that an operator approves by naming them in a command.

use std::net::IpAddr;

use fipple_cluster::net::Host;
use fipple_model::{Fields, Trunk};
use fipple_pbx::carriers::{Network, Server};

use crate::Error;

/// The private field with the names whose DNS records calls may follow.
pub(super) const TRUSTED_NAMES: &str = "pvt_trusted_names";

/// The port of SIP, with which a name is looked up that has none.
const SIP_PORT: u16 = 5060;

/// The name at which the trunk registers. The operator has chosen it, so calls may follow its DNS.
pub(super) fn trusted_names(carrier: &Fields) -> Vec<String> {
    let gateways = Trunk::new("", carrier).gateways().filter(|it| it.registers());
    let hops = gateways.filter_map(Server::next_hop);
    hops.map(|hop| hop.name().to_owned()).filter(|it| it.parse::<IpAddr>().is_err()).collect()
}

/// What the operator allows with the command: the addresses that it names, and without a
/// registration also the server and the proxy, with today's addresses of the one that gets calls.
pub(super) async fn addresses(
    host: &Host,
    given: &[String],
    carrier: &Fields,
) -> Result<Vec<String>, Error> {
    let mut addresses = given.to_vec();
    if let Some(wrong) = addresses.iter().find(|one| one.parse::<Network>().is_err()) {
        return Err(Error::Usage(format!(
            "{wrong:?} is not an address such as 192.0.2.10, nor a network such as 198.51.100.0/24"
        )));
    }
    let Some(gateway) = Trunk::new("", carrier).gateways().find(|it| !it.registers()) else {
        return Ok(addresses);
    };
    let (server, proxy) = Server::of(gateway).map_err(|it| Error::Usage(it.to_string()))?;
    addresses.extend([&server].into_iter().chain(&proxy).map(|hop| hop.name().to_owned()));
    let next_hop = proxy.unwrap_or(server);
    let (name, port) = (next_hop.name(), next_hop.port.unwrap_or(SIP_PORT));
    if name.parse::<IpAddr>().is_err() {
        match host.network.resolve(&format!("{name}:{port}")).await {
            Ok(found) => addresses.extend(found.iter().map(|one| one.ip().to_string())),
            // It may have only SRV records.
            Err(_) if !given.is_empty() => {}
            Err(error) => {
                return Err(Error::Usage(format!(
                    "cannot find the address of {name}: {error}. If the name is right, give the \
                     addresses that its calls come from with --address"
                )));
            }
        }
    }
    addresses.dedup();
    Ok(addresses)
}
