//! The name that a node advertises. After a power cut, DNS may come up later than the node, which
//! has calls to control meanwhile.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use crate::membership::Publication;
use crate::net::Network;

/// The pause between lookups. The node works without the name, so there is no hurry.
const RETRY: Duration = Duration::from_secs(5);

async fn lookup(network: &dyn Network, name: &str) -> std::io::Result<Option<SocketAddr>> {
    Ok(network.resolve(name).await?.into_iter().next())
}

pub(crate) async fn resolve(network: &dyn Network, name: &str) -> Option<SocketAddr> {
    let warn = |error: &std::io::Error| {
        tracing::warn!(name, %error, "cannot resolve the advertised address, retrying");
    };
    lookup(network, name).await.inspect_err(warn).ok()?
}

/// Publishes the address once the name has one.
pub(crate) async fn wait_for(
    name: String,
    network: Arc<dyn Network>,
    publication: watch::Sender<Publication>,
) {
    loop {
        tokio::time::sleep(RETRY).await;
        if let Ok(Some(address)) = lookup(&*network, &name).await {
            tracing::info!(name, %address, "resolved the advertised address");
            return publication.send_modify(|publication| publication.advertised = Some(address));
        }
    }
}
