//! Pings the phone ports of the other switches at a site, for the what-if of older members. This
//! release uses `services/reachability`.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use fipple_base::udp;
use fipple_cluster::net::Host;
use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use crate::catalog::{Catalog, Listed};

const INTERVAL: Duration = Duration::from_secs(10);

/// Three requests to each of two addresses.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The oldest switches of a site are its usual backups. Pinging all would grow with the square.
const PINGED_MAX: usize = 8;

/// Reports the managed switches that this machine cannot reach, until it is canceled.
pub(crate) async fn watch(
    host: &Host,
    catalog: &Catalog,
    switch: &str,
    report: impl Fn(BTreeSet<String>),
) {
    loop {
        let all = catalog.now();
        let is_neighbor = |it: &&Listed| {
            it.home().is_some()
                && all.get(switch).is_some_and(|own| own != *it && own.shares_site(it))
        };
        let mut others: Vec<_> = all.iter().filter(is_neighbor).collect();
        others.sort_by_key(|it| it.since_ms);
        let mut pings = Vec::new();
        for other in others.into_iter().take(PINGED_MAX) {
            let Some(private) = other.sip.phones else { continue };
            // An address that both share may lead to this switch itself.
            let own_public = all.get(switch).and_then(|own| own.sip.public);
            let public = other.sip.public.filter(|it| Some(*it) != own_public);
            let addresses = [private, (public.unwrap_or(private.ip()), private.port()).into()];
            pings
                .push(async move { (!answers(host, addresses).await).then(|| other.name.clone()) });
        }
        report(join_all(pings).await.into_iter().flatten().collect());
        sleep(INTERVAL).await;
    }
}

async fn answers(host: &Host, addresses: [SocketAddr; 2]) -> bool {
    let mut random = [0; 8];
    // With equal IDs, a ping would only be taken for a retransmission.
    let _ = host.random.fill(&mut random);
    let (id, to) = (u64::from_be_bytes(random), addresses[0]);
    let request = format!(
        "OPTIONS sip:{to} SIP/2.0\r\nVia: SIP/2.0/UDP 0.0.0.0;rport;branch=z9hG4bK{id}\r\n\
         From: <sip:fipple@invalid>;tag={id}\r\nTo: <sip:{to}>\r\nCall-ID: {id}\r\n\
         CSeq: 1 OPTIONS\r\nMax-Forwards: 70\r\nContent-Length: 0\r\n\r\n"
    );
    let is_response = |packet: &[u8]| packet.starts_with(b"SIP/2.0 ").then_some(());
    let asked = udp::ask(host, addresses.into(), request.as_bytes(), is_response);
    matches!(timeout(TIMEOUT, asked).await, Ok(Ok(())))
}
