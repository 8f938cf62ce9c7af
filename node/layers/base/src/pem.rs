//! Certificates and keys in the files that operators have.

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use crate::message;
use crate::message::Message;

/// A chain with its key. The error says what is wrong with the files.
pub fn certified_key(chain: &[u8], key: &[u8]) -> Result<CertifiedKey, Message> {
    let chain = CertificateDer::pem_slice_iter(chain).collect::<Result<Vec<_>, _>>();
    let chain = chain.ok().filter(|chain| !chain.is_empty());
    let chain = chain.ok_or("the file has no certificate in the format PEM")?;
    let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| {
        match String::from_utf8_lossy(key).contains("ENCRYPTED") {
            true => "the key has a passphrase: remove it with `openssl pkey`",
            false => "the key must be in the format PEM, without a passphrase",
        }
    })?;
    CertifiedKey::from_der(chain, key, &fipple_cluster::crypto_provider()).map_err(|error| {
        match error {
            rustls::Error::InconsistentKeys(_) => {
                "the key does not belong to the certificate".into()
            }
            other => message!("it needs RSA from 2,048 bits, P-256, P-384 or Ed25519: {0}", other),
        }
    })
}
