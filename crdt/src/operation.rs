//! What a change does to a document, one thing after the other.

use minicbor::bytes::ByteSlice;
use minicbor::encode::{Error as EncodeError, Write};
use minicbor::{Decode, Encode, Encoder};

use crate::change::ChangeId;
use crate::codec::{append, decode_list};
use crate::limits::{MAX_DEPTH, MAX_MERGES, MAX_OPERATIONS};

/// The format of changes before automerge.
const FIRST_FORMAT: u8 = 1;

/// The format of changes that automerge merges.
pub(crate) const MERGING_FORMAT: u8 = 2;

/// The names of the fields on the way to a value; empty for the document itself.
pub(crate) type Path<'a> = Vec<&'a str>;

/// One thing that a change does.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) enum Operation<'a> {
    /// Sets the value at the path, replacing everything at or below it.
    #[n(0)]
    Put {
        #[b(0)]
        #[cbor(decode_with = "decode_list::<_, _, MAX_DEPTH>")]
        path: Path<'a>,
        #[b(1)]
        json: &'a str,
    },
    /// Removes everything at or below the path.
    #[n(1)]
    Remove {
        #[b(0)]
        #[cbor(decode_with = "decode_list::<_, _, MAX_DEPTH>")]
        path: Path<'a>,
    },
    /// Declares an object. Concurrent declarations refer to the same object.
    #[n(2)]
    Object {
        #[b(0)]
        #[cbor(decode_with = "decode_list::<_, _, MAX_DEPTH>")]
        path: Path<'a>,
    },
    /// There is a list whose elements merge one by one. Each is put below, under a name of its own,
    /// with its position.
    #[n(3)]
    Set {
        #[b(0)]
        #[cbor(decode_with = "decode_list::<_, _, MAX_DEPTH>")]
        path: Path<'a>,
    },
    /// Deletes the document as these changes made it. Any other change keeps it alive.
    #[n(4)]
    Delete {
        #[n(0)]
        #[cbor(decode_with = "decode_list::<_, _, MAX_OPERATIONS>")]
        seen: Vec<ChangeId>,
    },
    /// Changes for automerge to merge, as it encodes them.
    #[n(5)]
    Merge {
        #[n(0)]
        generation: u64,
        #[b(1)]
        #[cbor(decode_with = "decode_list::<_, _, MAX_MERGES>")]
        changes: Vec<&'a ByteSlice>,
    },
    /// This change includes the effect of these changes, and supersedes them.
    #[n(6)]
    Absorb {
        #[n(0)]
        #[cbor(decode_with = "decode_list::<_, _, MAX_OPERATIONS>")]
        seen: Vec<ChangeId>,
    },
}

/// Operations to be signed, encoded already.
#[derive(Clone, Debug, Default)]
pub(crate) struct Operations {
    bytes: Vec<u8>,
    count: usize,
    /// The oldest format of changes that has them.
    format: u8,
}

impl Operations {
    pub(crate) fn push(&mut self, operation: &Operation<'_>) {
        let format = match operation {
            Operation::Merge { .. } | Operation::Absorb { .. } => MERGING_FORMAT,
            _ => FIRST_FORMAT,
        };
        self.format = self.format.max(format);
        append(&mut self.bytes, operation);
        self.count += 1;
    }

    pub(crate) fn len(&self) -> usize {
        self.count
    }

    pub(crate) fn format(&self) -> u8 {
        self.format.max(FIRST_FORMAT)
    }
}

impl<'a> FromIterator<Operation<'a>> for Operations {
    fn from_iter<I: IntoIterator<Item = Operation<'a>>>(all: I) -> Self {
        let mut operations = Self::default();
        all.into_iter().for_each(|operation| operations.push(&operation));
        operations
    }
}

impl<Context> Encode<Context> for Operations {
    fn encode<W: Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut Context,
    ) -> Result<(), EncodeError<W::Error>> {
        encoder.array(self.count as u64)?;
        encoder.writer_mut().write_all(&self.bytes).map_err(EncodeError::write)
    }
}
