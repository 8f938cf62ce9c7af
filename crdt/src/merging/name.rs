//! Gives each change an automerge actor of its own.
//!
//! automerge numbers the changes of an actor, and is stuck for good if two different ones have the
//! same number. That happens when a disk is restored to an earlier state, or in an attack. So the
//! actor is derived from the change's own bytes, and each actor makes one change.

use std::panic::catch_unwind;

use automerge::{Change, ChangeHash};
use ring::digest::{SHA256, digest};

use super::bytes::Bytes;
use super::columns::{is_proportionate, lengthen};

/// The length of a change's hash, in bytes.
pub(super) const HASH_BYTES: usize = 32;

/// The length of an actor's ID, in bytes.
pub(super) const ACTOR_BYTES: usize = 16;

/// A placeholder until the actor is known.
pub(super) const NO_ACTOR: [u8; ACTOR_BYTES] = [0; ACTOR_BYTES];

/// Where a chunk has the first bytes of its hash, and where its kind, which the hash covers too.
const CHECKSUM_AT: usize = 4;
pub(super) const KIND_AT: usize = 8;

/// The kind of a chunk that holds a change as it is. The other kind is compressed, and could take
/// any amount of memory.
const PLAIN_CHANGE: u8 = 1;

/// Replaces [`NO_ACTOR`] in a change by its actor.
pub(super) fn name(change: &Change) -> Option<Change> {
    let bytes = lengthen(change.raw_bytes().to_vec())?;
    Change::from_bytes(name_bytes(bytes)?).ok()
}

/// Sets the actor and the checksum of a change.
pub(crate) fn name_bytes(mut bytes: Vec<u8>) -> Option<Vec<u8>> {
    let place = actor_place(&bytes)?;
    let actor = actor_of(&bytes, place);
    bytes[place..place + ACTOR_BYTES].copy_from_slice(&actor);
    let hash = hash(&bytes);
    bytes[CHECKSUM_AT..KIND_AT].copy_from_slice(&hash[..KIND_AT - CHECKSUM_AT]);
    Some(bytes)
}

/// A change as automerge encodes it, of which only that was read which is needed most.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Encoded {
    pub(crate) bytes: Vec<u8>,
    pub(crate) hash: ChangeHash,
    /// The changes that it builds on.
    pub(crate) deps: Vec<ChangeHash>,
}

impl Encoded {
    /// None if it is malformed at first sight.
    pub(super) fn read(bytes: &[u8]) -> Option<Self> {
        // A fuzzer finds no hash.
        #[cfg(fuzzing)]
        let bytes = &name_bytes(bytes.to_vec())?;
        let mut rest = Bytes(bytes.get(KIND_AT + 1..)?);
        let (_size, count) = (rest.number()?, rest.number()?);
        let deps = rest.take(count.checked_mul(HASH_BYTES as u64)?)?.as_chunks().0;
        let deps = deps.iter().copied().map(ChangeHash).collect();
        let hash = hash(bytes).try_into().ok().map(ChangeHash)?;
        (bytes[KIND_AT] == PLAIN_CHANGE).then(|| Self { bytes: bytes.to_vec(), hash, deps })
    }

    /// None if it is malformed, does not have the actor that follows from it, or would take
    /// automerge longer than its size suggests.
    pub(super) fn parse(&self) -> Option<Change> {
        let place = actor_place(&self.bytes)?;
        let is_named = self.bytes[place..place + ACTOR_BYTES] == actor_of(&self.bytes, place);
        if !is_named || !is_proportionate(&self.bytes) {
            return None;
        }
        let change = catch_unwind(|| Change::from_bytes(self.bytes.clone()).ok()).ok().flatten();
        change.filter(|change| change.seq() == 1)
    }
}

/// Where the actor's ID is: after the header and the hashes of the changes that it builds on.
fn actor_place(bytes: &[u8]) -> Option<usize> {
    let mut rest = Bytes(bytes.get(KIND_AT + 1..)?);
    let (_size, bases) = (rest.number()?, rest.number()?);
    rest.take(bases.checked_mul(HASH_BYTES as u64)?)?;
    let length = rest.number()?;
    let is_there = length == ACTOR_BYTES as u64 && rest.0.len() >= ACTOR_BYTES;
    is_there.then(|| bytes.len() - rest.0.len())
}

fn actor_of(bytes: &[u8], place: usize) -> [u8; ACTOR_BYTES] {
    let mut blank = bytes.to_vec();
    blank[place..place + ACTOR_BYTES].copy_from_slice(&NO_ACTOR);
    let mut actor = NO_ACTOR;
    actor.copy_from_slice(&hash(&blank)[..ACTOR_BYTES]);
    actor
}

/// automerge's hash of a change.
fn hash(bytes: &[u8]) -> Vec<u8> {
    digest(&SHA256, &bytes[KIND_AT..]).as_ref().to_vec()
}
