//! Decides whose changes are accepted.

use fipple_base::Error;
use fipple_cluster::{Identity, Role, Standing, node_id};
use fipple_crdt::{Authorship, Part, Signer, Verifier};
use fipple_protocol::NodeId;
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};

use super::scope::{Extent, Scope};

/// Signs what this node writes.
pub(super) struct NodeSigner {
    id: NodeId,
    public_key: [u8; 32],
    key: Ed25519KeyPair,
}

impl NodeSigner {
    pub(super) fn new(identity: &Identity) -> Result<Self, Error> {
        let key = identity.signing_key()?;
        let mut public_key = [0; 32];
        public_key.copy_from_slice(key.public_key().as_ref());
        Ok(Self { id: identity.id(), public_key, key })
    }

    #[cfg(test)]
    pub(super) fn of_seed(seed: u8) -> Self {
        let key = Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap();
        let public_key: [u8; 32] = key.public_key().as_ref().try_into().unwrap();
        Self { id: node_id(&public_key), public_key, key }
    }

    /// The node that signs.
    pub(super) fn id(&self) -> NodeId {
        self.id
    }
}

impl Signer for NodeSigner {
    fn author(&self) -> NodeId {
        self.id
    }

    fn public_key(&self) -> [u8; 32] {
        self.public_key
    }

    fn sign(&self, bytes: &[u8]) -> [u8; 64] {
        let mut signature = [0; 64];
        signature.copy_from_slice(self.key.sign(bytes).as_ref());
        signature
    }
}

/// Accepts a change that its author has signed, if the author is or was a member.
///
/// The author's permission to write is checked when the change comes from the author, or from an
/// edge. A full member that forwards it has checked at the time; the author may since have left or
/// lost its zone, and its changes remain valid.
pub(super) struct MemberVerifier {
    /// Who keeps what.
    pub(super) scope: Scope,
    /// This node.
    pub(super) own: NodeId,
    /// The peer in this exchange.
    pub(super) peer: NodeId,
    /// The one database of this exchange; none for all that both keep.
    pub(super) pulled: Option<String>,
}

impl MemberVerifier {
    /// Changes whose peer is this node itself were pushed by full members.
    fn is_vouched_for(&self) -> bool {
        self.peer == self.own
            || self.scope.registry().standing(self.peer) == Standing::Enrolled(Role::Full)
    }

    /// The first member's part of a database, if it keeps only a part and the other keeps all.
    fn part_beside_all(&self, members: [NodeId; 2], database: &str) -> Option<&Part> {
        match members.map(|member| self.scope.extent(member, database)) {
            [Extent::Part(part), Extent::Whole] if self.pulled.is_none() => Some(part),
            _ => None,
        }
    }

    /// Whether the peer may deliver a change by this author.
    fn may_bring(&self, author: NodeId, database: &str, document: &str) -> bool {
        // A former member's stolen key allows no more than an edge could write anyway.
        let has_left = matches!(self.scope.registry().standing(author), Standing::Excluded(_));
        self.is_vouched_for()
            || self.scope.permits(author, database, document)
            || has_left && self.scope.permits(self.peer, database, document)
    }
}

impl Verifier for MemberVerifier {
    fn verify(&self, authorship: &Authorship<'_>) -> Result<(), fipple_crdt::Error> {
        let Authorship { author, author_key, database, document, .. } = *authorship;
        let standing = self.scope.registry().standing(author);
        if node_id(author_key) != author || standing == Standing::Unknown {
            return Err(fipple_crdt::Error::AuthorUnknown { author });
        }
        if !self.may_bring(author, database, document) {
            let (database, document) = (database.to_owned(), document.to_owned());
            return Err(fipple_crdt::Error::AuthorNotPermitted { author, database, document });
        }
        UnparsedPublicKey::new(&ED25519, author_key)
            .verify(authorship.signed_bytes, authorship.signature)
            .map_err(|_| fipple_crdt::Error::SignatureInvalid { author })
    }

    fn shares(&self, database: &str) -> bool {
        match &self.pulled {
            Some(pulled) => database == pulled,
            None => self.scope.is_shared([self.own, self.peer], database),
        }
    }

    fn theirs(&self, database: &str) -> Option<&Part> {
        self.part_beside_all([self.peer, self.own], database)
    }

    fn ours(&self, database: &str) -> Option<&Part> {
        self.part_beside_all([self.own, self.peer], database)
    }

    fn trusts(&self, author: NodeId) -> bool {
        self.scope.registry().standing(author) == Standing::Enrolled(Role::Full)
    }

    fn believes(&self) -> bool {
        self.pulled.is_none() && self.is_vouched_for()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use fipple_cluster::{Members, Registry};

    use super::*;
    use crate::documents::tests::signer;
    use crate::documents::{CLUSTER_DATABASE, document_of};

    /// The verdict on a change that `signer` signs over "changes", and that a member of each role
    /// delivers as `sent`.
    fn check(
        signer: &NodeSigner,
        role: Role,
        author_key: &[u8; 32],
        document: &str,
        sent: &[u8],
    ) -> [&'static str; 2] {
        let signature = signer.sign(b"changes");
        let (author, database) = (signer.id, CLUSTER_DATABASE);
        let authorship = Authorship {
            author,
            author_key,
            database,
            document,
            signed_bytes: sent,
            signature: &signature,
        };
        let (edge, full) = ([8; 32], [9; 32]);
        let all = [(signer.public_key, role), (edge, Role::Edge), (full, Role::Full)];
        [edge, full].map(|peer| {
            let scope =
                Scope::new(Arc::new(Registry::of(&all)), &Members::default(), Arc::default());
            let own = NodeId::from_bytes([0; 16]);
            match (MemberVerifier { scope, own, peer: node_id(&peer), pulled: None })
                .verify(&authorship)
            {
                Ok(()) => "believed",
                Err(fipple_crdt::Error::AuthorUnknown { .. }) => "unknown",
                Err(fipple_crdt::Error::AuthorNotPermitted { .. }) => "not permitted",
                Err(fipple_crdt::Error::SignatureInvalid { .. }) => "forged",
                Err(other) => panic!("{other}"),
            }
        })
    }

    #[test]
    fn a_member_writes_what_its_role_allows_and_strangers_nothing() {
        let (one, other) = (signer(1), signer(2));
        let own = document_of(one.id);
        assert_eq!(check(&one, Role::Edge, &one.public_key, &own, b"changes"), ["believed"; 2]);
        // A full member has asked already, when the edge was still permitted.
        assert_eq!(
            check(&one, Role::Edge, &one.public_key, "realm", b"changes"),
            ["not permitted", "believed"]
        );
        assert_eq!(check(&one, Role::Full, &one.public_key, "realm", b"changes"), ["believed"; 2]);
        assert_eq!(check(&one, Role::Full, &other.public_key, &own, b"changes"), ["unknown"; 2]);
        assert_eq!(check(&one, Role::Full, &one.public_key, &own, b"others"), ["forged"; 2]);
    }
}
