//! Sends a trunk an OPTIONS request from this node. A switch reports every failure as 503 or 408,
//! whether the port is closed or the certificate has expired.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use fipple_base::{external, udp};
use fipple_cluster::net::{BoxStream, Host};
use fipple_model::Transport;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::time::timeout;
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

use super::Server;
use super::options::LINE_MAX_BYTES;
pub use super::options::{request, response};

/// As long as the switch waits: `timer-T1X64` in `external.xml`.
const TIMEOUT: Duration = Duration::from_secs(5);

/// What a server has shown.
#[derive(Default)]
pub struct Reply {
    /// Such as `200 OK`. Many carriers ignore OPTIONS from an address that they do not know.
    pub response: Option<String>,
    /// Whether its certificate covers the name only by a wildcard.
    pub has_only_wildcard: bool,
}

/// `id` makes the request unique. Without a `source`, the route chooses the address.
///
/// # Errors
/// If there is no connection, or the certificate is not valid for `server`.
pub async fn ping(
    host: &Host,
    source: Option<IpAddr>,
    (server, address): (&Server, SocketAddr),
    transport: Transport,
    id: &str,
) -> io::Result<Reply> {
    let request = request(server, transport, id);
    if transport == Transport::Udp {
        let asked = timeout(
            TIMEOUT,
            udp::ask_from(host, source, vec![address], request.as_bytes(), response),
        );
        return Ok(Reply { response: asked.await.ok().transpose()?, ..Reply::default() });
    }
    let connected = timeout(TIMEOUT, connect(host, source, (server, address), transport)).await;
    let (mut stream, has_only_wildcard) = connected.map_err(|_| io::ErrorKind::TimedOut)??;
    let exchange = async {
        stream.write_all(request.as_bytes()).await?;
        stream.flush().await?;
        let mut line = Vec::new();
        BufReader::new(stream.take(LINE_MAX_BYTES)).read_until(b'\n', &mut line).await.map(|_| line)
    };
    let line = timeout(TIMEOUT, exchange).await.ok().and_then(Result::ok).unwrap_or_default();
    Ok(Reply { response: response(&line), has_only_wildcard })
}

async fn connect(
    host: &Host,
    source: Option<IpAddr>,
    (server, address): (&Server, SocketAddr),
    transport: Transport,
) -> io::Result<(BoxStream, bool)> {
    let stream = match source {
        Some(source) => host.network.connect_tcp_from(source, address).await?,
        None => host.network.connect_tcp(address).await?,
    };
    if transport != Transport::Tls {
        return Ok((stream, false));
    }
    let stream = external::handshake(stream, server.name()).await?;
    let own = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
    let is_named = own.is_some_and(|own| has_name(own, server.name()));
    Ok((Box::new(stream), !is_named && server.name().parse::<IpAddr>().is_err()))
}

pub(super) fn has_name(certificate: &[u8], name: &str) -> bool {
    let Ok((_, certificate)) = X509Certificate::from_der(certificate) else { return false };
    let names = certificate.subject_alternative_name().ok().flatten();
    let mut names = names.iter().flat_map(|names| &names.value.general_names);
    names.any(|one| matches!(one, GeneralName::DNSName(one) if one.eq_ignore_ascii_case(name)))
}
