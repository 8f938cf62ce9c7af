//! What members state about who belongs, signed.

use fipple_protocol::NodeId;
use minicbor::{Decode, Encode};
use ring::digest::{SHA256, digest};
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};

use super::Role;
use crate::encode;
use crate::facts::FACT_TEXT_MAX_BYTES;
use crate::identity::node_id;

/// The longest statement, in bytes: twice the size of an exclusion that keeps the statements of a
/// member that admitted all the others.
pub const STATEMENT_MAX_BYTES: usize = 16 * 1024;

/// An Ed25519 public key.
pub(crate) type PublicKey = [u8; 32];

/// What is signed begins with this, so that no other signature of a key can be taken for one over a
/// statement.
const PURPOSE: &[u8] = b"fipple/1 registry\0";

/// Names a statement: the first 16 bytes of the SHA-256 of its signed form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(transparent)]
pub(crate) struct StatementId(
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    pub(super) [u8; 16],
);

/// One thing that a member states.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Statement {
    /// This node belongs to the cluster. By the full member that lets it in; the first node lets
    /// itself in.
    #[n(0)]
    Admission {
        /// The node's key.
        #[n(0)]
        #[cbor(with = "minicbor::bytes")]
        node: PublicKey,
        /// What it may do.
        #[n(1)]
        role: Role,
        /// The only zone that it may join; none for any.
        #[n(2)]
        zone: Option<String>,
        /// What its operator called it then.
        #[n(3)]
        name: String,
        /// When, in Unix milliseconds by the admitting member's clock. For display only.
        #[n(4)]
        at_ms: u64,
    },
    /// The operator of this member signs with this key. By the member itself.
    #[n(1)]
    AdminKey {
        /// The operator's key.
        #[n(0)]
        #[cbor(with = "minicbor::bytes")]
        key: PublicKey,
        /// The keys that it replaces; none for the first.
        #[n(1)]
        replaces: Option<Replaced>,
    },
    /// This node is excluded for good. Signed by a full member's operator, or by the node itself.
    #[n(2)]
    Exclusion {
        /// The node.
        #[n(0)]
        node: NodeId,
        /// Why.
        #[n(1)]
        reason: Exclusion,
        /// The statements by the node and its operator that stay valid. Anything else they signed
        /// is void, because there is no proof of when it was signed.
        #[n(2)]
        keeps: Vec<StatementId>,
        /// When, in Unix milliseconds.
        #[n(3)]
        at_ms: u64,
    },
    /// The cluster has this certificate authority besides. By an operator's key of a full member;
    /// the first one by the first node.
    #[n(3)]
    Authority {
        /// Its public key.
        #[n(0)]
        #[cbor(with = "minicbor::bytes")]
        key: PublicKey,
        /// 1 for the first; the highest issues certificates.
        #[n(1)]
        number: u32,
        /// When, in Unix milliseconds.
        #[n(2)]
        at_ms: u64,
    },
    /// This statement was known before its author was excluded. By a full member that knew it.
    #[n(4)]
    Confirmation {
        /// The statement.
        #[n(0)]
        of: StatementId,
    },
    /// A statement from a later version. It is kept for other nodes, and has no effect here.
    #[n(1000)]
    Later,
}

/// The earlier keys of a member's operator. Somebody else may have them.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Replaced {
    /// Higher than that of the key before, which has 0 if it was the first.
    #[n(0)]
    pub(super) number: u32,
    /// The statements signed with these keys that stay valid. All others are void.
    #[n(1)]
    pub(super) keeps: Vec<StatementId>,
}

/// Why a node was excluded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Exclusion {
    /// Its keys may be in other hands.
    #[n(0)]
    Revoked,
    /// It is gone for good, and an operator said so.
    #[n(1)]
    Removed,
    /// It left by itself.
    #[n(2)]
    Left,
}

impl Exclusion {
    /// The word for it in REST, on the command line and in the log.
    pub fn word(self) -> &'static str {
        match self {
            Self::Revoked => "revoked",
            Self::Removed => "removed",
            Self::Left => "left",
        }
    }

    /// What became of the node, to go before the name of its cluster.
    pub fn phrase(self) -> &'static str {
        match self {
            Self::Revoked => "was revoked from",
            Self::Removed => "was removed from",
            Self::Left => "has left",
        }
    }
}

/// A received statement whose signature is not checked yet. That is the most expensive step, and
/// most statements are already known or not worth keeping.
pub(super) struct Unverified {
    /// What it is if the signature is right.
    pub(super) claimed: Signed,
    encoded: Vec<u8>,
    signature: Vec<u8>,
}

/// A statement with its author's signature, as it is kept and sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Signed {
    pub(crate) id: StatementId,
    /// Who signed it: a node's key or an operator's.
    pub(crate) author: PublicKey,
    pub(crate) statement: Statement,
    /// All of it, encoded.
    pub(crate) bytes: Vec<u8>,
}

#[derive(Encode, Decode)]
struct Envelope {
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    author: PublicKey,
    #[n(1)]
    #[cbor(with = "minicbor::bytes")]
    statement: Vec<u8>,
    #[n(2)]
    #[cbor(with = "minicbor::bytes")]
    signature: Vec<u8>,
}

impl Signed {
    /// Signs a statement.
    pub(crate) fn new(key: &Ed25519KeyPair, statement: Statement) -> Self {
        let mut author = [0; 32];
        author.copy_from_slice(key.public_key().as_ref());
        let encoded = encode(&statement);
        let signature = key.sign(&[PURPOSE, &encoded].concat()).as_ref().to_vec();
        let bytes = encode(&Envelope { author, statement: encoded, signature });
        Self { id: id_of(&bytes), author, statement, bytes }
    }

    /// Reads what somebody sent, if its author has signed it.
    pub(crate) fn read(bytes: &[u8]) -> Result<Self, &'static str> {
        Unverified::read(bytes)?.verify()
    }

    /// The node that has this author for its key.
    pub(super) fn author_id(&self) -> NodeId {
        node_id(&self.author)
    }

    /// The key that it gives to an operator.
    pub(super) fn admin_key(&self) -> Option<PublicKey> {
        match self.statement {
            Statement::AdminKey { key, .. } => Some(key),
            _ => None,
        }
    }

    /// Whether it lets this node in.
    pub(super) fn admits(&self, node: NodeId) -> bool {
        matches!(&self.statement, Statement::Admission { node: key, .. } if node_id(key) == node)
    }

    /// Whether a node says that it leaves itself.
    pub(super) fn is_farewell(&self) -> bool {
        matches!(self.statement, Statement::Exclusion { node, .. } if node == self.author_id())
    }

    /// The statements that this one keeps valid even if their authors are excluded.
    pub(super) fn vouches_for(&self) -> &[StatementId] {
        match &self.statement {
            Statement::Exclusion { keeps, .. } => keeps,
            Statement::AdminKey { replaces: Some(replaced), .. } => &replaced.keeps,
            Statement::Confirmation { of } => std::slice::from_ref(of),
            _ => &[],
        }
    }
}

impl Unverified {
    /// Reads what somebody sent.
    pub(super) fn read(bytes: &[u8]) -> Result<Self, &'static str> {
        if bytes.len() > STATEMENT_MAX_BYTES {
            return Err("it is too long");
        }
        let envelope: Envelope = minicbor::decode(bytes).map_err(|_| "it is malformed")?;
        let statement = match minicbor::decode(&envelope.statement) {
            Ok(statement) => statement,
            Err(error) if error.is_unknown_variant() => Statement::Later,
            Err(_) => return Err("it is malformed"),
        };
        if !statement.is_sound() {
            return Err("one of its texts is too long or contains control characters");
        }
        // Re-encode it, or each alternative encoding or trailing byte would make a distinct
        // statement.
        let bytes = encode(&envelope);
        let claimed = Signed { id: id_of(&bytes), author: envelope.author, statement, bytes };
        Ok(Self { claimed, encoded: envelope.statement, signature: envelope.signature })
    }

    /// The statement, if its author has signed it.
    pub(super) fn verify(self) -> Result<Signed, &'static str> {
        let message = [PURPOSE, &self.encoded].concat();
        let key = UnparsedPublicKey::new(&ED25519, &self.claimed.author);
        key.verify(&message, &self.signature).map_err(|_| "its signature is invalid")?;
        Ok(self.claimed)
    }
}

impl Statement {
    fn is_sound(&self) -> bool {
        let is_sound =
            |text: &str| text.len() <= FACT_TEXT_MAX_BYTES && !text.contains(char::is_control);
        match self {
            Self::Admission { zone, name, .. } => {
                is_sound(name) && zone.as_deref().is_none_or(is_sound)
            }
            _ => true,
        }
    }
}

fn id_of(bytes: &[u8]) -> StatementId {
    let mut id = [0; 16];
    id.copy_from_slice(&digest(&SHA256, bytes).as_ref()[..16]);
    StatementId(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_its_author_signed_is_read() {
        let key = Ed25519KeyPair::from_seed_unchecked(&[1; 32]).unwrap();
        let signed = Signed::new(&key, Statement::AdminKey { key: [7; 32], replaces: None });
        assert_eq!(Signed::read(&signed.bytes).as_ref(), Ok(&signed));
        for position in 0..signed.bytes.len() {
            let mut forged = signed.bytes.clone();
            forged[position] ^= 1;
            assert!(Signed::read(&forged).is_err(), "byte {position}");
        }
        let spoken = Statement::Admission {
            node: [7; 32],
            role: Role::Full,
            zone: None,
            name: "\x1b[2J".into(),
            at_ms: 0,
        };
        assert!(Signed::read(&Signed::new(&key, spoken).bytes).is_err());
    }
}
