//! Reads documents, their indexes and their histories.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_crdt::limits::MAX_PAGE_ROWS;
use fipple_crdt::{ChangeId, Claimant, Conflict, Contested, Entry, FeedEntry, PastChange, Store};
use serde_json::{Map, Value};
use tokio::time::sleep;

use super::{Documents, secrets};

/// Databases that are searched at a time, and the pause before the next, which leaves the disk to
/// others.
const SEARCHED_DATABASES: usize = 100;
const SEARCH_PAUSE: Duration = Duration::from_millis(50);

impl Documents {
    /// Reads a document; none if it does not exist.
    ///
    /// # Errors
    /// If the disk cannot be read or is overloaded; if this node is still fetching its documents;
    /// or if it does not keep the database, and has no copy with the document.
    #[boxed]
    pub async fn get(&self, database: &str, document: &str) -> Result<Option<Arc<Entry>>, Error> {
        if let Some(entry) = self.inner.store.cached(database, document)
            && self.is_complete()
        {
            return Ok(Some(entry));
        }
        let (place, name) = (database.to_owned(), document.to_owned());
        let found = self.on_read_thread(move |store| store.get(&place, &name)).await?;
        if found.is_none() {
            self.check_known(database, document).await?;
        }
        Ok(found)
    }

    /// Whether this node knows that a document was deleted.
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    pub async fn is_deleted(&self, database: &str, document: &str) -> Result<bool, Error> {
        let (database, document) = (database.to_owned(), document.to_owned());
        self.on_read_thread(move |store| store.is_deleted(&database, &document)).await
    }

    /// The size of a document with its history, in bytes.
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    pub async fn history_bytes(&self, database: &str, document: &str) -> Result<usize, Error> {
        let (database, document) = (database.to_owned(), document.to_owned());
        self.on_read_thread(move |store| store.history_bytes(&database, &document)).await
    }

    /// A page of a database's documents after the one named `after`, in the order of their names.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn list(
        &self,
        database: &str,
        after: Option<String>,
        limit: usize,
    ) -> Result<Vec<Entry>, Error> {
        let (place, is_first) = (database.to_owned(), after.is_none());
        let found =
            self.on_read_thread(move |store| store.list(&place, after.as_deref(), limit)).await?;
        if found.is_empty() && is_first {
            self.check_kept(database)?;
            self.check_arrived(database).await?;
        }
        Ok(found)
    }

    /// A page of the documents that have a value in an index such as `TYPE_INDEX`, in name order,
    /// starting after `after`. An empty page marks the end. It searches only what this node has:
    /// see `keeps_whole`.
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    #[boxed]
    pub async fn find_entries(
        &self,
        database: &str,
        index: &str,
        value: &str,
        after: Option<String>,
        limit: usize,
    ) -> Result<Vec<Arc<Entry>>, Error> {
        let [database, index, value] = [database, index, value].map(str::to_owned);
        self.on_read_thread(move |store| {
            let names = store.find(&database, &index, &value, after.as_deref(), limit)?;
            names.iter().filter_map(|name| store.get(&database, name).transpose()).collect()
        })
        .await
    }

    /// All documents of a database that have a value: see [`Documents::find_entries`].
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    pub async fn find_all(
        &self,
        database: &str,
        index: &str,
        value: &str,
    ) -> Result<Vec<Arc<Entry>>, Error> {
        let mut all: Vec<Arc<Entry>> = Vec::new();
        loop {
            let after = all.last().map(|last| last.document.clone());
            let page = self.find_entries(database, index, value, after, MAX_PAGE_ROWS).await?;
            // A document that is deleted at this moment makes a page a little shorter.
            let is_last = page.len() < MAX_PAGE_ROWS / 2;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }

    /// The names of these documents: see [`Documents::find_entries`].
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    pub async fn find(
        &self,
        database: &str,
        index: &str,
        value: &str,
        after: Option<String>,
        limit: usize,
    ) -> Result<Vec<String>, Error> {
        let [database, index, value] = [database, index, value].map(str::to_owned);
        self.on_read_thread(move |store| {
            store.find(&database, &index, &value, after.as_deref(), limit)
        })
        .await
    }

    /// All documents that have a value in an index, each with its database. This is slow if there
    /// are many databases.
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    pub async fn find_everywhere(
        &self,
        index: &'static str,
        value: &str,
    ) -> Result<Vec<(String, String)>, Error> {
        let (mut last, mut found) = (None, Vec::new());
        loop {
            let databases = self.databases(last, SEARCHED_DATABASES).await?;
            last = databases.last().cloned();
            if last.is_none() {
                return Ok(found);
            }
            let value = value.to_owned();
            let page = self.on_store_thread(move |store| {
                let mut page = Vec::new();
                for database in &databases {
                    let mut after = None;
                    loop {
                        let names =
                            store.find(database, index, &value, after.as_deref(), MAX_PAGE_ROWS)?;
                        after = names.last().cloned().filter(|_| names.len() == MAX_PAGE_ROWS);
                        page.extend(names.into_iter().map(|name| (database.clone(), name)));
                        if after.is_none() {
                            break;
                        }
                    }
                }
                Ok(page)
            });
            found.extend(page.await?);
            sleep(SEARCH_PAUSE).await;
        }
    }

    /// A page of the databases after the one named `after`, in the order of their names.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    #[boxed]
    pub async fn databases(
        &self,
        after: Option<String>,
        limit: usize,
    ) -> Result<Vec<String>, Error> {
        self.on_store_thread(move |store| store.databases(after.as_deref(), limit)).await
    }

    /// The IDs of all accounts of which this node has a database, even an emptied one.
    pub async fn stored_accounts(&self) -> Result<Vec<String>, Error> {
        let (mut after, mut all) = (None::<String>, Vec::new());
        loop {
            let page = self
                .on_read_thread(move |store| store.not_forgotten(after.as_deref(), MAX_PAGE_ROWS));
            let mut page = page.await?;
            let ids =
                page.iter().filter_map(|(name, _)| name.strip_prefix(super::ACCOUNT_DATABASE));
            all.extend(ids.map(str::to_owned));
            let Some((last, _)) = page.pop() else { return Ok(all) };
            after = Some(last);
        }
    }

    /// The documents of a database that have changed after the number `since`, each at its latest
    /// change.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn changes(
        &self,
        database: &str,
        since: u64,
        limit: usize,
    ) -> Result<Vec<FeedEntry>, Error> {
        let database = database.to_owned();
        self.on_store_thread(move |store| store.changes(&database, since, limit)).await
    }

    /// The history of a document, the latest change last.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn history(&self, database: &str, document: &str) -> Result<Vec<PastChange>, Error> {
        let (database, document) = (database.to_owned(), document.to_owned());
        let mut changes =
            self.on_store_thread(move |store| store.history(&database, &document)).await?;
        changes.iter_mut().flat_map(|change| &mut change.writes).for_each(secrets::hide);
        Ok(changes)
    }

    /// The texts that a field of a document has and had lately.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn latest_texts(
        &self,
        database: &str,
        document: &str,
        path: &'static [&'static str],
    ) -> Result<BTreeSet<String>, Error> {
        let (database, document) = (database.to_owned(), document.to_owned());
        self.on_store_thread(move |store| store.latest_texts(&database, &document, path)).await
    }

    /// The fields that a document had after one of its changes. None if this is not known any more.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn fields_after(
        &self,
        database: &str,
        document: &str,
        change: ChangeId,
    ) -> Result<Option<Map<String, Value>>, Error> {
        let (database, document) = (database.to_owned(), document.to_owned());
        self.on_store_thread(move |store| store.fields_after(&database, &document, change)).await
    }

    /// The documents in which people have written different values to the same field at the same
    /// time.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn contested(&self) -> Result<Vec<Contested>, Error> {
        let mut contested = self.on_store_thread(Store::contested).await?;
        for one in &mut contested {
            // Every edit of an account's document writes its time, so nobody has to decide that.
            one.fields.retain(|(path, _)| *path != ["pvt_modified"]);
            one.fields.iter_mut().for_each(|(path, values)| secrets::hide_all(path, values));
        }
        contested.retain(|one| !one.fields.is_empty());
        Ok(contested)
    }

    /// The unique values that occur in several documents.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn conflicts(&self) -> Result<Vec<Conflict>, Error> {
        self.on_store_thread(Store::conflicts).await
    }

    /// The documents that have a unique value. The first one wins.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    #[boxed]
    pub async fn claimants(
        &self,
        index: &str,
        database: &str,
        value: &str,
    ) -> Result<Vec<Claimant>, Error> {
        let [index, database, value] = [index, database, value].map(str::to_owned);
        self.on_read_thread(move |store| store.claimants(&index, &database, &value)).await
    }
}
