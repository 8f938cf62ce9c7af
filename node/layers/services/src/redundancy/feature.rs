//! Plugs the second copies of records and audio into a node.

use fipple_base::Error;

use super::copies::Copies;
#[cfg(feature = "server")]
use super::switch_copies::Auditor;
use crate::runtime::feature::{Feature, Startup};

pub(crate) struct CopiesFeature;

impl Feature for CopiesFeature {
    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let pbx = node.pbx;
        let copies =
            Copies::new(node.tasks.cluster.clone(), pbx.store.log.clone(), pbx.sounds.clone());
        node.tasks.start("audio repair", copies.clone(), Copies::run);
        node.metrics.register_collector(Box::new(copies.clone()));
        node.check(copies.clone());
        node.provide(copies);
        Ok(())
    }
}

#[cfg(feature = "server")]
pub(crate) struct SwitchCopiesFeature;

#[cfg(feature = "server")]
impl Feature for SwitchCopiesFeature {
    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let auditor = Auditor {
            stewards: node.service()?,
            log: node.pbx.store.log.clone(),
            sounds: node.pbx.sounds.clone(),
            retention: node.pbx.store.retention.clone(),
        };
        node.tasks.start("copies on switches", auditor, Auditor::run);
        Ok(())
    }
}
