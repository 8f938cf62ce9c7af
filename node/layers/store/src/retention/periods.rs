//! Retention periods, in days. An account inherits them from its ancestors, then from the cluster.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_model::Account;
pub use fipple_rest::administration::Category;
use serde::Deserialize;

use crate::documents::{CLUSTER_DATABASE, Documents, TYPE_INDEX, database_of};

/// The `pvt_type`, and the name of the cluster's document. An account's adds a dot and its ID.
pub const RETENTION: &str = "retention";

/// The account's own field for its recordings. It overrides the period, and is not inherited.
pub const RECORDING_DAYS: &str = "recording_days";

pub const FOREVER: u16 = 0;

#[derive(Debug, Default)]
pub struct Periods {
    /// By the account that has set them, which is empty for the cluster.
    pub(super) set: BTreeMap<Category, BTreeMap<String, u16>>,
    /// The ancestors of the accounts that this node has, the parent last.
    pub(super) trees: BTreeMap<String, Vec<String>>,
}

impl Periods {
    pub(super) async fn read(documents: &Documents) -> Result<Self, Error> {
        let mut periods = Self::default();
        for entry in documents.find_all(CLUSTER_DATABASE, TYPE_INDEX, RETENTION).await? {
            let Some(owner) = entry.document.strip_prefix(RETENTION) else { continue };
            let (owner, fields) = (owner.trim_start_matches('.'), entry.fields());
            for category in Category::ALL {
                let Some(days) = fields.get(category.name()) else { continue };
                let days = u16::deserialize(days).unwrap_or(FOREVER);
                periods.set.entry(category).or_default().insert(owner.to_owned(), days);
            }
        }
        if periods.set.values().flat_map(BTreeMap::keys).all(String::is_empty) {
            return Ok(periods);
        }
        for id in documents.stored_accounts().await? {
            let fields = match documents.get(&database_of(&id), &id).await {
                Ok(Some(entry)) => entry.fields(),
                Ok(None) | Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => continue,
                Err(error) => return Err(error),
            };
            let tree = Account::new(&id, &fields).ancestors().map(str::to_owned).collect();
            periods.trees.insert(id, tree);
        }
        Ok(periods)
    }

    /// Whether the account's ancestors are unknown.
    pub fn lacks(&self, account: &str) -> bool {
        !account.is_empty() && !self.trees.contains_key(account)
    }

    /// The nearest setting, and whose it is.
    pub fn nearest(&self, account: &str, category: Category) -> Option<(&str, u16)> {
        let set = self.set.get(&category)?;
        let ancestors = self.trees.get(account).into_iter().flatten().rev().map(String::as_str);
        let mut chain = [account].into_iter().chain(ancestors).chain([""]);
        chain.find_map(|id| set.get_key_value(id)).map(|(id, days)| (id.as_str(), *days))
    }

    /// How long an account's data is kept; none is forever. `usual` applies without a setting.
    pub fn days(&self, account: &str, category: Category, usual: Option<u16>) -> Option<u16> {
        let is_placed = !self.lacks(account);
        match self.nearest(account, category) {
            Some((owner, days)) if is_placed || owner == account => limit(days),
            None if is_placed => usual,
            // Any account could be its ancestor.
            _ => self.longest(category, usual),
        }
    }

    /// The longest period of any account.
    pub(super) fn longest(&self, category: Category, usual: Option<u16>) -> Option<u16> {
        let Some(set) = self.set.get(&category) else { return usual };
        let start = if set.contains_key("") { 0 } else { usual? };
        set.values().try_fold(start, |longest, days| Some(longest.max(limit(*days)?)))
    }

    /// The shortest period of anything in the log.
    pub(super) fn shortest(&self, usual: u16) -> u16 {
        let in_log = self.set.iter().filter(|(category, _)| !category.is_media());
        let all = in_log.flat_map(|(_, set)| set.values().copied());
        all.filter_map(limit).fold(usual, u16::min)
    }
}

fn limit(days: u16) -> Option<u16> {
    (days != FOREVER).then_some(days)
}
