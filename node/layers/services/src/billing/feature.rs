//! Plugs billing into a node.

use std::sync::{Arc, Mutex};

use fipple_base::Error;
use fipple_store::Store;

use super::credit::Credit;
use super::fraud::Fraud;
use crate::runtime::feature::{Feature, Startup};
use crate::runtime::health::HealthCheck;
use crate::runtime::http::route::Route;
use crate::runtime::stewards::Stewards;

pub(crate) struct BillingFeature;

impl Feature for BillingFeature {
    fn routes(&self) -> Vec<Route> {
        let declared = [
            super::routes::ratedecks::routes(),
            super::routes::charges::routes(),
            super::routes::statements::routes(),
            super::routes::ledgers::routes(),
            super::routes::fraud::routes(),
        ];
        declared.into_iter().flatten().collect()
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let Store { documents, log, retention } = &node.pbx.store;
        let stewards: Stewards = node.service()?;
        let days = retention.rules().record_days;
        let credit = Credit::new(log.clone(), days, stewards.clone(), node.tasks.host.bugs());
        node.tasks.start("credit", credit.clone(), Credit::run);
        node.check(credit.clone());
        node.provide(credit);

        let fraud = Arc::new(Fraud {
            documents: documents.clone(),
            log: log.clone(),
            records: node.pbx.records.clone(),
            router: node.pbx.router.clone(),
            stewards,
            alarmed: Mutex::default(),
        });
        node.provide(fraud.clone() as Arc<dyn HealthCheck>);
        node.provide(fraud);
        Ok(())
    }
}
