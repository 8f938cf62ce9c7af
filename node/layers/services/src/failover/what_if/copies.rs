//! Tells the cluster whether this node has recordings or CDRs that no other node has.
//!
//! The report is in the member's document, so it can be read while the node is down.

use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::Cluster;
use fipple_pbx::catalog::Catalog;
use fipple_protocol::NodeId;
use fipple_store::documents::{CLUSTER_DATABASE, Documents, document_of};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::sleep;

use crate::redundancy::copies::Copies;

const FIELD: &str = "single_copies";

const ROUND: Duration = Duration::from_secs(15);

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
    pub(crate) copies: Copies,
}

impl CopyReporter {
    /// Keeps the report up to date, until it is canceled.
    pub(crate) async fn run(self) {
        loop {
            sleep(ROUND).await;
            let is_alone = self.cluster.registry().borrow().members().count() == 1;
            // Starting a node just to read its data must not change any document.
            let has_switch = self.catalog.now().iter().next().is_some();
            if !is_alone
                && has_switch
                && let Err(error) = self.report().await
            {
                tracing::debug!(%error, "cannot report which data has one copy, retrying");
            }
        }
    }

    async fn report(&self) -> Result<(), Error> {
        let Some(single) = self.copies.only_on(self.cluster.local()) else { return Ok(()) };
        let found = SingleCopies { recordings: single.audio > 0, cdrs: single.cdrs > 0 };
        if SingleCopies::of(&self.documents, self.cluster.local()).await? != Some(found) {
            self.documents.set_own_field(FIELD, json!(found)).await?;
        }
        Ok(())
    }
}
