//! TLS between nodes: each side proves its key. Whether the key's owner belongs here is judged
//! right after the handshake, by [`Trust`](super::trust::Trust), which knows more than a
//! certificate can say.

use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::NodeId;
use fipple_protocol::peer::WireVersions;
use quinn::TransportErrorCode;
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    AlertDescription, CertificateError, CipherSuite, ClientConfig, DigitallySignedStruct,
    DistinguishedName, ServerConfig, SignatureScheme,
};
use webpki::{EndEntityCert, KeyUsage, anchor_from_trusted_cert};

use super::handshake::Negotiated;
use super::identity::node_id;
use super::registry::{PublicKey, Role};
use crate::Error;

/// What members speak with each other; a version follows.
const MEMBERS: &str = "fipple/";

/// The protocol for nodes that want to join, or whose certificate is too old: see `door`. It never
/// changes except by optional additions, so that otherwise incompatible nodes can report the
/// mismatch.
pub(super) const DOOR: &[u8] = b"fipple-door/1";

/// What an Ed25519 key looks like in a certificate, up to the key itself (RFC 8410 section 4).
const ED25519_SPKI_PREFIX: &[u8] = b"\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00";

/// Whether this node encrypts with ChaCha20 whenever it can: these processors have instructions for
/// AES, and others take longer for it, a MIPS half as long again.
const PREFERS_CHACHA20: bool = cfg!(not(any(target_arch = "x86_64", target_arch = "aarch64")));

/// The name in a node's certificate, by which newcomers recognise a full member.
pub(super) fn server_name(role: Role) -> &'static str {
    match role {
        Role::Full => "full.fipple",
        Role::Edge => "edge.fipple",
    }
}

/// What a node shows of itself in a handshake.
pub(super) struct Shown {
    /// The certificate over its key, and that of the authority which issued it.
    pub(super) chain: Vec<CertificateDer<'static>>,
    pub(super) key: PrivateKeyDer<'static>,
}

/// What members speak in these versions, the newest first.
pub(super) fn members(versions: WireVersions) -> Vec<Vec<u8>> {
    versions.all().map(|version| format!("{MEMBERS}{version}").into_bytes()).collect()
}

/// The cryptography of all TLS in fipple.
#[expect(deprecated, reason = "it is not post-quantum, but rustls's other provider is aws-lc")]
pub fn crypto_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// What encrypts and signs, the preferred cipher first.
fn provider() -> Arc<CryptoProvider> {
    let mut provider = crypto_provider();
    if PREFERS_CHACHA20 {
        let is_other = |suite: CipherSuite| suite != CipherSuite::TLS13_CHACHA20_POLY1305_SHA256;
        provider.cipher_suites.sort_by_key(|suite| is_other(suite.suite()));
    }
    Arc::new(provider)
}

/// TLS for those who dial this node.
pub(super) fn server_config(
    shown: &Shown,
    versions: WireVersions,
) -> Result<QuicServerConfig, Error> {
    let provider = provider();
    let verifier = Arc::new(ProofOfKey(provider.signature_verification_algorithms));
    let mut server = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(unusable)?
        .with_client_cert_verifier(verifier)
        .with_single_cert(shown.chain.clone(), shown.key.clone_key())
        .map_err(unusable)?;
    // Otherwise the client's cipher order wins.
    server.ignore_client_order = PREFERS_CHACHA20;
    // The first of these that the other speaks too is taken.
    server.alpn_protocols = members(versions);
    server.alpn_protocols.extend([DOOR, crate::keeper::PROTOCOL].map(<[u8]>::to_vec));
    // A resumed session skips the certificate, and with it whatever has become of its owner since.
    server.send_tls13_tickets = 0;
    QuicServerConfig::try_from(server).map_err(unusable)
}

/// TLS for dialling another node, to speak one of these with it.
pub(super) fn client_config(
    shown: &Shown,
    protocols: Vec<Vec<u8>>,
) -> Result<QuicClientConfig, Error> {
    let mut client = resuming_client_config(shown, protocols)?;
    client.resumption = Resumption::disabled();
    QuicClientConfig::try_from(client).map_err(unusable)
}

/// The same for somebody who would come back through an earlier session.
pub(super) fn resuming_client_config(
    shown: &Shown,
    protocols: Vec<Vec<u8>>,
) -> Result<ClientConfig, Error> {
    let provider = provider();
    let verifier = Arc::new(ProofOfKey(provider.signature_verification_algorithms));
    let mut client = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(unusable)?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_client_auth_cert(shown.chain.clone(), shown.key.clone_key())
        .map_err(unusable)?;
    client.alpn_protocols = protocols;
    Ok(client)
}

fn unusable(error: impl std::fmt::Display) -> Error {
    Error::Certificate { what: "the node's certificate".into(), detail: error.to_string() }
}

/// Verifies only that the peer holds the key in its certificate, and trusts nothing else in it.
#[derive(Debug)]
struct ProofOfKey(WebPkiSupportedAlgorithms);

impl ProofOfKey {
    fn check(certificate: &CertificateDer<'_>) -> Result<(), rustls::Error> {
        let is_ours = public_key(certificate).is_some();
        is_ours.then_some(()).ok_or_else(|| CertificateError::BadEncoding.into())
    }
}

/// TLS 1.2 is not spoken.
fn never() -> rustls::Error {
    rustls::Error::General("nodes do not use TLS 1.2".into())
}

impl ServerCertVerifier for ProofOfKey {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Self::check(end_entity).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(never())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}

impl ClientCertVerifier for ProofOfKey {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        Self::check(end_entity).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(never())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}

/// What the other end has shown in a handshake.
pub(super) struct Peer {
    pub(super) id: NodeId,
    /// Its key, which it has proved to hold.
    pub(super) key: PublicKey,
    chain: Vec<CertificateDer<'static>>,
}

/// The other end of a connection; none only if it showed no certificate, which the handshake does
/// not let through.
pub(super) fn peer(connection: &quinn::Connection) -> Option<Peer> {
    let chain = *connection.peer_identity()?.downcast::<Vec<CertificateDer<'static>>>().ok()?;
    let key = public_key(chain.first()?)?;
    Some(Peer { id: node_id(&key), key, chain })
}

/// The version in which two members speak; none if they do not speak as such.
pub(super) fn wire_version(connection: &quinn::Connection) -> Option<u16> {
    let protocol = Negotiated::of(connection)?.protocol;
    std::str::from_utf8(&protocol).ok()?.strip_prefix(MEMBERS)?.parse().ok()
}

/// Whether the other end speaks nothing that this one does.
pub(super) fn is_unspoken(error: &quinn::ConnectionError) -> bool {
    let code = match error {
        quinn::ConnectionError::TransportError(broken) => broken.code,
        quinn::ConnectionError::ConnectionClosed(close) => close.error_code,
        _ => return false,
    };
    code == TransportErrorCode::crypto(AlertDescription::NoApplicationProtocol.into())
}

/// Whether the other end wants to speak at the door.
pub(super) fn is_at_the_door(connection: &quinn::Connection) -> bool {
    Negotiated::of(connection).is_some_and(|negotiated| negotiated.protocol == DOOR)
}

/// Whether the other end is the keeper of a switch.
pub(super) fn is_keeper(connection: &quinn::Connection) -> bool {
    Negotiated::of(connection).is_some_and(|it| it.protocol == crate::keeper::PROTOCOL)
}

/// The issuer and validity of a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Issued {
    /// The authority.
    pub(super) by: PublicKey,
    /// Whether it has ended.
    pub(super) expired: bool,
}

impl Peer {
    /// Who issued its certificate, as whatever the certificate says; none if that is not true.
    ///
    /// One that begins only later is as good as any: it is this node's clock that is behind.
    pub(super) fn issued(&self, now_ms: u64) -> Option<Issued> {
        let by = public_key(self.chain.get(1)?)?;
        let now = UnixTime::since_unix_epoch(Duration::from_millis(now_ms));
        let verdict = self.verify(now);
        let (verdict, expired) = match verdict {
            Err(webpki::Error::CertExpired { not_after, .. }) => (self.verify(not_after), true),
            Err(webpki::Error::CertNotValidYet { not_before, .. }) => {
                (self.verify(not_before), false)
            }
            verdict => (verdict, false),
        };
        verdict.ok().map(|()| Issued { by, expired })
    }

    /// Whether its certificate says that it is a full member. The issuer is to be checked besides.
    pub(super) fn is_full_member(&self) -> bool {
        let (Some(certificate), Ok(name)) =
            (self.chain.first(), ServerName::try_from(server_name(Role::Full)))
        else {
            return false;
        };
        EndEntityCert::try_from(certificate)
            .is_ok_and(|certificate| certificate.verify_is_valid_for_subject_name(&name).is_ok())
    }

    fn verify(&self, at: UnixTime) -> Result<(), webpki::Error> {
        verify(&self.chain, at)
    }
}

/// Verifies a certificate by that of its issuer, which comes after it.
fn verify(chain: &[CertificateDer<'_>], at: UnixTime) -> Result<(), webpki::Error> {
    let [certificate, authority, ..] = chain else { return Err(webpki::Error::UnknownIssuer) };
    let anchors = [anchor_from_trusted_cert(authority)?];
    let certificate = EndEntityCert::try_from(certificate)?;
    let algorithms = &[webpki::ring::ED25519];
    certificate
        .verify_for_usage(algorithms, &anchors, &[], at, KeyUsage::server_auth(), None, None)
        .map(drop)
}

/// When a certificate ends, in Unix milliseconds; none if it is not of the issuer that comes after
/// it.
pub(super) fn expires_ms(chain: &[CertificateDer<'_>]) -> Option<u64> {
    // The year 9999: what has no end by then has none (RFC 5280 section 4.1.2.5).
    let never = UnixTime::since_unix_epoch(Duration::from_secs(253_402_300_000));
    match verify(chain, never) {
        Err(webpki::Error::CertExpired { not_after, .. }) => {
            verify(chain, not_after).ok().map(|()| not_after.as_secs().saturating_mul(1_000))
        }
        _ => None,
    }
}

/// The Ed25519 key that a certificate is over. None if it is over another kind of key, or is none.
pub(super) fn public_key(certificate: &CertificateDer<'_>) -> Option<PublicKey> {
    let info = EndEntityCert::try_from(certificate).ok()?.subject_public_key_info();
    info.strip_prefix(ED25519_SPKI_PREFIX)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::authority::Authority;
    use crate::tests::TestDirectory;
    use crate::time::Time;

    #[tokio::test]
    async fn who_shows_the_clusters_authority_without_its_signature_belongs_to_nobody() {
        let directory = TestDirectory::new("chain");
        let (host, key) = (directory.host(), [7; 32]);
        let (ours, his, time) =
            (Authority::new(&host).unwrap(), Authority::new(&host).unwrap(), Time::of(&host));
        let issued = |by: &Authority, shown: &Authority| {
            let (certificate, _) = by.issue(&host, &time, key, Role::Full).unwrap();
            let chain = vec![certificate, shown.certificate().unwrap()];
            Peer { id: node_id(&key), key, chain }.issued(time.unix_ms())
        };
        assert_eq!(issued(&ours, &ours), Some(Issued { by: ours.public_key(), expired: false }));
        // A man in the middle has the certificate of the authority, as anybody does who ever
        // dialled a member.
        assert_eq!(issued(&his, &ours), None);
    }
}
