//! Connections to servers that are not part of the cluster.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use tokio::time::Instant;
use tokio_rustls::TlsConnector;

use crate::Error;
use crate::net::{BoxStream, Locked};

/// How long the machine's certificates are used before they are read again. Reading them takes some
/// ten milliseconds, and an administrator may have added one.
const CERTIFICATES_USED: Duration = Duration::from_secs(600);

/// Why something did not reach a server.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Problem {
    /// It would fail again.
    #[error("{0}")]
    Final(String),
    /// The server is down, busy or wrongly configured.
    #[error("{0}")]
    Later(String),
    /// The server says when to try again.
    #[error("{0}")]
    After(String, Duration),
    #[error("the server did not answer in time")]
    TimedOut,
    #[error(transparent)]
    Node(#[from] Error),
}

impl From<io::Error> for Problem {
    fn from(error: io::Error) -> Self {
        Self::Later(format!("cannot reach the server: {error}"))
    }
}

/// How connections are encrypted, and since when that has been known.
static CONFIGURATION: Mutex<Option<(Instant, Arc<ClientConfig>)>> = Mutex::new(None);

fn configuration() -> io::Result<Arc<ClientConfig>> {
    let mut known = CONFIGURATION.locked();
    if let Some((since, configuration)) = &*known
        && since.elapsed() < CERTIFICATES_USED
    {
        return Ok(configuration.clone());
    }
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let configuration =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let configuration = configuration.map_err(io::Error::other)?;
    let configuration = Arc::new(configuration.with_root_certificates(roots).with_no_client_auth());
    *known = Some((Instant::now(), configuration.clone()));
    Ok(configuration)
}

/// Encrypts a connection to the server of this name. The machine's own certificates decide whom to
/// trust.
pub(crate) async fn encrypt(stream: BoxStream, name: &str) -> io::Result<BoxStream> {
    let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
    Ok(Box::new(TlsConnector::from(configuration()?).connect(name, stream).await?))
}
