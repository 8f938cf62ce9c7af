//! Connects to PostgreSQL at a URL as psql reads it.

use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use fipple_base::external::{configuration, connect, trusting};
use fipple_cluster::net::{BoxStream, Host};
use futures_util::future::BoxFuture;
use percent_encoding::percent_decode_str;
use ring::digest::{SHA256, SHA384, SHA512, digest};
use rustls::ClientConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_postgres::config::{ChannelBinding as Binding, Host as Place, SslMode};
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};
use tokio_postgres::{Client, Config};
use tokio_rustls::{TlsConnector, client};
use x509_parser::oid_registry::{
    OID_PKCS1_SHA384WITHRSA, OID_PKCS1_SHA512WITHRSA, OID_SIG_ECDSA_WITH_SHA384,
    OID_SIG_ECDSA_WITH_SHA512,
};

use super::Problem;
use crate::Error;

const USUAL_PORT: u16 = 5432;

/// Where Debian and Red Hat have the socket.
const USUAL_SOCKETS: &str = "/var/run/postgresql";

pub(super) struct Server {
    host: Host,
    config: Config,
    /// The host name; none for a Unix socket.
    name: Option<String>,
    /// `HOST:PORT`, or the socket's path.
    pub(super) address: String,
    /// Trusts the CAs of `sslrootcert`, if the URL has that.
    trust: Option<Arc<ClientConfig>>,
}

/// A URL without what the driver does not know, and the file in `sslrootcert`.
fn simplified(url: &str) -> (String, Option<String>) {
    let (start, query) = url.split_once('?').unwrap_or((url, ""));
    let (mut kept, mut authorities) = (Vec::new(), None);
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        match pair.split_once('=').unwrap_or_default() {
            // The certificate and its name are always checked.
            ("sslmode", "verify-full" | "verify-ca") | ("sslrootcert", "system") => {
                kept.push("sslmode=require");
            }
            ("sslmode", "allow") => kept.push("sslmode=prefer"),
            ("sslrootcert", file) => {
                authorities = Some(percent_decode_str(file).decode_utf8_lossy().into_owned());
            }
            _ => kept.push(pair),
        }
    }
    (format!("{start}?{}", kept.join("&")), authorities)
}

impl Server {
    pub(super) fn new(host: Host, url: &str) -> Result<Self, Error> {
        let wrong = |why: &dyn std::fmt::Display| {
            let form = "postgres://USER:PASSWORD@HOST:PORT/DATABASE?sslmode=require";
            Error::Usage(format!("--to: {why}. Write a URL such as {form}"))
        };
        let (url, authorities) = simplified(url);
        let mut config: Config = url.parse().map_err(|error: tokio_postgres::Error| {
            wrong(&std::error::Error::source(&error).unwrap_or(&error))
        })?;
        let variable = |name: &str| std::env::var(name).ok();
        if config.get_user().is_none() {
            let user = variable("PGUSER").or_else(|| variable("USER"));
            config.user(user.ok_or_else(|| wrong(&"it names no user"))?);
        }
        if let Some(password) = variable("PGPASSWORD").filter(|_| config.get_password().is_none()) {
            config.password(password);
        }
        let port = config.get_ports().first().copied().unwrap_or(USUAL_PORT);
        let socket = |folder: &Path| format!("{}/.s.PGSQL.{port}", folder.display());
        let (name, address) = match config.get_hosts() {
            [Place::Tcp(name)] if matches!(name.parse(), Ok(IpAddr::V6(_))) => {
                (Some(name.clone()), format!("[{name}]:{port}"))
            }
            [Place::Tcp(name)] => (Some(name.clone()), format!("{name}:{port}")),
            #[cfg(unix)]
            [Place::Unix(folder)] => (None, socket(folder)),
            [] => (None, socket(Path::new(USUAL_SOCKETS))),
            _ => return Err(wrong(&"it names several hosts")),
        };
        let trust = authorities.map(|file| trust_in(Path::new(&file))).transpose()?;
        Ok(Self { host, config, name, address, trust })
    }

    pub(super) async fn connect(&self) -> Result<Client, Problem> {
        let (network, mut config) = (&*self.host.network, self.config.clone());
        let (stream, is_plain) = match &self.name {
            None => (network.connect_unix(Path::new(&self.address)).await?, true),
            Some(_) => {
                let (stream, address) = connect(network, &self.address).await?;
                let wants_tls = config.get_ssl_mode() != SslMode::Prefer
                    || config.get_channel_binding() == Binding::Require;
                // A local server's certificate is usually its own.
                (stream, address.ip().is_loopback() && !wants_tls && self.trust.is_none())
            }
        };
        if is_plain {
            config.ssl_mode(SslMode::Disable);
        }
        let tls = Tls { name: self.name.clone().unwrap_or_default(), trust: self.trust.clone() };
        // Unboxed, the compiler cannot prove that this future is Send.
        let connecting: BoxFuture<'_, _> = Box::pin(config.connect_raw(stream, tls));
        let (client, connection) = connecting.await?;
        // It ends when the server or the client does.
        fipple_cluster::spawn(connection);
        Ok(client)
    }
}

#[expect(clippy::disallowed_methods, reason = "the user's own file, not a node's")]
fn trust_in(file: &Path) -> Result<Arc<ClientConfig>, Error> {
    let pem = std::fs::read(file).map_err(Error::file("read", &file.display()))?;
    let authorities: Vec<_> = CertificateDer::pem_slice_iter(&pem).flatten().collect();
    if authorities.is_empty() {
        return Err(Error::Usage(format!("{} has no certificate in PEM", file.display())));
    }
    trusting(authorities).map_err(Error::io("set up TLS"))
}

struct Tls {
    name: String,
    trust: Option<Arc<ClientConfig>>,
}

impl TlsConnect<BoxStream> for Tls {
    type Stream = Encrypted;
    type Error = Problem;
    type Future = BoxFuture<'static, Result<Encrypted, Problem>>;

    fn connect(self, stream: BoxStream) -> Self::Future {
        Box::pin(async move {
            let connector = TlsConnector::from(self.trust.map_or_else(configuration, Ok)?);
            let stream = connector.connect(ServerName::try_from(self.name)?, stream).await;
            let advice = "name its CA with ?sslrootcert=FILE, or add ?sslmode=disable";
            Ok(Encrypted(stream.map_err(|error| format!("{error}: {advice}"))?))
        })
    }
}

struct Encrypted(client::TlsStream<BoxStream>);

impl TlsStream for Encrypted {
    /// The certificate's hash, by the algorithm of its signature (RFC 5929).
    fn channel_binding(&self) -> ChannelBinding {
        let hash = || {
            let own = self.0.get_ref().1.peer_certificates()?.first()?;
            let signed = x509_parser::parse_x509_certificate(own).ok()?.1.signature_algorithm;
            let algorithm = match signed.algorithm {
                it if it == OID_PKCS1_SHA384WITHRSA || it == OID_SIG_ECDSA_WITH_SHA384 => &SHA384,
                it if it == OID_PKCS1_SHA512WITHRSA || it == OID_SIG_ECDSA_WITH_SHA512 => &SHA512,
                _ => &SHA256,
            };
            Some(digest(algorithm, own).as_ref().to_vec())
        };
        hash().map_or_else(ChannelBinding::none, ChannelBinding::tls_server_end_point)
    }
}

impl AsyncRead for Encrypted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl AsyncWrite for Encrypted {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}
