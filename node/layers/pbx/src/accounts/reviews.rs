//! What an operator should mend in the accounts, such as extensions that are emergency numbers.
//!
//! Each account is read once, and again when something in it has changed. So the answer is quick
//! where there are 50,000 phones, too.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::MutexGuard;

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_callflow::number::emergency_numbers;
use fipple_cluster::net::Locked;
use fipple_model::{Account, Device, Fields, Party, is_enabled};
use fipple_store::documents::{ACCOUNT_DATABASE, TYPE_INDEX, database_of};
use serde_json::{Map, Value};

use super::Accounts;
use super::collections::LIST_BATCH_ROWS;
use super::mailbox_review::MailboxReview;
use super::outbound_review::OutboundReview;
use super::quantities::LIMITS;
use crate::emergency_numbers;
use crate::location::is_callable;

/// How many accounts, phones or extensions a finding names. The rest is counted.
pub const NAMED: usize = 3;

/// How many dangling references a notice names. Each one loses calls, and has its own fix.
const DANGLING_NAMED: usize = 10;

/// How many emergency gateways of phones are looked at. A company has one for each site.
pub(crate) const SITE_GATEWAYS_MAX: usize = 50;

/// Some things by their names, the first few of them, and how many there are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Named {
    pub count: usize,
    first: Vec<String>,
}

impl Named {
    /// Whether the next one would be named.
    fn has_room(&self) -> bool {
        self.first.len() < NAMED
    }

    pub fn add(&mut self, name: impl FnOnce() -> String) {
        self.count += 1;
        if self.has_room() {
            self.first.push(name());
        }
    }

    pub fn message(&self) -> Message {
        let names = self.first.join(", ");
        match self.count - self.first.len() {
            0 => Message::literal(&names),
            more => message!("{0} and {1} more", names, more),
        }
    }

    /// Adds those of an account.
    pub fn extend(&mut self, more: &Self, account: &str) {
        self.count += more.count;
        let free = NAMED - self.first.len();
        self.first.extend(more.first.iter().take(free).map(|one| format!("{one} ({account})")));
    }
}

impl fmt::Display for Named {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message())
    }
}

/// What there is to say about one account, or about all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Review {
    /// How many phones can register.
    pub phones: usize,
    /// Extensions that are emergency numbers.
    pub emergency_extensions: Named,
    /// Accounts with phones whose country is unknown, or has no listed emergency numbers.
    pub without_emergency_numbers: Named,
    /// Phones whose emergency calls show no number that can be called back.
    pub without_number: Named,
    /// Phones that show an extension to everybody else outside.
    pub without_external: Named,
    /// Accounts whose phones may make any number of calls that cost money.
    pub unlimited: Named,
    /// How many phones have an emergency gateway of their own, by its name.
    pub gateways: BTreeMap<String, usize>,
    /// How many accounts have not been read yet.
    pub unread: usize,
    /// Only for a single account.
    pub outbound: OutboundReview,
    /// The documents with a dangling reference. Only for a single account.
    pub dangling: Named,
    /// Only for a single account.
    pub mailboxes: MailboxReview,
}

/// What is known about all accounts.
#[derive(Default)]
pub(super) struct Reviews {
    /// Up to which change of the documents it is known what has to be read.
    count: Option<u64>,
    /// The accounts that have changed since they were read.
    unread: BTreeSet<String>,
    /// Each account that is enabled, with its name.
    known: BTreeMap<String, (String, Review)>,
    /// The suspended accounts that have phones.
    suspended: BTreeSet<String>,
}

impl Accounts {
    fn reviews(&self) -> MutexGuard<'_, Reviews> {
        self.inner.reviews.locked()
    }

    /// What there is to say about all accounts, as far as they have been read.
    pub fn reviewed(&self) -> Review {
        let reviews = self.reviews();
        let mut all = Review { unread: reviews.unread.len(), ..Review::default() };
        for (name, review) in reviews.known.values() {
            all.phones += review.phones;
            all.emergency_extensions.extend(&review.emergency_extensions, name);
            all.without_number.extend(&review.without_number, name);
            all.without_external.extend(&review.without_external, name);
            if review.phones > 0 && review.without_emergency_numbers.count > 0 {
                all.without_emergency_numbers.add(|| name.clone());
            }
            if review.unlimited.count > 0 {
                all.unlimited.add(|| name.clone());
            }
            for (gateway, phones) in &review.gateways {
                if all.gateways.len() < SITE_GATEWAYS_MAX || all.gateways.contains_key(gateway) {
                    *all.gateways.entry(gateway.clone()).or_default() += phones;
                }
            }
        }
        all
    }

    /// What there was to say about one account when it was last read.
    pub fn review_of(&self, account: &str) -> Review {
        self.reviews().known.get(account).map(|(_, review)| review.clone()).unwrap_or_default()
    }

    /// The IDs of the accounts with phones, as far as they have been read.
    pub fn with_phones(&self) -> Vec<String> {
        let reviews = self.reviews();
        let found = reviews.known.iter().filter(|(_, (_, review))| review.phones > 0);
        found.map(|(id, _)| id.clone()).collect()
    }

    pub fn suspended_with_phones(&self) -> BTreeSet<String> {
        self.reviews().suspended.clone()
    }

    async fn has_suspended_phones(&self, id: &str) -> Result<bool, Error> {
        let mut has_phones = false;
        if self.documents().keeps_whole(&database_of(id))
            && self.account(id).await?.is_some_and(|entry| !is_enabled(&entry.fields()))
        {
            self.each(id, "device", |_, fields| has_phones |= is_enabled(fields)).await?;
        }
        Ok(has_phones)
    }

    /// Each account's name and the review of its outbound calls, by ID.
    pub fn outbound_reviews(&self) -> BTreeMap<String, (String, OutboundReview)> {
        let reviews = self.reviews();
        let known = reviews.known.iter();
        known.map(|(id, (name, all))| (id.clone(), (name.clone(), all.outbound.clone()))).collect()
    }

    /// The ID and name of each account with dangling references, and where these are.
    pub fn with_dangling_references(&self) -> Vec<(String, String, Named)> {
        let reviews = self.reviews();
        let found = reviews.known.iter().filter(|(_, (_, review))| review.dangling.count > 0);
        found.map(|(id, (name, it))| (id.clone(), name.clone(), it.dangling.clone())).collect()
    }

    /// The ID and name of each account with mailboxes that need attention.
    pub fn mailbox_reviews(&self) -> Vec<(String, String, MailboxReview)> {
        let reviews = self.reviews();
        let found = reviews.known.iter().filter(|it| it.1.1.mailboxes != MailboxReview::default());
        found.map(|(id, (name, it))| (id.clone(), name.clone(), it.mailboxes.clone())).collect()
    }

    async fn review_references(&self, account: &str) -> Result<Named, Error> {
        if !self.documents().keeps_whole(&database_of(account)) {
            return Ok(Named::default());
        }
        let all = self.dangling_in(account).await?.into_iter().map(|it| match it.number {
            Some(number) => format!("“{}” → {number}", it.name),
            None => format!("“{}”", it.name),
        });
        let all = BTreeSet::from_iter(all);
        Ok(Named { count: all.len(), first: all.into_iter().take(DANGLING_NAMED).collect() })
    }

    /// Reads the accounts that have changed since the last time; all the first time. If it is
    /// canceled, the next time goes on.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn review(&self) -> Result<(), Error> {
        // Two would read everything twice.
        let _only = self.inner.reviewing.lock().await;
        let since = self.reviews().count;
        let (count, places) = self.documents().changed_since(since);
        let changed: BTreeSet<String> = match &places {
            Some(places) => {
                let accounts =
                    places.iter().filter_map(|(place, _)| place.strip_prefix(ACCOUNT_DATABASE));
                accounts.map(str::to_owned).collect()
            }
            None => self.everywhere().await?,
        };
        {
            let mut reviews = self.reviews();
            // A rule on a parent's trunk can give a number a route.
            let below = reviews.known.iter().filter(|(_, (_, it))| {
                it.dangling.count > 0 && it.outbound.ancestors.iter().any(|id| changed.contains(id))
            });
            let below = Vec::from_iter(below.map(|(id, _)| id.clone()));
            reviews.unread.extend(changed.into_iter().chain(below));
            reviews.count = Some(count);
        }
        loop {
            let Some(id) = self.reviews().unread.first().cloned() else { return Ok(()) };
            let found = match self.review_one(&id).await {
                // Another node keeps the account.
                Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
                found => found?,
            };
            let is_suspended = found.is_none() && self.has_suspended_phones(&id).await?;
            let mut reviews = self.reviews();
            reviews.unread.remove(&id);
            reviews.suspended.remove(&id);
            reviews.suspended.extend(is_suspended.then(|| id.clone()));
            match found {
                Some(found) => drop(reviews.known.insert(id, found)),
                None => drop(reviews.known.remove(&id)),
            }
        }
    }

    /// The IDs of all accounts, also of those that are known and may be gone.
    async fn everywhere(&self) -> Result<BTreeSet<String>, Error> {
        let mut all: BTreeSet<String> = self.reviews().known.keys().cloned().collect();
        all.extend(self.suspended_with_phones());
        let mut after = ACCOUNT_DATABASE.to_owned();
        loop {
            let databases = self.documents().databases(Some(after), LIST_BATCH_ROWS).await?;
            let accounts = databases.iter().map_while(|name| name.strip_prefix(ACCOUNT_DATABASE));
            all.extend(accounts.map(str::to_owned));
            match databases.last() {
                Some(last) if last.starts_with(ACCOUNT_DATABASE) => after = last.clone(),
                _ => return Ok(all),
            }
        }
    }

    /// The name of an account and what there is to say about it; none if it is disabled or gone.
    async fn review_one(&self, id: &str) -> Result<Option<(String, Review)>, Error> {
        let entry = self.documents().get(&database_of(id), id).await?;
        let fields = entry.map(|entry| entry.fields()).unwrap_or_default();
        if fields.is_empty() || !is_enabled(&fields) {
            return Ok(None);
        }
        let (mut review, country) = (Review::default(), emergency_numbers::country(&fields));
        let limits = self.documents().get(&database_of(id), LIMITS).await?;
        let limits = limits.map(|entry| entry.fields()).unwrap_or_default();
        review.outbound = self.review_outbound(id, &fields, &limits).await?;
        review.dangling = Box::pin(self.review_references(id)).await?;
        review.mailboxes = Box::pin(self.review_mailboxes(id)).await?;
        if review.outbound.concurrent_calls.is_none() {
            review.unlimited.add(String::new);
        }
        if !fipple_callflow::number::has_emergency_numbers(&country) {
            review.without_emergency_numbers.add(String::new);
        }
        let own = emergency_numbers(&country);
        let numbers: BTreeSet<&str> = own.chain(emergency_numbers::EVERYWHERE).collect();
        let ranges = emergency_numbers::ranges(self.documents(), id, &country).await?;
        for number in numbers {
            if self.has_callflow(id, number).await? {
                review.emergency_extensions.add(|| number.to_owned());
            } else if let Some(range) = ranges.including(number) {
                review.emergency_extensions.add(|| format!("{number} in {range}"));
            }
        }
        let (account, mut users) = (Account::new(id, &fields), BTreeMap::new());
        // Kept as text: parsed, the users of a large account would take several times the memory.
        self.each(id, "user", |user, fields| {
            users.insert(user.to_owned(), Value::Object(fields.clone()).to_string());
        })
        .await?;
        self.each(id, "device", |id, fields| {
            let device = Device::new(id, fields);
            let user: Option<Fields> =
                device.user_id().and_then(|id| serde_json::from_str(users.get(id)?).ok());
            let party = Party::of(fields, user.as_ref(), account.fields);
            let Some(login) = device.sip_username().filter(|_| party.is_enabled()) else { return };
            review.phones += 1;
            if !party.callback_number().is_some_and(|number| is_callable(number, &country)) {
                review.without_number.add(|| login.to_owned());
            } else if !is_callable(party.caller_id("external").number, &country) {
                review.without_external.add(|| login.to_owned());
            }
            if let Some(gateway) = party.emergency_gateway() {
                *review.gateways.entry(gateway.to_owned()).or_default() += 1;
            }
        })
        .await?;
        Ok(Some((account.name().to_owned(), review)))
    }

    /// Looks at each document of a kind, a few at a time so that nobody else waits for the disk.
    pub(super) async fn each(
        &self,
        account: &str,
        kind: &str,
        mut look: impl FnMut(&str, &Map<String, Value>),
    ) -> Result<(), Error> {
        let (database, mut after) = (database_of(account), None);
        loop {
            let page = self
                .documents()
                .find_entries(&database, TYPE_INDEX, kind, after, LIST_BATCH_ROWS)
                .await?;
            let Some(last) = page.last() else { return Ok(()) };
            after = Some(last.document.clone());
            page.iter().for_each(|entry| look(&entry.document, &entry.fields()));
        }
    }
}
