//! Finds out who sends a request that comes through a proxy.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName};
use axum::middleware::Next;
use axum::response::Response;

use super::server::Peer;
use crate::runtime::state::ApiState;

/// The header with which nginx passes each line of a response on at once. Otherwise it waits until
/// its buffer is full.
pub const UNBUFFERED: (HeaderName, &str) = (HeaderName::from_static("x-accel-buffering"), "no");

/// Replaces the proxy's address with the client's. Otherwise one client with a wrong password would
/// lock out all others behind the same proxy.
pub async fn look_behind(
    State(state): State<Arc<ApiState>>,
    mut request: Request,
    next: Next,
) -> Response {
    if let Some(peer) = request.extensions().get::<Peer>().copied()
        && state.proxies.contains(&peer.address.ip().to_canonical())
    {
        let client = client(peer, request.headers(), &state.proxies);
        request.extensions_mut().insert(client);
    }
    next.run(request).await
}

/// The client as the trusted proxies name it. Every proxy adds the address that it was asked from
/// to the end of the header, and anybody can write what comes before that.
fn client(proxy: Peer, headers: &HeaderMap, proxies: &[IpAddr]) -> Peer {
    let texts = |name: &str| {
        let values = headers.get_all(name).iter().filter_map(|value| value.to_str().ok());
        values.flat_map(|value| value.split(',')).map(str::trim).collect::<Vec<_>>()
    };
    let forwarded = texts("x-forwarded-for");
    let addresses = forwarded.iter().rev().map_while(|text| text.parse::<IpAddr>().ok());
    let mut farthest = proxy.address.ip();
    for address in addresses.map(|address| address.to_canonical()) {
        farthest = address;
        if !proxies.contains(&address) {
            break;
        }
    }
    Peer {
        address: SocketAddr::new(farthest, 0),
        is_encrypted: texts("x-forwarded-proto")
            .last()
            .map_or(proxy.is_encrypted, |protocol| protocol.eq_ignore_ascii_case("https")),
    }
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    #[test]
    fn only_what_trusted_proxies_add_counts() {
        let proxies = ["10.0.0.1", "10.0.0.2"].map(|address| address.parse().unwrap());
        let proxy = Peer { address: "10.0.0.1:555".parse().unwrap(), is_encrypted: false };
        let client = |forwarded: &'static str| {
            let header = ("x-forwarded-for".parse().unwrap(), HeaderValue::from_static(forwarded));
            client(proxy, &HeaderMap::from_iter([header]), &proxies).address.ip().to_string()
        };
        assert_eq!(client("192.0.2.7"), "192.0.2.7");
        assert_eq!(client("198.51.100.1, 192.0.2.7, 10.0.0.2"), "192.0.2.7");
        assert_eq!(client("nonsense"), "10.0.0.1");
        assert_eq!(client(""), "10.0.0.1");
    }
}
