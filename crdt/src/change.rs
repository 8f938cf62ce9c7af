//! One write's effect on one document, signed by the node that made it.

use std::fmt;
use std::num::ParseIntError;
use std::str::FromStr;

use fipple_protocol::NodeId;
use minicbor::bytes::ByteVec;
use minicbor::decode::Error as DecodeError;
use minicbor::{Decode, Decoder, Encode};
use xxhash_rust::xxh3::xxh3_128;

use crate::codec::encode;
use crate::limits::{MAX_CHANGE_BYTES, MAX_COUNTER, MAX_NAME_BYTES, MAX_OPERATIONS};
use crate::merging::Merges;
use crate::operation::{MERGING_FORMAT, Operation, Operations, Path};
use crate::records::key;
use crate::{Error, Part};

/// The newest format of changes that this program reads.
const VERSION: u8 = MERGING_FORMAT;

/// Precedes the signed bytes, so that a signature over anything else is never one over a change.
const SIGNATURE_DOMAIN: &[u8] = b"fipple document change\0";

/// Signs what this node writes.
pub trait Signer {
    /// The node that signs.
    fn author(&self) -> NodeId;

    /// Its Ed25519 public key, of which its id is the hash.
    fn public_key(&self) -> [u8; 32];

    /// The Ed25519 signature of this node over `bytes`.
    fn sign(&self, bytes: &[u8]) -> [u8; 64];
}

/// A change's claimed origin, for a [`Verifier`] to check.
#[derive(Clone, Copy, Debug)]
pub struct Authorship<'a> {
    /// The node that is said to have written it.
    pub author: NodeId,
    /// The Ed25519 public key that is said to be the author's. It travels with the change so that a
    /// node can check one whose author it has never met.
    pub author_key: &'a [u8; 32],
    /// The database that was written to.
    pub database: &'a str,
    /// The document that was written.
    pub document: &'a str,
    /// What was signed; it covers all that the change says.
    pub signed_bytes: &'a [u8],
    /// The author's signature over it.
    pub signature: &'a [u8; 64],
}

/// Knows the members, their keys, and what each may write.
pub trait Verifier {
    /// Accepts a change: the key is the author's, the signature is made with it, and the author's
    /// role and scope let it write there.
    ///
    /// # Errors
    /// [`Error::AuthorUnknown`], [`Error::AuthorNotPermitted`] or [`Error::SignatureInvalid`].
    fn verify(&self, authorship: &Authorship<'_>) -> Result<(), Error>;

    /// Whether both this node and the peer keep a database. Both sides give the same answer.
    fn shares(&self, database: &str) -> bool;

    /// The part that the peer keeps of a database that this node keeps in full; none if the peer
    /// keeps it all.
    fn theirs(&self, _database: &str) -> Option<&Part> {
        None
    }

    /// The part that this node keeps of a database that the peer keeps in full; none if this node
    /// keeps it all.
    fn ours(&self, _database: &str) -> Option<&Part> {
        None
    }

    /// Whether a node is trusted not to send changes that harm automerge. Those of others are tried
    /// more thoroughly, which takes longer.
    fn trusts(&self, _author: NodeId) -> bool {
        false
    }

    /// Whether to trust the peer's claim that every member has seen a deletion, so that it can be
    /// forgotten here too.
    fn believes(&self) -> bool {
        true
    }
}

/// Identifies a change by the beginning of its signature, which nobody else can make and which
/// differs with every bit signed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(transparent)]
pub struct ChangeId(
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    [u8; 16],
);

impl ChangeId {
    /// Marks the change that absorbs it as an erasure. To older releases it is an unknown change.
    pub(crate) const ERASURE: Self = Self([0; 16]);

    /// The same for the marker of a deletion.
    pub(crate) const DELETION: Self = Self([0xff; 16]);

    /// The bytes of the id.
    pub const fn as_bytes(&self) -> &[u8; 16] {
        &self.0
    }
}

impl fmt::Debug for ChangeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for ChangeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

impl FromStr for ChangeId {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        u128::from_str_radix(text, 16).map(|number| Self(number.to_be_bytes()))
    }
}

/// A change as its author signed it. Relays and stores keep it byte for byte, so that a receiver
/// can verify the author and need not trust the forwarder.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SignedChange {
    #[n(0)]
    version: u8,
    #[n(1)]
    author: NodeId,
    #[n(2)]
    #[cbor(with = "minicbor::bytes")]
    author_key: [u8; 32],
    #[n(3)]
    body: ByteVec,
    #[n(4)]
    #[cbor(with = "minicbor::bytes")]
    signature: [u8; 64],
}

/// What a change says, to be signed.
#[derive(Debug, Encode)]
pub(crate) struct Body<'a> {
    #[n(0)]
    pub(crate) database: &'a str,
    #[n(1)]
    pub(crate) document: &'a str,
    #[n(2)]
    pub(crate) counter: u64,
    #[n(3)]
    pub(crate) time_ms: Option<u64>,
    #[n(4)]
    pub(crate) operations: Operations,
}

/// A validated change. Its operations are decoded from the signed bytes on each use: a document has
/// few changes, and copying all their fields would cost more.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Change {
    pub(crate) signed: SignedChange,
    /// Higher than that of every change to the database that its author knew.
    pub(crate) counter: u64,
    /// When it was made, in Unix milliseconds; none if its author did not know the time.
    pub(crate) time_ms: Option<u64>,
    /// What automerge is to merge; none if it was written before automerge.
    pub(crate) merges: Option<Merges>,
    /// Where in the body its operations begin.
    operations_at: usize,
}

impl SignedChange {
    /// The node that wrote it.
    pub const fn author(&self) -> NodeId {
        self.author
    }

    /// The change's unique id.
    pub fn id(&self) -> ChangeId {
        let mut id = [0; 16];
        id.copy_from_slice(&self.signature[..16]);
        ChangeId(id)
    }

    /// The database that it changes; none if it cannot be read.
    pub fn database(&self) -> Option<&str> {
        self.place().map(|(database, _)| database)
    }

    /// The database and the document that it changes; none if they are unreadable or invalid.
    pub fn place(&self) -> Option<(&str, &str)> {
        let mut decoder = Decoder::new(&self.body);
        decoder.array().ok()?;
        let (database, document) = (decoder.str().ok()?, decoder.str().ok()?);
        (is_name(database) && is_name(document)).then_some((database, document))
    }

    /// About how many bytes it takes in a message or a record.
    pub(crate) fn size_bytes(&self) -> usize {
        self.body.len() + 128
    }

    fn signed_bytes(&self) -> Vec<u8> {
        [SIGNATURE_DOMAIN, &[self.version], &self.body].concat()
    }

    /// Parses the change, within limits. [`Change::verified`] checks the signature.
    pub(crate) fn read(self) -> Result<Change, Error> {
        if self.version > VERSION {
            return Err(self.invalid(format!("format {} is newer than {VERSION}", self.version)));
        }
        if self.body.len() > MAX_CHANGE_BYTES {
            return Err(self.invalid("it is larger than a change may be"));
        }
        let (counter, time_ms, operations_at) = self.head().map_err(|error| self.invalid(error))?;
        let mut change = Change { signed: self, counter, time_ms, merges: None, operations_at };
        change.merges =
            Merges::of(change.operations()).map_err(|reason| change.signed.invalid(reason))?;
        Ok(change)
    }

    /// Its counter, its time, and where its operations begin, if all that it says can be read.
    fn head(&self) -> Result<(u64, Option<u64>, usize), DecodeError> {
        let mut decoder = Decoder::new(&self.body);
        if decoder.array()? != Some(5) {
            return Err(DecodeError::message("it does not have the parts of a change"));
        }
        if !is_name(decoder.str()?) || !is_name(decoder.str()?) {
            return Err(DecodeError::message("a name is out of bounds"));
        }
        let (counter, time_ms) = (decoder.u64()?, decoder.decode()?);
        if counter > MAX_COUNTER {
            return Err(DecodeError::message("its counter is out of bounds"));
        }
        let operations_at = decoder.position();
        let count = decoder.array()?.unwrap_or_default();
        if !(1..=MAX_OPERATIONS as u64).contains(&count) {
            return Err(DecodeError::message("it does nothing, or too much"));
        }
        (0..count).try_for_each(|_| decoder.decode::<Operation<'_>>().map(drop))?;
        Ok((counter, time_ms, operations_at))
    }

    pub(crate) fn invalid(&self, reason: impl ToString) -> Error {
        Error::InvalidChange { author: self.author, reason: reason.to_string() }
    }
}

impl Change {
    /// Signs what `signer` has done.
    pub(crate) fn sign(signer: &dyn Signer, body: &Body<'_>) -> SignedChange {
        let mut signed = SignedChange {
            version: body.operations.format(),
            author: signer.author(),
            author_key: signer.public_key(),
            body: encode(body).into(),
            signature: [0; 64],
        };
        signed.signature = signer.sign(&signed.signed_bytes());
        signed
    }

    /// Returns it if its author signed it, and may write there.
    pub(crate) fn verified(self, verifier: &dyn Verifier) -> Result<Self, Error> {
        let (database, document) = self.signed.place().unwrap_or_default();
        verifier.verify(&Authorship {
            author: self.signed.author,
            author_key: &self.signed.author_key,
            database,
            document,
            signed_bytes: &self.signed.signed_bytes(),
            signature: &self.signed.signature,
        })?;
        Ok(self)
    }

    /// What it does, in its order.
    pub(crate) fn operations(&self) -> impl Iterator<Item = Operation<'_>> {
        let mut decoder = Decoder::new(&self.signed.body[self.operations_at..]);
        let count = decoder.array().ok().flatten().unwrap_or_default();
        // All could be read when the change was.
        (0..count).map_while(move |_| decoder.decode().ok())
    }

    pub(crate) fn id(&self) -> ChangeId {
        self.signed.id()
    }

    /// Identifies its document in memory.
    pub(crate) fn document_id(&self) -> u128 {
        let (database, document) = self.signed.place().unwrap_or_default();
        document_id(database, document)
    }

    /// The order of changes: the later one wins. A change is later than those its author knew; all
    /// nodes order concurrent changes the same way.
    pub(crate) fn rank(&self) -> (u64, NodeId, ChangeId) {
        (self.counter, self.signed.author, self.id())
    }

    /// The paths it wrote, each with whether it wrote a whole value.
    pub(crate) fn written(&self) -> impl Iterator<Item = (Path<'_>, bool)> {
        self.operations().filter_map(|operation| match operation {
            Operation::Put { path, .. } => Some((path, true)),
            Operation::Object { path } | Operation::Set { path } => Some((path, false)),
            _ => None,
        })
    }

    /// Where it removed something.
    pub(crate) fn removed(&self) -> impl Iterator<Item = Path<'_>> {
        self.operations().filter_map(|operation| match operation {
            Operation::Remove { path } => Some(path),
            _ => None,
        })
    }

    /// The changes that a delete has seen; none of another change.
    pub(crate) fn deletes(&self) -> Option<Vec<ChangeId>> {
        if self.merges.is_some() {
            return None;
        }
        let mut operations = self.operations();
        match (operations.next(), operations.next()) {
            (Some(Operation::Delete { seen }), None) => Some(seen),
            _ => None,
        }
    }
}

/// Identifies a document in memory.
pub(crate) fn document_id(database: &str, document: &str) -> u128 {
    xxh3_128(&key(&[database, document]))
}

/// Whether `name` can name a database or document. Keys in the store separate names by NUL.
pub(crate) fn is_name(name: &str) -> bool {
    !name.is_empty() && name.len() <= MAX_NAME_BYTES && !name.contains(char::is_control)
}

/// Truncates a name for an error message, and replaces characters that could break a log line or
/// control a terminal.
pub(crate) fn shorten(name: &str) -> String {
    let visible = |c: char| if c.is_control() { char::REPLACEMENT_CHARACTER } else { c };
    name.chars().take(MAX_NAME_BYTES).map(visible).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::limits::MAX_DEPTH;
    use crate::testing::{FORBIDDEN_DATABASE, Member, Members, fields, store};
    use crate::{Edit, SyncMessage};

    fn change() -> SignedChange {
        Member::new(1).write(&store(), "device", Edit::Create(fields(json!({"name": "desk"}))))
    }

    fn body(database: &str) -> Body<'_> {
        let operations = Operations::from_iter([Operation::Object { path: Path::new() }]);
        Body { database, document: "d", counter: 1, time_ms: Some(7), operations }
    }

    #[test]
    fn a_change_is_the_same_after_travelling() {
        let change = change();
        let message = SyncMessage::push(vec![change.clone()]);
        assert_eq!(SyncMessage::from_bytes(&message.to_bytes()).unwrap(), message);
        change.read().unwrap().verified(&Members::new(1)).unwrap();
    }

    #[test]
    fn the_signature_covers_every_field() {
        let members = Members::new(2);
        let forgeries: [fn(&mut SignedChange); 4] = [
            |change| change.version = 0,
            |change| change.author = Member::new(2).author(),
            |change| change.author_key = Member::new(2).public_key(),
            |change| change.body = encode(body("account/other")).into(),
        ];
        for forge in forgeries {
            let mut change = change();
            forge(&mut change);
            let refused = change.read().unwrap().verified(&members);
            assert!(matches!(refused, Err(Error::SignatureInvalid { .. })));
        }
        for bit in 0..8 * 64 {
            let mut change = change();
            change.signature[bit / 8] ^= 1 << (bit % 8);
            let refused = change.read().unwrap().verified(&members);
            assert!(matches!(refused, Err(Error::SignatureInvalid { .. })), "bit {bit}");
        }
    }

    #[test]
    fn nobody_writes_where_they_may_not() {
        let members = Members::new(2);
        let signed =
            |member, database| Change::sign(&Member::new(member), &body(database)).read().unwrap();
        let stranger = signed(3, "account/acme");
        assert!(matches!(stranger.verified(&members), Err(Error::AuthorUnknown { .. })));
        let elsewhere = signed(1, FORBIDDEN_DATABASE);
        assert!(matches!(elsewhere.verified(&members), Err(Error::AuthorNotPermitted { .. })));
    }

    #[test]
    fn what_is_out_of_bounds_is_refused_though_well_signed() {
        let deep = Operation::Remove { path: vec!["a"; MAX_DEPTH + 1] };
        for body in [
            body(""),
            Body { document: "a\n\x1bb", ..body("a") },
            Body { counter: MAX_COUNTER + 1, ..body("a") },
            Body { operations: Operations::default(), ..body("a") },
            Body { operations: Operations::from_iter([deep]), ..body("a") },
        ] {
            let refused = Change::sign(&Member::new(1), &body).read().unwrap_err();
            assert!(matches!(refused, Error::InvalidChange { .. }));
            assert!(!refused.to_string().contains(char::is_control), "{refused:?}");
        }
        let newer = SignedChange { version: VERSION + 1, ..change() };
        assert!(newer.read().unwrap_err().to_string().contains("newer"));
    }

    #[test]
    fn the_signed_bytes_are_those_of_the_first_release() {
        let change = SignedChange {
            version: 1,
            author: NodeId::from_bytes([7; 16]),
            author_key: [8; 32],
            body: encode(body("account/acme")).into(),
            signature: [0; 64],
        };
        let expected =
            b"fipple document change\0\x01\x85\x6caccount/acme\x61d\x01\x07\x81\x82\x02\x81\x80";
        assert_eq!(change.signed_bytes(), expected);
    }
}
