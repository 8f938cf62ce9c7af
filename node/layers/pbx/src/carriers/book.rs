//! The carriers of all accounts, in memory: the attached node compares them with its switch after
//! each change.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_base::boxed;
use fipple_callflow::gateway_name;
use fipple_model::{Account, Device, Document, Gateway, Party, Trunk, is_enabled};
use fipple_store::documents::{ACCOUNT_DATABASE, Documents, TYPE_INDEX, database_of};
use serde_json::{Map, Value};

use crate::emergency_numbers::country;

/// The kind of documents that describe carriers.
const KIND: &str = "resource";

/// How many documents are read at a time. This takes less than a millisecond, so that nobody else
/// has to wait longer for the disk.
const BATCH_ROWS: usize = 100;

/// The IDs of an account and a carrier.
pub(super) type Id = (String, String);

/// What trunks and emergency routes need to know about an account.
#[derive(PartialEq, Eq)]
pub(super) struct Tenant {
    is_enabled: bool,
    /// From the top.
    pub(super) ancestors: Vec<String>,
    pub(super) country: String,
    /// The emergency gateway that the operator has given it.
    pub(super) gateway: Option<String>,
    /// The callback number of emergency calls in which no phone takes part.
    pub(super) callback: Option<String>,
}

impl Tenant {
    fn new(account: Account<'_>) -> Self {
        Self {
            is_enabled: is_enabled(account.fields),
            ancestors: account.ancestors().map(str::to_owned).collect(),
            country: country(account.fields),
            gateway: account.emergency_gateway().map(str::to_owned),
            callback: Party { device: None, user: None, account }
                .callback_number()
                .map(str::to_owned),
        }
    }
}

/// A gateway's name on the switches.
pub(super) fn name_of(account: &str, gateway: Gateway<'_>) -> String {
    let usual = || gateway_name(account, gateway.trunk.id, gateway.index);
    gateway.custom_name().map_or_else(usual, str::to_owned)
}

/// What is known about all carriers.
#[derive(Default)]
pub(super) struct Book {
    /// Up to which change of the documents it is current; none if nothing has been read yet.
    count: Option<u64>,
    carriers: BTreeMap<Id, Map<String, Value>>,
    pub(super) accounts: BTreeMap<String, Tenant>,
    /// The emergency gateways of the switches that this node has been attached to.
    sites: BTreeMap<String, Vec<String>>,
    /// The emergency gateways of devices and users, in the accounts in `scanned`.
    named: BTreeMap<Id, String>,
    scanned: BTreeSet<String>,
    /// The value of `changes` at the last scan.
    scanned_at: u64,
    /// How often any of this has changed.
    changes: u64,
}

impl Book {
    /// Reads what has changed since the last time. The first time, it reads everything.
    #[boxed]
    pub(super) async fn refresh(&mut self, documents: &Documents) -> Result<(), Error> {
        let (count, places) = documents.changed_since(self.count);
        match places {
            None => {
                let sites = std::mem::take(&mut self.sites);
                *self = Self { sites, changes: self.changes + 1, ..Self::default() };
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
        if self.scanned_at != self.changes {
            self.scan_suspended(documents).await?;
            self.scanned_at = self.changes;
        }
        self.count = Some(count);
        Ok(())
    }

    /// Finds the phones that rely on a suspended trunk. Reading all phones would delay the start.
    async fn scan_suspended(&mut self, documents: &Documents) -> Result<(), Error> {
        let owners: BTreeSet<_> = self.owners().filter(|it| self.is_suspended(it)).collect();
        let mut unread = Vec::new();
        for (id, tenant) in &self.accounts {
            let is_affected = tenant.ancestors.iter().chain([id]).any(|it| owners.contains(&**it));
            unread.extend((is_affected && !self.scanned.contains(id)).then(|| id.clone()));
        }
        for account in unread {
            for kind in ["device", "user"] {
                for entry in documents.find_all(&database_of(&account), TYPE_INDEX, kind).await? {
                    self.note_named(
                        (account.clone(), entry.document.clone()),
                        Some(&entry.fields()),
                    );
                }
            }
            self.scanned.insert(account);
        }
        Ok(())
    }

    fn note_named(&mut self, id: Id, fields: Option<&Map<String, Value>>) {
        let gateway = fields.and_then(|it| Device::new("", it).settings().emergency_gateway());
        self.changes += u64::from(self.named.remove(&id).as_deref() != gateway);
        self.named.extend(gateway.map(|name| (id, name.to_owned())));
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

    #[boxed]
    async fn read_account(&mut self, documents: &Documents, account: &str) -> Result<(), Error> {
        let fields = read(documents, account, account).await?;
        let tenant = fields.map(|fields| Tenant::new(Account::new(account, &fields)));
        self.changes += u64::from(self.accounts.remove(account) != tenant);
        self.accounts.extend(tenant.map(|tenant| (account.to_owned(), tenant)));
        Ok(())
    }

    async fn read_carrier(&mut self, documents: &Documents, id: Id) -> Result<(), Error> {
        let fields = read(documents, &id.0, &id.1).await?;
        if self.scanned.contains(&id.0) {
            self.note_named(id.clone(), fields.as_ref());
        }
        match fields.filter(|fields| Document(fields).kind() == KIND) {
            Some(fields) => {
                self.carriers.insert(id, fields);
                self.changes += 1;
            }
            None => self.changes += u64::from(self.carriers.remove(&id).is_some()),
        }
        Ok(())
    }

    /// How often a carrier has changed. Most changes of documents concern none.
    pub(super) fn changes(&self) -> u64 {
        self.changes
    }

    /// Counts a change that no document shows.
    pub(super) fn outdate(&mut self) {
        self.changes += 1;
    }

    pub(super) fn note_emergency_gateways(&mut self, switch: &str, gateways: &[String]) {
        let before = self.sites.insert(switch.to_owned(), gateways.to_vec());
        let matters = self.owners().any(|owner| self.is_suspended(owner));
        self.changes += u64::from(matters && before.as_deref() != Some(gateways));
    }

    /// The carriers that exist. Those of a suspended account have no fields, unless emergency calls
    /// need them.
    pub(super) fn carriers(&self) -> impl Iterator<Item = (&Id, Option<&Map<String, Value>>)> {
        self.carriers.iter().map(|(id, fields)| {
            let is_needed = !self.is_suspended(&id.0)
                || self.is_emergency_route(&id.0, Trunk::new(&id.1, fields));
            (id, is_needed.then_some(fields))
        })
    }

    fn is_suspended(&self, account: &str) -> bool {
        self.accounts.get(account).is_some_and(|it| !it.is_enabled)
    }

    fn is_emergency_route(&self, owner: &str, trunk: Trunk<'_>) -> bool {
        let own: Vec<_> = trunk.gateways().map(|it| name_of(owner, it)).collect();
        let of_accounts = self.accounts.values().filter_map(|it| it.gateway.as_ref());
        trunk.takes_emergency_calls()
            || self
                .sites
                .values()
                .flatten()
                .chain(of_accounts)
                .chain(self.named.values())
                .any(|name| own.contains(name))
    }

    /// The account of each carrier.
    pub(super) fn owners(&self) -> impl Iterator<Item = &str> {
        self.carriers.keys().map(|(owner, _)| owner.as_str())
    }

    /// The gateways of an account's own carriers that are in service.
    pub(super) fn gateways<'a>(&'a self, account: &'a str) -> impl Iterator<Item = Gateway<'a>> {
        self.carriers
            .range((account.to_owned(), String::new())..)
            .take_while(move |((owner, _), _)| owner == account)
            .flat_map(|((_, id), fields)| Trunk::new(id, fields).gateways())
            .filter(|gateway| gateway.is_enabled())
    }
}

/// The fields of a document; none if there is no such document here.
pub(super) async fn read(
    documents: &Documents,
    account: &str,
    document: &str,
) -> Result<Option<Map<String, Value>>, Error> {
    match documents.get(&database_of(account), document).await {
        Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => Ok(None),
        found => Ok(found?.map(|entry| entry.fields())),
    }
}
