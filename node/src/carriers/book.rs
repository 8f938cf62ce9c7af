//! The carriers of all accounts, in memory: the attached node compares them with its switch after
//! each change.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde_json::{Map, Value};

use super::gateway::networks;
use crate::Error;
use crate::documents::{ACCOUNT_DATABASE, Documents, TYPE_INDEX, database_of};

/// The kind of documents that describe carriers.
const KIND: &str = "resource";

/// How many documents are read at a time. This takes less than a millisecond, so that nobody else
/// has to wait longer for the disk.
const BATCH_ROWS: usize = 100;

/// The IDs of an account and a carrier.
pub(super) type Id = (String, String);

/// What is known about all carriers.
#[derive(Default)]
pub(super) struct Book {
    /// Up to which change of the documents it is current; none if nothing has been read yet.
    count: Option<u64>,
    carriers: BTreeMap<Id, Map<String, Value>>,
    /// The accounts that have carriers and are disabled.
    disabled: BTreeSet<String>,
    /// How often any of this has changed.
    changes: u64,
}

impl Book {
    /// Reads what has changed since the last time. The first time, it reads everything.
    pub(super) async fn refresh(&mut self, documents: &Documents) -> Result<(), Error> {
        let (count, places) = documents.changed_since(self.count);
        match places {
            None => {
                *self = Self { changes: self.changes + 1, ..Self::default() };
                self.read_all(documents).await?;
            }
            Some(places) => {
                for (database, document) in places.into_iter().collect::<BTreeSet<_>>() {
                    let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { continue };
                    if document == account {
                        self.read_account(documents, account).await?;
                    } else {
                        self.read_carrier(documents, (account.to_owned(), document)).await?;
                    }
                }
            }
        }
        self.count = Some(count);
        Ok(())
    }

    async fn read_all(&mut self, documents: &Documents) -> Result<(), Error> {
        let mut after = ACCOUNT_DATABASE.to_owned();
        loop {
            let databases = documents.databases(Some(after), BATCH_ROWS).await?;
            for account in databases.iter().map_while(|name| name.strip_prefix(ACCOUNT_DATABASE)) {
                self.read_carriers(documents, account).await?;
                self.read_account(documents, account).await?;
            }
            match databases.last() {
                Some(last) if last.starts_with(ACCOUNT_DATABASE) => after = last.clone(),
                _ => return Ok(()),
            }
        }
    }

    async fn read_carriers(&mut self, documents: &Documents, account: &str) -> Result<(), Error> {
        let (database, mut after) = (database_of(account), None);
        loop {
            let page =
                documents.find_entries(&database, TYPE_INDEX, KIND, after, BATCH_ROWS).await?;
            let Some(last) = page.last() else { return Ok(()) };
            after = Some(last.document.clone());
            let carriers = page
                .iter()
                .map(|entry| ((account.to_owned(), entry.document.clone()), entry.fields()));
            self.carriers.extend(carriers);
        }
    }

    async fn read_account(&mut self, documents: &Documents, account: &str) -> Result<(), Error> {
        let has_carriers = self.carriers.keys().any(|(owner, _)| owner == account);
        let is_disabled = has_carriers
            && read(documents, account, account)
                .await?
                .is_some_and(|fields| fields.get("enabled") == Some(&Value::Bool(false)));
        let is_new = match is_disabled {
            true => self.disabled.insert(account.to_owned()),
            false => self.disabled.remove(account),
        };
        self.changes += u64::from(is_new);
        Ok(())
    }

    async fn read_carrier(&mut self, documents: &Documents, id: Id) -> Result<(), Error> {
        let fields = read(documents, &id.0, &id.1).await?;
        let is_first = !self.carriers.keys().any(|(owner, _)| *owner == id.0);
        match fields.filter(|fields| fields.get(TYPE_INDEX).is_some_and(|kind| kind == KIND)) {
            Some(fields) => {
                let account = id.0.clone();
                self.carriers.insert(id, fields);
                self.changes += 1;
                if is_first {
                    self.read_account(documents, &account).await?;
                }
            }
            None => self.changes += u64::from(self.carriers.remove(&id).is_some()),
        }
        Ok(())
    }

    /// How often a carrier has changed. Most changes of documents concern none.
    pub(super) fn changes(&self) -> u64 {
        self.changes
    }

    /// The carriers that exist. Those of a disabled account have no fields.
    pub(super) fn carriers(&self) -> impl Iterator<Item = (&Id, Option<&Map<String, Value>>)> {
        let fields = |account| !self.disabled.contains(account);
        self.carriers.iter().map(move |(id, carrier)| (id, Some(carrier).filter(|_| fields(&id.0))))
    }

    /// The accounts whose carriers send calls from this address.
    pub(super) fn senders(&self, address: IpAddr) -> BTreeSet<String> {
        let sends = |fields: &Map<String, Value>| {
            fields.get("enabled") != Some(&Value::Bool(false))
                && networks(fields).any(|network| network.contains(address))
        };
        let senders = self.carriers().filter(|(_, fields)| fields.is_some_and(sends));
        senders.map(|((account, _), _)| account.clone()).collect()
    }
}

/// The fields of a document; none if there is no such document here.
async fn read(
    documents: &Documents,
    account: &str,
    document: &str,
) -> Result<Option<Map<String, Value>>, Error> {
    match documents.get(&database_of(account), document).await {
        Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => Ok(None),
        found => Ok(found?.map(|entry| entry.fields())),
    }
}
