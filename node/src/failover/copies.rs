//! Tells the cluster whether this node has recordings or CDRs that no other node has.
//!
//! The report is in the member's document, so it can be read while the node is down.

use std::time::Duration;

use fipple_protocol::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::Error;
use crate::catalog::Catalog;
use crate::cluster::Cluster;
use crate::documents::{CLUSTER_DATABASE, Documents, document_of};
use crate::log::Log;
use crate::sounds::Sounds;

const FIELD: &str = "single_copies";

const ROUND: Duration = Duration::from_secs(15);

/// How long a count of the recordings stands while the same full members are up, depending on
/// whether it found a single copy. A count sends the names of all of them.
const RECOUNT_PAUSE: Duration = Duration::from_secs(600);
const RECOUNT_PAUSE_AT_RISK: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SingleCopies {
    pub(super) recordings: bool,
    pub(super) cdrs: bool,
}

impl SingleCopies {
    pub(super) async fn of(documents: &Documents, node: NodeId) -> Result<Option<Self>, Error> {
        let entry = documents.get(CLUSTER_DATABASE, &document_of(node)).await?;
        Ok(entry.and_then(|entry| serde_json::from_value(entry.fields().remove(FIELD)?).ok()))
    }
}

#[derive(Clone)]
pub(crate) struct CopyReporter {
    pub(crate) cluster: Cluster,
    pub(crate) documents: Documents,
    pub(crate) catalog: Catalog,
    pub(crate) log: Log,
    pub(crate) sounds: Sounds,
}

/// The last count of the recordings.
struct Count {
    among: Vec<NodeId>,
    due: Instant,
    has_single: bool,
}

impl CopyReporter {
    /// Keeps the report up to date, until it is canceled.
    pub(crate) async fn run(self) {
        let mut count = Count { among: Vec::new(), due: Instant::now(), has_single: false };
        loop {
            sleep(ROUND).await;
            let is_alone = self.cluster.registry().borrow().members().count() == 1;
            // Starting a node just to read its data must not change any document.
            let has_switch = self.catalog.now().iter().next().is_some();
            if !is_alone
                && has_switch
                && let Err(error) = self.report(&mut count).await
            {
                tracing::debug!(%error, "cannot report which data has one copy, retrying");
            }
        }
    }

    async fn report(&self, count: &mut Count) -> Result<(), Error> {
        let members = self.cluster.members().borrow().clone();
        let is_keeper = |node: &NodeId| members.is_alive(*node) && self.cluster.is_full(*node);
        let among: Vec<_> = members.all.keys().copied().filter(is_keeper).collect();
        if among != count.among || Instant::now() >= count.due {
            let has_single = self.sounds.has_single_copy().await?;
            let pause = if has_single { RECOUNT_PAUSE_AT_RISK } else { RECOUNT_PAUSE };
            *count = Count { among, due: Instant::now() + pause, has_single };
        }
        let cdrs = self.log.has_uncopied_calls().await?;
        let found = SingleCopies { recordings: count.has_single, cdrs };
        if SingleCopies::of(&self.documents, self.cluster.local()).await? != Some(found) {
            self.documents.set_own_field(FIELD, json!(found)).await?;
        }
        Ok(())
    }
}
