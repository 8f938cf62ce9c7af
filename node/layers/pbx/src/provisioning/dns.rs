//! The DNS records that lead phones to a primary and a backup server (RFC 3263).

use std::fmt;
use std::net::IpAddr;

use super::servers::Servers;
use super::transport::{TLS_PORT, host_and_port};

/// Failover changes no record, so this only delays planned moves.
const TTL_SECONDS: u32 = 3_600;

/// Names have no dot at the end. `Display` writes a line of a zone file.
#[derive(Debug, PartialEq, Eq)]
pub enum Record {
    Service { name: String, priority: u16, port: u16, target: String },
    Address { name: String, address: IpAddr },
}

/// An SRV target must be a name, so a server that has none gets one below `domain`.
pub fn records(domain: &str, servers: &Servers) -> Vec<Record> {
    let mut records = Vec::new();
    for (role, priority, server) in
        [("primary", 10, &servers.primary), ("backup", 20, &servers.backup)]
    {
        let Some(server) = server else { continue };
        let (host, port) = host_and_port(&server.address);
        let address = host.trim_matches(['[', ']']).parse::<IpAddr>().ok();
        let target = if address.is_some() { format!("sip-{role}.{domain}") } else { host.into() };
        let (plain, tls) =
            if port == TLS_PORT { (None, Some(port)) } else { (Some(port), server.tls_port) };
        for (service, port) in [("_sip._udp", plain), ("_sip._tcp", plain), ("_sips._tcp", tls)] {
            let (name, target) = (format!("{service}.{domain}"), target.clone());
            records.extend(port.map(|port| Record::Service { name, priority, port, target }));
        }
        records.extend(address.map(|address| Record::Address { name: target, address }));
    }
    records
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Service { name, priority, port, target } => {
                write!(f, "{name}. {TTL_SECONDS} IN SRV {priority} 0 {port} {target}.")
            }
            Self::Address { name, address } => {
                let kind = if address.is_ipv4() { "A" } else { "AAAA" };
                write!(f, "{name}. {TTL_SECONDS} IN {kind} {address}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_server_without_a_name_gets_an_address_record() {
        let servers = Servers::at("proxy.test:5061", Some("[2001:db8::2]:5070"), None);
        let lines: Vec<_> = records("x.test", &servers).iter().map(Record::to_string).collect();
        let expected = [
            "_sips._tcp.x.test. 3600 IN SRV 10 0 5061 proxy.test.",
            "_sip._udp.x.test. 3600 IN SRV 20 0 5070 sip-backup.x.test.",
            "_sip._tcp.x.test. 3600 IN SRV 20 0 5070 sip-backup.x.test.",
            "sip-backup.x.test. 3600 IN AAAA 2001:db8::2",
        ];
        assert_eq!(lines, expected);
    }
}
