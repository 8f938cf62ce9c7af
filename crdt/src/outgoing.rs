//! Local changes that have yet to be announced, for example to a log. They are stored in the same
//! commit as the documents, so none is lost.

use std::ops::Bound;

use redb::{Durability, ReadableTable};
use serde_json::{Map, Value};

use crate::change::ChangeId;
use crate::limits::{MAX_OUTGOING, MAX_PAGE_ROWS, OUTGOING_DROPPED};
use crate::records::{Records, key};
use crate::transaction::{BEGINNING, Transaction};
use crate::{Error, Store, Write};

/// The key of the number up to which changes have been announced.
const ANNOUNCED: &str = "announced";

/// A write that has changed a document.
#[derive(Clone, Copy, Debug)]
pub struct Edited<'a> {
    /// The write.
    pub write: &'a Write,
    /// Identifies the change on all nodes.
    pub change: ChangeId,
    /// When it was made, in Unix milliseconds; none if this node does not know the time.
    pub time_ms: Option<u64>,
    /// The fields that the document had; none if it did not exist.
    pub before: Option<&'a Map<String, Value>>,
    /// The fields that it has now; none if it was deleted.
    pub after: Option<&'a Map<String, Value>>,
}

/// Chooses which writes of this store are announced, and what is said about them.
pub trait Announcer: Send + Sync {
    /// The entry that [`Store::outgoing`] returns for this write; none if it needs no announcement.
    fn describe(&self, edited: &Edited<'_>) -> Option<Vec<u8>>;

    /// There are new changes to announce. `dropped` old ones were discarded, because more than
    /// [`MAX_OUTGOING`] were waiting.
    fn committed(&self, dropped: u64);
}

/// What a transaction has done to the changes that are to be announced.
#[derive(Clone, Copy, Default)]
pub(crate) struct Announced {
    /// Whether it has added some.
    pub(crate) is_new: bool,
    /// Whether it has removed some.
    pub(crate) is_removed: bool,
    /// How many it has removed that were never announced.
    pub(crate) dropped: u64,
}

impl Store {
    /// From now on keeps what is to be announced. Only writes of this store are: each change is
    /// announced once, by the node that has committed it first.
    pub fn announce(&self, announcer: Box<dyn Announcer>) {
        // A store has one for good.
        let _earlier = self.announcer().set(announcer);
    }

    /// The oldest changes that have not been announced, each with its number. Numbers rise.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn outgoing(&self, limit: usize) -> Result<Vec<(u64, Vec<u8>)>, Error> {
        self.read(|tables| {
            let rows = tables.outgoing.range(&[], Bound::Unbounded)?;
            let rows = rows.take(limit.min(MAX_PAGE_ROWS)).map(|row| {
                let (key, content) = row?;
                Ok((number(&tables.outgoing, &key)?, content))
            });
            rows.collect()
        })
    }

    /// Removes changes up to this number, which have been announced. After a power failure some of
    /// them may come again.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::WritesRefused`], [`Error::DamagedStore`],
    /// [`Error::DamagedRecord`].
    pub fn announced(&self, up_to: u64) -> Result<(), Error> {
        // The next write makes this durable. It runs after every write, so its own sync would
        // double the cost of writing.
        self.commit_with(Durability::None, |transaction| transaction.announced(up_to))
    }
}

impl Transaction<'_> {
    /// Keeps what is to be announced about a write.
    pub(crate) fn announce(&mut self, edited: &Edited<'_>) -> Result<(), Error> {
        let Some(entry) = self.announcer.and_then(|announcer| announcer.describe(edited)) else {
            return Ok(());
        };
        let last = match self.numbers()? {
            Some([first, last]) => {
                if last - first >= MAX_OUTGOING - 1 {
                    let dropped = first + OUTGOING_DROPPED - 1;
                    self.tables.outgoing.remove_until(&dropped.to_be_bytes())?;
                    self.announced.dropped += OUTGOING_DROPPED;
                }
                last
            }
            None => {
                // A store that replaces a damaged one continues its numbering.
                let last = |name| self.tables.store.get_value(&key(&[name]));
                let [announced, beginning]: [Option<u64>; 2] = [last(ANNOUNCED)?, last(BEGINNING)?];
                announced.max(beginning).unwrap_or_default()
            }
        };
        self.announced.is_new = true;
        self.tables.outgoing.put(&(last + 1).to_be_bytes(), &entry)
    }

    fn announced(&mut self, up_to: u64) -> Result<(), Error> {
        let Some([_, last]) = self.numbers()?.filter(|[first, _]| *first <= up_to) else {
            return Ok(());
        };
        if up_to >= last {
            // The next number has to follow from something.
            self.tables.store.put_value(&key(&[ANNOUNCED]), last)?;
        }
        self.announced.is_removed = true;
        self.tables.outgoing.remove_until(&up_to.to_be_bytes())
    }

    /// The first and the last number.
    fn numbers(&self) -> Result<Option<[u64; 2]>, Error> {
        let outgoing = &self.tables.outgoing;
        let Some([first, last]) = outgoing.ends()? else { return Ok(None) };
        Ok(Some([number(outgoing, &first)?, number(outgoing, &last)?]))
    }
}

fn number<T: ReadableTable<&'static [u8], &'static [u8]>>(
    outgoing: &Records<T>,
    key: &[u8],
) -> Result<u64, Error> {
    key.try_into().map(u64::from_be_bytes).map_err(|_| outgoing.damaged(key))
}
