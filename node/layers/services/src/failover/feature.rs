//! Plugs standbys and the what-if table into a node.

use fipple_base::Error;
use fipple_control::switch::SwitchConfig;

use super::standby::Standby;
#[cfg(feature = "server")]
use super::what_if::{CopyReporter, Failover};
#[cfg(feature = "server")]
use crate::notices::Notices;
use crate::runtime::feature::{Feature, Startup};

pub(crate) struct StandbyFeature {
    pub(crate) only_zone: Option<String>,
    pub(crate) paired: Option<SwitchConfig>,
}

impl Feature for StandbyFeature {
    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let standby = Standby {
            cluster: node.tasks.cluster.clone(),
            calls: node.pbx.calls.clone(),
            documents: node.pbx.store.documents.clone(),
            catalog: node.pbx.catalog.clone(),
            lookups: node.lookups.clone(),
            only_zone: self.only_zone,
            paired: self.paired,
        };
        node.tasks.start("standby", standby, Standby::run);
        Ok(())
    }
}

#[cfg(feature = "server")]
pub(crate) struct WhatIfFeature;

#[cfg(feature = "server")]
impl Feature for WhatIfFeature {
    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let reporter = CopyReporter {
            cluster: node.tasks.cluster.clone(),
            documents: node.pbx.store.documents.clone(),
            catalog: node.pbx.catalog.clone(),
            copies: node.service()?,
        };
        node.tasks.start("single copies", reporter, CopyReporter::run);
        let credit = node.service()?;
        let probes = node.service()?;
        let reachability = node.service()?;
        node.provide(Failover::new(Notices::new(node), credit, probes, reachability));
        Ok(())
    }
}
