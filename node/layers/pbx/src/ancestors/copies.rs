//! Copies of ancestors' policy, for members that keep an account but not the accounts above it.
//!
//! They live in the cluster's database, which members of every release replicate and no edge can
//! write.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::Cluster;
use fipple_model::{Fields, view};
use fipple_store::documents::{CLUSTER_DATABASE, TYPE_INDEX, database_of};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout_at};

use super::{Chains, Level};

/// A copy's `pvt_type`, and the prefix of its name.
const COPY: &str = "outbound_policy";

/// The pause between two rounds, which batches the changes of an import.
const PAUSE: Duration = Duration::from_millis(500);

/// How often a copy is repaired although its original has not changed. At once, two members with
/// different originals would keep overwriting each other.
const REPAIR_INTERVAL: Duration = Duration::from_secs(60);

/// The originals that this node has compared with their copies, by account.
type Compared = BTreeMap<String, Option<Arc<Level>>>;

view! {
    struct PolicyCopy {
        /// A [`Level`] as JSON.
        level: &'a str = "policy";
    }
}

fn level_in(copy: &Fields) -> Option<Level> {
    serde_json::from_str(PolicyCopy(copy).level()).ok()
}

impl Chains {
    pub(super) async fn copy(&self, account: &str) -> Result<Option<Level>, Error> {
        let entry = self.documents.get(CLUSTER_DATABASE, &format!("{COPY}.{account}")).await?;
        Ok(entry.and_then(|entry| level_in(&entry.fields())))
    }

    /// Whether this node has neither the original nor a copy of some ancestor's policy.
    pub async fn is_incomplete(&self, account: &str) -> Result<bool, Error> {
        for ancestor in self.ancestors(account).await? {
            let is_kept = self.documents.keeps_whole(&database_of(&ancestor));
            if !is_kept && self.copy(&ancestor).await?.is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Keeps the copies current. Every full member does, since any other may run an older release.
    pub(crate) async fn publish(self, cluster: Cluster) {
        let mut changes = self.documents.changed();
        loop {
            let (mut compared, ends) = (Compared::new(), Instant::now() + REPAIR_INTERVAL);
            while Instant::now() < ends {
                if cluster.is_full(cluster.local())
                    && let Err(error) = self.update_copies(&mut compared).await
                {
                    tracing::warn!(%error, "cannot update the outbound policy of branches");
                }
                sleep(PAUSE).await;
                let _changed_or_due = timeout_at(ends, changes.changed()).await;
            }
        }
    }

    async fn update_copies(&self, compared: &mut Compared) -> Result<(), Error> {
        let mut needed = BTreeSet::new();
        for account in self.documents.accounts_kept_apart() {
            needed.extend(self.ancestors(&account).await?);
        }
        needed.retain(|account| self.documents.keeps_whole(&database_of(account)));
        for account in needed {
            let original = self.original(&account).await?;
            if compared.get(&account) == Some(&original) {
                continue;
            }
            // A member that is still catching up must not blank a copy.
            let differs = |copy: Level| original.as_deref().is_some_and(|own| *own != copy);
            let id = format!("{COPY}.{account}");
            let seen = self.documents.get(CLUSTER_DATABASE, &id).await?.map(|entry| entry.fields());
            let seen = seen.as_ref();
            if seen.and_then(level_in).is_none_or(differs) {
                // One string, so that concurrent writes cannot merge into a mix of both.
                let policy = json!(*original.clone().unwrap_or_default()).to_string();
                let copy = json!({ TYPE_INDEX: COPY, "policy": policy });
                if !self.documents.put_if_unchanged(CLUSTER_DATABASE, &id, seen, copy).await? {
                    continue;
                }
            }
            compared.insert(account, original);
        }
        Ok(())
    }
}
