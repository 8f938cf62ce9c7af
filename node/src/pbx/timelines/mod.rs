//! The story of a call that has ended: who called, what rang, which keys, who answered, which node
//! went on, who hung up, and how it sounded.
//!
//! The log has the records of its legs and the steps of its callflow. `telling` puts them in order,
//! and `wording` into English.

mod telling;
#[cfg(test)]
mod tests;
mod wording;

use std::collections::{BTreeMap, BTreeSet};

use fipple_model::Document;
use fipple_protocol::NodeId;
use fipple_rest::account::Story;

use crate::Error;
use crate::cluster::Cluster;
use crate::pbx::records::steps::{self, Step, Steps};
use crate::pbx::records::{Record, Records, words};
use crate::store::documents::{Documents, database_of};
use crate::store::journal::{Kind, Log, Search};

/// The names of documents and nodes, by their IDs.
type Names = BTreeMap<String, String>;

/// Where stories come from.
pub(crate) struct Stories<'a> {
    pub(crate) records: &'a Records,
    pub(crate) log: &'a Log,
    pub(crate) documents: &'a Documents,
    pub(crate) cluster: &'a Cluster,
}

impl Stories<'_> {
    /// The story of the call that a leg belongs to, if it has a record, and the nodes that did not
    /// answer. With an account, only its legs count.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub(crate) async fn tell(
        &self,
        account: Option<&str>,
        uuid: &str,
    ) -> Result<(Option<Story>, Vec<NodeId>), Error> {
        let mut unanswered = BTreeSet::new();
        let mut find = async |id: &str| {
            let all = Search::all(account.map(str::to_owned));
            let page = self.records.page(Search { terms: vec![words::call(id)], ..all }).await?;
            unanswered.extend(page.unanswered);
            Ok::<_, Error>(page.records)
        };
        let mut legs = find(uuid).await?;
        if let Some(call) = legs.first().map(|leg| leg.call.clone()).filter(|call| call != uuid) {
            legs = find(&call).await?;
        }
        // A program can use a UUID again. The latest call with it counts.
        let first = legs.iter().find(|leg| leg.uuid == leg.call).or(legs.last()).cloned();
        let Some(first) = first else { return Ok((None, unanswered.into_iter().collect())) };
        legs.retain(|leg| leg.uuid != first.uuid && leg.ended_at_ms >= first.created_at_ms);
        // A person who takes a call from a queue or a parking slot is in a call of their own.
        if !first.other_leg.is_empty() && legs.iter().all(|leg| leg.uuid != first.other_leg) {
            let other = find(&first.other_leg).await?;
            legs.extend(other.into_iter().find(|leg| leg.uuid == first.other_leg));
        }
        let entry = self.log.get(&first.account, Kind::Story, &first.key().to_string()).await?;
        let steps = entry.map(steps::of_entry).unwrap_or_default();
        let names = self.names(&first, &legs, &steps).await;
        Ok((Some(telling::tell(&first, legs, steps, &names)), unanswered.into_iter().collect()))
    }

    async fn names(&self, first: &Record, others: &[Record], steps: &Steps) -> Names {
        let members = self.cluster.members().borrow().clone();
        let nodes = members.all.values().map(|member| (member.id.to_string(), member.name.clone()));
        let mut names: Names = nodes.collect();
        let documents = steps.iter().filter_map(|(_, step)| match step {
            Step::Module { document, .. } => Some(document),
            _ => None,
        });
        let devices = others.iter().chain([first]).map(|leg| &leg.device);
        let database = database_of(&first.account);
        for id in documents.chain(devices).filter(|id| !id.is_empty()).collect::<BTreeSet<_>>() {
            // What was deleted since has no name.
            let Ok(Some(entry)) = self.documents.get(&database, id).await else { continue };
            let name = Document(&entry.fields()).display_name();
            names.extend((!name.is_empty()).then(|| (id.clone(), name)));
        }
        names
    }
}
