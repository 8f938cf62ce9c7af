//! Finds the price and the cost of a call.
//!
//! The account that has the carriers is the seller. Its rate decks, and those of resellers, are
//! documents (`stored`). Nodes keep those in memory that calls need (`cache`). `exceptions` are
//! single prices that apply instead. [`fipple_rates`] does the arithmetic.

mod cache;
mod exceptions;
#[cfg(feature = "server")]
mod importing;
mod stored;

use std::sync::Mutex;

use cache::Cache;
use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::fair_share::Shares;
use fipple_cluster::Shared;
use fipple_cluster::net::Host;
use fipple_model::{Fields, Limits};
use fipple_rates::{Deck, Price, Tariff};
use fipple_store::documents::{Documents, database_of};
#[cfg(feature = "server")]
pub use importing::Import;
pub use stored::Stored;
pub(crate) use stored::delete_parts;
use tokio::sync::oneshot;

/// The field of a carrier, or of an account's limits, that names a price list.
pub const RATEDECK_ID: &str = "ratedeck_id";

/// The field of an account's limits that names the price list for its SMS.
pub const SMS_RATEDECK_ID: &str = "sms_ratedeck_id";

/// The prices in the documents. Cloning is cheap: clones share the lists in memory.
#[derive(Clone)]
pub struct Rates {
    inner: Shared<Inner>,
}

struct Inner {
    host: Host,
    documents: Documents,
    cache: Mutex<Cache>,
    /// One list is unpacked at a time, so that calls which need the same one share the work.
    loading: Shares,
    /// One file is read at a time. The largest takes some hundred megabytes.
    #[cfg(feature = "server")]
    importing: Shares,
}

/// What the lists say about a number.
#[derive(Debug, PartialEq, Eq)]
pub enum Found {
    /// No list applies.
    NoList,
    /// The list has no price for it.
    NotListed,
    Tariff(Tariff),
}

impl Rates {
    pub(crate) fn new(host: Host, documents: Documents) -> Self {
        let inner = Inner {
            host,
            documents,
            cache: Mutex::default(),
            loading: Shares::new("rate decks", 1, 0),
            #[cfg(feature = "server")]
            importing: Shares::new("imports of rate decks", 1, 0),
        };
        Self { inner: Shared::new(inner) }
    }

    /// What an account pays for a call. `line` has the seller first and the caller's account last.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    #[boxed]
    pub(crate) async fn price(&self, line: &[&str], number: &str) -> Result<Found, Error> {
        let Some(seller) = line.first() else { return Ok(Found::NoList) };
        let (mut exception, mut id) = (None, String::new());
        for (depth, account) in line.iter().enumerate().rev() {
            // Further down, a customer could write prices of its own.
            if depth <= 1 && exception.is_none() {
                exception = self.exception(account, number).await?;
            }
            let limits = self.fields(account, Limits::ID).await?;
            let own = Limits(&limits).ratedeck_id().unwrap_or_default();
            for reseller in line.iter().take(depth).skip(1).filter(|_| id.is_empty()) {
                if self.stored(reseller, own).await?.is_some() {
                    return self.listed(reseller, own, number).await;
                }
            }
            // It may name a list of an account whose carriers it has used before.
            if id.is_empty() && !own.is_empty() && self.stored(seller, own).await?.is_some() {
                own.clone_into(&mut id);
            }
            if !id.is_empty() && depth <= 1 {
                break;
            }
        }
        let Some((source, Price { rate, name })) = exception else {
            return self.listed(seller, &id, number).await;
        };
        let currency =
            self.stored(seller, &id).await?.map(|list| list.currency).unwrap_or_default();
        Ok(Found::Tariff(Tariff { rate, currency, account: (*seller).to_owned(), source, name }))
    }

    /// What the resellers of such a line pay, as in [`fipple_callflow::RESALE`]. None if one of
    /// them cannot buy the call.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub(crate) async fn resale(
        &self,
        line: &[&str],
        number: &str,
    ) -> Result<Option<String>, Error> {
        let (mut levels, mut deck_owners) = (Vec::new(), Vec::new());
        for (depth, account) in line.iter().enumerate().skip(1).rev().filter(|_| line.len() > 2) {
            let tariff = match self.price(&line[..=depth], number).await? {
                Found::NotListed => return Ok(None),
                Found::NoList if deck_owners.iter().any(|owner| owner == account) => String::new(),
                Found::NoList => continue,
                Found::Tariff(Tariff { rate, currency, account: owner, .. }) => {
                    deck_owners.push(owner);
                    let (account, source, name) = Default::default();
                    Tariff { rate, currency, account, source, name }.to_string()
                }
            };
            levels.extend((depth + 1 < line.len()).then(|| format!("{account}/{tariff}")));
        }
        levels.reverse();
        Ok(Some(levels.join("+")))
    }

    /// The prepaid accounts of such a line, each with the price that it pays.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub(crate) async fn prepaid(
        &self,
        line: &[&str],
        number: &str,
    ) -> Result<Vec<(String, Found)>, Error> {
        let mut payers = Vec::new();
        for (depth, account) in line.iter().enumerate().rev() {
            if Limits(&self.fields(account, Limits::ID).await?).is_prepaid() {
                payers.push(((*account).to_owned(), self.price(&line[..=depth], number).await?));
            }
        }
        Ok(payers)
    }

    /// The currency of the price list that an account has or inherits; empty if there is none.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn currency(&self, account: &str) -> Result<String, Error> {
        let line = self.line_of(account).await?;
        for (depth, customer) in line.iter().enumerate().rev() {
            let limits = self.fields(customer, Limits::ID).await?;
            for seller in &line[..=depth] {
                if let Some(list) =
                    self.stored(seller, Limits(&limits).ratedeck_id().unwrap_or_default()).await?
                {
                    return Ok(list.currency);
                }
            }
        }
        Ok(String::new())
    }

    /// The IDs of the accounts above an account, from the top, and its own.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn line_of(&self, account: &str) -> Result<Vec<String>, Error> {
        let own = self.fields(account, account).await?;
        let above = fipple_model::Account::new(account, &own).ancestors();
        Ok(above.chain([account]).map(str::to_owned).collect())
    }

    /// What a price list says about a number in international form.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    #[boxed]
    pub async fn listed(&self, owner: &str, id: &str, number: &str) -> Result<Found, Error> {
        let Some(stored) = self.stored(owner, id).await? else { return Ok(Found::NoList) };
        let Some(deck) = self.deck(owner, id, &stored).await? else {
            tracing::warn!(account = owner, list = id, "a rate deck is incomplete on this node");
            return Ok(Found::NoList);
        };
        let now_s = self.inner.host.clock.unix_ms() / 1_000;
        let found = number.strip_prefix('+').and_then(|digits| deck.find(digits, now_s));
        Ok(found.map_or(Found::NotListed, |(_, Price { rate, name })| {
            let (account, source, name) = (owner.to_owned(), id.to_owned(), name.clone());
            Found::Tariff(Tariff { rate: *rate, currency: stored.currency, account, source, name })
        }))
    }

    async fn stored(&self, owner: &str, id: &str) -> Result<Option<Stored>, Error> {
        Ok(if id.is_empty() { None } else { Stored::of(&self.fields(owner, id).await?) })
    }

    /// The fields of a document; none if this node does not have it.
    async fn fields(&self, account: &str, id: &str) -> Result<Fields, Error> {
        let found = kept(self.inner.documents.get(&database_of(account), id).await)?;
        Ok(found.map(|entry| entry.fields()).unwrap_or_default())
    }

    /// Unpacks a list beside the calls. None if it is damaged.
    async fn unpacked(&self, bytes: Vec<u8>) -> Result<Option<Deck>, Error> {
        let (done, deck) = oneshot::channel();
        let job = Box::new(move || drop(done.send(Deck::from_bytes(&bytes))));
        self.inner.host.store_thread.hash(job).map_err(|_| Error::StoreBusy)?;
        Ok(deck.await.ok().flatten())
    }
}

/// Nothing, in place of what this node does not keep.
fn kept<T: Default>(found: Result<T, Error>) -> Result<T, Error> {
    match found {
        Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => Ok(T::default()),
        found => found,
    }
}
