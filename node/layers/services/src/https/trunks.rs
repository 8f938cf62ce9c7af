//! Reads the certificate of each TLS trunk that is new or down, to find wildcards: see
//! [`fipple_pbx::carriers::wildcard`].

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::{Error, external, pinned};
use fipple_cluster::net::Host;
use fipple_control::switch::scripts::{Reply, Script};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_control::switch::trunk_tls::{self, Check};
use fipple_control::switch::{gateway_lists, gateway_names};
use fipple_pbx::carriers::Carriers;
use fipple_pbx::carriers::wildcard::TlsGateway;
use fipple_store::documents::Documents;
use futures_util::future::join_all;
use tokio::time::{Instant, sleep, timeout};

use crate::runtime::web_client::{Purpose, permitted};

/// Lets the switch load a new gateway first.
const SETTLE_PAUSE: Duration = Duration::from_secs(2);

/// As often as the switch retries a registration.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// Enough to give up on one silent address, and reach the next.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(8);

/// How many are read at a time, so that a few silent servers do not hold up the others.
const BATCH: usize = 16;

pub(crate) struct TrunkCertificates {
    pub(crate) host: Host,
    pub(crate) documents: Documents,
    pub(crate) carriers: Carriers,
}

/// By gateway and server: when it was last tried, and whether that showed a certificate.
type Attempts = BTreeMap<(String, String), (Instant, bool)>;

#[async_trait]
impl SwitchService for TrunkCertificates {
    async fn serve(&self, switch: &str, api: SwitchApi) {
        let (mut changed, mut attempts) = (self.documents.changed(), Attempts::new());
        loop {
            sleep(SETTLE_PAUSE).await;
            changed.borrow_and_update();
            if let Err(error) = self.review(switch, &api, &mut attempts).await {
                tracing::debug!(switch, %error, "cannot check the trunks' certificates, retrying");
            }
            tokio::select! {
                biased;
                Ok(()) = changed.changed() => {}
                () = sleep(RETRY_INTERVAL) => {}
            }
        }
    }
}

impl TrunkCertificates {
    async fn review(
        &self,
        switch: &str,
        api: &SwitchApi,
        attempts: &mut Attempts,
    ) -> Result<(), Error> {
        let key = |gateway: &TlsGateway| (gateway.name.clone(), gateway.server.to_string());
        let mut due = self.carriers.tls_gateways(switch).await?;
        *attempts = due.iter().filter_map(|it| attempts.remove_entry(&key(it))).collect();
        due.retain(|it| {
            attempts.get(&key(it)).is_none_or(|(at, _)| at.elapsed() >= RETRY_INTERVAL)
        });
        if due.is_empty()
            || Check::of(api.run(trunk_tls::QUESTION).await?.trim()) != Some(Check::Name)
        {
            return Ok(());
        }
        let mut down = Vec::new();
        for command in gateway_lists("down") {
            down.extend(gateway_names(&api.run(command).await?).map(str::to_owned));
        }
        due.retain(|it| {
            attempts.get(&key(it)).is_none_or(|(_, was_read)| !was_read) || down.contains(&it.name)
        });
        for batch in due.chunks(BATCH) {
            let found = join_all(batch.iter().map(|gateway| self.read(api, gateway))).await;
            for (gateway, certificate) in batch.iter().zip(found) {
                if let Some(certificate) = &certificate {
                    self.carriers.note_certificate(gateway, certificate).await?;
                }
                attempts.insert(key(gateway), (Instant::now(), certificate.is_some()));
            }
        }
        Ok(())
    }

    async fn read(&self, api: &SwitchApi, gateway: &TlsGateway) -> Option<Vec<u8>> {
        // Only the switch resolves SRV records. Scripts that lack the verb lack wildcards too.
        let question = Script::RESOLVER.verb("addresses").arg(&gateway.name).line();
        let mut addresses = Vec::<SocketAddr>::new();
        // The first question starts the lookup.
        for pause in [Duration::ZERO, SETTLE_PAUSE / 4, SETTLE_PAUSE] {
            if addresses.is_empty() {
                sleep(pause).await;
                let answer = api.run(&question).await.ok()?;
                let found = Reply(&answer).text().unwrap_or_default();
                addresses = found.split_whitespace().flat_map(str::parse).collect();
            }
        }
        let purpose =
            if gateway.is_approved { Purpose::Operator } else { Purpose::Server(&gateway.account) };
        let addresses = permitted(&self.documents, purpose, addresses).await.ok()?;
        let handshake = async {
            let (stream, address) =
                external::connect_to_any(&*self.host.network, addresses).await?;
            pinned::presented(stream, address.ip()).await
        };
        timeout(HANDSHAKE_TIMEOUT, handshake).await.ok()?.ok()
    }
}
