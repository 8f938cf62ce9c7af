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

use fipple_base::Error;
use fipple_base::message::Coded;
use fipple_base::peer_requests::PeerResult;
use fipple_cluster::Cluster;
use fipple_model::Document;
use fipple_rest::account::Story;
use fipple_store::documents::{Documents, database_of};
use fipple_store::journal::{Kind, Log};

use crate::history::Call;
use crate::records::Record;
use crate::records::steps::{self, Step, Steps};

/// For how many legs of a call the steps are read: each takes a search of all nodes.
const LEGS_WITH_STEPS_MAX: usize = 20;

/// The names of documents and nodes, by their IDs.
type Names = BTreeMap<String, String>;

/// Where stories come from.
pub struct Stories<'a> {
    pub log: &'a Log,
    pub documents: &'a Documents,
    pub cluster: &'a Cluster,
}

impl Stories<'_> {
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub async fn tell(&self, call: &Call) -> Result<Coded<Story>, Error> {
        // A called leg runs a callflow once it is transferred, so only an unanswered one has none.
        let legs = call.legs.iter().filter(|it| !it.is_outbound() || it.answered_at_ms.is_some());
        let mut all = BTreeMap::new();
        for leg in legs.take(LEGS_WITH_STEPS_MAX) {
            let entry = self.log.get(&leg.account, Kind::Story, &leg.key().to_string()).await?;
            let steps = match entry {
                PeerResult::Found(entry) => steps::of_entry(entry),
                // The call is still shown. Its lookup names the members that do not answer.
                PeerResult::Absent | PeerResult::Unknown => Steps::default(),
            };
            all.insert(leg.uuid.clone(), steps);
        }
        Ok(telling::tell(call, &all, &self.names(call, &all).await))
    }

    async fn names(&self, call: &Call, steps: &BTreeMap<String, Steps>) -> Names {
        let members = self.cluster.members().borrow().clone();
        let nodes = members.all.values().map(|member| (member.id.to_string(), member.name.clone()));
        let mut names: Names = nodes.collect();
        let kept = call.legs.iter().filter_map(Record::names);
        names.extend(kept.flat_map(|kept| kept.documents.clone()));
        let documents = steps.values().flatten().filter_map(|(_, step)| match step {
            Step::Module { document, .. } => Some(document),
            _ => None,
        });
        let devices = call.legs.iter().map(|leg| &leg.device);
        let database = database_of(&call.first().account);
        let is_unnamed = |id: &&String| !id.is_empty() && !names.contains_key(*id);
        // CDRs of earlier releases have no names, so what was deleted since stays without one.
        for id in documents.chain(devices).filter(is_unnamed).collect::<BTreeSet<_>>() {
            let Ok(Some(entry)) = self.documents.get(&database, id).await else { continue };
            let name = Document(&entry.fields()).display_name();
            names.extend((!name.is_empty()).then(|| (id.clone(), name)));
        }
        names
    }
}
