//! TLS to the local node. The command line accepts only the certificate that the node has left in
//! its data directory, regardless of its issuer and names: only the node's own user can write
//! there. Without a pin, a connection only serves to read a certificate.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use fipple_cluster::net::BoxStream;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// Performs the TLS handshake.
pub async fn connect(
    stream: BoxStream,
    certificate_pem: &str,
    address: IpAddr,
) -> io::Result<BoxStream> {
    let certificate =
        CertificateDer::from_pem_slice(certificate_pem.as_bytes()).map_err(io::Error::other)?;
    Ok(Box::new(handshake(stream, Some(certificate), address).await?))
}

/// The certificate that a server presents without SNI, in DER. It is not verified.
pub async fn presented(stream: BoxStream, address: IpAddr) -> io::Result<Vec<u8>> {
    let stream = handshake(stream, None, address).await?;
    let own = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
    Ok(own.map(|own| own.to_vec()).unwrap_or_default())
}

async fn handshake(
    stream: BoxStream,
    certificate: Option<CertificateDer<'static>>,
    address: IpAddr,
) -> io::Result<TlsStream<BoxStream>> {
    let provider = Arc::new(fipple_cluster::crypto_provider());
    let verifier = Pinned { certificate, provider: provider.clone() };
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    TlsConnector::from(Arc::new(config)).connect(ServerName::from(address), stream).await
}

#[derive(Debug)]
struct Pinned {
    certificate: Option<CertificateDer<'static>>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for Pinned {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if self.certificate.as_ref().is_none_or(|pin| end_entity == pin) {
            Ok(ServerCertVerified::assertion())
        } else {
            Err(CertificateError::ApplicationVerificationFailure.into())
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(
            message,
            certificate,
            signature,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(
            message,
            certificate,
            signature,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}
