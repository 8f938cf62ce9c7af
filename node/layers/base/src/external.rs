//! Connections to servers that are not part of the cluster.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::{BoxStream, Locked, Network};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::message::Message;
use crate::{Error, message};

/// How long the machine's certificates are used before they are read again. Reading them takes some
/// ten milliseconds, and an administrator may have added one.
const CERTIFICATES_USED: Duration = Duration::from_secs(600);

/// How long an address has to answer before the next one is tried: enough for one lost packet.
const ADDRESS_TIMEOUT: Duration = Duration::from_secs(3);

/// How many addresses of a name are tried: two of each family.
const ADDRESSES_MAX: usize = 4;

/// Why something did not reach a server.
#[derive(Debug, thiserror::Error)]
pub enum Problem {
    /// It would fail again.
    #[error("{}", .0.value)]
    Final(Message),
    /// The server is down, busy or wrongly configured.
    #[error("{}", .0.value)]
    Later(Message),
    /// An HTTP status other than 2xx, and when to try again if the server says so.
    #[error("the server answers {0}")]
    Answered(hyper::StatusCode, Option<Duration>),
    #[error("the server did not answer in time")]
    TimedOut,
    #[error(transparent)]
    Node(#[from] Error),
}

impl Problem {
    /// Its text, with the codes for translating it.
    pub fn message(&self) -> Message {
        match self {
            Self::Final(why) | Self::Later(why) => why.clone(),
            Self::Answered(status, _) => message!("the server answers {0}", status),
            Self::TimedOut => Message::plain(self),
            Self::Node(error) => error.message(),
        }
    }
}

impl From<io::Error> for Problem {
    fn from(error: io::Error) -> Self {
        Self::Later(message!("cannot reach the server: {0}", Message::plain(&error)))
    }
}

/// Connects to the first of a name's addresses that answers. The caller limits the time.
pub async fn connect_to_any(
    network: &dyn Network,
    addresses: Vec<SocketAddr>,
) -> io::Result<(BoxStream, SocketAddr)> {
    // The families take turns, because a machine may have no route for one.
    let first = addresses.first().map(SocketAddr::is_ipv6);
    let (preferred, other): (Vec<_>, Vec<_>) =
        addresses.into_iter().partition(|address| Some(address.is_ipv6()) == first);
    let mut ranked: Vec<_> = (0..).zip(preferred).chain((0..).zip(other)).collect();
    ranked.sort_by_key(|(rank, _): &(usize, _)| *rank);
    ranked.truncate(ADDRESSES_MAX);
    let (_, last) = ranked.pop().ok_or_else(|| io::Error::other("its name has no address"))?;
    for (_, address) in ranked {
        if let Ok(Ok(stream)) = timeout(ADDRESS_TIMEOUT, network.connect_tcp(address)).await {
            return Ok((stream, address));
        }
    }
    Ok((network.connect_tcp(last).await?, last))
}

/// Connects to a `HOST:PORT` that the operator has chosen. Tenants' servers are checked first.
pub async fn connect(network: &dyn Network, server: &str) -> io::Result<(BoxStream, SocketAddr)> {
    connect_to_any(network, network.resolve(server).await?).await
}

/// How connections are encrypted, and since when that has been known.
static CONFIGURATION: Mutex<Option<(Instant, Arc<ClientConfig>)>> = Mutex::new(None);

/// Trusts the machine's certificate authorities.
pub fn configuration() -> io::Result<Arc<ClientConfig>> {
    let mut known = CONFIGURATION.locked();
    if let Some((since, configuration)) = &*known
        && since.elapsed() < CERTIFICATES_USED
    {
        return Ok(configuration.clone());
    }
    let authorities = rustls_native_certs::load_native_certs().certs;
    if authorities.is_empty() {
        return Err(io::Error::other("this machine trusts no CA: install ca-certificates"));
    }
    let configuration = trusting(authorities)?;
    *known = Some((Instant::now(), configuration.clone()));
    Ok(configuration)
}

pub fn trusting(authorities: Vec<CertificateDer<'_>>) -> io::Result<Arc<ClientConfig>> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(authorities);
    let provider = Arc::new(fipple_cluster::crypto_provider());
    let configuration =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let configuration = configuration.map_err(io::Error::other)?;
    Ok(Arc::new(configuration.with_root_certificates(roots).with_no_client_auth()))
}

/// Encrypts a connection to the server of this name. The machine's own certificates decide whom to
/// trust.
pub async fn handshake(stream: BoxStream, name: &str) -> io::Result<TlsStream<BoxStream>> {
    let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
    TlsConnector::from(configuration()?).connect(name, stream).await
}

/// The same for those who need not know the server's certificate.
pub async fn encrypt(stream: BoxStream, name: &str) -> io::Result<BoxStream> {
    Ok(Box::new(handshake(stream, name).await?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::TestDirectory;

    #[tokio::test]
    async fn one_address_of_a_name_is_enough_even_behind_many_of_the_other_family() {
        let network = TestDirectory::new("addresses").host().network;
        let listener = network.listen_tcp("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let open = listener.local_address().unwrap();
        let mut addresses = vec![SocketAddr::new("::1".parse().unwrap(), open.port()); 8];
        addresses.push(open);
        assert_eq!(connect_to_any(&*network, addresses).await.unwrap().1, open);
    }
}
