//! Seeds: where a node looks for its cluster.

use std::sync::Arc;

use super::peers::{DIAL_BACKOFF_MAX, Peers};
use crate::Error;
use crate::membership::MEMBERS;
use crate::net::{Host, Network};
use std::time::Duration;

/// How often seeds are asked, and their names resolved, while no member is connected.
pub const SEED_RETRY: Duration = Duration::from_millis(500);

/// How often seeds are asked once members are connected: it joins halves that have forgotten each
/// other.
pub const SEED_INTERVAL: Duration = Duration::from_secs(30);

/// Where members were, `host:port`, a line each: seeds for a node whose own are gone.
pub(super) const ADDRESSES_FILE: &str = "members";

/// Where members were when this node last ran.
pub(super) fn recall(host: &Host) -> Result<Vec<String>, Error> {
    let text = host
        .disk
        .read(ADDRESSES_FILE)
        .map_err(Error::file("read", &ADDRESSES_FILE))?
        .unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    Ok(text.lines().take(MEMBERS).map(str::to_owned).collect())
}

/// Keeps where members are for the next start.
pub(super) fn remember(host: &Host, addresses: &[String]) -> Result<(), Error> {
    host.disk
        .replace(ADDRESSES_FILE, &lines(addresses))
        .map_err(Error::file("write", &ADDRESSES_FILE))
}

/// Adds the `earlier` addresses that are not among the `current` ones.
pub(super) fn with_earlier(mut current: Vec<String>, earlier: &[String]) -> Vec<String> {
    let others: Vec<_> = earlier.iter().filter(|it| !current.contains(it)).cloned().collect();
    current.extend(others);
    current.truncate(MEMBERS);
    current
}

/// The content of the file with these addresses.
pub(super) fn lines(addresses: &[String]) -> Vec<u8> {
    addresses.iter().flat_map(|address| address.bytes().chain(*b"\n")).collect()
}

/// Dials a seed, often until somebody is connected and seldom from then on. Its name is resolved
/// each time: an address changes, and two halves that forgot each other meet again.
pub(super) async fn dial_seed(seed: String, network: Arc<dyn Network>, peers: Arc<Peers>) {
    let mut is_resolved = true;
    loop {
        match network.resolve(&seed).await {
            Ok(addresses) => {
                is_resolved = true;
                addresses.into_iter().for_each(|address| peers.dial_address(address));
            }
            // Said once: it is tried twice a second.
            Err(error) => {
                if std::mem::take(&mut is_resolved) {
                    tracing::warn!(
                        seed, %error,
                        "cannot resolve the name of a seed, retrying"
                    );
                }
            }
        }
        tokio::time::sleep(SEED_RETRY).await;
        // Nothing else dials a member whose address is known only from the last run.
        let pause = if peers.lacks_an_address() { DIAL_BACKOFF_MAX } else { SEED_INTERVAL };
        // From outside a NAT, the seed may be the only address at which any member answers.
        let _elapsed = tokio::time::timeout(pause, peers.isolated()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_addresses_follow_the_current_ones_once() {
        let [a, b, c] = ["a:1", "b:1", "c:1"].map(String::from);
        let all = with_earlier(vec![c.clone(), a.clone()], &[a.clone(), b.clone()]);
        assert_eq!(all, [c.clone(), a.clone(), b]);
        assert_eq!(with_earlier(vec![c, a], &all), all);
    }
}
