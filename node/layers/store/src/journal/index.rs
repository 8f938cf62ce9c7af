//! Finds the entries of a day: a redb file beside the lines.
//!
//! It follows from the lines and can be deleted at any time. Most commits do not wait for the disk,
//! so after a crash the index lags behind the lines, and goes on from where it was.

use std::io;
use std::ops::Bound;

use fipple_cluster::net::BoxStorage;
use fipple_crdt::Backend;
use redb::{
    AccessGuard, Builder, Database, Durability, ReadOnlyDatabase, ReadTransaction,
    ReadableDatabase, ReadableTable, TableDefinition,
};
use xxhash_rust::xxh3::xxh3_64;

use super::head::{Head, Identity};
use super::terms::Word;

/// Memory for cached pages of each open index. A router has little to spare.
const CACHE_BYTES: usize = if cfg!(target_pointer_width = "64") { 1024 } else { 128 } * 1024;

/// How many entries are added before the index waits for the disk. A crash costs the time to add so
/// many again, about 0.2 s.
const UNSYNCED_MAX: usize = 1_000;

/// How many rows are verified at once: about as many bytes as a part of the lines.
const VERIFIED_ROWS: usize = 5_000;

/// Each other type of key or value would add its own copy of redb's code to the program.
type Table = TableDefinition<'static, &'static [u8], &'static [u8]>;

/// Where the latest line of each entry starts, and its mark: eight bytes each.
const ENTRIES: Table = TableDefinition::new("entries");

/// The words by which entries are found: see [`row`]. The value is the key's [`checksum`], or empty
/// if 0.3.1 or an earlier release wrote it.
const TERMS: Table = TableDefinition::new("terms");

/// How much of the lines the index covers, in bytes. It has one row, with an empty key.
const DONE: Table = TableDefinition::new("done");

const EMPTY: &[u8] = &[];

/// A place in a list: when something happened, or which number it has, and where its line starts.
pub(super) type Spot = (u64, u64);

/// Whose entries a row is about.
pub(super) type Scope = [u8; 8];

/// The scope with the entries of all accounts.
pub(super) const EVERYBODY: Scope = [0; 8];

/// The scope of an account.
pub(super) fn scope_of(account: &str) -> Scope {
    let [a, b, c, d, e, f, g, h, ..] = md5::compute(account).0;
    [a, b, c, d, e, f, g, h]
}

/// A line that is to be added.
pub(super) struct Row {
    pub(super) place: u64,
    pub(super) head: Head,
    /// The words by which it is found, each with its place in lists.
    pub(super) words: Vec<(Word, u64)>,
}

/// The key of a row: scope, term, order and place.
fn row(scope: Scope, term: &str, (order, place): Spot) -> Vec<u8> {
    let mut key = Vec::with_capacity(scope.len() + term.len() + 1 + 7 + 5);
    key.extend(scope);
    key.extend(term.bytes().filter(|byte| *byte != 0));
    key.push(0);
    // Microseconds since 1970 fit into seven bytes until the year 4253, and no file has a terabyte.
    key.extend(&order.min((1 << 56) - 1).to_be_bytes()[1..]);
    key.extend(&place.to_be_bytes()[3..]);
    key
}

/// redb verifies its own checksums only after a crash.
fn checksum(key: &[u8]) -> [u8; 2] {
    (xxh3_64(key) as u16).to_be_bytes()
}

type Bytes<'a> = AccessGuard<'a, &'static [u8]>;

/// The key of a row of [`TERMS`], unless it is damaged.
fn verified<'a>(row: redb::Result<(Bytes<'a>, Bytes<'a>)>) -> io::Result<Bytes<'a>> {
    let (key, sum) = row.map_err(failed)?;
    if sum.value().is_empty() || sum.value() == checksum(key.value()) {
        return Ok(key);
    }
    Err(io::Error::new(io::ErrorKind::InvalidData, "a row does not match its checksum"))
}

fn number(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |sum, byte| (sum << 8) | u64::from(*byte))
}

/// Reads a value of [`ENTRIES`].
fn place_and_mark(value: &[u8]) -> (u64, u64) {
    let (place, mark) = value.split_at(value.len() / 2);
    (number(place), number(mark))
}

fn spot_of(row: &[u8]) -> Spot {
    let end = row.len().saturating_sub(5);
    let start = end.saturating_sub(7);
    (number(&row[start..end]), number(&row[end..]))
}

/// An error of redb. One that says that the file is damaged has the kind `InvalidData`.
pub(super) fn failed(error: impl Into<redb::Error>) -> io::Error {
    match error.into() {
        redb::Error::Io(error) => error,
        error => io::Error::new(io::ErrorKind::InvalidData, error),
    }
}

/// An open file. Opening one for writing and closing it takes six syncs, and a search may look into
/// a hundred.
enum File {
    ReadOnly(ReadOnlyDatabase),
    Writable(Database),
}

/// The index of one day.
pub(super) struct DayIndex {
    file: File,
    done: u64,
    unsynced: usize,
}

impl DayIndex {
    /// Fails if the file is new, or was not closed. [`DayIndex::open`] mends both.
    pub(super) fn open_to_read(file: BoxStorage) -> io::Result<Self> {
        let database =
            Builder::new().set_cache_size(CACHE_BYTES).open_read_only_with_backend(Backend(file));
        let mut index =
            Self { file: File::ReadOnly(database.map_err(failed)?), done: 0, unsynced: 0 };
        let done = index.read()?.open_table(DONE).map_err(failed)?;
        index.done = done.get(EMPTY).map_err(failed)?.map_or(0, |done| number(done.value()));
        Ok(index)
    }

    pub(super) fn open(file: BoxStorage) -> io::Result<Self> {
        let database =
            Builder::new().set_cache_size(CACHE_BYTES).create_with_backend(Backend(file));
        let database = database.map_err(failed)?;
        let transaction = database.begin_write().map_err(failed)?;
        let done = {
            transaction.open_table(ENTRIES).map_err(failed)?;
            transaction.open_table(TERMS).map_err(failed)?;
            let table = transaction.open_table(DONE).map_err(failed)?;
            table.get(EMPTY).map_err(failed)?.map_or(0, |done| number(done.value()))
        };
        transaction.commit().map_err(failed)?;
        Ok(Self { file: File::Writable(database), done, unsynced: 0 })
    }

    pub(super) fn is_writable(&self) -> bool {
        matches!(self.file, File::Writable(_))
    }

    fn read(&self) -> io::Result<ReadTransaction> {
        match &self.file {
            File::ReadOnly(database) => database.begin_read().map_err(failed),
            File::Writable(database) => database.begin_read().map_err(failed),
        }
    }

    /// How much of the lines it covers, in bytes.
    pub(super) fn done(&self) -> u64 {
        self.done
    }

    /// Adds the lines up to `done`.
    pub(super) fn add(&mut self, rows: &[Row], done: u64) -> io::Result<()> {
        let File::Writable(database) = &self.file else {
            return Err(io::ErrorKind::PermissionDenied.into());
        };
        self.unsynced += rows.len();
        let is_synced = self.unsynced >= UNSYNCED_MAX;
        let mut transaction = database.begin_write().map_err(failed)?;
        let durability = if is_synced { Durability::Immediate } else { Durability::None };
        transaction.set_durability(durability).map_err(failed)?;
        {
            let mut entries = transaction.open_table(ENTRIES).map_err(failed)?;
            let mut terms = transaction.open_table(TERMS).map_err(failed)?;
            for Row { place, head, words } in rows {
                let known = entries.get(&head.identity[..]).map_err(failed)?;
                let is_latest =
                    known.is_none_or(|known| place_and_mark(known.value()).1 <= head.mark);
                if is_latest {
                    let value = [*place, head.mark].map(u64::to_be_bytes);
                    entries.insert(&head.identity[..], value.as_flattened()).map_err(failed)?;
                }
                let account = scope_of(&head.account);
                for (word, order) in words {
                    let scopes = [Some(account), word.is_wide.then_some(EVERYBODY)];
                    for scope in scopes.into_iter().flatten() {
                        let row = row(scope, &word.text, (*order, *place));
                        terms.insert(&row[..], &checksum(&row)[..]).map_err(failed)?;
                    }
                }
            }
            let mut covered = transaction.open_table(DONE).map_err(failed)?;
            covered.insert(EMPTY, &done.to_be_bytes()[..]).map_err(failed)?;
        }
        transaction.commit().map_err(failed)?;
        self.done = done;
        if is_synced {
            self.unsynced = 0;
        }
        Ok(())
    }

    /// For a planted bug: saves that the index covers lines which it does not have yet.
    pub(super) fn note_early(&mut self, done: u64) -> io::Result<()> {
        self.unsynced = UNSYNCED_MAX;
        self.add(&[], done)
    }

    /// Verifies the next rows after this key. Returns the last of them; none at the end.
    pub(super) fn verify_after(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        let transaction = self.read()?;
        let terms = transaction.open_table(TERMS).map_err(failed)?;
        let rows = terms.range::<&[u8]>((Bound::Excluded(key), Bound::Unbounded));
        let mut last = key.to_vec();
        let mut count = 0;
        for row in rows.map_err(failed)?.take(VERIFIED_ROWS) {
            let row = verified(row)?;
            if row.value() <= &last[..] {
                return Err(io::Error::new(io::ErrorKind::InvalidData, "its rows are not sorted"));
            }
            row.value().clone_into(&mut last);
            count += 1;
        }
        Ok((count == VERIFIED_ROWS).then_some(last))
    }

    /// Where the latest line about something starts, and its mark.
    pub(super) fn latest(&self, identity: &Identity) -> io::Result<Option<(u64, u64)>> {
        let transaction = self.read()?;
        let entries = transaction.open_table(ENTRIES).map_err(failed)?;
        Ok(entries.get(&identity[..]).map_err(failed)?.map(|found| place_and_mark(found.value())))
    }

    /// The spots of a term that come before `end`, the last first, at most so many.
    pub(super) fn before(
        &self,
        (scope, term): (Scope, &str),
        end: Spot,
        limit: usize,
    ) -> io::Result<Vec<Spot>> {
        let (first, last) = (row(scope, term, (0, 0)), row(scope, term, end));
        let transaction = self.read()?;
        let terms = transaction.open_table(TERMS).map_err(failed)?;
        let found = terms.range(&first[..]..&last[..]).map_err(failed)?.rev().take(limit);
        found.map(|found| Ok(spot_of(verified(found)?.value()))).collect()
    }

    /// The spots of a term that come after `start`, the first first, at most so many.
    pub(super) fn after(
        &self,
        (scope, term): (Scope, &str),
        start: Spot,
        limit: usize,
    ) -> io::Result<Vec<Spot>> {
        let next = (start.0, start.1 + 1);
        let (first, last) = (row(scope, term, next), row(scope, term, (u64::MAX, u64::MAX)));
        let transaction = self.read()?;
        let terms = transaction.open_table(TERMS).map_err(failed)?;
        let found = terms.range(&first[..]..=&last[..]).map_err(failed)?.take(limit);
        found.map(|found| Ok(spot_of(verified(found)?.value()))).collect()
    }

    /// The spots of all terms that begin with this, in no useful order, at most so many.
    pub(super) fn beginning_with(
        &self,
        (scope, start): (Scope, &str),
        limit: usize,
    ) -> io::Result<Vec<Spot>> {
        let first: Vec<u8> = scope.into_iter().chain(start.bytes()).collect();
        let transaction = self.read()?;
        let terms = transaction.open_table(TERMS).map_err(failed)?;
        let mut spots = Vec::new();
        for found in terms.range(&first[..]..).map_err(failed)?.take(limit) {
            let row = verified(found)?;
            if !row.value().starts_with(&first) {
                break;
            }
            spots.push(spot_of(row.value()));
        }
        Ok(spots)
    }

    /// The terms that begin with this, each once.
    pub(super) fn terms(&self, (scope, start): (Scope, &str)) -> io::Result<Vec<String>> {
        let first: Vec<u8> = scope.into_iter().chain(start.bytes()).collect();
        let transaction = self.read()?;
        let table = transaction.open_table(TERMS).map_err(failed)?;
        let (mut next, mut found) = (first.clone(), Vec::new());
        loop {
            let row = table.range(&next[..]..).map_err(failed)?.next();
            let Some(row) = row.map(verified).transpose()? else { return Ok(found) };
            let row = row.value();
            if !row.starts_with(&first) {
                return Ok(found);
            }
            let term = &row[scope.len()..row.len() - 13];
            found.push(String::from_utf8_lossy(term).into_owned());
            // After the last row of this term.
            next = [&scope[..], term, &[1]].concat();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(index: &mut DayIndex, id: u8, mark: u64, order: u64, terms: &[&str]) {
        let head = Head { identity: [id; 16], mark, account: "acme".into(), ..Head::default() };
        let words = terms.iter().map(|term| (Word::wide(*term), order)).collect();
        let place = index.done();
        index.add(&[Row { place, head, words }], place + 100).unwrap();
    }

    #[test]
    fn rows_are_found_by_term_in_order() {
        let directory = fipple_base::testing::TestDirectory::new("day-index");
        let open = || directory.host().disk.open_storage("day.index").unwrap();
        let mut index = DayIndex::open(open()).unwrap();
        add(&mut index, 1, 1, 50, &["n101", "wann"]);
        add(&mut index, 2, 1, 30, &["n101", "wanna"]);
        add(&mut index, 3, 1, 40, &["n1011"]);
        // A later line about the first.
        add(&mut index, 1, 2, 50, &["n101"]);
        add(&mut index, 1, 1, 50, &["n101"]);
        let end = (u64::MAX, u64::MAX);
        for scope in [EVERYBODY, scope_of("acme")] {
            assert_eq!(
                index.before((scope, "n101"), end, 9).unwrap(),
                [(50, 400), (50, 300), (50, 0), (30, 100)]
            );
            assert_eq!(index.before((scope, "n101"), (50, 0), 9).unwrap(), [(30, 100)]);
            assert_eq!(index.after((scope, "n101"), (30, 100), 1).unwrap(), [(50, 0)]);
            assert_eq!(index.beginning_with((scope, "wann"), 9).unwrap().len(), 2);
            assert_eq!(index.terms((scope, "n")).unwrap(), ["n101", "n1011"]);
        }
        assert!(index.before((scope_of("other"), "n101"), end, 9).unwrap().is_empty());
        assert_eq!(index.latest(&[1; 16]).unwrap(), Some((300, 2)));
        drop(index);
        assert_eq!(DayIndex::open(open()).unwrap().done(), 500);
    }

    #[test]
    fn an_index_with_tables_of_other_types_counts_as_damaged_and_so_is_made_anew() {
        let directory = fipple_base::testing::TestDirectory::new("typed-index");
        let open = || directory.host().disk.open_storage("day.index").unwrap();
        let database = Builder::new().create_with_backend(Backend(open())).unwrap();
        let transaction = database.begin_write().unwrap();
        transaction.open_table(TableDefinition::<(), u64>::new("done")).unwrap();
        transaction.commit().unwrap();
        drop(database);
        for opened in [DayIndex::open_to_read, DayIndex::open] {
            assert_eq!(opened(open()).err().unwrap().kind(), io::ErrorKind::InvalidData);
        }
    }
}
