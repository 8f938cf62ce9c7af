//! Lists, creates and deletes accounts, which form a tree.

use fipple_base::Error;
use fipple_crdt::{Edit, Entry, Revision, Write};
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};
use serde_json::{Map, Value, json};

use super::checker::findings;
use super::collections::{LIST_BATCH_ROWS, Page, Place, Shown};
use super::lists::summary;
use super::quantities::{LIMITS, limits_of_new};
use super::rights::Standing;
use super::types::{TYPES, Type, type_of_collection};
use super::{Accounts, Caller, Query, Rejection, Requester, Rights};

/// Which accounts to list.
#[derive(Clone, Copy, Debug)]
pub enum Below<'a> {
    /// All accounts.
    Everything,
    /// This account and all accounts below it.
    From(&'a str),
    /// The accounts directly below this one.
    Children(&'a str),
    /// All accounts below this one.
    Descendants(&'a str),
}

/// The kind for accounts themselves.
fn account_kind() -> &'static Type {
    // A test checks that it comes first.
    &TYPES[0]
}

/// Adds an account to a page, if it fits the query. Returns false if the page was full.
fn add(page: &mut Page, query: &Query, id: &str, entry: &Entry) -> bool {
    let fields = entry.fields();
    if !query.admits(&fields) {
        return true;
    }
    if page.entries.len() == query.page_size {
        page.next_start_key = Some(id.to_owned());
        return false;
    }
    page.entries.push(summary(account_kind(), id, fields));
    true
}

impl<'a> Place<'a> {
    /// The document about an account.
    pub fn of_account(id: &'a str) -> Self {
        Self { account: id, kind: account_kind(), id }
    }

    pub fn of_user(account: &'a str, id: &'a str) -> Self {
        Self { account, kind: &TYPES[1], id }
    }
}

impl Accounts {
    /// Lists accounts, sorted by ID.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn accounts(&self, below: Below<'_>, query: &Query) -> Result<Page, Error> {
        let mut page = Page::default();
        let first = query.start_key.clone().unwrap_or_default();
        let (Below::From(top) | Below::Children(top) | Below::Descendants(top)) = below else {
            self.all_accounts(first, query, &mut page).await?;
            return Ok(page);
        };
        let mut ids = self.descendants(top).await?;
        if let Below::From(own) = below {
            ids.insert(own.to_owned());
        }
        for id in ids.range(first..) {
            let Some(entry) = self.account(id).await? else { continue };
            let is_child = || Standing::of(&entry).pvt_tree.last().is_some_and(|last| last == top);
            if matches!(below, Below::Children(_)) && !is_child() {
                continue;
            }
            if !add(&mut page, query, id, &entry) {
                break;
            }
        }
        Ok(page)
    }

    /// Adds the accounts from this ID on, until the page is full.
    async fn all_accounts(
        &self,
        first: String,
        query: &Query,
        page: &mut Page,
    ) -> Result<(), Error> {
        // The page includes the account it starts with.
        let mut batch = vec![database_of(&first)];
        loop {
            for id in batch.iter().map_while(|database| database.strip_prefix(ACCOUNT_DATABASE)) {
                if let Some(entry) = self.account(id).await?
                    && !add(page, query, id, &entry)
                {
                    return Ok(());
                }
            }
            let last = batch.last().filter(|last| last.starts_with(ACCOUNT_DATABASE));
            let Some(last) = last.cloned() else { return Ok(()) };
            batch = self.documents().databases(Some(last), LIST_BATCH_ROWS).await?;
        }
    }

    /// Lists the accounts above one, starting with the highest that the caller may see.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn above(&self, caller: &Caller, account: &str) -> Result<Vec<Value>, Error> {
        let tree = match self.account(account).await? {
            Some(entry) => Standing::of(&entry).pvt_tree,
            None => Vec::new(),
        };
        let is_hidden = |above: &String| match caller {
            Caller::Operator => false,
            Caller::Member(session) => *above != session.account,
        };
        let mut entries = Vec::new();
        for above in tree.into_iter().skip_while(is_hidden) {
            if let Some(entry) = self.account(&above).await? {
                entries.push(json!({ "id": above, "name": Standing::of(&entry).name }));
            }
        }
        Ok(entries)
    }

    /// Creates an account below another, or at the top. `limits` in `data` is for the document with
    /// the limits.
    ///
    /// # Errors
    /// [`Rejection`], or if the account cannot be written.
    pub async fn create_account(
        &self,
        requester: &Requester,
        parent: Option<&str>,
        mut data: Map<String, Value>,
    ) -> Result<Shown, Error> {
        let mut tree = Vec::new();
        if let Some(parent) = parent {
            if self.rights(&requester.caller, parent).await? != Rights::All {
                return Err(Rejection::Forbidden.into());
            }
            if let Some(entry) = self.account(parent).await? {
                tree = Standing::of(&entry).pvt_tree;
            }
            tree.push(parent.to_owned());
            self.count_new(&requester.caller, &data)?;
            for above in &tree {
                self.check_quantity(above, account_kind()).await?;
            }
        } else if requester.caller != Caller::Operator {
            return Err(Rejection::Forbidden.into());
        }
        let mut limits = limits_of_new(data.remove(LIMITS))?;
        self.restrict_like(&requester.caller, parent, &mut limits).await?;
        self.check_ratedeck_of_new(&requester.caller, parent, &limits).await?;
        let found = findings(type_of_collection(LIMITS).map_or(&[], |kind| kind.fields), &limits);
        requester.scrutiny.judge(found.into_iter().map(|it| it.below(LIMITS)).collect(), &[])?;
        let id = self.new_id()?;
        // Monster UI sends an empty one.
        data.retain(|name, value| name != "realm" || value != "");
        // The top-level domain `internal` is reserved for private use.
        data.entry("realm").or_insert_with(|| format!("{}.sip.internal", &id[..8]).into());
        let shown = self
            .create_at(requester, Place::of_account(&id), data, json!({ "pvt_tree": tree }))
            .await?;
        if !requester.scrutiny.is_dry_run {
            self.create_limits(&requester.unchecked(), &id, limits).await?;
            self.create_sessions(&id).await?;
        }
        Ok(shown)
    }

    /// Deletes an account and everything in it, and returns its last state.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be written. The caller can then try again.
    pub async fn delete_account(
        &self,
        requester: &Requester,
        id: &str,
        expected: Option<Revision>,
    ) -> Result<Shown, Error> {
        let shown = self.read(&Rights::All, Place::of_account(id)).await?;
        if expected.is_some_and(|expected| expected.to_string() != shown.revision) {
            let Shown { data: existing, revision } = shown;
            return Err(Rejection::Changed { requested: Value::Null, existing, revision }.into());
        }
        if self.is_own(&requester.caller, id) {
            return Err(Rejection::Forbidden.into());
        }
        let first = Query { page_size: 1, ..Query::default() };
        if !self.accounts(Below::Descendants(id), &first).await?.entries.is_empty() {
            return Err(Rejection::HasDescendants.into());
        }
        if requester.scrutiny.is_dry_run {
            return Ok(shown);
        }
        let parent = self.account(id).await?.and_then(|entry| Standing::of(&entry).pvt_tree.pop());
        let database = database_of(id);
        let delete = |name: String| {
            self.documents().write(Write::new(database.as_str(), name, Edit::Delete))
        };
        let mut after = None;
        loop {
            let batch = self.documents().list(&database, after, LIST_BATCH_ROWS).await?;
            let Some(last) = batch.last() else { break };
            after = Some(last.document.clone());
            // The account itself goes last: without it, nobody could delete the rest.
            let others = batch.into_iter().map(|entry| entry.document).filter(|name| name != id);
            for deleted in self.documents().in_bulk(others.map(&delete)).await {
                match deleted {
                    Ok(_) | Err(Error::Documents(fipple_crdt::Error::NotFound { .. })) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        delete(id.to_owned()).await?;
        if let Some(parent) = parent {
            self.note(
                requester,
                Place { account: &parent, ..Place::of_account(id) },
                "delete",
                Vec::new(),
            )
            .await;
        }
        Ok(shown)
    }

    /// Whether this is the caller's own account, which it may not delete.
    fn is_own(&self, caller: &Caller, account: &str) -> bool {
        matches!(caller, Caller::Member(session) if session.account == account)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kinds_for_accounts_and_users_come_first() {
        assert_eq!(TYPES[1].name, super::super::types::USER);
        assert_eq!(account_kind().name, super::super::types::ACCOUNT);
    }
}
