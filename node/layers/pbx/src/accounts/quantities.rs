//! How much an account has, and how much it may have.

use std::collections::BTreeMap;

use fipple_base::boxed;
use fipple_base::{Error, message};
use fipple_cluster::net::Room;
use fipple_model::Limits;
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::{Map, Value, json};

use super::rate_limits::size_bytes;
use super::types::{ACCOUNT, Type, type_of_collection};
use super::{Accounts, Caller, Place, Problems, Rejection, Requester, Rights, checked};

/// The document with the limits of an account has this ID.
pub(super) const LIMITS: &str = "limits";

/// The limit on simultaneous calls that cost money.
const PAID_CALLS: &str = "resource_consuming_calls";

/// That limit for new accounts. A stolen password then costs ten calls at a time, and not as many
/// as the carrier takes. An office with 50 phones rarely has more.
pub const ACCOUNT_PAID_CALLS: u64 = 10;

/// Tenants create nothing on a disk with less free space, or less than a twentieth of a small one.
/// The rest is for call records and for the operator.
const DISK_RESERVE_BYTES: u64 = 256 << 20;

/// An allowance for what a document takes besides its fields: signature, indexes and audit.
const OVERHEAD_BYTES: usize = 500;

/// A document can grow by this much on a nearly full disk, so that people can still forward their
/// calls or disable a stolen phone.
const SMALL_CHANGE_BYTES: usize = 1_000;

/// How many names of documents to read at a time.
const BATCH: usize = 1_000;

/// The limits of a new account: those that the client wants, and the usual one on calls that cost
/// money.
pub(super) fn limits_of_new(wanted: Option<Value>) -> Result<Map<String, Value>, Rejection> {
    let mut limits = match wanted {
        None | Some(Value::Null) => Map::new(),
        Some(Value::Object(limits)) => limits,
        Some(_) => {
            let why = message!("must be of type {0}", "object");
            return Err(Rejection::Invalid(Problems::coded(LIMITS, "type", why)));
        }
    };
    // null means that the client wants no limit.
    limits.entry(PAID_CALLS).or_insert_with(|| ACCOUNT_PAID_CALLS.into());
    checked(type_of_collection(LIMITS).map_or(&[], |kind| kind.fields), limits)
}

fn is_reserve(room: Room) -> bool {
    room.free_bytes < DISK_RESERVE_BYTES.min(room.total_bytes / 20)
}

impl Accounts {
    /// How many documents of a kind the account has, counted up to `most`; or how many accounts are
    /// below it.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn count(&self, account: &str, kind: &Type, most: usize) -> Result<usize, Error> {
        if kind.name == ACCOUNT {
            return Ok(self.descendants(account).await?.len());
        }
        let (database, mut count, mut after) = (database_of(account), 0, None);
        while count < most {
            let limit = BATCH.min(most - count);
            let found =
                self.documents().find(&database, TYPE_INDEX, kind.name, after, limit).await?;
            count += found.len();
            after = found.into_iter().next_back();
            if after.is_none() {
                break;
            }
        }
        Ok(count)
    }

    /// How many documents of each kind the account may have, by the kind's name in paths.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn most(&self, account: &str) -> Result<BTreeMap<String, u64>, Error> {
        let Some(kind) = type_of_collection(LIMITS) else { return Ok(BTreeMap::new()) };
        let place = Place { account, kind, id: LIMITS };
        let limits = self.read(&Rights::All, place).await?.data;
        Ok(Limits::of(&limits).quantities().map(|(kind, most)| (kind.to_owned(), most)).collect())
    }

    /// Refuses a tenant's new document or file if the disk is nearly full.
    pub fn check_room(&self, caller: &Caller) -> Result<(), Rejection> {
        let is_full = matches!(caller, Caller::Member(_))
            && self.inner.host.disk.room().is_some_and(is_reserve);
        if is_full { Err(Rejection::DiskNearlyFull) } else { Ok(()) }
    }

    /// Refuses a tenant's new document if the disk, or the tenant's share of it, has no room.
    pub(super) fn count_new(
        &self,
        caller: &Caller,
        fields: &Map<String, Value>,
    ) -> Result<(), Rejection> {
        self.check_room(caller)?;
        self.count_growth(caller, OVERHEAD_BYTES + size_bytes(fields))
    }

    /// The same for a document of this size that is to get these fields.
    pub(super) fn count_change(
        &self,
        caller: &Caller,
        before_bytes: usize,
        after: &Map<String, Value>,
    ) -> Result<(), Rejection> {
        match size_bytes(after).saturating_sub(before_bytes) {
            0 => Ok(()),
            more @ 1..=SMALL_CHANGE_BYTES => self.count_growth(caller, more),
            more => self.check_room(caller).and_then(|()| self.count_growth(caller, more)),
        }
    }

    /// Writes the limits of a new account.
    pub(super) async fn create_limits(
        &self,
        requester: &Requester,
        account: &str,
        limits: Map<String, Value>,
    ) -> Result<(), Error> {
        let Some(kind) = type_of_collection(LIMITS) else { return Ok(()) };
        let place = Place { account, kind, id: LIMITS };
        self.create_at(requester, place, limits, json!({})).await.map(drop)
    }

    /// Refuses another document if the account has all that it may have. Two nodes can still each
    /// create the last one at the same time.
    pub async fn check_quantity(&self, account: &str, kind: &Type) -> Result<(), Error> {
        self.check_quantity_for(account, kind, 1).await
    }

    /// The same for several `new` documents.
    #[boxed]
    pub async fn check_quantity_for(
        &self,
        account: &str,
        kind: &Type,
        new: usize,
    ) -> Result<(), Error> {
        let Some(most) = self.most(account).await?.remove(kind.collection) else { return Ok(()) };
        let allowed = usize::try_from(most).unwrap_or(usize::MAX);
        if new == 0 || self.count(account, kind, allowed).await? + new <= allowed {
            return Ok(());
        }
        Err(Rejection::LimitReached { many: kind.many, most }.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reserve_fits_the_disk() {
        let is = |free_mb: u64, total_mb: u64| {
            is_reserve(Room { free_bytes: free_mb << 20, total_bytes: total_mb << 20 })
        };
        assert!(is(255, 100_000) && !is(257, 100_000));
        assert!(is(1, 32) && !is(2, 32), "a router's flash");
    }
}
