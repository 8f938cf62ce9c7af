//! Tells a bad certificate from a blocked port. To the switch, both are a 503.

use std::net::SocketAddr;
use std::time::Duration;

use fipple_base::external::{connect_to_any, handshake};
use fipple_base::message;
use fipple_base::message::Message;
use fipple_model::Transport;
use rustls::CertificateError;
use tokio::time::timeout;

use super::Notices;
use super::trunk_faults::Hop;
use crate::runtime::web_client::{Purpose, permitted};

/// For the connection, and again for the handshake. `fipple status` waits for both.
const TIMEOUT: Duration = Duration::from_secs(2);

impl Notices {
    /// None if this node finds nothing wrong, or cannot tell.
    pub(super) async fn tls_problem(
        &self,
        switch: &str,
        hop: &Hop,
        addresses: Vec<SocketAddr>,
    ) -> Option<Message> {
        let Hop { server, transport: Transport::Tls, tenant } = hop else { return None };
        // Another machine may have another firewall, and trust other certificates.
        self.catalog.now().managed_by(self.cluster.local()).filter(|it| it.name == switch)?;
        let purpose = tenant.as_deref().map_or(Purpose::Operator, Purpose::Server);
        let addresses = permitted(&self.documents, purpose, addresses).await.ok()?;
        let port = addresses.first()?.port();
        let Ok(Ok((stream, _))) =
            timeout(TIMEOUT, connect_to_any(&*self.host.network, addresses)).await
        else {
            return Some(message!(
                "TCP port {0} of {1} cannot be reached: check the firewall",
                port,
                server.name()
            ));
        };
        let error = timeout(TIMEOUT, handshake(stream, server.name())).await.ok()?.err()?;
        let rustls::Error::InvalidCertificate(cause) = error.get_ref()?.downcast_ref()? else {
            return None;
        };
        Some(match cause {
            // rustls has no words for these. A self-signed certificate is usually `Other`.
            CertificateError::UnknownIssuer | CertificateError::Other(_) => message!(
                "the TLS certificate of {0} is self-signed, malformed or from an unknown CA",
                server.name()
            ),
            _ => message!("the TLS certificate of {0} is not valid ({1})", server.name(), cause),
        })
    }
}
