//! Plugs faxes into a node.

use fipple_base::Error;
use fipple_pbx::Pbx;

use super::Faxes;
use crate::runtime::feature::{Feature, Startup};
use crate::runtime::http::route::Route;
use crate::runtime::outbox::Outbox;

pub(crate) struct FaxesFeature;

impl Feature for FaxesFeature {
    fn routes(&self) -> Vec<Route> {
        super::routes::routes()
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let Pbx { sounds, router, .. } = node.pbx;
        let stewards = node.service()?;
        let faxes = Faxes::new(Outbox::new(node), stewards, sounds.clone(), router.clone());
        node.tasks.start("faxes", faxes.clone(), Faxes::run);
        node.provide(faxes);
        Ok(())
    }
}
