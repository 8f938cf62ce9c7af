//! Finds accounts by their realms and phones by their usernames, in any spelling, without the disk.
//! So a scanner that tries thousands of usernames costs next to nothing.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_base::boxed;
use fipple_crdt::{Claimant, Entry};
use fipple_model::{Account, Document};
use fipple_store::documents::{ACCOUNT_DATABASE, Documents, TYPE_INDEX, database_of};

use super::name_of_device;
use super::realms::Realms;

/// How many usernames are kept, at about 100 bytes each. Above that, all are forgotten and read
/// again as they are needed.
pub(crate) const USERNAMES_KEPT: usize = 250_000;

/// How many documents are read at a time. This takes less than a millisecond, so that nobody else
/// has to wait longer for the disk.
const BATCH_ROWS: usize = 100;

/// The usernames in an account, in lower case, each with the ID of its device.
type Names = BTreeSet<(String, String)>;

/// What is known about all accounts.
#[derive(Default)]
pub(super) struct Book {
    /// Up to which change of the documents it is current; none if nothing has been read yet.
    count: Option<u64>,
    pub(super) realms: Realms,
    names: BTreeMap<String, Names>,
    /// The emergency numbers that the phones of an account can dial: see `emergency`. They are
    /// forgotten when the account or one of its callflows or trunks changes.
    pub(super) emergency: BTreeMap<String, Vec<(&'static str, String)>>,
}

impl Book {
    /// Reads what has changed since the last time. The first time, it reads the realms of all
    /// accounts.
    #[boxed]
    pub(super) async fn refresh(&mut self, documents: &Documents) -> Result<(), Error> {
        let (count, places) = documents.changed_since(self.count);
        match places {
            None => {
                *self = Self::default();
                self.read_realms(documents).await?;
            }
            Some(places) => {
                // Only the current state is read, so several changes to a document count as one.
                for (database, document) in places.into_iter().collect::<BTreeSet<_>>() {
                    self.read_again(documents, &database, &document).await?;
                }
            }
        }
        self.count = Some(count);
        Ok(())
    }

    async fn read_realms(&mut self, documents: &Documents) -> Result<(), Error> {
        let mut after = ACCOUNT_DATABASE.to_owned();
        loop {
            let databases = documents.databases(Some(after), BATCH_ROWS).await?;
            let accounts = databases.iter().map_while(|name| name.strip_prefix(ACCOUNT_DATABASE));
            for account in accounts {
                self.read_realm(documents, account).await?;
            }
            match databases.last() {
                Some(last) if last.starts_with(ACCOUNT_DATABASE) => after = last.clone(),
                _ => return Ok(()),
            }
        }
    }

    async fn read_realm(&mut self, documents: &Documents, account: &str) -> Result<(), Error> {
        let entry = match documents.get(&database_of(account), account).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
            found => found?,
        };
        let fields = entry.map(|entry| entry.fields()).unwrap_or_default();
        let realm = Account::new(account, &fields).realm();
        self.realms.set(account, Some(realm).filter(|realm| !realm.is_empty()));
        Ok(())
    }

    async fn read_again(
        &mut self,
        documents: &Documents,
        database: &str,
        document: &str,
    ) -> Result<(), Error> {
        let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { return Ok(()) };
        if self.emergency.contains_key(account) {
            let kinds = documents.latest_texts(database, document, &[TYPE_INDEX]).await?;
            let is_route = kinds.contains("callflow") || kinds.contains("resource");
            if account == document || is_route || kinds.is_empty() {
                self.emergency.remove(account);
            }
        }
        if account == document {
            return self.read_realm(documents, account).await;
        }
        if let Some(names) = self.names.get_mut(account) {
            let entry = match documents.get(database, document).await {
                Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
                found => found?,
            };
            names.retain(|(_, device)| device != document);
            names.extend(entry.and_then(|device| name_of(&device)));
        }
        Ok(())
    }

    /// The devices of an account that have this username, in any spelling. There are several if
    /// their names differ only in spelling, or if sites that were cut off gave a name away twice.
    #[boxed]
    pub(super) async fn devices(
        &mut self,
        documents: &Documents,
        account: &str,
        username: &str,
    ) -> Result<Vec<String>, Error> {
        if !self.names.contains_key(account) {
            // Most phones spell their names as the account does, and one name is found sooner than
            // all are read.
            let exact = devices_named(documents, account, username).await?;
            if !exact.is_empty() {
                return Ok(exact);
            }
            let names = read_names(documents, account).await?;
            if names.len() + self.names.values().map(BTreeSet::len).sum::<usize>() > USERNAMES_KEPT
            {
                self.names.clear();
            }
            self.names.insert(account.to_owned(), names);
        }
        let username = username.to_ascii_lowercase();
        let names = self.names.get(account).into_iter();
        let from = names.flat_map(|names| names.range((username.clone(), String::new())..));
        Ok(from
            .take_while(|(name, _)| *name == username)
            .map(|(_, device)| device.clone())
            .collect())
    }
}

/// The devices that have exactly this username.
async fn devices_named(
    documents: &Documents,
    account: &str,
    username: &str,
) -> Result<Vec<String>, Error> {
    let (database, mut devices) = (database_of(account), Vec::new());
    for Claimant { document, .. } in
        documents.claimants("sip_username", &database, username).await?
    {
        let entry = documents.get(&database, &document).await?;
        let is_device = |entry: &Entry| {
            Document(&entry.fields()).kind() == "device" && name_of(entry).is_some()
        };
        if entry.is_some_and(|entry| is_device(&entry)) {
            devices.push(document);
        }
    }
    Ok(devices)
}

async fn read_names(documents: &Documents, account: &str) -> Result<Names, Error> {
    let (database, mut names, mut after) = (database_of(account), Names::new(), None);
    loop {
        let devices =
            documents.find_entries(&database, TYPE_INDEX, "device", after, BATCH_ROWS).await?;
        let Some(last) = devices.last() else { return Ok(names) };
        after = Some(last.document.clone());
        names.extend(devices.iter().filter_map(|device| name_of(device)));
    }
}

fn name_of(device: &Entry) -> Option<(String, String)> {
    let fields = device.fields();
    Some((name_of_device(&fields)?.to_ascii_lowercase(), device.document.clone()))
}
