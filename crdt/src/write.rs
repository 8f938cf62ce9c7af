//! Writing: local edits, and merging changes from other nodes.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use crate::change::{Body, Change, SignedChange, document_id, is_name, shorten};
use crate::compat::register_edits::{operations, rewrite};
use crate::deleting::deletes;
use crate::edit::check;
use crate::limits::{MAX_CHANGE_BYTES, MAX_COUNTER, MAX_OPERATIONS, REWRITE_BYTES};
use crate::merging::{self, Wish};
use crate::operation::Operations;
use crate::read::read_claimants;
use crate::transaction::{Loaded, Transaction, claim_key, values};
use crate::{Edit, Edited, Error, Revision, Signer, Store, UNDELETED_FIELD, Verifier};

/// A requested write.
#[derive(Clone, Debug, PartialEq)]
pub struct Write {
    /// The database. It exists as soon as something is in it.
    pub database: String,
    /// The document.
    pub document: String,
    /// What to do with it.
    pub edit: Edit,
    /// The state that the document has to be in; any if none.
    pub expected: Option<Revision>,
    /// Who asked for it, for an [`Announcer`](crate::Announcer); none if nobody did. It does not
    /// become part of the document.
    pub requester: Option<Map<String, Value>>,
}

impl Write {
    /// An edit of a document in whatever state it is.
    pub fn new(database: impl Into<String>, document: impl Into<String>, edit: Edit) -> Self {
        let (database, document) = (database.into(), document.into());
        Self { database, document, edit, expected: None, requester: None }
    }
}

/// Who writes, and when.
#[derive(Clone, Copy)]
pub struct Origin<'a> {
    /// Signs as this node.
    pub signer: &'a dyn Signer,
    /// Milliseconds since 1970; none if this node does not know the time. It does not decide
    /// between concurrent edits. It does decide which document gets a unique value: the earlier
    /// claim wins, and a claim without a time comes last.
    pub time_ms: Option<u64>,
}

/// A write that is on the disk.
#[derive(Clone, Debug)]
pub struct Written {
    /// The state of the document after the write.
    pub revision: Revision,
    /// What to send to the other nodes: nothing if the write left everything as it was. A delete
    /// of a very long history takes several changes. This is the first, and the other nodes get
    /// the rest when they next compare their documents.
    pub change: Option<SignedChange>,
    /// What to send after it, so that the other nodes can tell if the deletion is undone.
    pub marker: Option<SignedChange>,
}

/// What became of changes that were merged. Those in neither list were known already, or had been
/// overwritten.
#[derive(Debug, Default)]
pub struct Merged {
    /// The changes that were new here. They are on the disk, and may be passed on.
    pub applied: Vec<SignedChange>,
    /// Why others were refused. Nothing of them was kept.
    pub refused: Vec<Error>,
}

impl Store {
    /// Does one write, and returns once it is on the disk.
    ///
    /// # Errors
    /// As for [`Store::write_all`].
    pub fn write(&self, write: &Write, origin: Origin<'_>) -> Result<Written, Error> {
        let outcome = self.write_all(std::slice::from_ref(write), origin)?.pop();
        outcome.unwrap_or_else(|| Err(Error::Storage { detail: "nothing was written".to_owned() }))
    }

    /// Does several writes, each as if it were alone, and returns once all are on the disk: that
    /// takes hardly longer than one. Each write has its own result, in the same order, with these
    /// possible errors: [`Error::InvalidName`], [`Error::InvalidDocument`],
    /// [`Error::AlreadyExists`] for a create, [`Error::NotFound`] for the others,
    /// [`Error::Changed`], [`Error::Taken`], [`Error::DamagedRecord`].
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::WritesRefused`], [`Error::DamagedStore`]: nothing was written.
    pub fn write_all(
        &self,
        writes: &[Write],
        origin: Origin<'_>,
    ) -> Result<Vec<Result<Written, Error>>, Error> {
        let outcomes = self.write_groups(writes.chunks(1), origin)?;
        Ok(outcomes.into_iter().flatten().collect())
    }

    /// Does several groups of writes, as [`Store::write_all`] does single ones. A group ends with
    /// the first write that fails.
    ///
    /// # Errors
    /// As for [`Store::write_all`].
    pub fn write_groups<'a>(
        &self,
        groups: impl Iterator<Item = &'a [Write]>,
        origin: Origin<'_>,
    ) -> Result<Vec<Vec<Result<Written, Error>>>, Error> {
        self.commit(|transaction| {
            let outcomes = groups.map(|group| {
                let mut outcomes = Vec::new();
                for write in group {
                    match transaction.write(write, origin) {
                        Err(error @ (Error::Storage { .. } | Error::DamagedStore { .. })) => {
                            return Err(error);
                        }
                        outcome => outcomes.push(outcome),
                    }
                    if outcomes.last().is_some_and(Result::is_err) {
                        break;
                    }
                }
                Ok(outcomes)
            });
            outcomes.collect()
        })
    }

    /// Merges changes, of whatever documents, and returns once they are on the disk. Each is
    /// verified before it counts; a refused one does not hold up the others.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::WritesRefused`], [`Error::DamagedStore`],
    /// [`Error::DamagedRecord`]: nothing was merged. What is wrong with single changes is in
    /// [`Merged::refused`].
    pub fn merge(
        &self,
        changes: Vec<SignedChange>,
        verifier: &dyn Verifier,
    ) -> Result<Merged, Error> {
        let mut merged = Merged::default();
        let mut documents: BTreeMap<(String, String), Vec<SignedChange>> = BTreeMap::new();
        for change in changes {
            match change.place() {
                Some((database, document)) if verifier.shares(database) => {
                    let name = (database.to_owned(), document.to_owned());
                    documents.entry(name).or_default().push(change);
                }
                Some((database, document)) => merged.refused.push(Error::AuthorNotPermitted {
                    author: change.author(),
                    database: database.to_owned(),
                    document: document.to_owned(),
                }),
                None => merged.refused.push(change.invalid("it does not name a document")),
            }
        }
        if documents.is_empty() {
            return Ok(merged);
        }
        self.commit(|transaction| {
            for ((database, document), changes) in documents {
                transaction.merge(&database, &document, changes, verifier, &mut merged)?;
            }
            Ok(merged)
        })
    }
}

/// Makes a change of a document.
pub(crate) fn sign(
    loaded: &Loaded,
    counter: u64,
    operations: Operations,
    origin: Origin<'_>,
) -> Result<Change, Error> {
    if operations.len() > MAX_OPERATIONS {
        return Err(loaded.invalid("it has too many fields"));
    }
    if counter > MAX_COUNTER {
        return Err(
            loaded.invalid("its change counter is exhausted: delete it and create a new one")
        );
    }
    let Loaded { database, name: document, .. } = loaded;
    let body = Body { database, document, counter, time_ms: origin.time_ms, operations };
    let signed = Change::sign(origin.signer, &body);
    if signed.size_bytes() > MAX_CHANGE_BYTES {
        return Err(loaded.invalid("the change is too large"));
    }
    signed.read()
}

impl Transaction<'_> {
    /// The counter that puts a change after all that this store knows.
    pub(crate) fn next_counter(&self, loaded: &Loaded) -> Result<u64, Error> {
        let last = loaded.document.changes().last().map_or(0, |change| change.counter);
        Ok(self.tables.database(&loaded.database)?.counter.max(last) + 1)
    }

    fn write(&mut self, write: &Write, origin: Origin<'_>) -> Result<Written, Error> {
        let Write { database, document, edit, expected, .. } = write;
        for name in [database, document] {
            if !is_name(name) {
                return Err(Error::InvalidName { name: shorten(name) });
            }
        }
        let names = || (database.clone(), document.clone());
        let mut loaded = self.load(database, document)?;
        let revision = loaded.revision;
        match (edit, &loaded.fields) {
            (Edit::Create(_), Some(_)) => {
                let (database, document) = names();
                return Err(Error::AlreadyExists { database, document });
            }
            (Edit::Replace(_) | Edit::Patch(_) | Edit::Delete, None) => {
                let (database, document) = names();
                return Err(Error::NotFound { database, document });
            }
            _ => {}
        }
        if expected.is_some_and(|expected| expected != revision) {
            let (database, document) = names();
            return Err(Error::Changed { database, document, revision });
        }
        let mut counter = self.next_counter(&loaded)?;
        let mut marker = None;
        if matches!(edit, Edit::Delete) {
            // It says itself what it comes after.
            counter = counter.min(MAX_COUNTER);
            if loaded.fields.as_ref().is_some_and(|fields| self.is_watched(&loaded, fields)) {
                marker = Some(Self::mark(&mut loaded, counter, origin)?);
                counter = (counter + 1).min(MAX_COUNTER);
            }
        }
        let all = self.operations(&loaded, edit, origin.time_ms)?;
        let mut changes = Vec::new();
        for operations in all.into_iter().filter(|operations| operations.len() > 0) {
            changes.push(sign(&loaded, counter, operations, origin)?);
            counter = (counter + 1).min(MAX_COUNTER);
        }
        let Some(signed) = changes.first().map(|first| first.signed.clone()) else {
            return Ok(Written { revision, change: None, marker: None });
        };
        let before = if self.announcer.is_some() { loaded.fields.clone() } else { None };
        let overwritten = loaded.document.merge(changes);
        if let Edit::Create(fields) = edit
            && fields.contains_key(UNDELETED_FIELD)
            && self.is_watched(&loaded, fields)
        {
            marker = Some(Self::mark(&mut loaded, counter, origin)?);
        }
        self.publish(&mut loaded, &overwritten)?;
        self.announce(&Edited {
            write,
            change: signed.id(),
            time_ms: origin.time_ms,
            before: before.as_ref(),
            after: loaded.fields.as_ref(),
        })?;
        Ok(Written { revision: loaded.revision, change: Some(signed), marker })
    }

    /// What an edit has to do to a document, change by change.
    fn operations(
        &self,
        loaded: &Loaded,
        edit: &Edit,
        time_ms: Option<u64>,
    ) -> Result<Vec<Operations>, Error> {
        let (document, invalid) = (&loaded.document, |reason| loaded.invalid(reason));
        let present = loaded.fields.clone().unwrap_or_default();
        let Some(target) = edit.target(&present) else { return Ok(deletes(document)) };
        check(&target).map_err(invalid)?;
        self.check_unique(loaded, &present, &target)?;
        let is_new = matches!(edit, Edit::Create(_));
        if self.merges || document.is_merging() {
            let begins_anew = loaded.state.is_settled()
                || document.memory().bugs.has(crate::Planted::BeginsAnewEarly);
            let written = if let Edit::Patch(fields) = edit { Some(fields) } else { None };
            let id = document_id(&loaded.database, &loaded.name);
            // What automerge did not write is overwritten, and gone.
            let overwritten =
                if document.is_merging() { Vec::new() } else { self.overwritten(loaded)? };
            let wish = Wish {
                id,
                target: &target,
                overwritten: &overwritten,
                undone: &self.traces(loaded)?,
                is_new,
                begins_anew,
                time_ms,
                written,
            };
            return Ok(vec![merging::operations(document, &wish, self.schema()).map_err(invalid)?]);
        }
        let tree = document.tree();
        let size_bytes: usize =
            document.changes().iter().map(|change| change.signed.size_bytes()).sum();
        let operations = operations(&tree, &target, self.schema(), is_new);
        let is_too_much = operations.len() > 0 && size_bytes > REWRITE_BYTES;
        Ok(vec![if is_too_much { rewrite(&tree, &target, is_new) } else { operations }])
    }

    /// Refuses a unique value that another document already has. Another node may assign it
    /// concurrently; then both documents stay, and the conflict is listed.
    fn check_unique(
        &self,
        loaded: &Loaded,
        present: &Map<String, Value>,
        target: &Map<String, Value>,
    ) -> Result<(), Error> {
        for index in self.schema().indexes {
            let Some(scope) = index.unique.filter(|scope| scope.contains(target)) else { continue };
            let old =
                if scope.contains(present) { values(index, present) } else { BTreeSet::new() };
            for value in values(index, target).difference(&old) {
                let claims = claim_key(index.name, scope, &loaded.database, value);
                let taken = read_claimants(&self.tables.claims, &claims)?.into_iter().next();
                if let Some(claimant) = taken {
                    return Err(Error::Taken {
                        index: index.name.to_owned(),
                        value: value.clone(),
                        database: claimant.database,
                        document: claimant.document,
                    });
                }
            }
        }
        Ok(())
    }

    /// Merges the changes of one document. They are read one by one: all of a large message at once
    /// would take its memory many times over.
    fn merge(
        &mut self,
        database: &str,
        document: &str,
        changes: Vec<SignedChange>,
        verifier: &dyn Verifier,
        merged: &mut Merged,
    ) -> Result<(), Error> {
        let mut loaded = self.load(database, document)?;
        let forgotten = self.forgotten(&loaded)?;
        let mut ids = BTreeSet::new();
        let mut new = Vec::new();
        for change in changes {
            let id = change.id();
            // Most changes arrive by several ways, and signatures are what costs most.
            if loaded.document.has(id) || forgotten.changes.contains(&id) || !ids.insert(id) {
                continue;
            }
            match change.read().and_then(|change| change.verified(verifier)) {
                Ok(change) => new.push(change),
                Err(error) => merged.refused.push(error),
            }
        }
        let new = loaded.document.tried(new, verifier, &mut merged.refused);
        let overwritten = loaded.document.merge(new);
        let counting = loaded.document.changes().iter().filter(|change| ids.contains(&change.id()));
        let before = merged.applied.len();
        merged.applied.extend(counting.map(|change| change.signed.clone()));
        if merged.applied.len() > before {
            self.publish(&mut loaded, &overwritten)?;
        }
        Ok(())
    }
}
