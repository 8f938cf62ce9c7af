//! Anti-entropy: how two stores find out what each has that the other lacks, and fetch it.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use redb::ReadableTable;

use crate::change::SignedChange;
use crate::limits::{
    BUCKETS, CHANGES_BYTES, COMPARED_DATABASES, ELSEWHERE_BYTES, LISTED_BYTES, MAX_CHANGE_BYTES,
    MAX_MESSAGE_BYTES, PAGE_BYTES, PAGE_COUNT,
};
use crate::message::{BucketSet, Cursor, Elsewhere, SyncMessage};
use crate::part::PartContent;
use crate::read::{from_after, last_name};
use crate::records::{DatabaseState, DocumentState, Forgotten, Tables, bucket_key, key, key_below};
use crate::write::Merged;
use crate::{Error, Store, Verifier};

/// What a message from another store has led to.
#[derive(Debug, Default)]
pub struct Received {
    /// To be sent to the store that the message came from.
    pub reply: Option<SyncMessage>,
    /// What the message brought.
    pub merged: Merged,
    /// The databases of which the sender has all that is here, each with the number of its latest
    /// change.
    pub in_step: Vec<(String, u64)>,
    /// The documents that are gone from here, since this store does not keep them any more, each
    /// with its database.
    pub dropped: Vec<(String, String)>,
}

/// The documents of a bucket, with what the store knows of them.
type Bucket = Vec<(String, DocumentState)>;

impl Store {
    /// The message that begins an exchange: one number for all that is here of the databases that
    /// both stores keep.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn overview(&self, verifier: &dyn Verifier) -> Result<SyncMessage, Error> {
        Ok(SyncMessage::Overview {
            digest: digest_of(&self.shared_databases(DatabaseRange::default(), verifier)?),
        })
    }

    /// One number for all that is here of a database, as far as the other store keeps it. Stores
    /// with equal numbers have the same changes. None unless both keep the database.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn digest(&self, database: &str, verifier: &dyn Verifier) -> Result<Option<u64>, Error> {
        if !verifier.shares(database) {
            return Ok(None);
        }
        self.read(|tables| {
            let digest = match self.part_of(tables, database, verifier)? {
                Some(part) => part.digest,
                None => tables.database(database)?.digest,
            };
            Ok(Some(digest as u64))
        })
    }

    /// Asks for what another store has and this one lacks, without offering anything: the answers
    /// are for [`Store::receive`], whose last reply is a [`SyncMessage::Compare`] to which there is
    /// no answer.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn ask(&self, verifier: &dyn Verifier) -> Result<SyncMessage, Error> {
        self.compare(None, true, verifier)
    }

    /// Acts on a message from another store and says what to answer.
    ///
    /// A store that receives an `Overview` different from its own fetches what it lacks, one
    /// database at a time. It sends the digests of its databases, and gets the buckets of the first
    /// that differs. For each differing bucket it lists its documents and their states, page by
    /// page, and gets the missing changes. Then the two swap roles. Neither side keeps state: the
    /// messages carry the cursor, and only one is in flight. If it is lost, the next overview
    /// restarts the exchange.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::WritesRefused`], [`Error::DamagedStore`],
    /// [`Error::DamagedRecord`]. What is wrong with single changes is in [`Merged::refused`].
    pub fn receive(
        &self,
        message: SyncMessage,
        verifier: &dyn Verifier,
    ) -> Result<Received, Error> {
        let mut received = Received::default();
        received.reply = match message {
            SyncMessage::Overview { digest } => {
                let ours = self.shared_databases(DatabaseRange::default(), verifier)?;
                if digest_of(&ours) == digest {
                    received.in_step =
                        ours.into_iter().map(|(name, state)| (name, state.sequence)).collect();
                    None
                } else {
                    Some(self.compare(None, false, verifier)?)
                }
            }
            SyncMessage::Compare { after, databases, complete, last } => {
                let reached = databases.last().map(|(name, _)| name.clone()).filter(|_| !complete);
                let theirs: BTreeMap<String, u64> = databases.into_iter().collect();
                let range = DatabaseRange {
                    after: after.as_deref(),
                    last: reached.as_deref(),
                    limit: None,
                };
                let ours = self.shared_databases(range, verifier)?;
                let (equal, differing): (Vec<_>, Vec<_>) =
                    ours.into_iter().partition(|(name, state)| {
                        theirs.get(name).copied().unwrap_or_default() == state.digest as u64
                    });
                received.in_step =
                    equal.into_iter().map(|(name, state)| (name, state.sequence)).collect();
                match (differing.into_iter().next(), reached) {
                    (Some((database, _)), _) => {
                        let digests = self.digests(&database, verifier)?;
                        Some(SyncMessage::Buckets { database, digests, last })
                    }
                    (None, Some(database)) => {
                        Some(SyncMessage::Buckets { database, digests: Vec::new(), last })
                    }
                    (None, None) if last => None,
                    (None, None) => Some(self.compare(None, true, verifier)?),
                }
            }
            SyncMessage::Buckets { database, digests, last } => {
                let ours = self.digests(&database, verifier)?;
                let mut buckets = BucketSet::default();
                let differing = (0..=u8::MAX)
                    .zip(ours.iter().zip(&digests))
                    .filter(|(_, (one, other))| one != other);
                differing.for_each(|(bucket, _)| buckets.insert(bucket));
                Some(
                    self.go_on(Cursor { database, buckets, after: None, last, sent: 0 }, verifier)?,
                )
            }
            SyncMessage::Want { from, .. } if !verifier.shares(&from.database) => None,
            SyncMessage::Want { from, buckets, documents, forgotten, room_bytes } => {
                let told = if verifier.believes() { forgotten } else { Vec::new() };
                match self.forget_too(&from.database, told) {
                    // A full disk must not block reads.
                    Ok(()) | Err(Error::WritesRefused { .. }) => {}
                    Err(error) => return Err(error),
                }
                let theirs = documents.into_iter().collect();
                Some(self.read(|tables| {
                    let part = self.part_of(tables, &from.database, verifier)?;
                    tables.lacking(from, buckets, theirs, room_bytes, part.as_deref())
                })?)
            }
            SyncMessage::Changes { changes, next, elsewhere } => {
                received.merged = self.merge(changes, verifier)?;
                if let Some(elsewhere) = elsewhere.filter(|_| verifier.believes())
                    && let Some(part) = verifier.ours(&elsewhere.database)
                {
                    received.dropped = self.drop_documents(elsewhere, part)?;
                }
                next.map(|next| self.go_on(next, verifier)).transpose()?
            }
        };
        Ok(received)
    }

    /// Asks for the first database after the name `after` in which something is lacking here.
    fn compare(
        &self,
        after: Option<String>,
        last: bool,
        verifier: &dyn Verifier,
    ) -> Result<SyncMessage, Error> {
        // One more shows whether there are others.
        let limit = Some(COMPARED_DATABASES + 1);
        let range = DatabaseRange { after: after.as_deref(), last: None, limit };
        let databases = self.shared_databases(range, verifier)?;
        let complete = databases.len() <= COMPARED_DATABASES;
        let databases = databases.into_iter().take(COMPARED_DATABASES);
        let databases = databases.map(|(name, state)| (name, state.digest as u64)).collect();
        Ok(SyncMessage::Compare { after, databases, complete, last })
    }

    /// The databases that both stores keep, in ascending order of their names.
    fn shared_databases(
        &self,
        range: DatabaseRange<'_>,
        verifier: &dyn Verifier,
    ) -> Result<Vec<(String, DatabaseState)>, Error> {
        self.read(|tables| {
            let mut databases = tables.shared_databases(range, verifier)?;
            for (name, state) in &mut databases {
                if let Some(part) = self.part_of(tables, name, verifier)? {
                    state.digest = part.digest;
                }
            }
            Ok(databases)
        })
    }

    /// The digest of each bucket.
    fn digests(&self, database: &str, verifier: &dyn Verifier) -> Result<Vec<u64>, Error> {
        self.read(|tables| match self.part_of(tables, database, verifier)? {
            Some(part) => Ok(part.buckets.clone()),
            None => tables.digests(database),
        })
    }

    /// What the other store keeps of a database, if it does not keep all of it.
    fn part_of<T: ReadableTable<&'static [u8], &'static [u8]>>(
        &self,
        tables: &Tables<T>,
        database: &str,
        verifier: &dyn Verifier,
    ) -> Result<Option<Arc<PartContent>>, Error> {
        verifier.theirs(database).map(|part| self.part(tables, database, part)).transpose()
    }

    /// Requests the next page of missing changes, from the cursor or in the next database. The
    /// caller can take the cursor from [`SyncMessage::Changes`] and call this before merging, so
    /// that the next page is in flight during the disk write.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn go_on(&self, from: Cursor, verifier: &dyn Verifier) -> Result<SyncMessage, Error> {
        if from.buckets.is_empty() || !verifier.shares(&from.database) {
            return self.compare(Some(from.database), from.last, verifier);
        }
        self.read(|tables| {
            let (mut buckets, mut documents, mut size_bytes) =
                (BucketSet::default(), Vec::new(), 0);
            let room_bytes = if from.after.is_some() { LISTED_BYTES } else { PAGE_BYTES };
            let (mut forgotten, mut forgotten_bytes) = (Vec::new(), 0);
            let prefix = key(&[&from.database]);
            let part = self.part_of(tables, &from.database, verifier)?;
            let has_forgotten =
                tables.forgotten.range(&prefix, Bound::Included(&prefix))?.next().is_some();
            for (place, bucket) in from.buckets.iter().enumerate() {
                let after = from.after.as_deref().filter(|_| place == 0);
                let there = tables.bucket(&from.database, bucket, after)?;
                size_bytes += there.iter().map(|(document, _)| document.len() + 16).sum::<usize>();
                let is_full = size_bytes > room_bytes || documents.len() + there.len() > PAGE_COUNT;
                if is_full && place > 0 {
                    break;
                }
                buckets.insert(bucket);
                // Entries that do not fit are sent in a later exchange.
                for (document, _) in there.iter().take_while(|_| has_forgotten) {
                    let gone: Option<Forgotten> =
                        tables.forgotten.get_value(&key(&[&from.database, document]))?;
                    let Some(Forgotten { changes, .. }) = gone else { continue };
                    forgotten_bytes += document.len() + 17 * changes.len();
                    if forgotten_bytes < PAGE_BYTES && forgotten.len() < PAGE_COUNT {
                        forgotten.push((document.clone(), changes));
                    }
                }
                // The unlisted rest of an oversized bucket is sent again, and recognised as known.
                let mut listed_bytes = 0;
                let listed = there.into_iter().take(PAGE_COUNT).take_while(|(document, _)| {
                    listed_bytes += document.len() + 16;
                    listed_bytes < 2 * PAGE_BYTES
                });
                let is_theirs =
                    |state: &DocumentState| part.as_ref().is_none_or(|part| part.has(state));
                let listed = listed.filter(|(_, state)| state.digest != 0 && is_theirs(state));
                documents.extend(listed.map(|(document, state)| (document, state.digest as u64)));
            }
            let room_bytes = CHANGES_BYTES as u64;
            Ok(SyncMessage::Want { from, buckets, documents, forgotten, room_bytes })
        })
    }
}

/// Some of the databases, by their names. By default all.
#[derive(Clone, Copy, Default)]
struct DatabaseRange<'a> {
    /// The name before the first.
    after: Option<&'a str>,
    /// The last name.
    last: Option<&'a str>,
    limit: Option<usize>,
}

impl<T: ReadableTable<&'static [u8], &'static [u8]>> Tables<T> {
    /// The databases that both stores keep, in ascending order of their names.
    fn shared_databases(
        &self,
        range: DatabaseRange<'_>,
        verifier: &dyn Verifier,
    ) -> Result<Vec<(String, DatabaseState)>, Error> {
        let after = range.after.map(|database| key(&[database]));
        let rows = self.databases.range(&[], from_after(&[], after.as_deref()))?.map(|row| {
            let (key, content) = row?;
            let database = last_name(&key, &[]).ok_or_else(|| self.databases.damaged(&key))?;
            Ok((database.to_owned(), self.databases.decode(&key, &content)?))
        });
        // There may be tens of thousands, so it reads no more than it needs.
        let is_before_end = |name: &str| range.last.is_none_or(|last| name <= last);
        rows.take_while(|row| row.as_ref().map_or(true, |(name, _)| is_before_end(name)))
            .filter(|row| row.as_ref().map_or(true, |(name, _)| verifier.shares(name)))
            .take(range.limit.unwrap_or(usize::MAX))
            .collect()
    }

    /// The digest of each bucket.
    fn digests(&self, database: &str) -> Result<Vec<u64>, Error> {
        let prefix = key(&[database]);
        let mut digests = vec![0; BUCKETS];
        for row in self.buckets.range(&prefix, Bound::Included(&prefix))? {
            let (key, content) = row?;
            let bucket = key.last().copied().unwrap_or_default();
            digests[usize::from(bucket)] = self.buckets.decode(&key, &content)?;
        }
        Ok(digests)
    }

    /// The documents of a bucket after the name `after`, in ascending order of their names.
    fn bucket(&self, database: &str, bucket: u8, after: Option<&str>) -> Result<Bucket, Error> {
        let prefix = key_below(&key(&[database]), &[bucket]);
        let after = after.map(|document| bucket_key(database, document));
        let rows = self.states.range(&prefix, from_after(&prefix, after.as_deref()))?.map(|row| {
            let (key, content) = row?;
            let document = last_name(&key, &prefix).ok_or_else(|| self.states.damaged(&key))?;
            Ok((document.to_owned(), self.states.decode(&key, &content)?))
        });
        rows.collect()
    }

    /// One page of changes for the documents that the peer lacks or has in another state. If the
    /// peer keeps only part of the database, the reply also lists its documents that are outside
    /// that part.
    fn lacking(
        &self,
        from: Cursor,
        buckets: BucketSet,
        theirs: BTreeMap<String, u64>,
        room_bytes: u64,
        part: Option<&PartContent>,
    ) -> Result<SyncMessage, Error> {
        let (mut elsewhere, mut elsewhere_bytes) = (Vec::new(), 0);
        let database = from.database.clone();
        let answer = |changes, next, documents: Vec<_>| {
            let elsewhere = Elsewhere { database: database.clone(), documents };
            let elsewhere = Some(elsewhere).filter(|elsewhere| !elsewhere.documents.is_empty());
            SyncMessage::Changes { changes, next: Some(next), elsewhere }
        };
        let room_bytes = room_bytes.min(MAX_CHANGE_BYTES as u64) as usize;
        let (mut changes, mut size_bytes): (Vec<SignedChange>, _) = (Vec::new(), 0);
        let mut next = Cursor { after: None, sent: 0, ..from.clone() };
        let mut sent = from.sent as usize;
        for (place, bucket) in buckets.iter().enumerate() {
            let after = from.after.as_deref().filter(|_| place == 0);
            let mut last = after.map(str::to_owned);
            for (document, state) in self.bucket(&from.database, bucket, after)? {
                let (there, digest) = (theirs.get(&document), state.digest as u64);
                let belongs = part.is_none_or(|part| part.has(&state));
                if state.digest == 0 || there == Some(&digest) || !belongs && there.is_none() {
                    elsewhere_bytes += document.len() + 16;
                    if there.is_some() && !belongs && elsewhere_bytes <= ELSEWHERE_BYTES {
                        elsewhere.push((document, digest));
                    }
                    continue;
                }
                let ours = self.changes_of(&from.database, &document)?;
                let begun = std::mem::take(&mut sent).min(ours.len());
                let ours = &ours[begun..];
                size_bytes += ours.iter().map(SignedChange::size_bytes).sum::<usize>();
                let is_full = size_bytes > room_bytes || changes.len() + ours.len() > PAGE_COUNT;
                if is_full && !changes.is_empty() {
                    next.after = last;
                    return Ok(answer(changes, next, elsewhere));
                }
                let fitting = fitting(ours);
                changes.extend_from_slice(&ours[..fitting]);
                if fitting < ours.len() {
                    (next.after, next.sent) = (last, (begun + fitting) as u64);
                    return Ok(answer(changes, next, elsewhere));
                }
                last = Some(document);
            }
            next.buckets.remove(bucket);
        }
        Ok(answer(changes, next, elsewhere))
    }
}

/// One number for all that is in some databases: documents' digests cover the names of theirs.
fn digest_of(databases: &[(String, DatabaseState)]) -> u128 {
    databases.iter().fold(0, |digest, (_, state)| digest ^ state.digest)
}

/// How many of a document's changes fit into one message, at least one. All fit unless many nodes,
/// or a malicious one, have added large ones.
fn fitting(changes: &[SignedChange]) -> usize {
    let mut size_bytes = 0;
    let fits = changes.iter().take(PAGE_COUNT).take_while(|change| {
        size_bytes += change.size_bytes();
        size_bytes <= MAX_MESSAGE_BYTES / 2
    });
    fits.count().max(1).min(changes.len())
}
