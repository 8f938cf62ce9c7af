//! Addresses as operators write them: `HOST:PORT`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

pub fn with_default_port(address: &str, port: u16) -> String {
    match address.trim_matches(['[', ']']).parse() {
        Ok(ip) => SocketAddr::new(ip, port).to_string(),
        Err(_) if address.contains(':') => address.to_owned(),
        Err(_) => format!("{address}:{port}"),
    }
}

pub fn is_address(address: &str) -> bool {
    address.rsplit_once(':').is_some_and(|(host, port)| {
        !host.is_empty()
            && (!host.contains(':') || host.starts_with('['))
            && !host.contains(|c: char| c.is_whitespace() || c.is_control())
            && port.parse::<u16>().is_ok_and(|port| port != 0)
    })
}

/// Whether phones and browsers can be sent to a host of this name.
pub fn is_web_name(name: &str) -> bool {
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || b".-".contains(&byte);
    (1..=253).contains(&name.len()) && name.bytes().all(fits)
}

/// Where to reach a node: one that listens on all addresses is on loopback too.
pub fn reachable(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, address.port())
}

/// The longest URL in a timeline or a notice, in characters.
const SHOWN_URL_MAX: usize = 200;

/// A URL without its login, and without its query, which often has a token.
pub fn without_credentials(url: &str) -> String {
    let (scheme, rest) = url.split_at(url.find("://").map_or(0, |at| at + "://".len()));
    // A password may contain any sign, and a query an @. Unless the text before the first of those
    // signs is a whole host, all up to the last @ may be a login.
    let start = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let has_port = |it: &str| it.rsplit_once(':').is_none_or(|it| it.1.parse::<u16>().is_ok());
    let is_host = !start.contains('@') && (start.ends_with(']') || has_port(start));
    let rest = if is_host { rest } else { rest.rsplit('@').next().unwrap_or_default() };
    let rest = rest.split(['?', '#']).next().unwrap_or_default();
    scheme.chars().chain(rest.chars()).take(SHOWN_URL_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_part_of_a_login_or_a_query_is_shown() {
        for login in ["", "me@", "me:secret@", "me:se#cret@", "me:se?c/ret@", "me:se@cret@"] {
            let url = format!("https://{login}a.example:81/x?token=1");
            assert_eq!(without_credentials(&url), "https://a.example:81/x");
        }
        assert_eq!(without_credentials("http://[::1]/x?to=a@b&key=1"), "http://[::1]/x");
    }
}
