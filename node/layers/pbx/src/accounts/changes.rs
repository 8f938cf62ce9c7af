//! The changes in an account as they happen, in the form of CouchDB's `_changes`.

use fipple_base::Error;
use fipple_base::fair_share::{Share, Who};
use fipple_model::Document;
pub use fipple_rest::account::Changed;
use fipple_store::documents::database_of;
use tokio::time::{Instant, timeout_at};

use super::audit::AUDIT_DOCUMENT;
use super::collections::{Place, Shown};
use super::sessions::SESSIONS;
use super::types::TYPES;
use super::{Accounts, Rejection, Rights};

/// How many clients can wait for changes. Each change makes all clients of its account read it.
pub const FEEDS_MAX: usize = 1_024;

/// How many clients of one account can wait for changes, while no other account has any.
pub const FEEDS_ACCOUNT_MAX: usize = FEEDS_MAX / 2;

/// A client that waits for the changes of an account.
pub struct Feed {
    accounts: Accounts,
    account: String,
    with_documents: bool,
    _place: Share,
}

/// Some changes. Each document appears once, at its latest change.
#[derive(Clone, Debug, Default)]
pub struct Changes {
    /// The documents, the oldest change first.
    pub results: Vec<Changed>,
    /// Where the next request continues.
    pub last_seq: String,
}

impl Accounts {
    /// Registers a client that waits for the changes of an account.
    ///
    /// # Errors
    /// [`Rejection::TooManyRequests`] if too many clients are waiting.
    pub fn feed(&self, account: &str, with_documents: bool) -> Result<Feed, Rejection> {
        let place = self.inner.feeds.take(Who::Account(account.to_owned()));
        let _place = place.map_err(|_| Rejection::TooManyRequests)?;
        Ok(Feed { accounts: self.clone(), account: account.to_owned(), with_documents, _place })
    }
}

impl Feed {
    /// Returns what has changed since, and waits for a change until `until` if there is none.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn next(&self, since: &str, limit: usize, until: Instant) -> Result<Changes, Error> {
        let (documents, database) = (self.accounts.documents(), database_of(&self.account));
        let (mut changed, mut seen) = (documents.changed(), None);
        let mut changes = Changes { results: Vec::new(), last_seq: since.to_owned() };
        loop {
            let (count, places) = documents.changed_since(seen);
            seen = Some(count);
            // What other accounts write costs this client no job of the disk.
            if places.is_none_or(|places| places.iter().any(|(place, _)| *place == database)) {
                changes = documents.as_bulk(self.read(&changes.last_seq, limit)).await?;
            }
            let is_over = !changes.results.is_empty()
                || !matches!(timeout_at(until, changed.changed()).await, Ok(Ok(())));
            if is_over {
                return Ok(changes);
            }
        }
    }

    /// Each node numbers changes by itself. A client that comes from another node starts again from
    /// the beginning, so it misses nothing.
    fn number(&self, since: &str) -> u64 {
        let own = since.split_once('-').filter(|(_, node)| *node == self.node());
        own.and_then(|(number, _)| number.parse().ok()).unwrap_or_default()
    }

    fn node(&self) -> &str {
        let node = &self.accounts.inner.node;
        node.get(..8).unwrap_or(node)
    }

    async fn read(&self, since: &str, limit: usize) -> Result<Changes, Error> {
        let database = database_of(&self.account);
        let mut number = self.number(since);
        let mut results = Vec::new();
        loop {
            let entries = self.accounts.documents().changes(&database, number, limit).await?;
            let Some(last) = entries.last() else { break };
            number = last.sequence;
            for entry in entries {
                let is_own =
                    entry.document.starts_with(AUDIT_DOCUMENT) || entry.document == SESSIONS;
                if !is_own {
                    let seq = format!("{}-{}", entry.sequence, self.node());
                    results.push(self.changed(seq, entry.document).await?);
                }
            }
            if !results.is_empty() {
                break;
            }
        }
        Ok(Changes { results, last_seq: format!("{number}-{}", self.node()) })
    }

    async fn changed(&self, seq: String, id: String) -> Result<Changed, Error> {
        let (accounts, account) = (&self.accounts, self.account.as_str());
        let gone = Changed { seq, id, kind: None, revision: None, deleted: true, doc: None };
        let Some(entry) = accounts.documents().get(&database_of(account), &gone.id).await? else {
            return Ok(gone);
        };
        let fields = entry.fields();
        let kind = TYPES.iter().find(|kind| kind.name == Document(&fields).kind());
        let shown = match kind.filter(|_| self.with_documents) {
            Some(kind) => {
                accounts.read(&Rights::All, Place { account, kind, id: &gone.id }).await.ok()
            }
            None => None,
        };
        let doc = shown.map(|Shown { data, .. }| data);
        let revision = Some(entry.revision.to_string());
        Ok(Changed { kind: kind.map(|kind| kind.name), revision, deleted: false, doc, ..gone })
    }
}
