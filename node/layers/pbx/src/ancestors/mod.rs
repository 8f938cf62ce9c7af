//! Reads what the outbound policy needs of an account and all its ancestors.
//!
//! A node that does not keep an ancestor, such as an edge, reads one of the `copies` instead.

mod copies;
mod trunks;

use std::sync::Arc;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_model::{Account, Callflow, Document, Fields, FraudAlarm, Limits, Step};
use fipple_store::documents::{Documents, PerAccount, database_of};
use serde::{Deserialize, Serialize};
pub(crate) use trunks::{line_of, trunks_of};

/// How many accounts are cached: as many as there are compiled callflows.
const LEVELS_KEPT: usize = 1_024;

/// What one account imposes on its own calls and on those of its sub-accounts. Every edge can read
/// a copy, so it must hold no names, rates or credentials.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Level {
    is_deleted: bool,
    account: Fields,
    limits: Fields,
    alarm: Fields,
    /// The settings of the `resources` step in its `no_match` callflow.
    default_route: Option<Fields>,
}

/// The account chains. Clones share the cache, which follows every change of a document.
#[derive(Clone)]
pub struct Chains {
    documents: Documents,
    levels: Arc<PerAccount<Option<Arc<Level>>>>,
}

impl Chains {
    pub fn new(documents: Documents) -> Self {
        Self { documents, levels: Arc::new(PerAccount::new(LEVELS_KEPT)) }
    }

    /// The answer to [`Wanted::Accounts`](fipple_callflow::engine::Wanted::Accounts).
    pub async fn of(&self, id: &str) -> Result<Vec<(String, Fields)>, Error> {
        let Some(own) = self.fields(id, id).await? else { return Ok(Vec::new()) };
        let mut chain = Vec::new();
        let mut add = |id: &str, account: &Fields, limits: &Fields, alarm: &Fields| {
            chain.push((id.to_owned(), account.clone()));
            chain.push((format!("{id}/{}", Limits::ID), limits.clone()));
            chain.push((format!("{id}/{}", FraudAlarm::ID), alarm.clone()));
        };
        // Its own limits also have the caller IDs, which no copy may hold.
        let limits = self.fields(id, Limits::ID).await?.unwrap_or_default();
        add(id, &own, &limits, &self.original(id).await?.unwrap_or_default().alarm);
        for ancestor in ancestors(id, &own) {
            let level = self.ancestor(&ancestor).await?;
            if !level.is_deleted {
                add(&ancestor, &level.account, &level.limits, &level.alarm);
            }
        }
        Ok(chain)
    }

    /// The default route of the nearest ancestor that has one.
    pub(crate) async fn inherited_route(
        &self,
        account: Account<'_>,
    ) -> Result<Option<Fields>, Error> {
        for ancestor in ancestors(account.id, account.fields) {
            if let Some(route) = &self.ancestor(&ancestor).await?.default_route {
                return Ok(Some(route.clone()));
            }
        }
        Ok(None)
    }

    /// An unknown ancestor imposes nothing. The account was imported without it, or no full member
    /// runs a release that writes copies; refusing would cut off sites that work.
    #[boxed]
    async fn ancestor(&self, id: &str) -> Result<Arc<Level>, Error> {
        Ok(match self.documents.keeps_whole(&database_of(id)) {
            true => self.original(id).await?.unwrap_or_default(),
            false => Arc::new(self.copy(id).await?.unwrap_or_default()),
        })
    }

    /// None if this node has never heard of the account.
    #[boxed]
    async fn original(&self, id: &str) -> Result<Option<Arc<Level>>, Error> {
        let read = async { Ok(self.read(id).await?.map(Arc::new)) };
        self.levels.get(&self.documents, id, read).await
    }

    async fn read(&self, id: &str) -> Result<Option<Level>, Error> {
        let database = database_of(id);
        let Some(account) = self.fields(id, id).await? else {
            let is_deleted = self.documents.is_deleted(&database, id).await?;
            return Ok(is_deleted.then(|| Level { is_deleted, ..Level::default() }));
        };
        let limits = self.fields(id, Limits::ID).await?.unwrap_or_default();
        let alarm = self.fields(id, FraudAlarm::ID).await?.unwrap_or_default();
        let callflow = self.documents.holder(&database, "number", "no_match").await?;
        let callflow = callflow.map(|entry| entry.fields());
        let callflow = callflow.filter(|fields| Document(fields).kind() == "callflow");
        Ok(Some(Level {
            is_deleted: false,
            account: only(account, &["enabled", "call_restriction"]),
            limits: only(limits, &["resource_consuming_calls"]),
            alarm: only(alarm, &["stops"]),
            default_route: callflow
                .and_then(|callflow| trunk_step(Callflow(&callflow).first_step()?)),
        }))
    }

    async fn fields(&self, account: &str, id: &str) -> Result<Option<Fields>, Error> {
        Ok(self.documents.get(&database_of(account), id).await?.map(|entry| entry.fields()))
    }

    /// An account's ancestors, parent first; none if this node does not have the account.
    pub async fn ancestors(&self, id: &str) -> Result<Vec<String>, Error> {
        match self.fields(id, id).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => Ok(Vec::new()),
            found => Ok(ancestors(id, &found?.unwrap_or_default())),
        }
    }
}

fn ancestors(id: &str, fields: &Fields) -> Vec<String> {
    let mut all: Vec<_> = Account::new(id, fields).ancestors().map(str::to_owned).collect();
    all.reverse();
    all
}

fn only(mut fields: Fields, names: &[&str]) -> Fields {
    fields.retain(|name, _| names.contains(&name.as_str()));
    fields
}

/// The settings of the step that sends the dialed number to a trunk. Other steps and `ringback`
/// refer to their own account's documents, so they cannot be inherited.
fn trunk_step(step: Step<'_>) -> Option<Fields> {
    if !Step::is_trunk_module(step.module()) {
        return trunk_step(step.next()?);
    }
    let inherited = ["caller_id_type", "ignore_early_media", "outbound_flags", "timeout"];
    step.dials_outside().then(|| only(step.data().0.clone(), &inherited))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_a_step_that_dials_the_number_is_inherited() {
        let inherited = |flow: Value| json!(trunk_step(Step::of(&flow)));
        let trunk = json!({ "module": "offnet", "data": { "timeout": 40, "ringback": "jingle" } });
        let prepared = json!({ "module": "set_cid", "children": { "_": trunk } });
        assert_eq!(inherited(prepared), json!({ "timeout": 40 }));
        assert!(inherited(json!({ "module": "hangup" })).is_null());
        assert!(inherited(json!({ "module": "resources", "data": { "to_did": "1" } })).is_null());
    }
}
