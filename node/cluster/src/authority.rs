//! A certificate authority of the cluster, and the certificates that it issues.

use std::time::Duration;

use fipple_protocol::NodeId;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PublicKeyData, SerialNumber, SignatureAlgorithm,
    date_time_ymd,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};

use super::identity::{Identity, node_id};
use super::registry::{PublicKey, Role};
use super::time::Time;
use super::tls::server_name;
use crate::Error;
use crate::net::Host;

/// The parser's own errors show the missing marker as a list of numbers.
const NO_PEM_KEY: &str = "it contains no complete PEM key";

/// How long a node's certificate is valid: long enough for a week in which nothing can be renewed.
pub const CERTIFICATE_LIFETIME: Duration = Duration::from_secs(7 * 24 * 3600);

/// A certificate is valid from so long ago, for peers whose clocks run behind.
pub const CERTIFICATE_BACKDATE: Duration = Duration::from_secs(3600);

/// The key of a certificate authority. Full members hold it.
pub(super) struct Authority {
    key: KeyPair,
}

impl Authority {
    /// A new authority.
    pub(super) fn new(host: &Host) -> Result<Self, Error> {
        Ok(Self { key: new_key(host)? })
    }

    /// The authorities of these keys in PEM, or what is wrong with the text.
    pub(super) fn all_from_pem(pem: &[u8]) -> Result<Vec<Self>, String> {
        let keys = PrivatePkcs8KeyDer::pem_slice_iter(pem).map(|der| {
            let der = der.map_err(|_| NO_PEM_KEY)?;
            Ok(Self { key: key_from_der(&der).map_err(|error| error.to_string())? })
        });
        keys.collect()
    }

    /// Its key in PEM.
    pub(super) fn to_pem(&self) -> String {
        self.key.serialize_pem()
    }

    /// Its public key, which is what members believe.
    pub(super) fn public_key(&self) -> PublicKey {
        let mut key = [0; 32];
        key.copy_from_slice(self.key.der_bytes());
        key
    }

    /// Its certificate, which follows from the key alone: signing is deterministic with Ed25519,
    /// and nothing varies. It does not expire: replacing it is the operator's decision.
    pub(super) fn certificate(&self) -> Result<CertificateDer<'static>, Error> {
        let params = authority_params(&self.public_key());
        Ok(params.self_signed(&self.key).map_err(unusable("the certificate authority"))?.into())
    }

    /// A certificate for a node's key, valid from now on for all members, and when it ends, in Unix
    /// milliseconds.
    pub(super) fn issue(
        &self,
        host: &Host,
        time: &Time,
        node: PublicKey,
        role: Role,
    ) -> Result<(CertificateDer<'static>, u64), Error> {
        let (earliest, latest) =
            (Duration::from_millis(time.earliest_ms()), Duration::from_millis(time.latest_ms()));
        let mut params = node_params(host, node_id(&node), role)?;
        params.not_before =
            date_time_ymd(1970, 1, 1) + earliest.saturating_sub(CERTIFICATE_BACKDATE);
        params.not_after = date_time_ymd(1970, 1, 1) + latest + CERTIFICATE_LIFETIME;
        params.use_authority_key_identifier_extension = true;
        let issuer = Issuer::new(authority_params(&self.public_key()), &self.key);
        let certificate = params
            .signed_by(&NodeKey(node), &issuer)
            .map_err(unusable("the node's certificate"))?;
        Ok((certificate.into(), (latest + CERTIFICATE_LIFETIME).as_millis() as u64))
    }
}

/// A certificate that a newcomer issues to itself: it proves the key, and nothing else.
pub(super) fn self_issued(host: &Host, key: &KeyPair) -> Result<CertificateDer<'static>, Error> {
    let params = node_params(host, node_id(key.der_bytes()), Role::Edge)?;
    Ok(params.self_signed(key).map_err(unusable("the new node's certificate"))?.into())
}

/// The certificates by which a node vouches for its keeper's key. They follow from the two keys,
/// and never expire: the keeper needs them most when the node cannot renew them.
pub(super) fn delegated(
    node: &Identity,
    keeper: &KeyPair,
) -> Result<[CertificateDer<'static>; 2], Error> {
    let failed = || unusable("the keeper's certificate");
    let root = authority_params(&node.public_key());
    let issuer = Issuer::from_params(&root, node.key_pair());
    let params = CertificateParams::new(["keeper.fipple".to_owned()]).map_err(failed())?;
    let leaf = params.signed_by(keeper, &issuer).map_err(failed())?;
    Ok([leaf.into(), root.self_signed(node.key_pair()).map_err(failed())?.into()])
}

fn node_params(host: &Host, node: NodeId, role: Role) -> Result<CertificateParams, Error> {
    let mut serial = [0; 16];
    host.random.fill(&mut serial).map_err(Error::io("generate a serial number"))?;
    serial[0] &= 0x7f; // RFC 5280 section 4.1.2.2: positive
    let mut params = CertificateParams::new(vec![server_name(role).to_owned()])
        .map_err(unusable("the node's certificate"))?;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, node.to_string());
    params.serial_number = Some(SerialNumber::from_slice(&serial));
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    Ok(params)
}

fn authority_params(key: &PublicKey) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, format!("fipple cluster {}", node_id(key)));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

/// The public key of another node, for a certificate over it.
struct NodeKey(PublicKey);

impl PublicKeyData for NodeKey {
    fn der_bytes(&self) -> &[u8] {
        &self.0
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &rcgen::PKCS_ED25519
    }
}

/// A new Ed25519 key, of the host's randomness.
pub(super) fn new_key(host: &Host) -> Result<KeyPair, Error> {
    let mut seed = [0; 32];
    host.random.fill(&mut seed).map_err(Error::io("generate a key"))?;
    key_of_seed(seed)
}

pub(super) fn key_of_seed(seed: [u8; 32]) -> Result<KeyPair, Error> {
    // RFC 8410 section 7: an Ed25519 key in PKCS #8 is these bytes and the seed.
    let mut pkcs8 = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20".to_vec();
    pkcs8.extend(seed);
    key_from_der(&PrivatePkcs8KeyDer::from(pkcs8)).map_err(unusable("a new key"))
}

/// The Ed25519 key of a PEM text, or what is wrong with the text.
pub(super) fn key_from_pem(pem: &[u8]) -> Result<KeyPair, String> {
    let der = PrivatePkcs8KeyDer::from_pem_slice(pem).map_err(|_| NO_PEM_KEY)?;
    key_from_der(&der).map_err(|error| error.to_string())
}

fn key_from_der(der: &PrivatePkcs8KeyDer<'_>) -> Result<KeyPair, rcgen::Error> {
    KeyPair::from_pkcs8_der_and_sign_algo(der, &rcgen::PKCS_ED25519)
}

fn unusable(what: &str) -> impl FnOnce(rcgen::Error) -> Error {
    let what = what.to_owned();
    move |error| Error::Certificate { what, detail: error.to_string() }
}
