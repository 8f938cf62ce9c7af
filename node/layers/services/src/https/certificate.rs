//! Certificates and their keys.

use std::sync::Arc;

use fipple_base::message;
use fipple_base::message::Message;
use fipple_base::pem::certified_key;
use rcgen::{CertificateParams, CustomExtension, KeyPair};
use rustls::client::verify_server_name;
use rustls::pki_types::{PrivateKeyDer, ServerName};
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;

/// A chain with its key.
pub(super) struct Certificate {
    pub(super) key: Arc<CertifiedKey>,
    #[cfg(unix)]
    pub(super) pem: String,
    pub(super) begins_ms: u64,
    pub(super) expires_ms: u64,
    /// The ACME directory that it is from; none if it was uploaded.
    pub(super) directory: Option<String>,
}

pub(super) fn is_domain(name: &str) -> bool {
    matches!(ServerName::try_from(name), Ok(ServerName::DnsName(_)))
}

impl Certificate {
    /// Reads a chain and a key from one text. The error is for people.
    pub(super) fn read(pem: &str, directory: Option<String>) -> Result<Self, Message> {
        let key = Arc::new(certified_key(pem.as_bytes(), pem.as_bytes())?);
        let first = key.cert.first().and_then(|it| x509_parser::parse_x509_certificate(it).ok());
        let (_, first) = first.ok_or("the file has no certificate in the format PEM")?;
        let [begins_ms, expires_ms] = [first.validity().not_before, first.validity().not_after]
            .map(|time| u64::try_from(time.timestamp()).unwrap_or(0).saturating_mul(1_000));
        Ok(Self {
            key,
            #[cfg(unix)]
            pem: pem.to_owned(),
            begins_ms,
            expires_ms,
            directory,
        })
    }

    pub(super) fn is_for(&self, name: &str) -> bool {
        let first = self.key.cert.first().and_then(|first| ParsedCertificate::try_from(first).ok());
        let pair = first.zip(ServerName::try_from(name).ok());
        pair.is_some_and(|(first, name)| verify_server_name(&first, &name).is_ok())
    }

    /// Refuses what browsers would refuse.
    pub(super) fn check(&self, name: &str, now_ms: u64) -> Result<(), Message> {
        if !self.is_for(name) {
            return Err(message!("the certificate is not for {0}", name));
        }
        if self.expires_ms <= now_ms {
            return Err("the certificate has expired".into());
        }
        Ok(())
    }
}

/// The certificate that answers the challenge tls-alpn-01 (RFC 8737).
pub(super) fn of_challenge(name: &str, digest: &[u8; 32]) -> Option<Arc<CertifiedKey>> {
    let (mut parameters, key) =
        (CertificateParams::new([name.to_owned()]).ok()?, KeyPair::generate().ok()?);
    parameters.custom_extensions = vec![CustomExtension::new_acme_identifier(digest)];
    let chain = vec![parameters.self_signed(&key).ok()?.into()];
    // `CertifiedKey::from_der` would refuse the critical extension.
    let key = PrivateKeyDer::Pkcs8(key.serialize_der().into());
    let key = fipple_cluster::crypto_provider().key_provider.load_private_key(key).ok()?;
    Some(Arc::new(CertifiedKey::new(chain, key)))
}

#[cfg(test)]
pub(super) mod tests {
    use rcgen::date_time_ymd;

    use super::*;

    /// 1 January 2030, in Unix milliseconds.
    pub(in crate::https) const BEGINS_MS: u64 = 1_893_456_000_000;

    /// A certificate for 90 days from then, and its key.
    pub(in crate::https) fn files(name: &str) -> (String, String) {
        let mut parameters = CertificateParams::new([name.to_owned()]).unwrap();
        parameters.not_before = date_time_ymd(2030, 1, 1);
        parameters.not_after = date_time_ymd(2030, 4, 1);
        let key = KeyPair::generate().unwrap();
        (parameters.self_signed(&key).unwrap().pem(), key.serialize_pem())
    }

    #[test]
    fn files_that_browsers_would_refuse_are_refused_with_the_reason() {
        let ((chain, key), (_, other)) = (files("*.acme.example"), files("other.example"));
        let said = |chain: &str, key: &str, name: &str, now_ms: u64| {
            let read = Certificate::read(&format!("{chain}\n{key}"), None);
            read.and_then(|one| one.check(name, now_ms)).err().unwrap_or_default().value
        };
        assert_eq!(said(&chain, &key, "phones.acme.example", BEGINS_MS), "");
        assert_eq!(said(&key, &chain, "phones.acme.example", BEGINS_MS), "", "in any order");
        assert!(said(&chain, &key, "acme.example", BEGINS_MS).contains("not for acme.example"));
        assert!(said(&chain, &key, "a.acme.example", u64::MAX).contains("expired"));
        assert!(said(&chain, &other, "a.acme.example", BEGINS_MS).contains("does not belong"));
        assert!(said(&chain, "", "a.acme.example", BEGINS_MS).contains("passphrase"));
        assert!(said("<html>", &key, "a.acme.example", BEGINS_MS).contains("no certificate"));
    }
}
