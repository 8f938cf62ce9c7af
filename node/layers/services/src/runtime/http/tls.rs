//! TLS for the REST API.

use std::sync::{Arc, PoisonError, RwLock};

use fipple_base::{Error, pem};
use rustls::ServerConfig;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio_rustls::TlsAcceptor;

/// A certificate chain and its key, as PEM text.
#[derive(Clone, PartialEq, Eq)]
pub struct TlsMaterial {
    /// The server's certificate, followed by its intermediate certificates.
    pub certificate_pem: Vec<u8>,
    /// Its private key.
    pub key_pem: Vec<u8>,
}

impl std::fmt::Debug for TlsMaterial {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TlsMaterial")
    }
}

/// The certificate of the REST API. It can be replaced while the server runs.
#[derive(Debug)]
pub struct ShownCertificate(RwLock<Arc<CertifiedKey>>);

impl ShownCertificate {
    pub fn new(material: &TlsMaterial) -> Result<Self, Error> {
        Ok(Self(RwLock::new(Arc::new(certified_key(material)?))))
    }

    /// Uses another certificate for new connections.
    ///
    /// # Errors
    /// If it is invalid. The old certificate stays in use.
    pub fn replace(&self, material: &TlsMaterial) -> Result<(), Error> {
        let key = Arc::new(certified_key(material)?);
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = key;
        Ok(())
    }
}

impl ResolvesServerCert for ShownCertificate {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.0.read().unwrap_or_else(PoisonError::into_inner).clone())
    }
}

/// Accepts TLS connections with this certificate. Without `protocols`, the client may ask for any.
pub fn acceptor(
    certificate: Arc<dyn ResolvesServerCert>,
    protocols: Vec<Vec<u8>>,
) -> Result<TlsAcceptor, Error> {
    let mut config =
        ServerConfig::builder_with_provider(Arc::new(fipple_cluster::crypto_provider()))
            .with_safe_default_protocol_versions()
            .map_err(|error| unusable("TLS for REST", error.to_string()))?
            .with_no_client_auth()
            .with_cert_resolver(certificate);
    config.alpn_protocols = protocols;
    Ok(TlsAcceptor::from(Arc::new(config)))
}

/// Parses a certificate and its key, and checks that they belong together.
fn certified_key(material: &TlsMaterial) -> Result<CertifiedKey, Error> {
    pem::certified_key(&material.certificate_pem, &material.key_pem)
        .map_err(|why| unusable("the certificate and key of api_tls", why.value))
}

fn unusable(what: &str, detail: String) -> Error {
    Error::Certificate { what: what.to_owned(), detail }
}
