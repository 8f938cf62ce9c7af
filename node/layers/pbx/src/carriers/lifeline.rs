//! Lifelines: copies of gateways that carry calls while the gateway itself cannot.
//!
//! FreeSWITCH refuses calls through a gateway that has failed to register, and looks up its server
//! before it answers a challenge. Both fail without DNS. A lifeline neither registers nor pings,
//! and answers challenges from the server's last known addresses.
//!
//! The switch remembers addresses only for gateways that have been up. So a made-up login gets no
//! lifeline to a carrier that trusts the switch's address.

use std::collections::BTreeMap;
use std::net::SocketAddr;

/// The last known addresses as an ACL, by gateway and server.
#[derive(Debug, Default)]
pub(super) struct Resolved(BTreeMap<(String, String), String>);

impl Resolved {
    /// Reads the resolver's `list`.
    pub(super) fn read(reply: &str) -> Self {
        let entries = reply.lines().skip(1).filter_map(|line| {
            let mut words = line.split(' ');
            let key = (words.next()?.to_owned(), words.next()?.to_owned());
            let networks: Vec<_> = words
                .filter_map(|word| word.parse::<SocketAddr>().ok())
                .map(|it| format!("{}/{}", it.ip(), if it.is_ipv4() { 32 } else { 128 }))
                .collect();
            (!networks.is_empty()).then(|| (key, networks.join(",")))
        });
        Self(entries.collect())
    }

    pub(super) fn acl(&self, gateway: &str, server: &str) -> Option<&str> {
        self.0.get(&(gateway.to_owned(), server.to_owned())).map(String::as_str)
    }

    /// Whether the gateway has been up over IPv4 with this server.
    pub(super) fn has_ipv4(&self, gateway: &str, server: &str) -> bool {
        self.acl(gateway, server).is_some_and(|acl| acl.contains('.'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_count_only_for_the_server_that_had_them() {
        let resolved = Resolved::read("+OK\na-b-1 sip.example 192.0.2.1:5060 [2001:db8::1]:5060\n");
        assert_eq!(resolved.acl("a-b-1", "sip.example"), Some("192.0.2.1/32,2001:db8::1/128"));
        assert_eq!(resolved.acl("a-b-1", "other.example"), None);
    }
}
