//! What a node gives the keeper on its machine.

use fipple_protocol::NodeId;
use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};
use rustls::pki_types::PrivatePkcs8KeyDer;

use super::roster::Briefing;
use crate::authority::{delegated, key_of_seed};
use crate::tls::Shown;
use crate::{Cluster, Error, encode};

/// The file on the keeper's disk that holds [`Cluster::keeper_pass`].
pub const PASS_FILE: &str = "keeper.pass";

#[derive(Encode, Decode)]
pub(super) struct Pass {
    /// The keeper's node.
    #[n(0)]
    pub(super) home: NodeId,
    /// The root of all admissions.
    #[n(1)]
    pub(super) founder: NodeId,
    /// The keeper's key, PKCS #8.
    #[n(2)]
    key: ByteVec,
    #[n(3)]
    chain: Vec<ByteVec>,
    #[n(4)]
    pub(super) briefing: Briefing,
}

impl Pass {
    pub(super) fn shown(&self) -> Shown {
        Shown {
            chain: self.chain.iter().map(|one| one.to_vec().into()).collect(),
            key: PrivatePkcs8KeyDer::from(self.key.to_vec()).into(),
        }
    }
}

impl Cluster {
    /// The credentials for the keeper on this machine, and whom it should dial. The bytes change
    /// only when the members do. The credentials end with this node's membership.
    ///
    /// # Errors
    /// If the node's key cannot sign.
    pub fn keeper_pass(&self) -> Result<Vec<u8>, Error> {
        let (home, trust) = (self.local(), self.inner.peers.trust());
        let key = key_of_seed(trust.identity().derive_secret("fipple/1 keeper"))?;
        let chain = delegated(trust.identity(), &key)?;
        Ok(encode(&Pass {
            home,
            founder: trust.founder(),
            key: key.serialize_der().into(),
            chain: chain.iter().map(|one| one.to_vec().into()).collect(),
            briefing: Briefing::new(trust.statements(), self.contacts_for(home)),
        }))
    }
}
