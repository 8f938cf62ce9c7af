//! The accounts that a switch must be ready to serve before any of their phones registers there.

use std::collections::BTreeSet;
use std::mem::take;
use std::sync::Arc;
use std::time::Duration;

use fipple_base::Error;
use fipple_store::documents::{ACCOUNT_DATABASE, database_of, subject_of};
use tokio::sync::watch;

use super::{Catalog, Switches};
use crate::barriers::{Progress, Stage};

/// How long changes are gathered, so that an import causes few updates.
const PAUSE: Duration = Duration::from_secs(1);

/// Databases that are listed at a time. This takes less than a millisecond.
const PAGE_DATABASES: usize = 100;

/// Follows those accounts for one switch, as far as this node has them.
pub(crate) struct Served {
    catalog: Catalog,
    switch: String,
    /// Whether the switch gets an account.
    rule: fn(&Catalog, &str, &str) -> bool,
    switches: watch::Receiver<Arc<Switches>>,
    changes: watch::Receiver<u64>,
    /// Up to which change of the documents `accounts` is current.
    count: Option<u64>,
    accounts: BTreeSet<String>,
    unreported: BTreeSet<String>,
    pub(crate) progress: Progress,
    /// Whether the last update has succeeded.
    is_current: bool,
}

impl Catalog {
    pub(crate) fn served_by(&self, switch: &str) -> Served {
        self.follow(switch, Self::expects)
    }

    /// The same for all accounts whose calls the switch may get.
    pub(crate) fn servable_by(&self, switch: &str) -> Served {
        self.follow(switch, Self::may_serve)
    }

    fn follow(&self, switch: &str, rule: fn(&Self, &str, &str) -> bool) -> Served {
        Served {
            rule,
            catalog: self.clone(),
            switch: switch.to_owned(),
            switches: self.watch(),
            changes: self.documents.changed(),
            count: None,
            accounts: BTreeSet::new(),
            unreported: BTreeSet::new(),
            progress: Progress::unobserved(),
            is_current: false,
        }
    }

    /// Whether the switch is one of the account's branches, or a primary or backup of its phones.
    pub fn expects(&self, switch: &str, account: &str) -> bool {
        let all = self.now();
        let Some(listed) = all.get(switch) else { return false };
        if listed.edge.is_some() {
            return self.may_serve(switch, account);
        }
        let preference = self.preference(account);
        let mut zones = preference.zones().into_iter().chain([listed.zone.as_str()]);
        zones.any(|zone| preference.for_phones(Some(zone)).contains(&listed))
    }

    /// Whether the documents say that an account is not in a managed branch switch's zone. Unlike
    /// `!may_serve`, this is false on a node that is starting or has lost its documents.
    pub(crate) fn has_withdrawn(&self, switch: &str, account: &str) -> bool {
        self.now().get(switch).is_some_and(|it| {
            it.edge.is_some()
                && it.home().is_some()
                && self.documents.excludes_zone(&database_of(account), &it.zone)
        })
    }
}

impl Served {
    /// Makes its reader a stage that barriers wake, and wait for.
    pub(crate) fn passing_as(mut self, stage: Stage) -> Self {
        self.progress = self.catalog.barriers.follow(stage, &self.switch);
        self
    }

    pub(crate) fn contains(&self, account: &str) -> bool {
        self.accounts.contains(account)
    }

    /// Waits for accounts that have come, gone or changed. Canceling it loses nothing.
    ///
    /// The account of a barrier counts as changed. Calling this again passes that barrier, so the
    /// caller must be done with the accounts that it got before.
    pub(crate) async fn next(&mut self) -> BTreeSet<String> {
        if self.is_current {
            self.progress.finish(true);
        }
        loop {
            self.progress.pause(PAUSE).await;
            self.is_current = false;
            for account in self.progress.begin() {
                self.unreported.extend(self.accounts.contains(&account).then_some(account));
            }
            if let Err(error) = self.update().await {
                tracing::debug!(switch = self.switch, %error, "cannot list the switch's accounts");
                continue;
            }
            self.is_current = true;
            if !self.unreported.is_empty() {
                return take(&mut self.unreported);
            }
            self.progress.finish(true);
            tokio::select! {
                biased;
                Ok(()) = self.switches.changed() => self.count = None,
                _ = self.changes.changed() => {}
                () = self.progress.raised() => {}
            }
        }
    }

    async fn update(&mut self) -> Result<(), Error> {
        if self.switches.borrow_and_update().has_changed() {
            self.count = None;
        }
        self.changes.mark_unchanged();
        let (count, places) = self.catalog.documents.changed_since(self.count);
        let databases = match places {
            None => self.all_databases().await?,
            Some(places) => {
                let subjects = places.iter().filter_map(|(_, document)| subject_of(document));
                let databases = places.iter().map(|(database, _)| database.as_str());
                databases.chain(subjects).map(str::to_owned).collect()
            }
        };
        for account in databases.iter().filter_map(|it| it.strip_prefix(ACCOUNT_DATABASE)) {
            if (self.rule)(&self.catalog, &self.switch, account) && self.exists(account).await? {
                self.accounts.insert(account.to_owned());
                self.unreported.insert(account.to_owned());
            } else {
                self.unreported.extend(self.accounts.take(account));
            }
            // Calls share this thread.
            tokio::task::yield_now().await;
        }
        self.count = Some(count);
        Ok(())
    }

    async fn exists(&self, account: &str) -> Result<bool, Error> {
        let (documents, database) = (&self.catalog.documents, database_of(account));
        Ok(documents.keeps_whole(&database) && documents.get(&database, account).await?.is_some())
    }

    async fn all_databases(&self) -> Result<BTreeSet<String>, Error> {
        let mut all = BTreeSet::new();
        loop {
            let page =
                self.catalog.documents.databases(all.last().cloned(), PAGE_DATABASES).await?;
            if page.is_empty() {
                all.extend(self.accounts.iter().map(|account| database_of(account)));
                return Ok(all);
            }
            all.extend(page);
        }
    }
}
