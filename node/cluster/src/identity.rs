//! Who a node is: its key.

use fipple_protocol::NodeId;
use rcgen::{KeyPair, PublicKeyData};
use ring::digest::{SHA256, digest};
use ring::hmac;
use ring::signature::Ed25519KeyPair;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};

use super::authority::{key_from_pem, new_key};
use super::registry::PublicKey;
use crate::net::Host;
use crate::{Error, Remedy};

/// The node's Ed25519 key, PKCS #8 in PEM.
const NODE_KEY_FILE: &str = "node.key";

/// A node's identity, which its data directory holds.
pub struct Identity {
    id: NodeId,
    key: KeyPair,
}

impl Identity {
    /// A new identity, which is not on the disk yet.
    pub(super) fn new(host: &Host) -> Result<Self, Error> {
        Ok(Self::of(new_key(host)?))
    }

    /// The identity that the data directory holds, or none where no node was made yet.
    ///
    /// # Errors
    /// If the file cannot be read or is damaged.
    pub fn load(host: &Host) -> Result<Option<Self>, Error> {
        let pem = host.disk.read(NODE_KEY_FILE).map_err(Error::file("read", &NODE_KEY_FILE))?;
        let Some(pem) = pem else { return Ok(None) };
        let key = key_from_pem(&pem).map_err(|cause| Self::damaged(&cause))?;
        Ok(Some(Self::of(key)))
    }

    /// The error for a file that does not hold this node's key.
    pub(super) fn damaged(cause: &str) -> Error {
        Error::damaged(NODE_KEY_FILE, &cause, Remedy::Rejoin)
    }

    /// Writes it to the disk, where there must be none yet.
    pub(super) fn save(&self, host: &Host) -> Result<(), Error> {
        if Self::load(host)?.is_some() {
            return Err(Error::Exists { file: NODE_KEY_FILE.to_owned() });
        }
        let written = host.disk.replace(NODE_KEY_FILE, self.key.serialize_pem().as_bytes());
        written.map_err(Error::file("write", &NODE_KEY_FILE))
    }

    fn of(key: KeyPair) -> Self {
        Self { id: node_id(key.der_bytes()), key }
    }

    /// The node's id.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// The node's key, for certificates over it.
    pub(super) fn key_pair(&self) -> &KeyPair {
        &self.key
    }

    /// The node's key as rustls takes it.
    pub(super) fn private_key(&self) -> PrivateKeyDer<'static> {
        PrivatePkcs8KeyDer::from(self.key.serialize_der()).into()
    }

    /// The node's key for its other signatures. The caller must prefix the signed bytes with their
    /// purpose.
    ///
    /// # Errors
    /// If the key cannot be used, which was tried when it was loaded.
    pub fn signing_key(&self) -> Result<Ed25519KeyPair, Error> {
        let unusable = |error: ring::error::KeyRejected| Error::Certificate {
            what: "the node's key".into(),
            detail: error.to_string(),
        };
        Ed25519KeyPair::from_pkcs8_maybe_unchecked(self.key.serialized_der()).map_err(unusable)
    }

    /// The node's public key.
    pub(super) fn public_key(&self) -> PublicKey {
        let mut key = [0; 32];
        key.copy_from_slice(self.key.der_bytes());
        key
    }

    /// A secret for one purpose that is the same after every restart of this node.
    pub fn derive_secret(&self, purpose: &str) -> [u8; 32] {
        derive_secret(self.key.serialized_der(), purpose)
    }
}

/// A secret for one purpose that follows from another.
pub(crate) fn derive_secret(secret: &[u8], purpose: &str) -> [u8; 32] {
    let mut derived = [0; 32];
    derived.copy_from_slice(
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), purpose.as_bytes()).as_ref(),
    );
    derived
}

/// The id of the node that holds this public key.
pub fn node_id(public_key: &[u8]) -> NodeId {
    let mut id = [0; NodeId::SIZE_BYTES];
    id.copy_from_slice(&digest(&SHA256, public_key).as_ref()[..NodeId::SIZE_BYTES]);
    NodeId::from_bytes(id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::TestDirectory;

    #[tokio::test]
    async fn an_identity_survives_a_restart_and_is_never_overwritten() {
        let directory = TestDirectory::new("identity");
        let host = directory.host();
        assert!(Identity::load(&host).unwrap().is_none());
        let made = Identity::new(&host).unwrap();
        made.save(&host).unwrap();
        let loaded = Identity::load(&host).unwrap().unwrap();
        assert_eq!(loaded.id(), made.id());
        assert_eq!(loaded.derive_secret("reset"), made.derive_secret("reset"));
        assert_ne!(loaded.derive_secret("reset"), made.derive_secret("other"));
        let refused = Identity::new(&host).unwrap().save(&host).err().unwrap();
        assert!(matches!(&refused, Error::Exists { file } if file == NODE_KEY_FILE), "{refused}");
    }
}
