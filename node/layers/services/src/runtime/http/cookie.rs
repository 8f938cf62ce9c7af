//! The cookie with a browser's session. Players and event streams cannot send headers.
//!
//! Browsers send cookies by themselves, also for pages on other ports of the same host. So the
//! cookie counts only in requests that the console itself makes.

use axum::http::header::{COOKIE, HOST, ORIGIN};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderName};

/// What a request says about the browser that sends it.
#[derive(Clone, Copy)]
pub struct Browser<'a> {
    pub headers: &'a HeaderMap,
    /// Whether it speaks HTTPS.
    pub is_encrypted: bool,
}

impl<'a> Browser<'a> {
    fn header(self, name: HeaderName) -> Option<&'a str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// With the prefix, neither plain HTTP nor a neighbouring domain can set the cookie.
    pub fn cookie_name(self) -> &'static str {
        if self.is_encrypted { "__Host-fipple" } else { "fipple" }
    }

    /// The node's address as the browser knows it, such as `https://phones.example`.
    pub fn origin(self) -> Option<String> {
        let host: Authority = self.header(HOST)?.parse().ok()?;
        Some(format!("{}://{host}", if self.is_encrypted { "https" } else { "http" }))
    }

    /// Whether nobody on the network can read along. The name in the browser counts, not the peer's
    /// address: a container's port is reached through a gateway.
    pub fn is_private(self) -> bool {
        let host = self.header(HOST).and_then(|host| host.parse::<Authority>().ok());
        let is_loopback = |host: Authority| {
            let address = host.host().trim_matches(['[', ']']).parse::<std::net::IpAddr>();
            host.host() == "localhost" || address.is_ok_and(|address| address.is_loopback())
        };
        self.is_encrypted || host.is_some_and(is_loopback)
    }

    /// Whether a page of this node makes the request. A link that somebody follows does not count.
    pub fn is_console(self) -> bool {
        let fetch = |name: &'static str| self.header(HeaderName::from_static(name));
        match fetch("sec-fetch-site") {
            Some(site) => site == "same-origin" && fetch("sec-fetch-mode") != Some("navigate"),
            None => self.origin().is_some_and(|own| self.header(ORIGIN) == Some(&own)),
        }
    }

    /// The token in the cookie, if it counts.
    pub fn token(self) -> Option<&'a str> {
        let lines = self.headers.get_all(COOKIE).iter().filter_map(|line| line.to_str().ok());
        let cookies = lines.flat_map(|line| line.split(';')).filter_map(|one| one.split_once('='));
        let (_, token) = { cookies }.find(|(name, _)| name.trim() == self.cookie_name())?;
        (self.is_private() && self.is_console()).then_some(token.trim())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token(is_encrypted: bool, lines: &[(&'static str, &'static str)]) -> Option<String> {
        let cookie = ("cookie", "other=1; fipple=plain; __Host-fipple=safe");
        let lines = lines.iter().chain([&cookie]);
        let headers = lines.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
        Browser { headers: &headers.collect(), is_encrypted }.token().map(str::to_owned)
    }

    #[test]
    fn the_cookie_counts_only_for_the_console_itself() {
        let (host, own) = (("host", "127.0.0.1:8000"), ("sec-fetch-site", "same-origin"));
        assert_eq!(token(false, &[host, own]).as_deref(), Some("plain"));
        assert!(token(false, &[host, ("origin", "http://127.0.0.1:8000")]).is_some());
        for other in [
            ("sec-fetch-site", "same-site"),
            ("sec-fetch-site", "cross-site"),
            ("sec-fetch-site", "none"),
            ("origin", "http://127.0.0.1:8001"),
            ("origin", "null"),
            ("accept", "*/*"),
        ] {
            assert_eq!(token(false, &[host, other]), None, "{other:?}");
        }
        assert_eq!(token(false, &[host, own, ("sec-fetch-mode", "navigate")]), None);
    }

    #[test]
    fn beyond_loopback_the_cookie_needs_https() {
        let own = ("sec-fetch-site", "same-origin");
        for host in ["phones.example", "192.0.2.1:8000", "localhost.example"] {
            assert_eq!(token(false, &[("host", host), own]), None, "{host}");
            assert_eq!(token(true, &[("host", host), own]).as_deref(), Some("safe"));
        }
        for host in ["localhost:8000", "[::1]:8000", "127.0.0.2"] {
            assert!(token(false, &[("host", host), own]).is_some(), "{host}");
        }
    }
}
