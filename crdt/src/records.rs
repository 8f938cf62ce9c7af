//! Tables of records, each with a checksum that is verified whenever it is read.
//!
//! redb's own checksums are verified only when a file is repaired: a bit that the disk flips comes
//! back silently.

use std::ops::Bound;

use minicbor::{Decode, Encode};
use redb::{
    ReadOnlyTable, ReadTransaction, ReadableTable, Table, TableDefinition, WriteTransaction,
};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128};

use crate::Error;
use crate::change::{Change, ChangeId};
use crate::codec::{append, decode_digest, encode_digest};
use crate::contained::Contained;

/// The name of a table of byte strings. A key is made of parts that are separated by NUL, which no
/// name contains; so the keys that begin with the same parts lie together.
type TableName = &'static str;

/// A table open for reading, as the last commit left it.
pub(crate) type ReadTable = ReadOnlyTable<&'static [u8], &'static [u8]>;
/// A table open within a write transaction.
pub(crate) type WriteTable<'transaction> = Table<'transaction, &'static [u8], &'static [u8]>;

/// What the store knows of a database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DatabaseState {
    /// The number of the latest change of any of its documents. Local to this store.
    #[n(0)]
    pub(crate) sequence: u64,
    /// The exclusive or of all its documents' digests, so that it can follow each change of one.
    #[n(1)]
    #[cbor(encode_with = "encode_digest", decode_with = "decode_digest")]
    pub(crate) digest: u128,
    /// The highest counter of any change that was ever here.
    #[n(2)]
    pub(crate) counter: u64,
    /// The sequence up to which changes that every member has were pruned.
    #[n(3)]
    pub(crate) forgotten: u64,
}

/// What the store knows of a document besides its fields.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DocumentState {
    /// A hash of its name and the changes that count; 0 if there are none.
    #[n(0)]
    #[cbor(encode_with = "encode_digest", decode_with = "decode_digest")]
    pub(crate) digest: u128,
    /// The number of its latest change in the feed of its database.
    #[n(1)]
    pub(crate) sequence: u64,
    #[n(2)]
    pub(crate) live: bool,
    /// How many changes have been overwritten, and so the place of the next.
    #[n(3)]
    pub(crate) history: u64,
    /// The sequence at which every member had all of a long history; none if the history is short.
    /// If the document has not changed since, it can start a new generation.
    #[n(4)]
    pub(crate) settled: Option<u64>,
}

impl DocumentState {
    pub(crate) fn is_settled(&self) -> bool {
        self.settled == Some(self.sequence)
    }
}

/// Changes that are gone though other members may still have them.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(crate) struct Forgotten {
    /// When, in Unix milliseconds; 0 if that has still to be looked up.
    #[n(0)]
    pub(crate) at_ms: u64,
    #[n(1)]
    pub(crate) changes: Vec<ChangeId>,
    /// Members that were in step with this number of the database have forgotten them too.
    #[n(2)]
    #[cbor(default)]
    pub(crate) sequence: u64,
}

/// The key made of these parts, each followed by NUL.
pub(crate) fn key(parts: &[&str]) -> Vec<u8> {
    let mut key = Vec::with_capacity(parts.iter().map(|part| part.len() + 1).sum());
    for part in parts {
        key.extend_from_slice(part.as_bytes());
        key.push(0);
    }
    key
}

/// The key of a numbered or hashed record below `prefix`.
pub(crate) fn key_below(prefix: &[u8], last: &[u8]) -> Vec<u8> {
    [prefix, last].concat()
}

/// A hash of a document's name and the changes that count; 0 if there are none.
pub(crate) fn digest(key: &[u8], changes: &[Change]) -> u128 {
    if changes.is_empty() {
        return 0;
    }
    let mut bytes = key.to_vec();
    changes.iter().for_each(|change| bytes.extend_from_slice(change.id().as_bytes()));
    xxh3_128(&bytes)
}

/// The bucket of its database's digest tree that a document is in.
pub(crate) fn bucket(document: &str) -> u8 {
    xxh3_64(document.as_bytes()) as u8
}

/// The key of a document below its bucket.
pub(crate) fn bucket_key(database: &str, document: &str) -> Vec<u8> {
    [&key(&[database]), [bucket(document)].as_slice(), &key(&[document])].concat()
}

/// The names of the database and the document in a [`bucket_key`].
pub(crate) fn names_in(bucket_key: &[u8]) -> Option<(&str, &str)> {
    let (database, rest) = bucket_key.split_at(bucket_key.iter().position(|byte| *byte == 0)?);
    // Behind NUL and the bucket.
    let document = rest.get(2..)?.strip_suffix(&[0])?;
    Some((str::from_utf8(database).ok()?, str::from_utf8(document).ok()?))
}

/// The names in the key of a document.
pub(crate) fn split(key: &[u8]) -> Option<(&str, &str)> {
    str::from_utf8(key).ok()?.strip_suffix('\0')?.split_once('\0')
}

/// The first key after all that begin with `prefix`; none if there is no such.
fn end_of(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|byte| *byte < u8::MAX)?;
    let mut end = prefix[..=last].to_vec();
    end[last] += 1;
    Some(end)
}

/// The place of a record's checksum, before its content.
const NO_SUM: [u8; 8] = [0; 8];

/// One open table.
pub(crate) struct Records<T> {
    name: TableName,
    table: Contained<T>,
    /// The record that was written last. The next is put together in its memory.
    written: Vec<u8>,
}

/// A record's key and content.
pub(crate) type Row = (Vec<u8>, Vec<u8>);

impl Records<ReadTable> {
    pub(crate) fn read(transaction: &ReadTransaction, name: TableName) -> Result<Self, Error> {
        Ok(Self {
            name,
            table: Contained::new(transaction.open_table(TableDefinition::new(name))?),
            written: Vec::new(),
        })
    }
}

impl<'transaction> Records<WriteTable<'transaction>> {
    pub(crate) fn write(
        transaction: &'transaction WriteTransaction,
        name: TableName,
    ) -> Result<Self, Error> {
        Ok(Self {
            name,
            table: Contained::new(transaction.open_table(TableDefinition::new(name))?),
            written: Vec::new(),
        })
    }

    pub(crate) fn put(&mut self, key: &[u8], content: &[u8]) -> Result<(), Error> {
        self.insert(key, |record| record.extend_from_slice(content))
    }

    pub(crate) fn put_value(&mut self, key: &[u8], value: impl Encode<()>) -> Result<(), Error> {
        self.insert(key, |record| append(record, value))
    }

    fn insert(
        &mut self,
        key: &[u8],
        write_content: impl FnOnce(&mut Vec<u8>),
    ) -> Result<(), Error> {
        self.written.clear();
        self.written.extend_from_slice(&NO_SUM);
        write_content(&mut self.written);
        let (sum, content) = self.written.split_at_mut(NO_SUM.len());
        sum.copy_from_slice(&checksum(key, content).to_be_bytes());
        self.table.insert(key, self.written.as_slice())?;
        Ok(())
    }

    #[cfg(test)]
    pub(crate) fn flip_bit(&mut self, key: &[u8]) {
        let mut record = self.table.get(key).unwrap().unwrap().value().to_vec();
        *record.last_mut().unwrap() ^= 1;
        self.table.insert(key, record.as_slice()).unwrap();
    }

    pub(crate) fn remove(&mut self, key: &[u8]) -> Result<(), Error> {
        self.table.remove(key)?;
        Ok(())
    }

    /// Removes all records up to this key.
    pub(crate) fn remove_until(&mut self, last: &[u8]) -> Result<(), Error> {
        self.table.retain_in::<&[u8], _>(..=last, |_, _| false)?;
        Ok(())
    }
}

impl<T: ReadableTable<&'static [u8], &'static [u8]>> Records<T> {
    pub(crate) fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        let Some(record) = self.table.get(key)? else { return Ok(None) };
        self.verified(key, record.value()).map(|content| Some(content.to_vec()))
    }

    pub(crate) fn get_value<V: for<'b> Decode<'b, ()>>(
        &self,
        key: &[u8],
    ) -> Result<Option<V>, Error> {
        let Some(record) = self.table.get(key)? else { return Ok(None) };
        self.decode(key, self.verified(key, record.value())?).map(Some)
    }

    /// The first and the last key; none if there are no records.
    pub(crate) fn ends(&self) -> Result<Option<[Vec<u8>; 2]>, Error> {
        let ends = self.table.first()?.zip(self.table.last()?);
        Ok(ends.map(|((first, _), (last, _))| [first, last].map(|key| key.value().to_vec())))
    }

    /// The records whose keys begin with `prefix`, from `from` on, in the order of their keys.
    pub(crate) fn range(
        &self,
        prefix: &[u8],
        from: Bound<&[u8]>,
    ) -> Result<impl Iterator<Item = Result<Row, Error>>, Error> {
        let end = end_of(prefix);
        let until = end.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
        let rows = self.table.range::<&[u8]>((from, until))?;
        Ok(rows.map(|row| {
            let (key, record) = row?;
            let content = self.verified(key.value(), record.value())?;
            Ok((key.value().to_vec(), content.to_vec()))
        }))
    }

    /// The keys of the records whose checksum is wrong.
    pub(crate) fn damaged_keys(&self) -> Result<Vec<Vec<u8>>, Error> {
        let mut damaged = Vec::new();
        for row in self.table.range::<&[u8]>(..)? {
            let (key, record) = row?;
            if self.verified(key.value(), record.value()).is_err() {
                damaged.push(key.value().to_vec());
            }
        }
        Ok(damaged)
    }

    pub(crate) fn decode<V: for<'b> Decode<'b, ()>>(
        &self,
        key: &[u8],
        content: &[u8],
    ) -> Result<V, Error> {
        minicbor::decode(content).map_err(|_| self.damaged(key))
    }

    pub(crate) fn damaged(&self, key: &[u8]) -> Error {
        Error::DamagedRecord { table: self.name, key: String::from_utf8_lossy(key).into_owned() }
    }

    /// The content of a record, if it is what was written.
    fn verified<'r>(&self, key: &[u8], record: &'r [u8]) -> Result<&'r [u8], Error> {
        match record.split_first_chunk() {
            Some((sum, content)) if u64::from_be_bytes(*sum) == checksum(key, content) => {
                Ok(content)
            }
            _ => Err(self.damaged(key)),
        }
    }
}

/// The key is part of the sum: a record found under another key is as wrong as a changed one.
fn checksum(key: &[u8], content: &[u8]) -> u64 {
    xxh3_64_with_seed(content, xxh3_64(key))
}

/// Names the tables in one place, and opens them all.
macro_rules! tables {
    ($($(#[$documentation:meta])* $table:ident,)*) => {
        /// All tables.
        pub(crate) struct Tables<T> {
            $($(#[$documentation])* pub(crate) $table: Records<T>,)*
        }

        impl Tables<ReadTable> {
            pub(crate) fn read(transaction: &ReadTransaction) -> Result<Self, Error> {
                // The trial read before a write has to reach every table, even after an error.
                $(let $table = Records::read(transaction, stringify!($table));)*
                Ok(Self { $($table: $table?,)* })
            }
        }

        impl<'transaction> Tables<WriteTable<'transaction>> {
            pub(crate) fn write(transaction: &'transaction WriteTransaction) -> Result<Self,
            Error> {
                Ok(Self { $($table: Records::write(transaction, stringify!($table))?,)* })
            }
        }
    };
}

tables! {
    /// The store itself: "format", and "beginning", the counter from which databases begin.
    store,
    /// By database: [`DatabaseState`].
    databases,
    /// By database and bucket: the exclusive or of its documents' digests, shortened to 64 bits.
    buckets,
    /// By database, bucket and document: [`DocumentState`].
    states,
    /// By database, bucket and document: the signed changes that count, the last one last. All else
    /// about documents follows from them. They are fetched by bucket, and then lie together.
    changes,
    /// By database and document, live documents only: the revision and the JSON that reads return.
    documents,
    /// By database and sequence: the document that was changed then, unless it has changed again
    /// since.
    feed,
    /// By database, document and place: the latest changes that others have overwritten.
    history,
    /// By database, index, value and document: nothing.
    index,
    /// By index, database if the value is unique there only, value, database and document: when it
    /// was written.
    claims,
    /// By the beginning of the same: nothing, if more than one document has the value.
    conflicts,
    /// By database and document: nothing, if people have written different values to a field at the
    /// same time.
    contested,
    /// By database and document: what is left of its deletions, if an edit has undone them.
    undeleted,
    /// By database and document: [`Forgotten`].
    forgotten,
    /// By number: what is still to be announced about a write of this store.
    outgoing,
}
