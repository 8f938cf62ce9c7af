//! The self-signed certificate with which a managed switch takes encrypted tie lines.
//!
//! Its peers get it from the documents, so no authority is needed.

use rcgen::{CertificateParams, DistinguishedName, DnType, KeyPair, PKCS_ED25519};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use rustls::pki_types::PrivatePkcs8KeyDer;

/// How far the TLS port is above the trunk port.
pub const PORT_OFFSET: u16 = 2;

/// Twice as long as one. Edges write their own.
pub(super) const PEM_MAX_BYTES: usize = 1_024;

/// An Ed25519 key in PKCS #8 is these bytes and the seed (RFC 8410).
const PKCS8: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

/// A switch's key and certificate, as PEM. The same seed always gives the same ones.
pub(super) fn generate(seed: &[u8], tie_key: &str) -> Result<(String, String), rcgen::Error> {
    let der = PrivatePkcs8KeyDer::from([PKCS8, seed].concat());
    let key = KeyPair::from_pkcs8_der_and_sign_algo(&der, &PKCS_ED25519)?;
    let mut settings = CertificateParams::default();
    settings.distinguished_name = DistinguishedName::new();
    settings.distinguished_name.push(DnType::CommonName, subject(tie_key));
    Ok((key.serialize_pem(), settings.self_signed(&key)?.pem()))
}

/// A new key gets a new subject, because OpenSSL keeps what it has read for one.
fn subject(tie_key: &str) -> String {
    format!("{tie_key:0>32.32}").to_ascii_lowercase()
}

/// What `openssl x509 -subject_hash` says of a switch's certificate: the name of its file.
pub(super) fn subject_hash(tie_key: &str) -> String {
    // The DER of a set with one common name of 32 bytes.
    let subject = subject(tie_key);
    let name = [b"\x31\x29\x30\x27\x06\x03\x55\x04\x03\x0c\x20", subject.as_bytes()];
    let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, &name.concat());
    hash.as_ref()[..4].iter().rev().fold(String::new(), |hex, byte| format!("{hex}{byte:02x}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_node_makes_the_same_certificate_and_names_it_as_openssl_does() {
        let key = "0123456789abcdef".repeat(4);
        let made = generate(&[7; 32], &key).unwrap();
        assert_eq!(made, generate(&[7; 32], &key).unwrap());
        assert!(made.1.len() * 2 <= PEM_MAX_BYTES);
        assert_eq!(subject_hash(&key), "38ffff3b");
    }

    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("tie_tls", "PORT_OFFSET", super::PORT_OFFSET);
    }
}
