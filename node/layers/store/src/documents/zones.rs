//! Which accounts each zone needs.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_crdt::{Edit, Write};
use serde_json::{Map, json};

use super::scope::ABOUT_DATABASE;
use super::{ACCOUNT_DATABASE, CLUSTER_DATABASE, Documents};

impl Documents {
    /// The IDs of the accounts, by zone.
    pub fn accounts_by_zone(&self) -> BTreeMap<String, BTreeSet<String>> {
        let mut all = BTreeMap::<_, BTreeSet<_>>::new();
        for (database, zones) in &self.inner.said().zones {
            let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { continue };
            for zone in zones {
                all.entry(zone.clone()).or_default().insert(account.to_owned());
            }
        }
        all
    }

    /// The IDs of the accounts that some member may keep without their ancestors.
    pub fn accounts_kept_apart(&self) -> BTreeSet<String> {
        let said = self.inner.said();
        let accounts = said.kept_apart().filter_map(|name| name.strip_prefix(ACCOUNT_DATABASE));
        accounts.map(str::to_owned).collect()
    }

    /// Whether a database has a list of zones, and this zone is not on it.
    pub fn excludes_zone(&self, database: &str, zone: &str) -> bool {
        self.inner.said().zones.get(database).is_some_and(|zones| !zones.contains(zone))
    }

    /// Adds a zone to that list, or removes it.
    pub async fn set_needed(
        &self,
        database: &str,
        zone: &str,
        is_needed: bool,
    ) -> Result<(), Error> {
        let document = format!("{ABOUT_DATABASE}{database}");
        let expected = self.get(CLUSTER_DATABASE, &document).await?.map(|entry| entry.revision);
        let mut zones = self.zones_needing(database);
        zones.remove(zone);
        zones.extend(is_needed.then(|| zone.to_owned()));
        let fields = Map::from_iter([("zones".to_owned(), json!(zones))]);
        let edit = if expected.is_some() { Edit::Patch(fields) } else { Edit::Create(fields) };
        let write = Write { expected, ..Write::new(CLUSTER_DATABASE, document, edit) };
        self.write(write).await.map(drop)
    }
}
